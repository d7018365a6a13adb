package node

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// oneConnection is a listener that ends after its first connection.
type oneConnection struct {
	net.Listener
	conn net.Conn
}

func (*oneConnection) Close() error { return nil }

func (l *oneConnection) Accept() (conn net.Conn, err error) {
	conn, l.conn = l.conn, nil
	if conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func TestOnlySilentPeersAreDropped(t *testing.T) {
	for name, c := range map[string]struct {
		sends int // of ten bytes
		reads bool
		want  error
	}{
		"slow":          {10, true, nil},
		"stops sending": {5, true, os.ErrDeadlineExceeded},
		"stops reading": {10, false, os.ErrDeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			peer, own := net.Pipe()
			defer peer.Close()
			result := make(chan error)
			handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, err := io.ReadAll(r.Body)
				time.Sleep(time.Hour)
				result <- errors.Join(err, r.Context().Err(), http.NewResponseController(w).Flush())
			})
			_ = http.Serve(writeLimitListener{&oneConnection{conn: own}}, withReadLimit(handler))
			_, _ = io.WriteString(peer, "POST / HTTP/1.1\r\nHost: node\r\nContent-Length: 10\r\n\r\n")
			for range c.sends {
				time.Sleep(4 * time.Second)
				_, _ = io.WriteString(peer, "x")
			}
			if c.reads {
				go func() { _, _ = io.Copy(io.Discard, peer) }()
			}
			if err := <-result; !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", name, err, c.want)
			}
			time.Sleep(time.Minute) // the server lingers before it closes a connection
		})
	}
}
