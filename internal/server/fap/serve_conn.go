package fap

import (
	"context"
	"net"
)

// ServeConn serves one established connection until it or ctx ends. It uses b instead of the server's backend.
func (s *Server) ServeConn(ctx context.Context, nc net.Conn, b Backend) {
	k := newSocket(ctx, s, nc)
	k.backend = b
	s.mu.Lock()
	s.sockets[k] = struct{}{}
	s.mu.Unlock()
	s.serveSocket(k)
}
