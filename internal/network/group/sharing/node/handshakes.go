package node

import (
	"crypto/tls"
	"net"
	"net/http"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// maxHandshakes limits the sockets on the group's port that have not shown the group key, so that etcd can still open its files.
const maxHandshakes = 256

// handshakes holds those sockets. A connection leaves http.StateNew only after mutual TLS has succeeded, or when it closes.
type handshakes struct {
	mu   invariants.Mutex
	open []net.Conn // oldest first
}

// track is the ConnState hook of a TLS server. It closes the oldest socket, so that idle ones cannot keep a member out.
func (h *handshakes) track(c net.Conn, state http.ConnState) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if state != http.StateNew {
		h.open = slices.DeleteFunc(h.open, func(other net.Conn) bool { return other == c })
		return
	}
	if h.open = append(h.open, c); len(h.open) > maxHandshakes {
		h.open[0].(*tls.Conn).NetConn().Close()
		h.open = slices.Delete(h.open, 0, 1)
	}
}
