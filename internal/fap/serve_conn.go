package fap

import (
	"context"
	"net"
)

// ServeConn serves one established connection until it or ctx ends.
func (s *Server) ServeConn(ctx context.Context, nc net.Conn) {
	k := newSocket(ctx, s, nc)
	s.mu.Lock()
	s.sockets[k] = struct{}{}
	s.mu.Unlock()
	s.serveSocket(k)
}
