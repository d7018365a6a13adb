// Package putgate pauses the puts of a queue manager while several definitions change, so that each put meets either the old
// definitions or the new ones. While there is no pause, a put writes only to memory of its own connection.
package putgate

import (
	"context"
	"errors"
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

	// A put in progress can depend on a put that has to wait, for example when it looks up a cluster queue. Therefore Begin lets the
	// waiting puts pass after a while, and tries again for twice as long.
	firstAttempt = 250 * time.Millisecond
	lastAttempt  = 8 * time.Second
)

// ErrBusy is returned if a pause cannot begin.
var ErrBusy = errors.New("puts could not be paused, because one that is in progress did not finish")

// Gate is passed by the puts of all connections. The zero value is open.
type Gate struct{ closure atomic.Pointer[closure] }

// closure is one period in which the gate is closed.
type closure struct {
	left   chan struct{} // receives a value when a put has finished
	opened chan struct{} // closed at the end of the period
}

// Putter is the state of one connection.
type Putter struct{ inside atomic.Bool }

// Enter admits a put, after waiting for the end of any pause. It returns false if cancel is closed first. A putter that has not left
// since its last put is admitted at once.
func (g *Gate) Enter(p *Putter, cancel <-chan struct{}) bool {
	for !p.inside.Swap(true) {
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
	p.inside.Store(false)
	if c := g.closure.Load(); c != nil {
		select {
		case c.left <- struct{}{}:
		default:
		}
	}
}

// Pause closes a gate for a while. Its methods must not be called concurrently.
type Pause struct {
	gate    *Gate
	clock   clock.Clock
	putters func() []*Putter

	open    func() // nil unless the pause has begun
	limit   clock.Timer
	overran atomic.Bool
}

// NewPause returns a pause that has not begun. putters lists the current connections.
func (g *Gate) NewPause(clk clock.Clock, putters func() []*Putter) *Pause {
	return &Pause{gate: g, clock: clk, putters: putters}
}

// Begin makes new puts wait, and returns when those in progress have finished. It does nothing if the pause has already begun.
// The error is ErrBusy or that of ctx.
func (p *Pause) Begin(ctx context.Context) error {
	invariants.Blocking("waiting for the puts in progress")
	for wait := firstAttempt; p.open == nil; wait *= 2 {
		err := p.attempt(ctx, wait)
		if err == nil {
			break
		}
		if wait >= lastAttempt || !clock.Sleep(ctx, p.clock, firstAttempt) {
			return errors.Join(err, ctx.Err())
		}
	}
	return nil
}

// attempt closes the gate, and opens it again unless all putters leave in time.
func (p *Pause) attempt(ctx context.Context, wait time.Duration) error {
	c := &closure{left: make(chan struct{}, 1), opened: make(chan struct{})}
	closed := p.gate.closure.CompareAndSwap(nil, c)
	if !closed { // there is another pause
		return ErrBusy
	}
	open := sync.OnceFunc(func() {
		p.gate.closure.Store(nil)
		close(c.opened)
	})
	hasLeft := func(putter *Putter) bool { return !putter.inside.Load() }
	timeout := p.clock.After(wait)
	for inside := slices.DeleteFunc(p.putters(), hasLeft); len(inside) > 0; inside = slices.DeleteFunc(inside, hasLeft) {
		select {
		case <-c.left:
			continue
		case <-timeout:
		case <-ctx.Done():
		}
		open()
		return ErrBusy
	}
	p.open = open
	p.limit = p.clock.AfterFunc(MaxPause, func() {
		p.overran.Store(true)
		open()
	})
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
