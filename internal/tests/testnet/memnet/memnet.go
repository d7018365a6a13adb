// Package memnet is TCP in memory, for tests under testing/synctest. It opens no socket, and a write never waits.
package memnet

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

const (
	// keepAlive is how long Go's default probes take to give up on a host that has vanished.
	keepAlive = 150 * time.Second
	backlog   = 1000
)

// Network connects hosts. All its parts are safe for concurrent use.
type Network struct {
	latency time.Duration

	mu        sync.Mutex
	listeners map[string]*listener
	conns     map[*conn]bool
	cuts      map[direction]int
	dialled   int
}

type direction struct{ from, to string }

// New returns a network in which data takes latency to arrive.
func New(latency time.Duration) *Network {
	return &Network{latency: latency, listeners: map[string]*listener{}, conns: map[*conn]bool{}, cuts: map[direction]int{}}
}

// Cut holds the data from one IP address to another until heal is called. Cuts can overlap.
func (n *Network) Cut(from, to string) (heal func()) {
	change := func(by int) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.cuts[direction{from, to}] += by
		for c := range n.conns {
			c.changed.Broadcast()
		}
	}
	change(1)
	return func() { change(-1) }
}

// Reset breaks the connections between two IP addresses at the first one. The other learns of it when it writes.
func (n *Network) Reset(at, peer string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.host.ip == at && c.peer.host.ip == peer {
			c.abandon(syscall.ECONNRESET)
		}
	}
}

// HalfOpen reports whether a connection has broken, and one of its ends does not know yet.
func (n *Network) HalfOpen() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.peer.abandoned {
			return true
		}
	}
	return false
}

// Host is the sockets of one process.
type Host struct {
	net  *Network
	ip   string
	skew time.Duration

	ended, vanished bool // guarded by net.mu
}

// Host adds a process whose clock, by which it sets deadlines, is ahead by skew.
func (n *Network) Host(ip string, skew time.Duration) *Host { return &Host{net: n, ip: ip, skew: skew} }

// Exit closes the sockets, as the end of the process does.
func (h *Host) Exit() { h.end(false) }

// Vanish ends the sockets without telling their peers, as a power cut does.
func (h *Host) Vanish() { h.end(true) }

func (h *Host) end(vanished bool) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.ended, h.vanished = true, h.vanished || vanished
	for c := range h.net.conns {
		switch {
		case c.host != h:
		case vanished:
			c.abandon(net.ErrClosed)
		default:
			c.close()
		}
	}
}

// Dial connects to ip:port. It waits while either direction is cut.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	for pause := 2*h.net.latency + time.Millisecond; ; pause = 2*pause + time.Second {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		c, err := h.connect(addr)
		if c != nil || err != nil {
			return c, err
		}
	}
}

// connect returns neither a connection nor an error if the attempt gets no reply.
func (h *Host) connect(addr string) (net.Conn, error) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	ip, _, _ := net.SplitHostPort(addr)
	if n.cuts[direction{h.ip, ip}]+n.cuts[direction{ip, h.ip}] > 0 {
		return nil, nil
	}
	l := n.listeners[addr]
	if l == nil || l.host.ended || h.ended || len(l.waiting) == backlog {
		return nil, opError("dial", syscall.ECONNREFUSED)
	}
	n.dialled++
	caller, called := h.newConn(&net.TCPAddr{IP: net.ParseIP(h.ip), Port: 10000 + n.dialled%50000}), l.host.newConn(l.addr)
	caller.peer, called.peer = called, caller
	l.waiting <- called
	return caller, nil
}

type listener struct {
	host    *Host
	addr    net.Addr
	waiting chan *conn
}

// Listen binds ip:port.
func (h *Host) Listen(addr string) (net.Listener, error) {
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if h.net.listeners[addr] != nil {
		return nil, opError("listen", syscall.EADDRINUSE)
	}
	l := &listener{host: h, addr: net.TCPAddrFromAddrPort(parsed), waiting: make(chan *conn, backlog)}
	h.net.listeners[addr] = l
	return l, nil
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	c, open := <-l.waiting
	if !open {
		return nil, opError("accept", net.ErrClosed)
	}
	return c, nil
}

func (l *listener) Close() error {
	n := l.host.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[l.addr.String()] == l {
		delete(n.listeners, l.addr.String())
		close(l.waiting)
		for c := range l.waiting {
			c.close()
		}
	}
	return nil
}

func opError(op string, err error) error { return &net.OpError{Op: op, Net: "tcp", Err: err} }
