package node

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
)

// etcd relies on its listener to end the reads and writes of a silent peer. For example, a node that removes a peer applies nothing
// until its last write to that peer has returned. etcd's own listener does not suit the group's port, where a watch may be idle.

// writeLimitListener accepts connections that close when a write stalls.
type writeLimitListener struct{ net.Listener }

func (l writeLimitListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return writeLimitConn{c}, nil
}

type writeLimitConn struct{ net.Conn }

func (c writeLimitConn) Write(p []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(rafthttp.DefaultConnWriteTimeout)) // the write reports a closed connection
	n, err := c.Conn.Write(p)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.Close() // otherwise TLS waits as long again to send its closing alert
	}
	return n, err
}

// withReadLimit makes each read of a request's body fail if the peer stops sending.
func withReadLimit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limited := *r
		limited.Body = readLimitBody{r.Body, http.NewResponseController(w)}
		next.ServeHTTP(w, &limited)
	})
}

type readLimitBody struct {
	io.ReadCloser
	conn *http.ResponseController
}

func (b readLimitBody) Read(p []byte) (int, error) {
	_ = b.conn.SetReadDeadline(time.Now().Add(rafthttp.DefaultConnReadTimeout)) // the read reports a closed connection
	n, err := b.ReadCloser.Read(p)
	if err == nil || err == io.EOF { // the handler may take any time
		_ = b.conn.SetReadDeadline(time.Time{})
	}
	return n, err
}
