package fap

import (
	"github.com/qmgrd/qmgrd/internal/base/memory/buffers"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/store/spool"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// A large message is in a spool while it crosses the network. It is in memory in one piece only during its MQI call,
// under a reservation, so a slow client holds nothing that others wait for. On a full disk the spool stays in memory:
// a reply then keeps its reservation, and sockets take turns to receive.

// incoming is a call that is being spooled.
type incoming struct {
	typ   wire.Type
	spool *spool.Spool
}

func carriesMessage(t wire.Type) bool { return t == wire.MQPUT || t == wire.MQPUT1 || t == wire.SPI }

// beginSpool moves an unfinished call out of the assembler once it is large.
func (k *socket) beginSpool(c *conv, h wire.Header) {
	if c == nil || c.incoming.spool != nil || !carriesMessage(h.Type) {
		return
	}
	if begun := k.asm.TakeOver(h, membudget.Large()); begun != nil {
		c.incoming = incoming{h.Type, spool.New(k.s.opt.Spiller)}
		c.incoming.spool.Append(begun)
		buffers.Free(begun)
		if k.spooling == nil {
			k.spooling = map[*conv]struct{}{}
		}
		k.spooling[c] = struct{}{}
	}
}

// spoolPart adds a later segment, and queues the call after its last.
func (k *socket) spoolPart(c *conv, h wire.Header, body []byte) error {
	switch s := c.incoming.spool; {
	case h.Flags&wire.FlagFirst != 0:
		return &wire.Error{Struct: "TSH", Why: wire.BadValue}
	case s.Len()+len(body) > k.asm.Max:
		return &wire.Error{Struct: "TSH", Why: wire.BadLength}
	default:
		s.Append(body)
	}
	if err := k.awaitSpace(c.incoming.spool); err != nil || h.Flags&wire.FlagLast == 0 {
		return err
	}
	if err := k.beginDispatch(); err != nil {
		return err
	}
	defer k.dispatching.Store(false)
	k.counts.calls.Add(1)
	k.counts.lastCall.Store(k.lastRead.Load())
	return c.queue(call{h: h, spool: k.endSpool(c)})
}

// awaitSpace stops reading while the disk is full and another connection is receiving a large message.
func (k *socket) awaitSpace(s *spool.Spool) (err error) {
	if s.MustWait() {
		k.turn.flush()
		k.notListening(func() { err = k.overflow.Await(k.ctx, s) })
	}
	return err
}

// endSpool detaches the conversation's incoming spool, which may be nil.
func (k *socket) endSpool(c *conv) *spool.Spool {
	s := c.incoming.spool
	c.incoming = incoming{}
	delete(k.spooling, c)
	return s
}

// serveQueued serves a call from the inbox.
func (c *conv) serveQueued(m *call) (err error) {
	defer c.k.room.Release(m.size())
	if !needsClient(m.h.Type) {
		defer c.unapplied.Add(-1)
	}
	if m.spool != nil {
		c.turn.flush()
		defer c.reserved.Release()
		if m.body, err = m.spool.Load(c.ctx, &c.reserved); err != nil {
			return err
		}
	}
	return c.serve(*m)
}

// discard drops a queued call.
func (k *socket) discard(m call) {
	k.room.Release(m.size())
	m.spool.Free()
}

// reserveMemory implements ConnectRequest.Reserve.
func (c *conv) reserveMemory(n int) error { return c.reserved.Reserve(c.deliveries, n) }

// releaseGot gives up the memory of a message whose reply has been encoded.
func (c *conv) releaseGot() {
	c.reserved.Release()
	if c.gotBuf != nil {
		buffers.Free(c.gotBuf)
		c.gotBuf = nil
	}
}

func (c *conv) addLargeReply(h *wire.Header, a wire.API, b wire.Body) error {
	codec, _ := h.Codec()
	return c.addSpooled(func(to wire.Sink) { wire.StreamMessage(nil, *h, a, b, codec, c.k.link.Load().transmission, to) })
}

// addSpooled puts the segments that encode produces in the outbox, unless the client has ended the conversation.
func (c *conv) addSpooled(encode func(wire.Sink)) error {
	k, s := c.k, spool.New(c.k.s.opt.Spiller)
	encode(func(b []byte) []byte {
		s.Append(b)
		return b[:0]
	})
	s.Adopt(&c.reserved)
	k.counts.sent(s.Len(), k.link.Load().transmission)
	added, err := k.out.addSpool(s, &c.gone)
	if !added {
		s.Free()
	}
	k.out.flush()
	return err
}

// spooled is a large message in an outbox.
type spooled struct {
	before []byte // what was added earlier
	spool  *spool.Spool
}

// addSpool queues s unless *gone, which the outbox's lock guards.
func (o *outbox) addSpool(s *spool.Spool, gone *bool) (added bool, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err != nil || *gone {
		return false, o.failure()
	}
	before, _ := o.swap()
	o.spools = append(o.spools, spooled{before, s})
	return true, nil
}

// sendSpools writes the queued spools. Only the outbox's own goroutine calls it.
func (o *outbox) sendSpools(list []spooled) error {
	for _, s := range list {
		if err := o.send(s.before); err != nil {
			return err
		}
		if err := s.spool.Drain(o); err != nil {
			return err
		}
	}
	return nil
}

// Write is send as an io.Writer.
func (o *outbox) Write(p []byte) (int, error) {
	if err := o.send(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// freeSpools runs after the outbox has closed and the socket's goroutines have ended.
func (k *socket) freeSpools() {
	for c := range k.spooling {
		k.endSpool(c).Free()
	}
	for _, s := range k.out.spools {
		s.spool.Free()
	}
}
