package fap

import (
	"bytes"
	"errors"
	"slices"

	"github.com/qmgrd/qmgrd/internal/fap/wire"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Client is the connections on one socket.
type Client struct {
	Connections []mqi.ID
	Movable     bool // all of them reconnect to any queue manager, and the channel shares conversations
}

// Clients lists the connected clients.
func (s *Server) Clients() (out []Client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	bySocket := map[*socket][]mqi.ID{}
	for id, c := range s.convs {
		bySocket[c.k] = append(bySocket[c.k], id)
	}
	for k, ids := range bySocket {
		slices.SortFunc(ids, func(a, b mqi.ID) int { return bytes.Compare(a[:], b[:]) })
		out = append(out, Client{ids, k.again.Load() && !k.pinned.Load() && k.link.Load().shared})
	}
	return out
}

// moved is the cause with which Move ends a socket: the name of the target queue manager.
type moved string

func (m moved) Error() string { return "the client is to reconnect to " + string(m) }
func (moved) Unwrap() error   { return errReconnect }

// Move closes the socket of a connection, so that its client reconnects. It reports whether there was one.
func (s *Server) Move(connection mqi.ID, qmgr string) bool {
	c := s.byConnection(connection)
	if c != nil {
		c.k.cancel(moved(qmgr))
	}
	return c != nil
}

// announceMove queues the target of a move for a client that understands it.
func (k *socket) announceMove(cause error) {
	if target, ok := errors.AsType[moved](cause); ok && k.peer.FollowsMoves {
		h := k.plain(wire.StatusData)
		h.Flags = wire.FlagClose
		// Without the notice, the client still reconnects.
		_ = k.add(h, wire.API{}, &wire.Status{Code: wire.CodeMove, Value: wire.MoveTarget(string(target)), Long: true})
	}
}
