package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection.
type conn struct {
	host *Host
	addr net.Addr
	peer *conn

	// Guarded by mu, which is the network's.
	mu              *sync.Mutex
	changed         *sync.Cond
	incoming        []packet
	err             error
	abandoned       bool
	readBy, writeBy time.Time
}

type packet struct {
	due  time.Time
	data []byte // nil ends the stream
}

func (h *Host) newConn(addr net.Addr) *conn {
	c := &conn{host: h, addr: addr, mu: &h.net.mu, changed: sync.NewCond(&h.net.mu)}
	h.net.conns[c] = true
	return c
}

func (c *conn) LocalAddr() net.Addr  { return c.addr }
func (c *conn) RemoteAddr() net.Addr { return c.peer.addr }

func passed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

func (c *conn) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		switch {
		case c.err != nil:
			return 0, opError("read", c.err)
		case passed(c.readBy):
			return 0, opError("read", os.ErrDeadlineExceeded)
		case len(c.incoming) == 0 || c.host.net.cuts[direction{c.peer.host.ip, c.host.ip}] > 0:
			c.wait(c.readBy)
		case !passed(c.incoming[0].due):
			c.wait(c.readBy, c.incoming[0].due)
		case c.incoming[0].data == nil:
			return 0, io.EOF
		default:
			first := &c.incoming[0]
			n := copy(p, first.data)
			first.data = first.data[n:]
			if len(first.data) == 0 {
				c.incoming = c.incoming[1:]
			}
			return n, nil
		}
	}
}

// wait releases the lock until something changes or one of the times comes. It ignores zero times.
func (c *conn) wait(times ...time.Time) {
	for _, t := range times {
		if !t.IsZero() {
			defer c.after(time.Until(t), c.changed.Broadcast).Stop()
		}
	}
	c.changed.Wait()
}

// after calls f later, with the lock held.
func (c *conn) after(d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		f()
	})
}

func (c *conn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.err != nil:
		return 0, opError("write", c.err)
	case passed(c.writeBy):
		return 0, opError("write", os.ErrDeadlineExceeded)
	case len(p) == 0, c.peer.host.vanished:
	case c.peer.err != nil:
		c.after(2*c.host.net.latency+time.Microsecond, func() { c.fail(syscall.ECONNRESET) })
	default:
		c.send(bytes.Clone(p))
	}
	return len(p), nil
}

func (c *conn) send(data []byte) {
	c.peer.incoming = append(c.peer.incoming, packet{time.Now().Add(c.host.net.latency), data})
	c.peer.changed.Broadcast()
}

func (c *conn) fail(err error) {
	if c.err == nil {
		c.err = err
		delete(c.host.net.conns, c)
		c.changed.Broadcast()
	}
}

// abandon ends the connection without telling the peer.
func (c *conn) abandon(err error) {
	c.fail(err)
	c.abandoned = true
	c.after(keepAlive, func() { c.peer.fail(syscall.ETIMEDOUT) })
}

func (c *conn) close() {
	if c.err == nil {
		c.send(nil)
	}
	c.fail(net.ErrClosed)
}

func (c *conn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.close()
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error  { return c.setDeadlines(t, &c.readBy) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadlines(t, &c.writeBy) }
func (c *conn) SetDeadline(t time.Time) error      { return c.setDeadlines(t, &c.readBy, &c.writeBy) }

func (c *conn) setDeadlines(t time.Time, fields ...*time.Time) error {
	if !t.IsZero() {
		t = t.Add(-c.host.skew)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, field := range fields {
		*field = t
	}
	c.changed.Broadcast()
	return nil
}
