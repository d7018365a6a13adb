package flow

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// A fan-in without an error path waits for as long as the queue for its results is full or disabled. If it gave up, it would set
// the last reply aside, and later report that reply as missing.

const (
	maxBlockedPause = time.Second         // between the tries of a put; it must be less than idleStall
	blockedExpiry   = 5 * maxBlockedPause // after which a queue that no thread has tried is forgotten
	deferredPause   = 5 * time.Second     // between the tries of a deferred result
)

// blockages names the states that a fan-in waits out.
var blockages = map[mqi.RC]string{
	mqi.MQRC_Q_FULL: "full", mqi.MQRC_Q_SPACE_NOT_AVAILABLE: "out of space", mqi.MQRC_STORAGE_MEDIUM_FULL: "out of space",
	mqi.MQRC_PUT_INHIBITED: "disabled", mqi.MQRC_CLUSTER_PUT_INHIBITED: "disabled",
}

func isBlockage(reason mqi.RC) bool { return blockages[reason] != "" }

// keepsResult reports whether a put that has failed must wait, because no error path would take the aggregation's result.
func (w *worker) keepsResult(failed mover.FailedPut) bool {
	ownerCatches := w.owner.wired("CATCH") || w.owner.IsInput() && w.owner.wired("FAILURE")
	caught := ownerCatches || w.catchers > 0 || w.current.wired("FAILURE")
	return w.hasResult && !caught && !w.resolving && isBlockage(failed.Reason) && !failed.UnitTooBig
}

// awaitResultQueue is awaitQueue for a put that keepsResult. It delays a stop no longer than any other put would.
func (w *worker) awaitResultQueue(to mover.Destination, failed mover.FailedPut, draining bool) error {
	f, pause := w.flow, mover.DrainInterval
	w.awaited = new(to)
	queue := f.blocked.note(to, failed.Reason, !w.transactional, f.clock.Now())
	if queue.tries == 1 {
		f.logAs(msgWarning, zerolog.WarnLevel, w.current, "results and timeouts wait: %s", queue.text)
	}
	if !draining {
		f.delays.Add(1)
		pause = min(max(pause, queue.last.Sub(queue.first)/4), maxBlockedPause)
	}
	if f.running.Err() != nil && !draining {
		return w.giveWay(to, pause)
	}
	return w.awaitQueue(to, failed, pause)
}

// deferResult is for a put that keepsResult, but whose destination the message has named. Waiting for one requester's queue would
// hold up all others. The work is backed out instead, the last reply is stored, and a timeout thread tries the result again.
func (w *worker) deferResult(cause error) error {
	w.flow.reportError(w.current, fmt.Errorf("a complete aggregation stays open until its result can be put: %w", cause))
	w.onDeferral()
	w.outage, w.gaveWayTo = errCongested, nil
	return errCongested
}

// blockedQueues are the destinations for which the results of a flow wait. There is at most one for each output node.
type blockedQueues struct {
	mu     invariants.Mutex
	queues map[mover.Destination]blockedQueue
	last   time.Time // the latest try of any
}

type blockedQueue struct {
	text        string
	tries       int
	unprotected bool // a result waits outside syncpoint
	first, last time.Time
}

// note records a failed put.
func (b *blockedQueues) note(to mover.Destination, reason mqi.RC, unprotected bool, now time.Time) blockedQueue {
	b.mu.Lock()
	defer b.mu.Unlock()
	q := b.queues[to]
	if now.Sub(q.last) > blockedExpiry {
		q = blockedQueue{first: now}
	}
	q.text = fmt.Sprintf("%s is %s (reason %d)", either(to.Topic == "", "queue "+to.Queue, "topic "+to.Topic), blockages[reason], reason)
	q.tries++
	q.unprotected = q.unprotected || unprotected
	q.last = now
	if b.queues == nil {
		b.queues = map[mover.Destination]blockedQueue{}
	}
	b.queues[to] = q
	b.last = now
	return q
}

// triedSince reports whether a result has waited since a time in clock.Ticks.
func (b *blockedQueues) triedSince(ticks int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.last.IsZero() && clock.Ticks(b.last) >= ticks
}

func (b *blockedQueues) remove(to mover.Destination) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.queues, to)
}

// blockage describes the queues for which the flow's results wait now, or is blank.
func (f *flow) blockage() string { return f.blockageOf(func(blockedQueue) bool { return true }) }

func (f *flow) blockageOf(concerns func(blockedQueue) bool) string {
	f.blocked.mu.Lock()
	defer f.blocked.mu.Unlock()
	var texts []string
	for _, q := range f.blocked.queues {
		if concerns(q) && f.active() && f.clock.Now().Sub(q.last) <= blockedExpiry {
			texts = append(texts, q.text)
		}
	}
	slices.Sort(texts)
	return strings.Join(texts, "; ")
}
