package flow

import (
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
)

// Timeouts stop waiting for queued replies if an input node makes no progress for this long.
const (
	idleStall = 2 * time.Second // it cannot get them
	busyStall = time.Minute
)

// backlog is the messages that were queued for an AGGREPLY node at one moment. An aggregation that was due by then
// times out only after they have been read, because its replies may be among them.
type backlog struct {
	turn    chan struct{} // held by the timeout thread that uses the other fields
	at      int64         // clock.Ticks
	delays  int64         // flow.delays at that time
	inputs  []*input
	targets []int64 // the value of taken at which each input has got them all
}

// noteBacklog measures the queues. When the flow starts, no thread has claimed a message yet.
// It reads each depth before taken, so a message that is being got counts at least once. Counting it twice costs at most idleStall.
func (f *fanIn) noteBacklog(starting bool) {
	b, e := &f.backlog, f.flow.engine
	if starting {
		names := f.flow.graph.ReplyInputs(f.node.Name)
		b.turn = make(chan struct{}, 1)
		b.inputs = slices.DeleteFunc(slices.Clone(f.flow.inputs), func(in *input) bool { return !names[in.node.Name] || in.node.Yes("BROWSE") })
	}
	behind := starting || f.flow.blocked.triedSince(b.at-int64(blockedExpiry))
	b.at, b.delays, b.targets = clock.Ticks(f.flow.clock.Now()), f.flow.delays.Load(), nil
	for _, in := range b.inputs {
		depth := int64(e.queueDepth(in.queue.name))
		if e.isShared(in.queue.name) { // its depth is not known here
			depth = 0
			if behind {
				f.store.Each(f.name, func(s aggr.Status) { depth += int64(s.Expect - s.Received) })
			}
		}
		b.targets = append(b.targets, in.taken.Load()+depth)
	}
}

// awaitBacklog returns when the backlog was measured, in clock.Ticks. It returns early if the flow stops.
func (f *fanIn) awaitBacklog(deadline int64) (measured int64) {
	b := &f.backlog
	b.turn <- struct{}{}
	defer func() { <-b.turn }()
	if deadline > b.at {
		f.noteBacklog(false)
	}
	for !b.awaitInputs() {
		clock.Sleep(f.flow.running, f.flow.clock, maxBlockedPause/2)
		f.noteBacklog(false)
	}
	b.targets = nil
	return b.at
}

// awaitInputs reports false if the backlog must be measured again.
func (b *backlog) awaitInputs() bool {
	for i, target := range b.targets {
		if !b.inputs[i].awaitTaken(target, b.delays) {
			return false
		}
	}
	return true
}

// awaitTaken waits until the node has got a number of messages, and has finished with them. It reports false if an output queue,
// a full disk or the memory alarm has held them up.
func (in *input) awaitTaken(target, delays int64) bool {
	f := in.flow
	var progress, reached, active time.Time
	for last := int64(-1); f.running.Err() == nil && !in.stuck.Load(); {
		taken := in.taken.Load()
		now := f.clock.Now()
		if last < target {
			if reached = now; taken > last {
				progress, last = now, taken
			}
		}
		busy := in.busyAt(reached)
		if in.postponed.Load() > 0 || f.delays.Load() != delays {
			return false
		}
		if busy || progress.After(active) {
			active = now
		}
		if !busy && taken >= target || now.Sub(active) > idleStall || now.Sub(progress) > busyStall {
			break
		}
		clock.Sleep(f.running, f.clock, poolPoll)
	}
	return true
}

// busyAt reports whether a thread still has a message that it had at some time.
func (in *input) busyAt(t time.Time) bool {
	in.flow.mu.Lock()
	defer in.flow.mu.Unlock()
	return slices.ContainsFunc(in.flow.workers, func(w *worker) bool {
		since := w.busySince.Load()
		return w.owner == in.node && since != nil && !since.After(t)
	})
}
