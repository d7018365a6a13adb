package replica

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// network connects instances in memory, because a socket would stop the simulated time. Each direction between two addresses can be cut.
type network struct {
	mu        sync.Mutex
	listeners map[string]*listener
	cut       map[[2]string]bool
	carrying  sync.WaitGroup
	perByte   atomic.Int64 // nanoseconds that a byte takes on each connection
}

func newNetwork() *network {
	return &network{listeners: map[string]*listener{}, cut: map[[2]string]bool{}}
}

// drop silently discards what one instance sends to another.
func (n *network) drop(from, to *instance) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[[2]string{from.config.address(from.name), to.config.address(to.name)}] = true
}

func (n *network) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cut)
}

func (n *network) isCut(from, to string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cut[[2]string{from, to}]
}

// isolate cuts what an instance sends, what it receives, or both.
func (g *group) isolate(in *instance, outbound, inbound bool) {
	g.note("%s is cut off: outbound %v, inbound %v", in.name, outbound, inbound)
	for _, other := range g.others(in) {
		if outbound {
			g.net.drop(in, other)
		}
		if inbound {
			g.net.drop(other, in)
		}
	}
}

type listener struct {
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

func (n *network) listen(address string) net.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners[address] = &listener{accepted: make(chan net.Conn), closed: make(chan struct{})}
	return n.listeners[address]
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error   { l.once.Do(func() { close(l.closed) }); return nil }
func (l *listener) Addr() net.Addr { return &net.UnixAddr{} }

var errUnreachable = errors.New("unreachable")

func (n *network) dialer(from string) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, to string) (net.Conn, error) {
		n.mu.Lock()
		l := n.listeners[to]
		n.mu.Unlock()
		if l == nil || n.isCut(from, to) {
			return nil, errUnreachable
		}
		near, far := n.pipe()
		select {
		case l.accepted <- far:
			return &lossyConn{Conn: near, isCut: func() bool { return n.isCut(from, to) }}, nil
		case <-l.closed:
		case <-ctx.Done():
		}
		return nil, errors.Join(errUnreachable, near.Close(), far.Close())
	}
}

// A write takes up to maxDelay to arrive, so that faults meet messages in flight.
const (
	maxDelay          = 400 * time.Microsecond
	maxWritesInFlight = 16
)

// pipeEnd is one end of a connection. Unlike net.Pipe it has a buffer, and delivers what was written before Close.
type pipeEnd struct {
	net.Conn       // for reading
	out            chan packet
	closed, broken chan struct{}
	once           sync.Once
	writeDeadline  atomic.Pointer[time.Time]
}

type packet struct {
	data []byte
	due  time.Time
}

func (n *network) pipe() (a, b net.Conn) {
	readA, toA := net.Pipe()
	readB, toB := net.Pipe()
	end := func(read, to net.Conn) net.Conn {
		e := &pipeEnd{Conn: read, out: make(chan packet, maxWritesInFlight), closed: make(chan struct{}), broken: make(chan struct{})}
		e.writeDeadline.Store(new(time.Now().Add(waitLimit)))
		n.carrying.Go(func() { e.carry(to, &n.perByte) })
		return e
	}
	return end(readA, toB), end(readB, toA)
}

func (e *pipeEnd) carry(to net.Conn, perByte *atomic.Int64) {
	defer to.Close()
	defer close(e.broken)
	for {
		var p packet
		select {
		case p = <-e.out:
		case <-e.closed:
			if len(e.out) == 0 {
				return
			}
			continue
		}
		time.Sleep(max(time.Until(p.due), time.Duration(perByte.Load()*int64(len(p.data)))))
		if _, err := to.Write(p.data); err != nil {
			return
		}
	}
}

func (e *pipeEnd) Write(p []byte) (int, error) {
	select {
	case <-e.closed:
		return 0, net.ErrClosed
	case <-e.broken:
		return 0, syscall.EPIPE
	default:
	}
	limit := time.NewTimer(time.Until(*e.writeDeadline.Load()))
	defer limit.Stop()
	select {
	case e.out <- packet{slices.Clone(p), time.Now().Add(rand.N(maxDelay))}:
		return len(p), nil
	case <-e.closed:
		return 0, net.ErrClosed
	case <-e.broken:
		return 0, syscall.EPIPE
	case <-limit.C:
		return 0, os.ErrDeadlineExceeded
	}
}

func (e *pipeEnd) Read(p []byte) (int, error) {
	n, err := e.Conn.Read(p)
	if errors.Is(err, io.ErrClosedPipe) {
		err = net.ErrClosed
	}
	return n, err
}

func (e *pipeEnd) SetWriteDeadline(t time.Time) error { e.writeDeadline.Store(&t); return nil }

func (e *pipeEnd) SetDeadline(t time.Time) error {
	return errors.Join(e.SetWriteDeadline(t), e.SetReadDeadline(t))
}

func (e *pipeEnd) Close() error {
	e.once.Do(func() { close(e.closed) })
	return e.Conn.Close()
}

// lossyConn discards writes while it is cut, and is broken afterwards.
type lossyConn struct {
	net.Conn
	isCut func() bool
	lost  bool
}

func (c *lossyConn) Write(p []byte) (int, error) {
	if c.isCut() {
		c.lost = true
		return len(p), nil
	}
	if c.lost {
		return 0, errUnreachable
	}
	return c.Conn.Write(p)
}
