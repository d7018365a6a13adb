package fap

import (
	"runtime"

	"github.com/qmgrd/qmgrd/internal/wire"
)

// maxPutRun bounds the puts that are served before the conversation looks at its waiting gets again.
const maxPutRun = 200

// PutBatcher commits consecutive asynchronous puts to a shared queue together.
type PutBatcher interface {
	// BatchPuts lets the following puts leave their commit to EndBatch, which must precede any other call.
	BatchPuts()
	// HasBatch reports whether puts are waiting for EndBatch.
	HasBatch() bool
	// EndBatch commits them. The connection counts the failures itself.
	EndBatch()
}

func isPut(t wire.Type) bool { return t == wire.MQPUT || t == wire.MQPUT1 }

// serveRun serves a queued call. If that starts a batch of puts, it also serves the calls that follow, and leaves the last in m.
func (c *conv) serveRun(m *call) error {
	conn := c.conn
	if conn == nil || !isPut(m.h.Type) {
		return c.serveQueued(m)
	}
	conn.BatchPuts()
	defer conn.EndBatch()
	for n := 1; ; n++ {
		if err := c.serveQueued(m); err != nil || !conn.HasBatch() || n == maxPutRun || c.ctx.Err() != nil {
			return err
		}
		if len(c.in) == 0 {
			runtime.Gosched() // the reader may have been waiting for space in the inbox
		}
		select {
		case *m = <-c.in:
		default:
			return nil
		}
		if !isPut(m.h.Type) {
			conn.EndBatch()
		}
		if needsClient(m.h.Type) && c.unreachable() {
			c.k.discard(*m)
			return nil
		}
	}
}
