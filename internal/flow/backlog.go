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

// countInterval is how often a backlog is counted to detect progress. Counting takes time in proportion to its length.
const countInterval = time.Second / 2

// backlog is the messages that were queued for an AGGREPLY node at one moment. An aggregation that was due by then
// times out only after they have been read, because its replies may be among them.
type backlog struct {
	turn   chan struct{} // held by the timeout thread that uses the other fields
	at     int64         // clock.Ticks
	delays int64         // flow.delays at that time
	inputs []*input
	queued map[*input]earlierMessages
}

// earlierMessages is the backlog of one input node. See qmgr.Watermark.
type earlierMessages interface {
	Drained() bool
	Remaining() (messages, held int)
}

// sharedBacklog estimates the backlog of a shared queue, whose messages are not known here, as a number of messages to process.
type sharedBacklog struct {
	in     *input
	target int64 // of input.finished
}

func (b sharedBacklog) Drained() bool { return b.in.finished.Load() >= b.target }

func (b sharedBacklog) Remaining() (messages, held int) {
	return int(b.target - b.in.finished.Load()), int(b.in.inFlight.Load())
}

// noteBacklog marks the present end of each input queue.
func (f *fanIn) noteBacklog(starting bool) {
	b, e := &f.backlog, f.flow.engine
	if starting {
		names := f.flow.graph.ReplyInputs(f.node.Name)
		b.turn, b.queued = make(chan struct{}, 1), map[*input]earlierMessages{}
		b.inputs = slices.DeleteFunc(slices.Clone(f.flow.inputs), func(in *input) bool { return !names[in.node.Name] || in.node.Yes("BROWSE") })
	}
	behind := starting || f.flow.blocked.triedSince(b.at-int64(blockedExpiry))
	b.at, b.delays = clock.Ticks(f.flow.clock.Now()), f.flow.delays.Load()
	for _, in := range b.inputs {
		if e.isShared(in.queue.name) {
			target := in.finished.Load()
			if behind {
				f.store.Each(f.name, func(s aggr.Status) { target += int64(s.Expect - s.Received) })
			}
			b.queued[in] = sharedBacklog{in, target}
		} else if q := e.localQueue(e.baseQueue(in.queue.name)); q != nil {
			b.queued[in] = q.Watermark()
		}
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
	clear(b.queued)
	return b.at
}

// awaitInputs reports false if the backlog must be measured again.
func (b *backlog) awaitInputs() bool {
	for _, in := range b.inputs {
		if earlier := b.queued[in]; earlier != nil && !in.await(earlier, b.delays) {
			return false
		}
	}
	return true
}

// await waits until the node has finished with some messages, or has stalled. It reports false if a poison message, an output queue,
// a full disk or the memory alarm has held them up.
func (in *input) await(earlier earlierMessages, delays int64) bool {
	f := in.flow
	watch := stallWatch{progress: f.clock.Now()}
	var drainedAt time.Time
	for f.running.Err() == nil {
		if drainedAt.IsZero() && earlier.Drained() {
			drainedAt = f.clock.Now()
		}
		now, drained := f.clock.Now(), !drainedAt.IsZero()
		switch {
		case in.postponed.Load() > 0, f.delays.Load() != delays:
			return false
		case drained: // without a unit of work, a thread commits its get before it processes the message
			if busy, _ := in.busyThreads(drainedAt); busy == 0 || now.Sub(drainedAt) > busyStall {
				return true
			}
		case in.stuck.Load():
			return false
		default:
			watch.observe(in, earlier, now)
			if watch.idle > idleStall || now.Sub(watch.progress) > busyStall {
				return true
			}
		}
		clock.Sleep(f.running, f.clock, poolPoll)
	}
	return true
}

// stallWatch detects a backlog that does not shrink, such as messages that the node does not match or that another application holds.
type stallWatch struct {
	remaining, held int
	counted         time.Time
	progress        time.Time     // when the backlog last shrank
	idle            time.Duration // for which the node has not worked on it since then
}

// observe is called every poolPoll.
func (s *stallWatch) observe(in *input, earlier earlierMessages, now time.Time) {
	if now.Sub(s.counted) >= countInterval {
		before := s.remaining
		s.remaining, s.held = earlier.Remaining()
		s.counted = now
		if s.remaining < before {
			s.progress, s.idle = now, 0
		}
	}
	// An idle thread would get a queued message if it could, unless it waits for its turn under ORDMODE(USERID).
	busy, all := in.busyThreads(now)
	if busy == 0 || busy < all && s.held == 0 && in.order == nil {
		s.idle += poolPoll
	}
}

// busyThreads counts the node's threads that still have a message that they had at some time, and all its threads.
func (in *input) busyThreads(t time.Time) (busy, all int) {
	in.flow.mu.Lock()
	defer in.flow.mu.Unlock()
	for _, w := range in.flow.workers {
		if w.owner != in.node {
			continue
		}
		all++
		if since := w.busySince.Load(); since != nil && !since.After(t) {
			busy++
		}
	}
	return busy, all
}
