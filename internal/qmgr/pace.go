package qmgr

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A persistent put is one trip to the queue manager and a wait for the disk, a get with its MQCMIT two trips and a wait. Where as many
// put as get the queue therefore grows, and since all share the machine, the putters' lead is work that the getters do not get done.
// There the answer of a put comes a little later: when a message has left the queue, or after paceWait. Its message is durable and on
// the queue already; nothing but the answer waits. Getters that are far behind are so for reasons of their own, and the queue is there to
// take what they do not: they hold up nobody. Nor are fewer than paceFrom putters held up: they share syncs with their getters.
const (
	paceFrom   = 4   // putters at work on the queue
	paceDepth  = 64  // messages on the queue: the getters do not run out of them
	paceWindow = 256 // puts; the getters are near when half as many messages left meanwhile
	paceWait   = time.Millisecond
)

// pacing is a queue's part of it, under its lock.
type pacing struct {
	putters     int // of persistent messages outside syncpoint that have no answer yet
	first, last *pacedPut
	timer       clock.Timer
	armed       bool // the timer runs
	puts, gets  int  // since the window began
	near        bool // in the window before
}

// pacedPut is a put whose answer waits; of each connection one at a time.
type pacedPut struct {
	over  chan struct{} // holds a token when the wait is
	since time.Time
	next  *pacedPut
}

// beginPacing counts a put among the producers of its queue if its caller waits for the sync.
func (p *putting) beginPacing() {
	q := p.to.queue
	if q == nil || q.shared != nil || p.due != 0 || p.handoff.getter != nil || p.c.m.opt.NoFlowControl ||
		!p.persistent() || p.pmo.Options&mqi.MQPMO_ASYNC_RESPONSE != 0 {
		return
	}
	q.under(func() { q.paced.putters++ })
	p.paced = true
}

// endPacing delays the reply to a committed put while the getters catch up. Getters that the put has woken are served
// after the reply, so then it does not wait.
func (p *putting) endPacing() {
	if !p.paced || len(p.c.woken) > 0 {
		return
	}
	p.paced = false
	if w := p.to.queue.pace(p.c); w != nil {
		invariants.Blocking("waiting for a getter")
		p.c.leaveGate() // the message has arrived
		<-w.over
	}
}

// cancelPacing stops counting a put that endPacing has not dealt with.
func (p *putting) cancelPacing() {
	if q := p.to.queue; p.paced {
		q.under(func() { q.paced.putters-- })
	}
}

// pace ends the put of a connection, or has it wait.
func (q *Queue) pace(c *Conn) *pacedPut {
	q.mu.Lock()
	defer q.mu.Unlock()
	p := &q.paced
	p.put()
	if !p.near || p.putters < paceFrom || q.depthLocked() < paceDepth {
		p.putters--
		return nil
	}
	if c.paced == nil {
		c.paced = &pacedPut{over: make(chan struct{}, 1)}
	}
	w := c.paced
	w.since, w.next = q.m.opt.Clock.Now(), nil
	if p.first == nil {
		p.first = w
	} else {
		p.last.next = w
	}
	p.last = w
	if !p.armed {
		q.armPace(paceWait)
	}
	return w
}

// put counts a put. A window begins with one: what left before, and was no such message perhaps, says nothing.
func (p *pacing) put() {
	if p.puts == 0 {
		p.gets = 0
	}
	if p.puts++; p.puts == paceWindow {
		p.near = 2*p.gets >= p.puts
		p.puts, p.gets = 0, 0
	}
}

// leave ends the wait that is the longest.
func (p *pacing) leave() {
	w := p.first
	p.first, w.next = w.next, nil
	p.putters--
	select {
	case w.over <- struct{}{}:
	default: // there is room: one wait, one token
	}
}

// got is told of each message that has left the queue. Under the queue's lock.
func (p *pacing) got() {
	if p.gets++; p.first != nil {
		p.leave()
	}
}

// armPace sets the timer. It is not stopped, but set once more when it comes too early: that costs less than to set it for each put.
func (q *Queue) armPace(d time.Duration) {
	p := &q.paced
	p.armed = true
	if p.timer == nil {
		p.timer = q.m.opt.Clock.AfterFunc(d, q.paceOver)
	} else {
		p.timer.Reset(d)
	}
}

// paceOver ends the waits that have been long enough.
func (q *Queue) paceOver() {
	q.mu.Lock()
	defer q.mu.Unlock()
	p := &q.paced
	p.armed = false
	now := q.m.opt.Clock.Now()
	for p.first != nil {
		if left := paceWait - now.Sub(p.first.since); left > 0 {
			q.armPace(left)
			return
		}
		p.leave()
	}
}
