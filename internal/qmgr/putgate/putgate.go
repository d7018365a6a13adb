// Package putgate pauses the puts of a queue manager while several definitions change, so that each put meets either the old
// definitions or the new ones. While there is no pause, a put writes only to memory of its own connection.
package putgate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	// MaxPause is the time after which puts resume, even if the pause has not been ended.
	MaxPause = 30 * time.Second

	// MaxDelay is how long Begin tries.
	MaxDelay = 15 * time.Second

	// An attempt holds new puts back for attemptTime, while those in progress finish. If one does not, the gate opens until it has.
	// So a connection that is stuck delays the others once. Only on a slow disk do many attempts fail although their puts finish.
	// Those after the first shortAttempts therefore take twice as long as the one before, up to maxAttemptTime.
	attemptTime    = 150 * time.Millisecond
	shortAttempts  = 5
	maxAttemptTime = 2 * time.Second
	pollInterval   = 50 * time.Millisecond
)

// ErrBusy matches the error of a pause that cannot begin.
var ErrBusy = errors.New("puts could not be paused")

// Gate is passed by the puts of all connections. The zero value is open.
type Gate struct {
	closure atomic.Pointer[closure]
	pauses  atomic.Uint64
}

// Pauses counts the pauses that have begun. The result does not change for a putter that is inside.
func (g *Gate) Pauses() uint64 { return g.pauses.Load() }

// closure is one period in which the gate is closed.
type closure struct {
	left   chan struct{} // receives a value when a put has finished
	opened chan struct{} // closed at the end of the period
}

// Putter is the state of one connection.
type Putter struct{ state atomic.Int32 }

const (
	outside = iota
	inside
	overdue // inside since an attempt that has failed
)

// Enter admits a put, after waiting for the end of any pause. It returns false if cancel is closed first. A putter that has not left
// since its last put is admitted at once.
func (g *Gate) Enter(p *Putter, cancel <-chan struct{}) bool {
	for p.state.Swap(inside) == outside {
		c := g.closure.Load()
		if c == nil {
			break
		}
		g.Leave(p)
		invariants.Blocking("waiting for the end of a pause of all puts")
		select {
		case <-c.opened:
		case <-cancel:
			return false
		}
	}
	return true
}

// Leave reports that a putter's messages have reached their queues.
func (g *Gate) Leave(p *Putter) {
	p.state.Store(outside)
	if c := g.closure.Load(); c != nil {
		select {
		case c.left <- struct{}{}:
		default:
		}
	}
}

// StepOut runs a wait for another party outside the gate, and then waits for the end of any pause. Whatever the caller has resolved is
// out of date if Pauses has changed.
func (g *Gate) StepOut(p *Putter, wait func()) {
	if p.state.Load() != outside {
		g.Leave(p)
		defer g.Enter(p, nil)
	}
	wait()
}

// Host is the queue manager of a pause.
type Host interface {
	// Putters lists the current connections.
	Putters() []*Putter
	// Describe names the connection of a putter.
	Describe(*Putter) string
	// Paused is told how long puts have waited, at the end of each pause.
	Paused(time.Duration)
}

// Pause closes a gate for a while. Its methods must not be called concurrently.
type Pause struct {
	gate  *Gate
	clock clock.Clock
	host  Host

	open    func() // nil unless the pause has begun
	limit   clock.Timer
	overran atomic.Bool
}

// NewPause returns a pause that has not begun.
func (g *Gate) NewPause(clk clock.Clock, host Host) *Pause {
	return &Pause{gate: g, clock: clk, host: host}
}

// Begin makes new puts wait, and returns when those in progress have finished. It does nothing if the pause has already begun.
// The error is that of ctx, or matches ErrBusy and names the connection that is in the way.
func (p *Pause) Begin(ctx context.Context) error {
	invariants.Blocking("waiting for the puts in progress")
	deadline, wait := p.clock.Now().Add(MaxDelay), attemptTime
	for attempt := 1; p.open == nil; attempt++ {
		late, err := p.attempt(ctx, wait)
		if err == nil && len(late) > 0 {
			err = p.awaitLate(ctx, late, deadline)
		}
		if err != nil {
			return err
		}
		if attempt >= shortAttempts {
			wait = min(2*wait, maxAttemptTime)
		}
	}
	return nil
}

// attempt closes the gate, and opens it again unless all putters leave in time. It returns those that have not.
func (p *Pause) attempt(ctx context.Context, wait time.Duration) (late []*Putter, err error) {
	c := &closure{left: make(chan struct{}, 1), opened: make(chan struct{})}
	closed := p.gate.closure.CompareAndSwap(nil, c)
	if !closed {
		return nil, fmt.Errorf("%w, because there is another pause", ErrBusy)
	}
	began := p.clock.Now()
	open := func() {
		p.gate.closure.Store(nil)
		close(c.opened)
	}
	hasLeft := func(putter *Putter) bool { return putter.state.Load() == outside }
	timeout := p.clock.After(wait)
	for late = slices.DeleteFunc(p.host.Putters(), hasLeft); len(late) > 0; late = slices.DeleteFunc(late, hasLeft) {
		select {
		case <-c.left:
			continue
		case <-timeout:
		case <-ctx.Done():
		}
		for _, putter := range late {
			putter.state.CompareAndSwap(inside, overdue)
		}
		open()
		return late, ctx.Err()
	}
	p.gate.pauses.Add(1)
	resume := sync.OnceFunc(func() {
		open()
		p.host.Paused(p.clock.Now().Sub(began))
	})
	p.open = resume
	p.limit = p.clock.AfterFunc(MaxPause, func() {
		p.overran.Store(true)
		resume()
	})
	return nil, nil
}

// awaitLate waits, with the gate open, until the calls that have made an attempt fail have ended.
func (p *Pause) awaitLate(ctx context.Context, late []*Putter, deadline time.Time) error {
	for len(late) > 0 {
		if !p.clock.Now().Before(deadline) {
			return fmt.Errorf("%w within %v, because a call of %s did not finish", ErrBusy, MaxDelay, p.host.Describe(late[0]))
		}
		slept := clock.Sleep(ctx, p.clock, pollInterval)
		if !slept {
			return ctx.Err()
		}
		late = slices.DeleteFunc(late, func(putter *Putter) bool { return putter.state.Load() != overdue })
	}
	return nil
}

// End lets puts resume. It does nothing unless the pause has begun.
func (p *Pause) End() {
	if p.open != nil {
		p.limit.Stop()
		p.open()
		p.open = nil
	}
}

// Begun reports whether Begin has succeeded, and End has not been called since.
func (p *Pause) Begun() bool { return p.open != nil }

// Overran reports whether puts have resumed before End, because of MaxPause.
func (p *Pause) Overran() bool { return p.overran.Load() }
