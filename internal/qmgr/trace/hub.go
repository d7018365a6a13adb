package trace

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// MaxReaders is how many traces can run at once.
	MaxReaders = 8
	// Backlog is how many events wait for one reader.
	Backlog = 16384
)

// Hub distributes the events of one queue manager. It takes no lock, so the caller may hold any. The zero value is ready to use.
type Hub struct {
	running atomic.Int32
	readers [MaxReaders]atomic.Pointer[Reader]

	follower atomic.Pointer[Follower]
}

// Active reports whether a trace is running. The hub may be nil.
func (h *Hub) Active() bool { return h != nil && h.running.Load() > 0 }

// Emit passes a copy of the event to the readers that want it, and to the follower.
func (h *Hub) Emit(now time.Time, e *Event) {
	if e.Sampled != nil {
		h.Follower().Record(now, *e)
	}
	for i := range h.readers {
		r := h.readers[i].Load()
		if r == nil || !r.filter.matches(e) {
			continue
		}
		own := *e
		own.Time = now
		next := queued{&own, r.lost.Swap(0)}
		select {
		case r.events <- next:
		default:
			r.lost.Add(next.lostBefore + 1)
			select {
			case r.overflow <- struct{}{}:
			default:
			}
		}
	}
}

type queued struct {
	event      *Event
	lostBefore int64
}

// Reader is a running trace. One goroutine reads it.
type Reader struct {
	hub      *Hub
	slot     int
	filter   Filter
	now      func() time.Time
	events   chan queued
	lost     atomic.Int64  // since the last queued event
	overflow chan struct{} // lost has grown
	held     *Event        // follows the Lost event that Next has returned
}

// Open starts a trace.
func (h *Hub) Open(f Filter, now func() time.Time) (*Reader, error) {
	r := &Reader{hub: h, filter: f, now: now, events: make(chan queued, Backlog), overflow: make(chan struct{}, 1)}
	for r.slot = range h.readers {
		if h.readers[r.slot].CompareAndSwap(nil, r) {
			h.running.Add(1)
			return r, nil
		}
	}
	return nil, fmt.Errorf("%d traces are running, which is the maximum", MaxReaders)
}

// Close ends the trace.
func (r *Reader) Close() {
	if r.hub.readers[r.slot].CompareAndSwap(r, nil) {
		r.hub.running.Add(-1)
	}
}

// Idle reports whether Next may have to wait.
func (r *Reader) Idle() bool { return r.held == nil && len(r.events) == 0 }

// Next waits for an event. A Lost event stands where others are missing. It returns nil once ctx has ended, or when stop is
// closed and the waiting events have been returned.
func (r *Reader) Next(ctx context.Context, stop <-chan struct{}) *Event {
	if e := r.held; e != nil {
		r.held = nil
		return e
	}
	for {
		if r.Idle() {
			if lost := r.lost.Swap(0); lost > 0 {
				return &Event{Time: r.now(), Op: Lost, Count: int(lost)}
			}
		}
		select {
		case next := <-r.events:
			if next.lostBefore == 0 {
				return next.event
			}
			r.held = next.event
			return &Event{Time: next.event.Time, Op: Lost, Count: int(next.lostBefore)}
		case <-r.overflow:
		case <-ctx.Done():
			return nil
		case <-stop:
			r.Close()
			if r.Idle() && r.lost.Load() == 0 {
				return nil
			}
		}
	}
}
