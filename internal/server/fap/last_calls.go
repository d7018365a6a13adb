package fap

import (
	"errors"
	"net"

	"github.com/qmgrd/qmgrd/internal/wire"
)

// A conversation that its client has left still applies the calls that have arrived, in order. It gets no more messages, because
// they would be lost. A failed write only ends the deliveries, as more calls may wait in the kernel's buffer; the end of the input
// ends the conversation. A stop by the queue manager waits for neither.

// needsClient reports whether a message is dropped once its client has left.
func needsClient(t wire.Type) bool {
	switch t {
	case wire.MQGET, wire.RequestMsgs, wire.Notification, wire.MQCONN, wire.ConAuthInfo:
		return true
	}
	return false
}

// unreachable reports whether nothing can be delivered to the client any more.
func (c *conv) unreachable() bool { return c.deliveries.Err() != nil || c.k.out.broken.Load() }

// writeFailed ends the waiting gets, behind which the reader may be waiting.
func (k *socket) writeFailed(err error) {
	if !k.connected.Load() {
		k.cancel(err)
		return
	}
	for _, c := range k.conversations() {
		c.endDeliveries()
		c.kick()
	}
}

// endInput has the conversation end after its last call. The reader calls it.
func (c *conv) endInput() {
	c.inputEnded.Store(true)
	if c.unapplied.Load() == 0 {
		c.cancel(errEndConv)
		return
	}
	c.endDeliveries()
	c.kick()
}

// awaitLastCalls ends all conversations after the reader has failed with cause, and waits for them.
func (k *socket) awaitLastCalls(cause error) {
	if !k.connected.Load() || k.ctx.Err() != nil || errors.Is(cause, errReconnect) {
		return
	}
	k.out.broken.Store(true)
	k.out.close(net.ErrClosed)
	for _, c := range k.conversations() {
		k.endConv(c.id)
	}
	k.hangUp()
	_ = k.awaitEnded(1) // it fails only if the socket is stopped meanwhile
}

// hasEndingConversations reports whether a conversation that the client has ended is still at work.
func (k *socket) hasEndingConversations() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.ending > 0
}

// applyLastCalls empties the inbox of a conversation whose client is unreachable.
func (c *conv) applyLastCalls() error {
	c.cancelWaits()
	for c.ctx.Err() == nil {
		complete := c.inputEnded.Load() // read first, because the reader may still add a call
		select {
		case m := <-c.in:
			if c.conn == nil || needsClient(m.h.Type) {
				c.k.discard(m)
			} else if err := c.serveQueued(&m); err != nil {
				return err
			}
			c.turn.flush()
		default:
			if complete {
				c.cancel(errEndConv)
			}
			return nil
		}
	}
	return nil
}
