// Package peercred identifies the other end of a connection, through any wrappers such as TLS. It has no state. The HTTP server
// and the daemon's ports use it.
package peercred

import "net"

// Peer is what the kernel says of the other end of a local socket.
type Peer struct{ UID, PID int }

// Of asks the kernel who is at the other end of a local socket.
func Of(c net.Conn) (Peer, error) { return peerOf(Socket(c)) }

// Socket returns the connection below all wrappers.
func Socket(c net.Conn) net.Conn {
	if wrapper, ok := c.(interface{ NetConn() net.Conn }); ok {
		return Socket(wrapper.NetConn())
	}
	return c
}

// LoggedIn tells a connection that counts against a limit on anonymous peers that its user is known.
func LoggedIn(c net.Conn) {
	switch c := c.(type) {
	case interface{ LoggedIn() }:
		c.LoggedIn()
	case interface{ NetConn() net.Conn }:
		LoggedIn(c.NetConn())
	}
}
