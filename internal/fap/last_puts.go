package fap

import (
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/fap/wire"
)

// lastPutsTime bounds the wait for the puts of a client that has gone.
const lastPutsTime = 10 * time.Second

func isPutCall(t wire.Type) bool { return t == wire.MQPUT || t == wire.MQPUT1 }

func (c *conv) hasQueuedPuts() bool { return c.queuedPuts.Load() > 0 }

func (k *socket) openConversations() []*conv {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Collect(maps.Values(k.convs))
}

// awaitLastPuts lets conversations that the client has left apply the puts that they have received. The reader calls it.
func (k *socket) awaitLastPuts(convs ...*conv) {
	if !slices.ContainsFunc(convs, (*conv).hasQueuedPuts) {
		return
	}
	for _, c := range convs {
		c.clientLeft.Store(true)
		c.mu.Lock()
		waits := c.stopIt != nil && !c.asides && c.gets > 0
		c.mu.Unlock()
		if waits || !c.hasQueuedPuts() {
			c.cancel(errEndConv)
		} else {
			c.kick()
		}
	}
	timer := k.s.opt.Clock.AfterFunc(lastPutsTime, func() {
		for _, c := range convs {
			c.cancel(errEndConv)
		}
	})
	defer timer.Stop()
	k.deaf.Store(true)
	defer k.deaf.Store(false)
	for _, c := range convs {
		<-c.ctx.Done()
	}
}

// applyLastPuts serves the queued puts and ends the conversation. It drops other calls: a get would lose its message.
func (c *conv) applyLastPuts() error {
	defer c.cancel(errEndConv)
	if c.conn == nil {
		return nil
	}
	c.cancelWaits()
	for c.ctx.Err() == nil {
		select {
		case m := <-c.in:
			if !isPutCall(m.h.Type) {
				c.k.discard(m)
			} else if err := c.serveQueued(&m); err != nil {
				return err
			}
		default:
			return nil
		}
	}
	return nil
}
