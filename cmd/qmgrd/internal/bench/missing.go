package bench

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

const traceTime = 10 * time.Second

// firstQueue is a queue of the sender on which a put places the message.
type firstQueue struct {
	name      string
	transmits bool
}

func (s *session) explainRequest() api.ExplainRequest {
	return api.ExplainRequest{Queue: s.queue, Topic: s.topic, Size: uint(s.plan.Size), Persistent: &s.persistent}
}

// firstQueues returns the queues on which a put would now place the message. If the queue manager does not explain the put,
// or would refuse it, they follow from the definition of the queue.
func (s *session) firstQueues(ctx context.Context) (queues []firstQueue, err error) {
	if s.from.admin != nil {
		if result, err := s.from.admin.Explain(ctx, s.explainRequest()); err == nil && result.Reason == 0 {
			for _, d := range result.Destinations {
				if q := (firstQueue{d.Queue, d.RemoteQMgr != ""}); !d.DeadLetter && !slices.Contains(queues, q) {
					queues = append(queues, q)
				}
			}
			return queues, nil
		}
	}
	if s.topic != "" {
		return nil, errors.New("the route of a publication is not known")
	}
	q, err := s.from.describe(ctx, s.queue)
	switch {
	case err != nil:
		return nil, err
	case q.Type == "QLOCAL":
		return []firstQueue{{name: q.name}}, nil
	case q.Type == "QREMOTE":
		return []firstQueue{{cmp.Or(q.XmitQ, q.RQMName), true}}, nil
	}
	return nil, fmt.Errorf("the cluster chooses it for %s", s.queue)
}

// findings are what a run can find out about its missing messages.
type findings struct {
	waiting int64 // messages of the run on the queues of the route
	hasGap  bool  // more may wait where the command cannot look
	clues   []explain.Step
}

func (f *findings) add(stage, format string, args ...any) {
	f.clues = append(f.clues, explain.Step{Stage: stage, Text: fmt.Sprintf(format, args...)})
}

// search looks for missing messages, in the direction in which they move. It leaves out what the user may not see.
func (s *session) search(ctx context.Context) (f findings) {
	wait := min(s.plan.Wait, traceTime)
	if ctx.Err() != nil { // the user wants no more waiting
		wait = 0
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait+3*answerTime)
	defer cancel()
	if s.topic != "" && s.to.wasDown.Load() && (s.to.control == nil || !s.persistent) {
		f.add("Outage", "the connection to %s broke, which ended the subscription; "+
			"it is durable only with --persistent, and not through a context", s.to.name)
	}
	for _, m := range slices.Compact([]*manager{s.from, s.to}) {
		f.clues = append(f.clues, m.deadLetters(ctx, hex.EncodeToString(s.correlID[:]))...)
	}
	if s.from.answers(ctx) {
		s.searchRoute(ctx, &f, wait)
	} else {
		f.hasGap = true
	}
	// The consumers have waited on the receiving queue, so it has only what has arrived since, unless they were cut off.
	f.hasGap = f.hasGap || s.to.down.Load()
	if s.topic == "" && s.to.admin != nil {
		totals, err := s.to.admin.CountMessages(ctx, s.receiveQueue, api.Filter{CorrelID: hex.EncodeToString(s.correlID[:])})
		if err == nil && totals.Done > 0 {
			f.waiting += int64(totals.Done)
			f.add("Late", "%s on %s had %s of this run after the wait; the command removes them", s.receiveQueue, s.to.name,
				cli.Counted(totals.Done, "message"))
		}
	}
	return f
}

// searchRoute looks at the queues before the receiving one.
func (s *session) searchRoute(ctx context.Context, f *findings, wait time.Duration) {
	if s.ownQueue {
		return
	}
	queues, err := s.firstQueues(ctx)
	if err != nil {
		f.hasGap = s.from != s.to || s.topic == ""
	}
	// The messages stay on one queue manager, or go straight to the receiver. A publication also passes system queues there.
	direct := s.from == s.to || s.topic == "" && len(queues) > 0
	for _, q := range queues { // before the trace adds a message
		if s.from != s.to || q.name != s.receiveQueue {
			s.searchQueue(ctx, f, q)
		}
		if s.from != s.to || q.transmits {
			direct = direct && s.topic == "" && q.transmits && s.from.sendsTo(ctx, q.name, s.to.name)
		}
	}
	flows := s.traceRoute(ctx, f, wait)
	f.hasGap = f.hasGap || !direct && !flows
}

// searchQueue counts the run's messages on a queue of the sender.
func (s *session) searchQueue(ctx context.Context, f *findings, q firstQueue) {
	m := s.from
	info, err := m.describe(ctx, q.name)
	if err != nil {
		f.hasGap = true
		return
	}
	if info.CurDepth > 0 {
		totals, err := api.Totals{}, errors.New("a client connection cannot select them")
		if m.admin != nil {
			totals, err = m.admin.CountMessages(ctx, q.name, api.Filter{Text: s.run.Tag()})
		}
		f.waiting += int64(totals.Done)
		f.hasGap = f.hasGap || err != nil || totals.Held+totals.Gone > 0
		if err != nil {
			f.add("Waiting", "%s on %s has %s, and those of this run cannot be counted: %v", q.name, m.name,
				cli.Counted(info.CurDepth, "message"), err)
		} else if totals.Done > 0 {
			f.add("Waiting", "%s on %s has %s of this run", q.name, m.name, cli.Counted(totals.Done, "message"))
		}
		if err != nil || totals.Done > 0 {
			f.add("Remove", "qmgrd messages delete %s %s --text %s", m.given, q.name, s.run.Tag())
		}
	}
	f.hasGap = f.hasGap || q.transmits && !m.isCommitted(ctx, q.name) // a channel's batch cannot be browsed
}

// isCommitted reports whether a queue is known to have no uncommitted changes.
func (m *manager) isCommitted(ctx context.Context, queue string) bool {
	if m.admin == nil {
		return false
	}
	rows, err := api.Display[struct{ Uncom any }](ctx, m.admin,
		mqsc.JSONCommand{Qualifier: "qstatus", Name: queue, ResponseParameters: []string{"uncom"}})
	return err == nil && len(rows) == 1 && rows[0].Uncom == "NO"
}

// sendsTo reports whether a transmission queue is known to have channels to that queue manager, and to no other.
func (m *manager) sendsTo(ctx context.Context, queue, qm string) bool {
	if m.admin == nil {
		return false
	}
	type status struct{ XmitQ, RQMName string }
	rows, err := api.Display[status](ctx, m.admin, mqsc.JSONCommand{Qualifier: "chstatus", Name: "*", ResponseParameters: []string{"all"}})
	rows = slices.DeleteFunc(rows, func(row status) bool { return row.XmitQ != queue })
	return err == nil && len(rows) > 0 && !slices.ContainsFunc(rows, func(row status) bool { return row.RQMName != qm })
}

// traceRoute adds what would become of one more message. It reports whether a trace has passed the whole route, so that
// no earlier message can wait on it.
func (s *session) traceRoute(ctx context.Context, f *findings, wait time.Duration) (flows bool) {
	if s.from.admin == nil {
		return false
	}
	request := s.explainRequest()
	result, err := s.from.admin.Explain(ctx, request)
	if err != nil {
		return false
	}
	if result.Reason != 0 || result.Cause != "" { // the message does not leave the sender
		f.clues = append(f.clues, stepsOf(result, explain.ResultStage, "Exclude", "Remedy")...)
		return false
	}
	request.Route, request.Wait = true, uint(wait/time.Second)+1
	if result, err = s.from.admin.Explain(ctx, request); err != nil || result.Route == nil {
		return false
	}
	for _, q := range result.Route.Queues {
		f.add("Route", "queue %s on %s", q.Queue, q.QMgr)
	}
	f.clues = append(f.clues, stepsOf(result, "Exclude", "Refused", "Unknown")...)
	if !s.persistent && (s.from.wasDown.Load() || s.to.wasDown.Load()) {
		f.clues = append(f.clues, stepsOf(result, "Restart")...)
	}
	return result.Route.Complete
}

func stepsOf(result *explain.Result, stages ...string) []explain.Step {
	return slices.DeleteFunc(slices.Clone(result.Steps), func(step explain.Step) bool { return !slices.Contains(stages, step.Stage) })
}

// deadLetters counts the messages with a CorrelId on DEADQ and on the last resort.
func (m *manager) deadLetters(ctx context.Context, correlID string) (clues []explain.Step) {
	if m.admin == nil {
		return nil
	}
	queues := []string{"SYSTEM.DEAD.LETTER.QUEUE"}
	rows, _ := api.Display[struct{ DeadQ string }](ctx, m.admin, mqsc.JSONCommand{Qualifier: "qmgr", ResponseParameters: []string{"deadq"}})
	if len(rows) == 1 && rows[0].DeadQ != "" && rows[0].DeadQ != queues[0] {
		queues = append(queues, rows[0].DeadQ)
	}
	for _, queue := range queues {
		if totals, err := m.admin.CountMessages(ctx, queue, api.Filter{CorrelID: correlID}); err == nil && totals.Done > 0 {
			text := fmt.Sprintf("%s on %s has %s of this run; qmgrd messages count shows why", queue, m.name,
				cli.Counted(totals.Done, "dead letter"))
			clues = append(clues, explain.Step{Stage: "Dead", Text: text})
		}
	}
	return clues
}
