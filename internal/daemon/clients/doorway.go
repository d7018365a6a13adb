package clients

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/wire/coalesce"
)

const (
	// firstByteTime is how long a peer may take until it sends anything, and until it has completed a TLS handshake.
	firstByteTime = 30 * time.Second
	// tlsRecord is the first byte of a TLS handshake; a segment of the client protocol begins with a letter.
	tlsRecord = 0x16
)

// doorway accepts the peers of one port. Blocked addresses are closed before anything of them is read; of the others the
// first byte tells whether they speak TLS. A peer that sends nothing holds up nobody.
//
// Its Accept ends with the context, or when the port is closed and the last peer that came through it has gone: whoever
// accepts ends its sockets then.
type doorway struct {
	net.Listener
	ctx   context.Context
	c     *Server
	name  string
	ready chan net.Conn
	wg    sync.WaitGroup

	inside atomic.Int64  // who may still use it: run, and each peer until it is closed
	empty  chan struct{} // closed when there is nobody
}

func newDoorway(ctx context.Context, c *Server, name string, l net.Listener) *doorway {
	d := &doorway{Listener: l, ctx: ctx, c: c, name: name, ready: make(chan net.Conn), empty: make(chan struct{})}
	d.inside.Add(1)
	d.wg.Go(d.run)
	return d
}

func (d *doorway) portLog() ports.Log { return ports.NewLog(d.c.log, d.c.repeats, d.name) }

// leave counts one less inside.
func (d *doorway) leave() {
	if d.inside.Add(-1) == 0 {
		close(d.empty)
	}
}

// Accept returns the next peer that has sent its first byte.
func (d *doorway) Accept() (net.Conn, error) {
	select {
	case nc := <-d.ready:
		return nc, nil
	case <-d.empty:
		return nil, net.ErrClosed
	case <-d.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (d *doorway) run() {
	defer d.leave()
	for {
		nc, err := d.Listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed), d.ctx.Err() != nil:
			if nc != nil {
				nc.Close()
			}
			return
		case err != nil:
			d.portLog().AcceptFailed(err)
			select {
			case <-d.c.clk.After(ports.AcceptPause):
			case <-d.ctx.Done():
				return
			}
			continue
		}
		d.meet(nc)
	}
}

// meet looks at a new peer's address, then waits for its first byte aside.
func (d *doorway) meet(nc net.Conn) {
	if d.c.qm.Access().AddressBlocked(nc.RemoteAddr().String()) {
		nc.Close()
		return
	}
	if drop, why := d.c.early.Enter(nc, d.c.clk.Now()); drop != nil {
		d.portLog().Refuse(drop, why)
		if drop == nc {
			return
		}
	}
	d.inside.Add(1)
	d.wg.Go(func() {
		stop := context.AfterFunc(d.ctx, func() { nc.Close() })
		c, err := d.firstByte(nc)
		ended := !stop()
		if ended && err == nil {
			c.Close()
			return
		}
		if err != nil {
			nc.Close() // a port check, or the end
			d.c.early.Leave(ports.PairOf(nc.LocalAddr(), nc.RemoteAddr()))
			d.leave()
			return
		}
		select {
		case d.ready <- c:
		case <-d.ctx.Done():
			c.Close()
		}
	})
}

// firstByte tells TLS from plain, and starts it.
func (d *doorway) firstByte(nc net.Conn) (net.Conn, error) {
	if err := nc.SetDeadline(d.c.clk.Now().Add(firstByteTime)); err != nil {
		return nil, err
	}
	var b [1]byte
	if _, err := io.ReadFull(nc, b[:]); err != nil {
		return nil, err
	}
	p := &begun{Conn: nc, first: b[:], early: d.c.early, left: sync.OnceFunc(func() {
		d.c.open.remove(nc)
		d.leave()
	})}
	d.c.open.add(nc)
	var c net.Conn = p
	if b[0] == tlsRecord {
		c = d.startTLS(p)
	}
	_ = nc.SetDeadline(time.Time{}) // fails only if the socket is closed, which the next read reports
	return c, nil
}

// startTLS runs the handshake, and counts a failure. The connection returns that error again to the protocol, which logs it.
func (d *doorway) startTLS(p *begun) *tls.Conn {
	t := tls.Server(&coalesce.Conn{Conn: p}, p.hello.Watch(d.tlsConfig(p)))
	if err := t.Handshake(); err != nil {
		port := d.name
		if d.c.qm.Lookup(objdef.ClassChannel, p.channel) != nil {
			port = p.channel
		}
		d.c.qm.Access().CountFailedHandshake(port, p.RemoteAddr(), err)
	}
	return t
}

// begun is a connection of which the first byte was read.
type begun struct {
	net.Conn
	first []byte
	early *ports.Early
	left  func() // the doorway counts it no more

	channel string // that the peer has named in its TLS hello
	hello   tlsconfig.Hello
}

// ChannelName implements fap.Named.
func (b *begun) ChannelName() string { return b.channel }

// Socket implements direct.Socketed: only the first byte is read from elsewhere.
func (b *begun) Socket() *net.TCPConn {
	t, _ := b.Conn.(*net.TCPConn)
	return t
}

// Close ends the connection, and counts it no more if it had not got as far as MQCONN.
func (b *begun) Close() error {
	b.early.Leave(ports.PairOf(b.Conn.LocalAddr(), b.Conn.RemoteAddr()))
	defer b.left()
	return b.Conn.Close()
}

func (b *begun) Read(p []byte) (int, error) {
	b.hello.Restore()
	if len(b.first) > 0 && len(p) > 0 {
		n := copy(p, b.first)
		b.first = b.first[n:]
		return n, nil
	}
	return b.Conn.Read(p)
}
