// Package waits provides locks that detect deadlock. The threads of flows take aggregations, SHARED variables and memory
// in an order that the user's wiring decides, so one of them must sometimes give way.
package waits

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// ErrDeadlock asks a thread to release its locks and try again.
var ErrDeadlock = errors.New("two threads were waiting for each other, and this one gave way")

// mu guards Thread.waiting and Lock.waiters. Acquire takes it only under contention.
var mu invariants.Mutex

// Thread holds locks. The zero value is ready to use, by one goroutine at a time.
type Thread struct {
	// Cost is the harm of giving way. The cheapest thread of a cycle is chosen.
	Cost int

	waiting *Lock
	chosen  chan struct{}
}

// Lock is a mutex that serves its waiters in order.
type Lock struct {
	held    chan struct{}
	owner   atomic.Pointer[Thread]
	waiters int
}

// NewLock returns a free lock.
func NewLock() *Lock { return &Lock{held: make(chan struct{}, 1)} }

// TryAcquire takes the lock if it is free.
func (l *Lock) TryAcquire(t *Thread) bool {
	select {
	case l.held <- struct{}{}:
		l.owner.Store(t)
		return true
	default:
		return false
	}
}

// Acquire waits for the lock. A timeout, which may be nil, counts as a deadlock.
func (l *Lock) Acquire(ctx context.Context, t *Thread, timeout <-chan time.Time) (err error) {
	if l.TryAcquire(t) {
		return nil
	}
	t.waitFor(l)
	select {
	case l.held <- struct{}{}:
	case <-t.chosen:
		err = ErrDeadlock
	case <-timeout:
		err = ErrDeadlock
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	mu.Lock()
	defer mu.Unlock()
	l.waiters--
	if t.waiting = nil; err == nil {
		l.owner.Store(t)
	}
	return err
}

// Release frees the lock.
func (l *Lock) Release() {
	l.owner.Store(nil)
	<-l.held
}

// BlockedBy reports whether threads wait for the lock because t holds it, or holds a lock that its owner waits for.
func (l *Lock) BlockedBy(t *Thread) bool {
	mu.Lock()
	defer mu.Unlock()
	last := l.owner.Load()
	for last != nil && last.waiting != nil {
		last = last.waiting.owner.Load()
	}
	return l.waiters > 0 && last == t
}

// waitFor records a wait, and breaks the cycle that it closes. There is therefore never any other cycle.
func (t *Thread) waitFor(l *Lock) {
	mu.Lock()
	defer mu.Unlock()
	t.waiting, t.chosen = l, make(chan struct{})
	l.waiters++
	victim := t
	for next := l.owner.Load(); next != t; next = next.waiting.owner.Load() {
		if next == nil || next.waiting == nil {
			return
		}
		if next.Cost < victim.Cost {
			victim = next
		}
	}
	victim.waiting = nil
	close(victim.chosen)
}
