package commit

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	// MaxBatchBytes limits a batch of more than one request.
	MaxBatchBytes    = 16 << 20
	maxBatchRequests = 4096

	maxQueuedRequests = 1 << 16
	maxQueuedBytes    = 256 << 20
)

// Config connects a Queue to its store. T is the work that is submitted with each Request.
type Config[T any] struct {
	// Write makes a batch durable or refuses it, and completes each of its requests. It may change the slice.
	Write func([]T)
	// Drop completes a request that will not be written.
	Drop func(T, error)
	// ErrStopped is the result of requests that arrive after Stop.
	ErrStopped error

	// Delay is how long a lone put or get may wait for its counterpart. Unless it is positive, none waits and Clock is unused.
	Delay time.Duration
	Clock clock.Clock
}

type entry[T any] struct {
	*Request
	work T
}

// Queue holds the requests that wait for the disk. Its methods are safe for concurrent use.
type Queue[T any] struct {
	cfg Config[T]

	leader  chan struct{} // full while a goroutine leads
	waiters atomic.Int32  // callers of Wait that may still become the leader
	wake    chan struct{} // wakes the queue's goroutine
	ended   chan struct{}

	mu       invariants.Ranked[invariants.Store]
	hasSpace sync.Cond
	entries  []entry[T]
	reserved int // reservations that are held
	bytes    int // of the entries and the reservations
	order    uint64
	stopped  bool
	dropErr  error  // if it is not nil, entries are dropped instead of written
	delay    *delay // nil if no request is ever delayed
}

// New returns a queue. Call Start before Stop.
func New[T any](cfg Config[T]) *Queue[T] {
	q := &Queue[T]{cfg: cfg, leader: make(chan struct{}, 1), wake: make(chan struct{}, 1), ended: make(chan struct{})}
	q.hasSpace.L = &q.mu
	if cfg.Delay > 0 {
		q.delay = &delay{clk: cfg.Clock, limit: cfg.Delay, onTimer: q.endDelay}
	}
	return q
}

// Start starts the queue's goroutine.
func (q *Queue[T]) Start() { go q.run() }

// Stop refuses new requests, and returns when the queued ones are complete. They are written if dropErr is nil, and dropped otherwise.
func (q *Queue[T]) Stop(dropErr error) {
	q.mu.Lock()
	q.stopped, q.dropErr = true, dropErr
	q.hasSpace.Broadcast()
	q.mu.Unlock()
	q.wakeGoroutine()
	<-q.ended
}

// Ended is closed when Stop has taken effect and nothing is being written.
func (q *Queue[T]) Ended() <-chan struct{} { return q.ended }

// Reservation is a place in the queue. The zero value holds none.
type Reservation struct {
	Held  bool
	bytes int
}

// Reserve waits for a place for a request of the given size. The caller passes it to Submit or Release soon.
func (q *Queue[T]) Reserve(bytes int) Reservation {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.awaitSpaceLocked(bytes)
	q.bytes += bytes
	q.reserved++
	return Reservation{Held: true, bytes: bytes}
}

// Release gives up a reservation, unless Submit has used it.
func (q *Queue[T]) Release(place *Reservation) {
	if !place.Held {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.releaseLocked(place)
	q.hasSpace.Broadcast()
}

func (q *Queue[T]) releaseLocked(place *Reservation) {
	q.bytes -= place.bytes
	q.reserved--
	*place = Reservation{}
}

// awaitSpaceLocked does not wait while the queue is empty, so a request of any size can pass.
func (q *Queue[T]) awaitSpaceLocked(bytes int) {
	for !q.stopped && len(q.entries) > 0 && (len(q.entries)+q.reserved >= maxQueuedRequests || q.bytes+bytes > maxQueuedBytes) {
		q.hasSpace.Wait()
	}
}

// Submit queues a request, or returns ErrStopped. It waits for space unless place is held. It calls accepted under the queue's lock,
// before the request can be written, with a number that rises in commit order.
func (q *Queue[T]) Submit(r *Request, work T, place *Reservation, accepted func(order uint64)) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if place.Held {
		q.releaseLocked(place)
	} else {
		q.awaitSpaceLocked(r.Bytes)
	}
	if q.stopped {
		return q.cfg.ErrStopped
	}
	q.order++
	accepted(q.order)
	q.appendLocked(entry[T]{r, work})
	return nil
}

// Between runs fn as the leader, after the requests that are queued now. The result is complete when fn has run, or with an error if it
// never will. Between does not wait for space, because fn may be what frees it.
func (q *Queue[T]) Between(fn func()) *Request {
	r := &Request{run: fn}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.stopped {
		r.Complete(q.cfg.ErrStopped)
	} else {
		q.appendLocked(entry[T]{Request: r})
	}
	return r
}

func (q *Queue[T]) appendLocked(e entry[T]) {
	e.done = make(chan struct{})
	q.entries = append(q.entries, e)
	q.bytes += e.Bytes
	if e.Awaited {
		e.queue = q
	} else {
		q.wakeGoroutine()
	}
}

// batch is either work, or one request of Between, or empty.
type batch[T any] struct {
	work    []T
	between *Request
	dropErr error
}

func (b batch[T]) len() int {
	if b.between != nil {
		return 1
	}
	return len(b.work)
}

// take removes the next batch. more is false if the queue is stopped and was empty.
func (q *Queue[T]) take() (b batch[T], more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.entries) == 0 {
		return b, !q.stopped
	}
	taken := q.entries[:q.batchLenLocked()]
	b.dropErr = q.dropErr
	if taken[0].run != nil {
		b.between = taken[0].Request
	} else {
		b.work = make([]T, len(taken))
	}
	var kinds Kind
	for i := range b.work {
		b.work[i] = taken[i].work
		kinds |= taken[i].Kind
		q.bytes -= taken[i].Bytes
	}
	if q.delay != nil {
		q.delay.noteBatch(taken[0].Request, len(taken), kinds)
	}
	rest := copy(q.entries, q.entries[len(taken):])
	clear(q.entries[rest:])
	q.entries = q.entries[:rest]
	q.hasSpace.Broadcast()
	return b, true
}

func (q *Queue[T]) batchLenLocked() int {
	if q.entries[0].run != nil {
		return 1
	}
	n, bytes := 1, q.entries[0].Bytes
	for ; n < min(len(q.entries), maxBatchRequests); n++ {
		bytes += q.entries[n].Bytes
		if bytes > MaxBatchBytes || q.entries[n].run != nil {
			break
		}
	}
	return n
}
