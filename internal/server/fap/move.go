package fap

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/fap/direct"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/internal/wire/coalesce"
)

// A move closes a socket between two calls, so that its client reconnects. It admits calls one at a time and pauses
// deliveries until nothing ties the client to this queue manager. Waiting gets then end without a message or a reply.
//
// A cooperative client is told that its unanswered call had no effect, and repeats it. Any other would report an unknown
// outcome, so it is moved only while it is quiet.

const (
	moveQuiet   = 700 * time.Millisecond
	moveTimeout = 2 * time.Second      // to find a safe moment
	movePoll    = 2 * time.Millisecond // while a call is held up
	idlePoll    = 50 * time.Millisecond
	moveLinger  = time.Minute // for a client to read its last replies
)

// move is an attempt to move the client of a socket.
type move struct {
	k        *socket
	target   int32 // wire.MoveTarget, or 0 for any
	forced   bool  // the queue manager or the channel is ending: obstacles do not count
	stopping bool  // the client is not asked to reconnect

	unitsUntil time.Time // until then, a forced move waits for units of work to end

	arrived, admitted chan struct{} // the reader has a call; it may dispatch it
	done              chan struct{}
	holding           bool // the reader waits for admitted
	began             bool // no other move was under way
	moved             bool // valid once done is closed

	paused     atomic.Bool // streams and new gets deliver nothing
	ending     atomic.Bool // a get that ends without a message is not answered
	unanswered atomic.Bool // that has happened, so the socket must close
}

// Move makes the client of a connection reconnect, if possible to the named queue manager. It reports false if it found
// no safe moment; the client then carries on.
func (s *Server) Move(connection mqi.ID, qmgr string) bool {
	c := s.byConnection(connection)
	return c != nil && (&move{k: c.k, target: wire.MoveTarget(qmgr)}).run()
}

func (m *move) run() bool {
	k := m.k
	m.arrived, m.admitted, m.done = make(chan struct{}), make(chan struct{}), make(chan struct{})
	if !k.move.CompareAndSwap(nil, m) {
		return false
	}
	m.began = true
	defer close(m.done)
	if m.moved = m.awaitSafeMoment(); m.moved {
		m.close()
	} else {
		m.pause(false)
		k.move.Store(nil)
	}
	return m.moved
}

func (m *move) awaitSafeMoment() bool {
	k, clk := m.k, m.k.s.opt.Clock
	for timeout, lastCall := clk.After(moveTimeout), clk.Now(); ; {
		free := m.free()
		m.pause(free)
		mayHold := free && (m.forced || k.cooperative.Load() && !k.asyncPuts.Load())
		quiet := free && !m.holding && clk.Now().Sub(lastCall) >= moveQuiet &&
			clock.Ticks(clk.Now())-k.lastRead.Load() >= int64(moveQuiet)
		if (mayHold || quiet) && m.betweenCalls() && m.free() && m.endGets() {
			return true
		}
		if m.holding && !mayHold {
			m.holding, lastCall = false, clk.Now()
			m.admitted <- struct{}{}
		}
		poll := idlePoll
		if mayHold {
			poll = movePoll
		}
		select {
		case <-m.arrived:
			m.holding = true
		case <-clk.After(poll):
		case <-timeout:
			return false
		case <-k.ctx.Done():
			return false
		}
	}
}

// free reports whether the client may be disconnected once it is between calls.
func (m *move) free() bool {
	if !m.forced {
		return m.k.obstacle() == NoObstacle
	}
	inUnit, _ := m.k.ties()
	return !inUnit || !m.k.s.opt.Clock.Now().Before(m.unitsUntil)
}

func (m *move) pause(on bool) {
	if m.paused.Swap(on) != on {
		m.k.hasRoom()
	}
}

// betweenCalls reports whether every admitted call is answered, or is a get that waits.
func (m *move) betweenCalls() bool {
	return (m.holding || !m.k.dispatching.Load()) && m.flushed(func(c *conv) bool {
		return len(c.in) == 0 && (!c.owned || c.stopIt != nil)
	})
}

// flushed reports whether all conversations satisfy idle, which runs under their lock, and all replies are written.
func (m *move) flushed(idle func(*conv) bool) bool {
	busy := slices.ContainsFunc(m.k.conversations(), func(c *conv) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return !idle(c)
	})
	m.k.out.flush()
	return !busy && !m.k.hasEndingConversations() && m.k.out.idle()
}

// endGets ends the waiting gets, and reports whether the move goes on. One of them may have got a message just before.
func (m *move) endGets() bool {
	m.ending.Store(true)
	defer m.ending.Store(false)
	for _, c := range m.k.conversations() {
		c.wakeGet(mqi.MQRC_NO_MSG_AVAILABLE)
	}
	clk := m.k.s.opt.Clock
	for timeout := clk.After(moveLinger); !m.flushed(func(c *conv) bool { return c.gets == 0 && !c.owned }); {
		select {
		case <-clk.After(movePoll):
		case <-timeout:
			if m.unanswered.Load() {
				m.k.cancel(errReconnect)
			}
			return false
		case <-m.k.ctx.Done():
			return false
		}
	}
	return m.unanswered.Load() || m.free()
}

// close ends the connections and tells a client that understands it where to go.
func (m *move) close() {
	k := m.k
	if k.dismissed.Load() || !k.cooperative.Load() {
		m.awaitSent()
	}
	if m.stopping {
		k.cancel(errStopped)
		return
	}
	if !k.cooperative.Load() {
		k.s.departures.add(k)
		if k.peer.FollowsMoves && m.target != 0 {
			m.announce(wire.CodeMove)
		}
		k.cancel(errReconnect)
		return
	}
	code := wire.CodeCleanMove
	if inUnit, _ := k.ties(); inUnit {
		code = wire.CodeMove
	}
	m.announce(code)
	// Closing with unread input resets the connection, which can discard replies. So the client closes first.
	linger := moveLinger
	if m.forced {
		linger = lastWordTime
	}
	timer := k.s.opt.Clock.AfterFunc(linger, func() { k.cancel(errReconnect) })
	context.AfterFunc(k.ctx, func() { timer.Stop() })
}

// awaitSent waits until the kernel has sent the last replies. Any input after the close, even a heartbeat, resets the
// connection, which would discard them with their messages.
func (m *move) awaitSent() {
	nc, clk, linger := m.k.nc, m.k.s.opt.Clock, moveLinger
	if t, ok := nc.(*tls.Conn); ok {
		nc = coalesce.Below(t)
	}
	if m.forced && !m.k.dismissed.Load() {
		linger = lastWordTime
	}
	for end := clk.Now().Add(linger); direct.Unsent(nc) > 0 && clk.Now().Before(end); {
		select {
		case <-clk.After(idlePoll):
		case <-m.k.ctx.Done():
			return
		}
	}
}

func (m *move) announce(code wire.Code) {
	h := m.k.plain(wire.StatusData)
	h.Flags = wire.FlagClose
	m.k.left.Store(true)
	_ = m.k.write(h, wire.API{}, &wire.Status{Code: code, Value: m.target, Long: true}) // without it, the client still reconnects
}

// beginDispatch waits until a move admits the reader's next message. The caller clears k.dispatching after dispatching it.
func (k *socket) beginDispatch() error {
	k.dispatching.Store(true)
	m := k.move.Load()
	if m == nil {
		return nil
	}
	k.turn.flush()
	select {
	case m.arrived <- struct{}{}:
	case <-m.done:
	}
	select {
	case <-m.admitted:
	case <-m.done:
		if m.moved {
			_, err := io.Copy(io.Discard, k.nc)
			return errors.Join(errReconnect, err)
		}
	}
	return nil
}

func (k *socket) deliveriesPaused() bool {
	m := k.move.Load()
	return m != nil && m.paused.Load()
}

// awaitDeliveries delays an MQGET while deliveries are paused. It reports false if the get is to stay unanswered.
func (c *conv) awaitDeliveries() bool {
	c.turn.flush()
	ctx, done := c.waiting()
	for c.k.deliveriesPaused() && ctx.Err() == nil {
		<-c.k.s.opt.Clock.After(movePoll)
	}
	done()
	return !c.unreachable() && !c.k.leavesUnanswered()
}

// leavesUnanswered reports whether a move has ended the get that was woken.
func (k *socket) leavesUnanswered() bool {
	m := k.move.Load()
	if m == nil || !m.ending.Load() {
		return false
	}
	m.unanswered.Store(true)
	return true
}

func (k *socket) conversations() []*conv {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Collect(maps.Values(k.convs))
}

// idle reports whether everything has been written.
func (o *outbox) idle() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return !o.writing && len(o.buf)+len(o.spools) == 0
}
