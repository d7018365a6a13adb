package fap

import "github.com/qmgrd/qmgrd/internal/server/pacing"

// maxStrays is how many puts in a row on other queues make a flow leave its own.
const maxStrays = 4096

// flow applies pacing.Rule to the asynchronous puts of a conversation, on one queue at a time.
type flow struct {
	of     Passer // nil if nothing counts the queue's messages
	hobj   int32
	taker  *conv // nil until a message has been handed over
	strays int
	rule   pacing.Rule
}

// overtaken notes n asynchronous puts, and lets the reader wait if they have overtaken the getters.
func (c *conv) overtaken(hobj int32, n int) {
	c.flow.of = c.conn
	if c.flow.put(hobj, n, c.taker) {
		c.turn.ahead = &c.flow
	}
}

// put notes n puts, which were queued if taker is nil. It reports whether to call catchUp.
func (f *flow) put(hobj int32, n int, taker *conv) bool {
	if f.hobj != hobj {
		f.strays += n
		if taker == nil && f.strays < maxStrays {
			return false
		}
		*f = flow{of: f.of, hobj: hobj}
	}
	f.strays = 0
	if taker == nil {
		return f.rule.Queued(n)
	}
	f.rule.Handed(n, taker != f.taker)
	f.taker = taker
	return false
}

func (f *flow) counts() (c pacing.Counts) {
	if f.of != nil && f.hobj != noHandle {
		c.Put, c.Got, c.Depth = f.of.Passed(f.hobj)
	}
	return c
}

// catchUp makes the reader wait for the getters, if the rule says so.
func (k *socket) catchUp() {
	f, clk := k.turn.ahead, k.s.opt.Clock
	k.turn.ahead = nil
	wait := f.rule.Check(clk.Now(), f.counts())
	if wait == pacing.NoWait {
		return
	}
	k.turn.flush()
	var caught, ended <-chan struct{}
	if wait == pacing.ForTaker {
		if caught = f.taker.whenCaughtUp(); caught == nil {
			return
		}
		ended = f.taker.ctx.Done()
	}
	caughtUp := false
	k.notReading(func() {
		select {
		case <-caught:
			caughtUp = true
		case <-clk.After(pacing.MaxWait):
		case <-ended:
		case <-k.ctx.Done():
		}
	})
	f.rule.Waited(clk.Now(), f.counts(), caughtUp)
}

// whenCaughtUp returns nil if a get of the conversation waits already, or none ever will.
func (c *conv) whenCaughtUp() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.owned && c.ready || c.ended {
		return nil
	}
	if c.caught == nil {
		c.caught = make(chan struct{})
	}
	return c.caught
}
