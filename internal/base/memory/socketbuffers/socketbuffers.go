// Package socketbuffers bounds the kernel's buffers of clients' sockets under a memory limit. The kernel lets each grow to several
// megabytes, charges them to the cgroup, and cannot reclaim them. A burst fills them faster than the memory alarm can react.
package socketbuffers

import (
	"net"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

const (
	// limitPerGrowing is the part of the memory limit for each socket whose buffers may grow.
	limitPerGrowing = 32 << 20
	// The other sockets ask for one part in fixedShare of the limit, and at least minFixed. The kernel doubles that.
	fixedShare, minFixed, maxFixed = 4096, 64 << 10, 2 << 20
)

var process pool

// Bound is called for each new client. It does nothing unless the memory alarm guards a memory limit.
func Bound(client net.Conn) {
	if membudget.Guarded() {
		process.bound(client, membudget.Hard())
	}
}

// pool has the sockets whose buffers may grow.
type pool struct {
	mu      invariants.Mutex
	growing []*net.TCPConn
}

func (p *pool) bound(client net.Conn, limit int64) {
	socket := socketOf(client)
	if socket == nil || p.admit(socket, int(limit/limitPerGrowing)) {
		return
	}
	size := int(min(max(limit/fixedShare, minFixed), maxFixed))
	_ = socket.SetReadBuffer(size) // these fail only if the socket has been closed
	_ = socket.SetWriteBuffer(size)
}

func (p *pool) admit(socket *net.TCPConn, most int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.growing) >= most {
		p.growing = slices.DeleteFunc(p.growing, isClosed)
	}
	if len(p.growing) >= most {
		return false
	}
	p.growing = append(p.growing, socket)
	return true
}

func isClosed(socket *net.TCPConn) bool {
	raw, err := socket.SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}

// socketOf returns nil if the connection does not use TCP.
func socketOf(c net.Conn) *net.TCPConn {
	switch c := c.(type) {
	case *net.TCPConn:
		return c
	case interface{ Socket() *net.TCPConn }:
		return c.Socket()
	case interface{ NetConn() net.Conn }:
		return socketOf(c.NetConn())
	}
	return nil
}
