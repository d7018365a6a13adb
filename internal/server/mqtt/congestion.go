package mqtt

import (
	"maps"
	"slices"
	"time"
)

// All output that waits for sockets shares one limit. Near it, clients that have stopped reading are disconnected, even without a
// keep-alive, so that they do not hold up the others.

const checkInterval = 100 * time.Millisecond

// chargeOutput brings the connection's part of memory.writing up to date. It requires c.out.mu.
func (c *conn) chargeOutput() {
	o := &c.out
	total := int64(cap(o.before) + cap(o.pending) + o.taken)
	if total != o.charged {
		c.e.memory.writing.Add(total - o.charged)
		o.charged = total
	}
	if c.e.memory.congested() {
		c.e.watchOutput()
	}
}

func (e *Engine) watchOutput() {
	if e.memory.watched.CompareAndSwap(false, true) {
		e.clock.AfterFunc(checkInterval, e.checkOutput)
	}
}

// checkOutput ends the writes that have been blocked for too long, and wakes the deliverers that wait for memory.
func (e *Engine) checkOutput() {
	e.memory.watched.Store(false)
	var conns []*conn
	e.locked(func() { conns = slices.Collect(maps.Keys(e.conns)) })
	congested, exhausted, limit := e.memory.congested(), e.memory.exhausted(), minWriteTimeout
	if e.memory.holdsLarge() {
		limit = shortWriteTimeout
	}
	for _, c := range conns {
		blocked := c.out.writeBegan.Load()
		switch {
		case congested && blocked != 0 && e.clock.Now().Sub(c.Started) > time.Duration(blocked)+limit:
			c.InterruptWrite()
		case blocked == 0 && !exhausted:
			c.out.wakeDeliverer()
		}
	}
	if congested {
		e.watchOutput()
	}
}

func (o *output) wakeDeliverer() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.deliverer != nil {
		o.deliverer.wake()
		o.deliverer = nil
	}
}
