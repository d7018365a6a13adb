package bench

import (
	"context"
	"net"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/mq"
)

// connection is a connection that reconnects, and can leave a queue manager that is ending.
type connection struct {
	*mq.Conn

	mu      invariants.Mutex
	sockets []net.Conn // the latest maxSockets that were dialed; the one in use is among them
}

// maxSockets is more than the addresses that one attempt to connect dials.
const maxSockets = 64

// connect makes a connection that reconnects for as long as its calls' contexts allow. reconnected runs during a call.
func (m *manager) connect(ctx context.Context, reconnected func()) (c *connection, err error) {
	c = new(connection)
	o := m.options
	dial := o.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	o.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		socket, err := dial(ctx, network, addr)
		if err == nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.sockets = append(c.sockets[max(0, len(c.sockets)+1-maxSockets):], socket)
		}
		return socket, err
	}
	o.ApplName = applName
	o.Reconnect = &mq.Reconnect{Timeout: maxDuration, Notify: func(err error) {
		m.noteOutage(err)
		if err == nil {
			reconnected()
		}
	}}
	if c.Conn, err = mq.Connect(ctx, o); err != nil {
		return nil, err
	}
	return c, nil
}

// leaveIfQuiescing disconnects from a queue manager that is ending, and reconnects. Call it outside a unit of work.
// Package mq leaves only when the queue manager refuses a call outside a unit of work, and this connection may make none.
func (c *connection) leaveIfQuiescing(ctx context.Context) {
	select {
	case <-c.Quiescing():
	default:
		return
	}
	c.mu.Lock()
	for _, socket := range c.sockets {
		socket.Close()
	}
	c.sockets = nil
	c.mu.Unlock()
	_ = c.Backout(ctx) // it reconnects; if it fails, the next call goes on with that
}
