package testnet

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Link is a TCP proxy in front of one address. Its methods are safe for concurrent use.
type Link struct {
	Addr string

	machine       *machine
	target        string
	wg            sync.WaitGroup
	forward, back direction
	accepted      atomic.Int64

	mu    invariants.Turn // held while the target is dialled
	cut   bool
	conns map[net.Conn]bool
}

type direction struct {
	muted atomic.Bool
	bytes atomic.Int64
	delay atomic.Int64 // time.Duration
	limit atomic.Int64 // of bytes; 0 for none
}

// NewLink starts a proxy for target, a loopback host:port.
func NewLink(t testing.TB, target string) *Link {
	t.Helper()
	ln, err := machineOf(t).listen(FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	l := &Link{Addr: ln.Addr().String(), machine: machineOf(t), target: target, conns: map[net.Conn]bool{}}
	l.wg.Go(func() {
		for in, err := ln.Accept(); err == nil; in, err = ln.Accept() {
			l.accepted.Add(1)
			l.connect(in)
		}
	})
	t.Cleanup(func() {
		ln.Close()
		l.Cut()
		l.wg.Wait()
	})
	return l
}

// ConnName returns the proxy's address as a CONNAME.
func (l *Link) ConnName() string { return ConnName(l.Addr) }

// Accepted returns the number of connections that have been made to the proxy.
func (l *Link) Accepted() int64 { return l.accepted.Load() }

// Bytes returns the number of bytes forwarded to the target.
func (l *Link) Bytes() int64 { return l.forward.bytes.Load() }

// ReplyBytes returns the number of bytes forwarded from the target.
func (l *Link) ReplyBytes() int64 { return l.back.bytes.Load() }

// LimitReplies mutes the target after it has sent at least n more bytes.
func (l *Link) LimitReplies(n int64) { l.back.limit.Store(l.ReplyBytes() + n) }

// Drop closes the current connections. New ones are accepted.
func (l *Link) Drop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		c.Close()
	}
	clear(l.conns)
}

// Cut closes the current connections, and new ones until Heal.
func (l *Link) Cut() {
	l.setCut(true)
	l.Drop()
}

// Mute silently discards traffic, including the close of a connection, in the chosen directions. A connection that has
// lost data stays muted.
func (l *Link) Mute(toTarget, fromTarget bool) {
	l.forward.muted.Store(toTarget)
	l.back.muted.Store(fromTarget)
}

// DelayReplies holds up each read from the target.
func (l *Link) DelayReplies(by time.Duration) { l.back.delay.Store(int64(by)) }

// Heal undoes Cut and Mute.
func (l *Link) Heal() {
	l.Mute(false, false)
	l.setCut(false)
}

func (l *Link) setCut(cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = cut
}

func (l *Link) connect(in net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cut {
		in.Close()
		return
	}
	out, err := l.machine.dial(context.Background(), "tcp", l.target)
	if err != nil {
		in.Close()
		return
	}
	l.conns[in], l.conns[out] = true, true
	l.wg.Go(func() { l.forward.relay(out, in) })
	l.wg.Go(func() { l.back.relay(in, out) })
}

func (d *direction) relay(to, from net.Conn) {
	buf := make([]byte, 32<<10)
	for muted := false; ; {
		n, err := from.Read(buf)
		time.Sleep(time.Duration(d.delay.Load()))
		limit := d.limit.Load()
		if muted = muted || d.muted.Load() || limit > 0 && d.bytes.Load() >= limit; !muted {
			d.bytes.Add(int64(n))
			_, _ = to.Write(buf[:n]) // the opposite relay notices a broken connection
		}
		if err != nil {
			if !muted {
				to.Close()
			}
			return
		}
	}
}
