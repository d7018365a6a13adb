package bench

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/network/channel/routeview"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	usualBacklog = 1000     // messages, unless the batches need more
	usualSpare   = 100      // messages beyond the backlog, which show whether it was lost
	backlogBytes = 64 << 20 // unless one batch needs more
	traceSeconds = "10"
)

// inspect sets the window, and refuses a destination where the messages do not fit or, without --force, may reach another application.
func (s *session) inspect(ctx context.Context) error {
	p := &s.plan
	p.Backlog = max(min(max(usualBacklog, 2*p.Producers*p.Batch), backlogBytes/p.Size), p.Batch)
	p.Spare = min(usualSpare, max(backlogBytes/p.Size/10, 1))
	if s.topic != "" {
		if s.force {
			return nil
		}
		danger := s.from.topicDanger(ctx, s.topic)
		if danger == nil && s.to != s.from {
			danger = s.to.topicDanger(ctx, s.topic)
		}
		return refusal(danger)
	}
	target, err := s.to.describe(ctx, s.receiveQueue)
	switch {
	case errors.Is(err, mq.UnknownObject):
		return s.to.named(err)
	case err != nil && s.force:
		return s.fitTransmissionQueues(ctx)
	case err != nil:
		return refusal(s.to.cannotInspect(s.receiveQueue, err))
	case target.Type != "QLOCAL":
		return fmt.Errorf("%s is no local queue of %s; name the queue where the messages arrive with --receive QM:QUEUE", target.name, s.to.name)
	}
	if err := s.fit(s.to, target); err != nil {
		return err
	}
	if err := s.fitTransmissionQueues(ctx); err != nil || s.force {
		return err
	}
	if danger := s.to.queueDanger(target); danger != nil || s.ownQueue {
		return refusal(danger)
	}
	return refusal(s.routeDanger(ctx, target))
}

func refusal(danger error) error {
	if danger == nil {
		return nil
	}
	return cli.WithCode(cli.ExitRefused, fmt.Errorf("%v; nothing was sent. Use --force if other applications may get these messages", danger))
}

func (m *manager) cannotInspect(object string, cause error) error {
	return fmt.Errorf("cannot inspect %s on %s: %w", object, m.name, cause)
}

// fit limits the window to half of the free space of a local queue, which leaves the rest to other applications.
func (s *session) fit(m *manager, q queueInfo) (err error) {
	p := &s.plan
	room := (q.MaxDepth - q.CurDepth) / 2
	switch {
	case p.Size > q.MaxMsgL:
		err = fmt.Errorf("--size %d is more than MAXMSGL(%d) of %s on %s", p.Size, q.MaxMsgL, q.name, m.name)
	case q.MaxDepth/2 < p.Batch && (p.Batch > 1 || q.CurDepth == 0):
		err = fmt.Errorf("%s on %s is too small for --batch %d: it has MAXDEPTH(%d), and a run takes at most half of its free space",
			q.name, m.name, p.Batch, q.MaxDepth)
	case room < p.Batch:
		err = fmt.Errorf("%s on %s is too full: it has CURDEPTH(%d) and MAXDEPTH(%d), and the run needs space for %d messages",
			q.name, m.name, q.CurDepth, q.MaxDepth, 2*p.Batch)
	case p.Backlog+p.Spare > room:
		p.Spare = min(p.Spare, max(room/10, 1), room-p.Batch)
		p.Backlog = min(p.Backlog, room-p.Spare)
	}
	return cli.WithCode(cli.ExitRefused, err)
}

// fitTransmissionQueues applies fit to the sender's transmission queues, where the messages wait during an outage.
// If it cannot inspect one, it says so.
func (s *session) fitTransmissionQueues(ctx context.Context) error {
	note := func(what string, cause error) {
		fmt.Fprintf(s.e.Stderr, "note: %v; up to %d messages of the run can wait there, whatever its free space\n",
			s.from.cannotInspect(what, cause), s.plan.Backlog+s.plan.Spare)
	}
	if s.ownQueue || s.from == s.to && s.queue == s.receiveQueue && !s.force { // inspect refuses a route that leaves the queue manager
		return nil
	}
	queues, err := s.firstQueues(ctx)
	if err != nil && s.from != s.to {
		note("the transmission queue", err)
	}
	for _, first := range queues {
		if !first.transmits {
			continue
		}
		q, err := s.from.describe(ctx, first.name)
		if err != nil {
			note("the transmission queue "+first.name, err)
		} else if err := s.fit(s.from, q); err != nil {
			return err
		}
	}
	return nil
}

// queueDanger says how a message on a local queue could affect another application.
func (m *manager) queueDanger(q queueInfo) error {
	switch {
	case q.IPProcs > 0:
		return fmt.Errorf("another application has %s on %s open for input", q.name, m.name)
	case q.QSGDisp == "shared":
		return m.cannotInspect(q.name, errors.New("it is shared, so an application on another member may read it"))
	case q.Trigger == "yes":
		return fmt.Errorf("%s on %s has TRIGGER, so a message may start an application", q.name, m.name)
	case q.StreamQ != "":
		return fmt.Errorf("%s on %s has STREAMQ(%s), which would get a copy of each message", q.name, m.name, q.StreamQ)
	}
	return nil
}

// routeDanger checks that the sender's queue leads to the target, which is a local queue of the receiver, and nowhere else.
func (s *session) routeDanger(ctx context.Context, target queueInfo) error {
	first, err := s.from.describe(ctx, s.queue)
	if err != nil {
		return s.from.cannotInspect(s.queue, err)
	}
	clustered := target.Cluster+target.ClusNL != "" // a put that names it may go to another instance
	if !clustered && first.Type == "QREMOTE" && first.RName == target.name && first.RQMName == s.to.name {
		return nil // a trace would need a route back
	}
	last := route.Hop{QMgr: s.from.name, Queue: first.name}
	if clustered || first.Type != "QLOCAL" {
		hops, err := s.from.trace(ctx, route.Target{Queue: s.queue})
		if err != nil {
			return s.from.cannotInspect("the route of "+s.queue, err)
		}
		for _, last = range hops {
			if len(last.Instances) > 0 {
				return fmt.Errorf("%s has instances on several queue managers: %s", s.queue, strings.Join(last.Instances, ", "))
			}
		}
		if gap := routeview.Gap(last, s.from.name, false); gap != "" {
			return s.from.cannotInspect("the route of "+s.queue, errors.New(gap))
		}
	}
	if last.QMgr != s.to.name || last.Queue != target.name {
		return fmt.Errorf("%s leads to %s on %s, not to %s on %s", s.queue, last.Queue, last.QMgr, target.name, s.to.name)
	}
	return nil
}

// trace follows a route with a message that is not delivered. It returns at least one hop.
func (m *manager) trace(ctx context.Context, to route.Target) ([]route.Hop, error) {
	if m.admin == nil {
		return nil, errors.New("a client connection cannot trace a route")
	}
	trace, err := m.admin.Route(ctx, to, traceSeconds)
	if err == nil && len(trace.Hops) == 0 {
		err = errors.New("the route is empty")
	}
	return trace.Hops, err
}

// topicDanger names a subscriber that a publication on this queue manager would reach, here or elsewhere.
func (m *manager) topicDanger(ctx context.Context, topic string) error {
	hops, err := m.trace(ctx, route.Target{Topic: topic})
	if err != nil {
		return m.cannotInspect("topic "+topic, err)
	}
	return m.subscriberOn(hops, topic, false)
}

func (m *manager) subscriberOn(hops []route.Hop, topic string, isCopy bool) error {
	if len(hops) == 0 {
		return m.cannotInspect("topic "+topic, errors.New("the route of a copy is empty"))
	}
	last := hops[len(hops)-1]
	if last.Selective {
		return fmt.Errorf("topic %s has another subscriber, with a selector, on %s", topic, last.QMgr)
	}
	for _, c := range last.Copies {
		if c.Subscription != "" {
			return fmt.Errorf("topic %s has another subscriber on %s: %s", topic, last.QMgr, c.Subscription)
		}
		if err := m.subscriberOn(c.Hops, topic, true); err != nil {
			return err
		}
	}
	if gap := routeview.Gap(last, m.name, isCopy); gap != "" {
		return m.cannotInspect("topic "+topic, errors.New(gap))
	}
	if last.Topic == "" {
		return fmt.Errorf("topic %s has another subscriber, whose queue is %s on %s", topic, last.Queue, last.QMgr)
	}
	return nil
}
