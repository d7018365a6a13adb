// Package coalesce sends many TLS records with one system call. By itself crypto/tls makes a call for every 16 KiB.
package coalesce

import (
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/memory/buffers"
)

const (
	record = 16 << 10
	// batch is how much is collected for one call. The peer decrypts it while the next is encrypted.
	batch = 7 * record
)

// Conn is the connection below a tls.Conn, which serialises calls of Write.
type Conn struct {
	net.Conn

	more    atomic.Bool // another record is certain to follow
	records []byte      // not written yet
}

// NetConn returns the connection that it writes to.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// Write implements io.Writer.
func (c *Conn) Write(p []byte) (int, error) {
	more := c.more.Load()
	if c.records == nil {
		if !more {
			return c.Conn.Write(p)
		}
		c.records = buffers.Get(batch + record)
	}
	if c.records = append(c.records, p...); more && len(c.records) < batch {
		return len(p), nil
	}
	_, err := c.Conn.Write(c.records)
	buffers.Free(c.records)
	if c.records = nil; err != nil {
		return 0, err
	}
	return len(p), nil
}

// Write writes p to w, in batches if w is a tls.Conn over a Conn. Only one goroutine at a time may call it for one w.
func Write(w io.Writer, p []byte) error {
	if t, ok := w.(*tls.Conn); ok && len(p) > record {
		if below, ok := t.NetConn().(*Conn); ok {
			return below.writeBatches(t, p)
		}
	}
	_, err := w.Write(p)
	return err
}

func (c *Conn) writeBatches(t *tls.Conn, p []byte) error {
	last := (len(p) - 1) / record * record
	c.more.Store(true)
	_, err := t.Write(p[:last])
	if c.more.Store(false); err == nil {
		_, err = t.Write(p[last:])
	}
	return err
}

// Below returns the connection that carries t's records.
func Below(t *tls.Conn) net.Conn {
	if c, ok := t.NetConn().(*Conn); ok {
		return c.Conn
	}
	return t.NetConn()
}
