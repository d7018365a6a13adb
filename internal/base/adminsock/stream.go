package adminsock

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/base/ctxio"
)

var errBroken = errors.New("the connection broke before a reply arrived")

// watchedConn is a connection with a context that ends when it is closed.
type watchedConn struct {
	net.Conn
	open   context.Context
	cancel context.CancelCauseFunc

	awaitsReply atomic.Bool // see awaitingReply
}

func watch(conn net.Conn) *watchedConn {
	open, cancel := context.WithCancelCause(context.Background())
	return &watchedConn{Conn: conn, open: open, cancel: cancel}
}

func (c *watchedConn) Close() error {
	defer c.cancel(errBroken)
	return c.Conn.Close()
}

// timeOut closes the connection, whose reads and writes then fail as if the system had given up.
func (c *watchedConn) timeOut() {
	c.cancel(syscall.ETIMEDOUT)
	c.Conn.Close()
}

func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, c.explain(err)
}

func (c *watchedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err != nil && c.awaitsReply.Load() {
		<-c.open.Done()
	}
	return n, c.explain(err)
}

func (c *watchedConn) explain(err error) error {
	if err != nil && errors.Is(context.Cause(c.open), syscall.ETIMEDOUT) {
		return syscall.ETIMEDOUT
	}
	return err
}

// watched returns the connection below any layers of TLS.
func watched(conn net.Conn) *watchedConn {
	if secure, ok := conn.(*tls.Conn); ok {
		return watched(secure.NetConn())
	}
	return conn.(*watchedConn)
}

// awaitingReply delays the failure of a request's write until the reader has closed the connection. Otherwise net/http would close it
// at once, with the end of the reply unread.
func awaitingReply(req *http.Request) *http.Request {
	return req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		watched(got.Conn).awaitsReply.Store(true)
	}}))
}

// streamed prepares a request whose body may wait for input. The body ends with the connection, because net/http reports a
// failure or a cancellation only after its read of the body has returned.
func streamed(req *http.Request) *http.Request {
	if req.Body == nil || req.GetBody != nil {
		return req
	}
	source := req.Body
	body := &struct {
		io.Reader
		io.Closer
	}{source, source}
	req = req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		body.Reader = ctxio.NewReader(watched(got.Conn).open, source)
	}}))
	req.Body = body
	req.ContentLength = -1 // send the header before the first byte is there
	req.Close = true       // or a gateway written in Go discards the rest of the body once the reply begins
	return req
}
