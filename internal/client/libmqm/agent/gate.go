package agent

import (
	"context"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// consumption is the state that MQCTL controls.
type consumption int

const (
	stopped consumption = iota
	started
	suspended
	stopping // the dispatcher has yet to make its stop calls
)

// gate gives a connection to one thread at a time. While a callback runs, the calls of its thread pass.
type gate struct {
	noBlock bool   // MQCNO_HANDLE_SHARE_NO_BLOCK
	only    thread // with MQCNO_HANDLE_SHARE_NONE

	mu         sync.Mutex
	changed    sync.Cond
	owner      thread
	inCallback bool
	endlessGet bool // the owner of a default connection waits in MQGET without a limit
	waiting    int
	closed     bool
	state      consumption // changed only by the owner
	dispatcher thread
	interrupt  context.CancelFunc // asks the dispatcher to yield
}

func (g *gate) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	g.changed.Broadcast()
}

func (g *gate) setState(s consumption) { g.update(func() { g.state = s }) }

// disconnectGrace is how long MQDISC waits for another thread's endless get, which a message on its way may end.
const disconnectGrace = time.Second

// enter waits until the request's thread owns the connection.
func (g *gate) enter(r *request) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	defer g.changed.Broadcast() // the dispatcher may be waiting for a thread that is now refused
	controls := r.verb == verbCtl || r.verb == verbDisc
	var giveUp time.Time
	if r.verb == verbDisc {
		giveUp = time.Now().Add(disconnectGrace)
		defer time.AfterFunc(disconnectGrace, func() { g.update(func() {}) }).Stop()
	}
	for {
		switch {
		case g.closed:
			return failure(mqi.MQRC_HCONN_ERROR)
		case g.owner == r.thread && g.inCallback:
			g.inCallback, r.nested = false, true
			return nil
		case g.owner == r.thread: // a signal handler, or an event during reconnection
			return failure(mqi.MQRC_CALL_IN_PROGRESS)
		case g.only != 0 && g.only != r.thread && r.verb != verbDispatch:
			return failure(mqi.MQRC_HCONN_ERROR)
		case g.state == started && !controls:
			return failure(mqi.MQRC_HCONN_ASYNC_ACTIVE)
		case g.owner == 0 && g.state != stopping:
			g.owner = r.thread
			return nil
		case g.endlessGet && r.verb == verbDisc && !time.Now().Before(giveUp):
			return failure(mqi.MQRC_HCONN_ERROR)
		case g.noBlock && g.owner != 0 && g.owner != g.dispatcher && g.owner != agentThread:
			return failure(mqi.MQRC_CALL_IN_PROGRESS)
		}
		if g.interrupt != nil {
			g.interrupt()
		}
		g.waiting++
		g.changed.Wait()
		g.waiting--
	}
}

// agentThread owns a connection while the agent itself uses it.
const agentThread thread = -1

// enterIfIdle takes a connection that nothing uses. The next thread that wants it calls interrupt.
func (g *gate) enterIfIdle(interrupt context.CancelFunc) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed || g.owner != 0 || g.waiting > 0 || g.state == started || g.state == stopping {
		return false
	}
	g.owner, g.interrupt = agentThread, interrupt
	return true
}

func (g *gate) leave(r *request) {
	g.update(func() {
		if g.inCallback = r.nested; !r.nested {
			g.owner = 0
		}
		if g.state == stopped {
			g.dispatcher = 0
		}
	})
}

// lend admits the calls of the owner's thread while it runs a callback.
func (g *gate) lend(callback func()) {
	g.update(func() { g.inCallback = true })
	defer g.update(func() { g.inCallback = false })
	callback()
}

// releaseUntil gives up the connection until it is free and ready reports true. The caller holds mu.
func (g *gate) releaseUntil(ready func() bool) {
	owner := g.owner
	g.owner = 0
	g.changed.Broadcast()
	for g.owner != 0 || !ready() {
		g.changed.Wait()
	}
	g.owner = owner
}

// yield makes the dispatcher wait for other threads and for the end of a suspension. It returns false if the dispatcher must
// stop. The next thread that wants the connection calls interrupt.
func (g *gate) yield(interrupt context.CancelFunc) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.releaseUntil(func() bool { return g.state == stopping || g.state == started && g.waiting == 0 })
	g.interrupt = interrupt
	return g.state == started
}

// stop ends the dispatcher, and waits for that unless a callback made the request.
func (g *gate) stop(r *request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.state != stopped {
		if g.state = stopping; r.nested {
			return
		}
		g.waiting++ // another thread may start the connection again first
		g.releaseUntil(func() bool { return g.state != stopping })
		g.waiting--
	}
}
