package aggr

import (
	"container/heap"
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Timer is the deadline of an aggregation or of a stored unknown reply.
type Timer struct {
	id      mqi.ID  // of the aggregation or the stored reply
	replyID *mqi.ID // only for an unknown reply
	group   *group
	due     int64 // clock.Ticks
	stored  bool  // due stands for a time of day and follows steps of the clock; false for a retry
	order   int64 // breaks ties in arrival order
	recheck bool  // it is no deadline, but an attempt to complete the aggregation
	index   int   // in the heap; -1 while a worker has the timer
}

// Deadline returns when an aggregation is due, in clock.Ticks. ok is false for other timers.
func (t *Timer) Deadline() (ticks int64, ok bool) { return t.due, t.replyID == nil && !t.recheck }

// Completes reports whether the timer is an attempt to complete an aggregation that has all its replies.
func (t *Timer) Completes() bool { return t.recheck }

type timerHeap struct {
	items []*Timer
	added int64
}

func (h *timerHeap) Len() int { return len(h.items) }

func (h *timerHeap) Less(i, j int) bool {
	a, b := h.items[i], h.items[j]
	return a.due < b.due || a.due == b.due && a.order < b.order
}

func (h *timerHeap) Swap(i, j int) {
	h.items[i], h.items[j] = h.items[j], h.items[i]
	h.items[i].index, h.items[j].index = i, j
}

func (h *timerHeap) Push(x any) {
	t := x.(*Timer)
	h.added++
	t.index, t.order = len(h.items), h.added
	h.items = append(h.items, t)
}

func (h *timerHeap) Pop() any {
	last := len(h.items) - 1
	t := h.items[last]
	h.items[last], h.items = nil, h.items[:last]
	t.index = -1
	return t
}

func (s *Store) addTimer(id mqi.ID, r *record) {
	s.removeTimer(id)
	t := &Timer{id: id, group: s.group(r.name), stored: true}
	if !r.replyID.IsZero() {
		t.replyID = new(r.replyID)
		t.group.UnknownStored++
	}
	t.group.Timers++
	s.timers[id] = t
	now := s.clock.Now()
	t.group.followClock(now)
	s.schedule(t, time.UnixMilli(r.deadline).Sub(now))
}

// minStep is the smallest step of the clock that moves the timers.
const minStep = 500 * time.Millisecond

// followClock moves the stored deadlines if the time of day has been set since the last call.
func (g *group) followClock(now time.Time) {
	offset := now.UnixNano() - clock.Ticks(now)
	step := offset - g.clockOffset
	if time.Duration(step).Abs() < minStep {
		return
	}
	g.clockOffset = offset
	for _, t := range g.timers.items {
		if t.stored {
			t.due -= step
		}
	}
	heap.Init(&g.timers)
}

func (s *Store) schedule(t *Timer, delay time.Duration) {
	t.due = clock.Ticks(s.clock.Now()) + int64(delay)
	heap.Push(&t.group.timers, t)
	if t.index == 0 {
		close(t.group.wake)
		t.group.wake = make(chan struct{})
	}
}

func (s *Store) removeTimer(id mqi.ID) {
	t := s.timers[id]
	if t == nil {
		return
	}
	delete(s.timers, id)
	t.group.Timers--
	if t.replyID != nil {
		t.group.UnknownStored--
	}
	if t.index >= 0 {
		heap.Remove(&t.group.timers, t.index)
	}
}

// NextTimer waits until a timer of an aggregate name is due, or returns nil when ctx ends. The caller passes the timer
// to Aggregator.Fire and then to ReleaseTimer.
func (s *Store) NextTimer(ctx context.Context, name string) *Timer {
	for ctx.Err() == nil {
		t, wait, wake := s.popDue(name)
		if t != nil {
			return t
		}
		select {
		case <-s.clock.After(wait):
		case <-wake:
		case <-ctx.Done():
		}
	}
	return nil
}

func (s *Store) popDue(name string) (t *Timer, wait time.Duration, wake <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.group(name)
	if g.timers.Len() == 0 {
		return nil, time.Hour, g.wake
	}
	now := s.clock.Now()
	g.followClock(now)
	if wait = time.Duration(g.timers.items[0].due - clock.Ticks(now)); wait > 0 {
		return nil, min(wait, clock.MaxSleep), g.wake
	}
	return heap.Pop(&g.timers).(*Timer), 0, nil
}

// ReleaseTimer gives a timer back. If its record is still queued, it is due again after the delay.
func (s *Store) ReleaseTimer(t *Timer, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timers[t.id] == t || t.recheck {
		t.stored = false
		s.schedule(t, delay)
	}
}

// UnknownTimers returns the timers of the stored unknown replies of a name, in no particular order.
func (s *Store) UnknownTimers(name string) (list []*Timer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.timers {
		if t.replyID != nil && t.group.Name == name {
			list = append(list, t)
		}
	}
	return list
}
