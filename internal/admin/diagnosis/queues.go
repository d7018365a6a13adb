package diagnosis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// problem is a finding whose cause is worded on demand, because most of those of 10,000 queues are only counted.
type problem struct {
	severe bool
	name   string
	cause  func() string
}

// OfQueue returns every problem of a queue, the most important first. admin is as for Examine.
func (e *Examiner) OfQueue(q *qmgr.QueueMetrics, admin bool) []Finding {
	list := []Finding{}
	for _, p := range e.problemsOf(q, admin) {
		list = append(list, newFinding(p.severe, "queue", q.Name, p.name, p.cause()))
	}
	if expired, found := e.Manager.Discards().Lost(discard.Expired, q.Name); found {
		list = append(list, lossFinding(e.Manager, expired))
	}
	for i := range list {
		list[i].Manual = Section(list[i].Problem)
	}
	return list
}

func (e *Examiner) problemsOf(q *qmgr.QueueMetrics, admin bool) (list []problem) {
	m := e.Manager
	o := m.Lookup(qmgr.ClassQueue, q.Name)
	if o == nil || o.Queue == nil {
		return nil // deleted meanwhile
	}
	if strings.HasPrefix(q.Name, qmgr.InboxPrefix) {
		return sessionProblems(q)
	}
	add := func(applies, severe bool, name string, cause func() string) {
		if applies {
			list = append(list, problem{severe, name, cause})
		}
	}
	recentlyRead := q.LastGet != 0 && m.Clock().Now().Sub(time.Unix(0, q.LastGet)) < recentGet
	readElsewhere, old := ConsumingMembers(m, q.Def) > 0, q.OldestAge >= int64(oldAge.Seconds())
	intraGroup := q.Name == xmitq.IGQQueue && m.Group() != nil // the agents open it only while they deliver
	consumed := recentlyRead || q.In > 0 || readElsewhere || intraGroup
	dead := q.Depth > 0 && slices.Contains(DeadLetterQueues(m), q.Name)
	waiting := backlog(q) > 0 && !dead && !holdsState(q)
	backouts, idle := poisonOn(m, o.Queue, q.Name), discard.None
	if waiting && q.In > 0 && q.OldestAge > 0 && (old || !recentlyRead) && !readElsewhere && q.Def.Get("USAGE") != "XMITQ" {
		idle = idleConsumers(o.Queue.Consumers())
	}
	why := func() string { return e.whyMessagesStay(o.Queue, q, consumed, idle, admin) }
	depthAndWhy := func() string { return fmt.Sprintf("depth %d of %d; %s", q.Depth, q.Max, why()) }
	percent, averageSize := 100*q.Bytes/max(q.MaxBytes, 1), q.Bytes/int64(max(q.Depth, 1))

	add(backouts != nil, consumed, poisonMessage, func() string { return describeBackouts(m, q.Def, backouts) })
	add(q.Depth >= q.Max, true, full, depthAndWhy)
	add(percent >= nearlyFullPercent, q.Bytes+averageSize > q.MaxBytes, sizeLimit, func() string { return fmt.Sprintf("%d%% of MAXFSIZE; %s", percent, why()) })
	add(dead, false, deadLetters, func() string {
		return howManyDead(m, q) + "; " + whyDead(o.Queue, q.Def, admin) + "; qmgrd messages counts and retries them"
	})
	add(q.Depth < q.Max && isNearlyFull(q), false, nearlyFull, depthAndWhy)
	add(q.Def.Get("GET") == "DISABLED", true, getDisabled, depthAndWhy)
	add(intraGroup && 2*q.Depth >= q.Max && 2*waitingForAbsent(m) >= max(q.Max, 1), false, halfFull, func() string {
		return depthAndWhy() + "; global clears and resends of retained publications between all members wait until it is less than half full"
	})
	inTransit := intraGroup || q.Name == qmgr.PublicationQueue
	add(inTransit && backlog(q) > 0 && q.OldestAge >= int64(heldAge.Seconds()), false, heldUp, depthAndWhy)
	add(waiting && !consumed, false, noConsumer, depthAndWhy)
	add(idle == discard.ConsumerNotStarted, false, notStarted, depthAndWhy)
	add(idle == discard.ConsumerSelects, false, notSelected, depthAndWhy)
	add(idle == discard.ConsumerBuffer, true, shortBuffer, depthAndWhy)
	add(waiting && consumed && old && idle == discard.None && backouts == nil, false, oldMessages, depthAndWhy)
	add(q.Def.Get("PUT") == "DISABLED", false, putDisabled, func() string { return "puts fail with reason 2051" })
	add(q.Uncommitted > 0 && !recentlyRead, false, uncommitted, func() string { return "a unit of work holds messages" })
	return list
}

// backlog counts the committed messages that wait. On a transmission queue, those of an unconfirmed batch still do.
func backlog(q *qmgr.QueueMetrics) int {
	available := q.Depth - (q.Uncommitted - q.UncommittedGets)
	if q.Def.Get("USAGE") == "XMITQ" {
		return available + q.UncommittedGets
	}
	return available
}

func isNearlyFull(q *qmgr.QueueMetrics) bool {
	return 100*int64(q.Depth) >= nearlyFullPercent*int64(q.Max)
}

// holdsState reports whether a queue keeps the queue manager's state or events, for which no consumer is expected.
func holdsState(q *qmgr.QueueMetrics) bool {
	return strings.HasPrefix(q.Name, "SYSTEM.") && q.Def.Get("USAGE") != "XMITQ" && !strings.HasPrefix(q.Name, "SYSTEM.MANAGED.") &&
		q.Name != "SYSTEM.DEFAULT.LOCAL.QUEUE" && q.Name != "SYSTEM.ADMIN.COMMAND.QUEUE"
}

func (e *Examiner) whyMessagesStay(queue *qmgr.Queue, q *qmgr.QueueMetrics, consumed bool, idle discard.Reason, admin bool) string {
	switch {
	case q.Def.Get("GET") == "DISABLED":
		return cmp.Or(e.stoppedSenders(q.Def), discard.GetDisabled.Text())
	case q.Name == qmgr.PublicationQueue && backlog(q) > 0:
		return whyPublicationsWait(e.Manager, admin)
	case q.Def.Get("USAGE") == "XMITQ" && q.UncommittedGets > 0:
		return fmt.Sprintf("%d more are in an unconfirmed batch; %s", q.UncommittedGets, e.whyUnsent(queue, q.Def, 0, admin))
	case q.Def.Get("USAGE") == "XMITQ" && backlog(q) > 0:
		return e.whyUnsent(queue, q.Def, 0, admin)
	case q.Uncommitted > 0 && backlog(q) <= 0:
		return fmt.Sprintf("%d puts and gets are uncommitted", q.Uncommitted)
	case idle != discard.None:
		return because(idle, describeConsumers(e.Manager, queue.Consumers(), admin))
	case q.In > 0:
		return "its consumers are slow, or select other messages: " + describeConsumers(e.Manager, queue.Consumers(), admin)
	case consumed:
		return "its consumers are slow, or select other messages"
	}
	return whyUnread(e.Manager, queue, q.Def, 0)
}

// ConsumingMembers counts the other members that have a shared queue open for input. It never waits for them.
func ConsumingMembers(m *qmgr.Manager, queue *qmgr.Def) int {
	if m.Group() == nil || !qmgr.IsShared(queue) {
		return 0
	}
	_, readers := m.Group().ReaderRank(queue.Name)
	return readers - 1 // this member is always counted
}

// ofQueues returns the main problem of each queue that has messages, the deepest queue first.
func (e *Examiner) ofQueues(ctx context.Context, admin bool, causes *causes) (list []Finding) {
	queues := qmgr.OccupiedQueues(e.Manager)
	slices.SortStableFunc(queues, func(a, b qmgr.QueueMetrics) int { return cmp.Compare(b.Depth, a.Depth) })
	seen, listed := map[string]int{}, map[string]int{}
	for i := 0; i < len(queues) && ctx.Err() == nil; i++ {
		found := e.problemsOf(&queues[i], admin)
		if len(found) == 0 || found[0].name == uncommitted { // ofUnits reports the old units
			continue
		}
		f := Finding{Severe: found[0].severe, Kind: "queue", Name: queues[i].Name, Problem: found[0].name}
		seen[f.Problem]++
		if sender, waits := causes.senderOf(queues[i].Def, f.Problem); waits {
			f.CausedBy = sender.Ref
			if withoutError := e.problemsOf(&queues[i], false); sender.listed && len(withoutError) > 0 { // the channel's finding has it
				f.Cause = withoutError[0].cause()
			} else if seen[f.Problem] <= maxPerProblem {
				f.Cause = found[0].cause()
			}
		} else if flow := causes.readerOf(&queues[i], f.Problem); flow != "" {
			f.CausedBy, f.Cause = StoppedFlow(flow), fmt.Sprintf("depth %d of %d", queues[i].Depth, queues[i].Max)
		} else if listed[f.Problem]++; listed[f.Problem] <= maxPerProblem {
			f.Cause = found[0].cause()
		}
		list = append(list, f)
	}
	return list
}
