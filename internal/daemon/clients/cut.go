package clients

import (
	"net"
	"sync"

	"github.com/qmgrd/qmgrd/internal/auth/peercred"
)

// openSockets are the peers that CutSockets ends. A nil set remembers nothing.
type openSockets struct{ set sync.Map }

func (s *openSockets) add(nc net.Conn) {
	if s != nil {
		s.set.Store(nc, nil)
	}
}

func (s *openSockets) remove(nc net.Conn) {
	if s != nil {
		s.set.Delete(nc)
	}
}

// CutSockets ends the connection of every peer without a word of its protocol. It needs Options.Breakable.
func (c *Server) CutSockets() {
	c.open.set.Range(func(key, _ any) bool {
		nc := peercred.Socket(key.(net.Conn))
		// The descriptor stays with the goroutine that reads it. These calls fail only if the peer has gone.
		if socket, ok := nc.(interface {
			CloseRead() error
			CloseWrite() error
		}); ok {
			_, _ = socket.CloseWrite(), socket.CloseRead()
		} else {
			nc.Close()
		}
		return true
	})
}
