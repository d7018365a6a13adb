// Package adminsock is the HTTP client of a queue manager's Unix socket, and of its HTTPS port.
package adminsock

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// Client sends requests to one queue manager. It connects at the first request.
type Client struct {
	// User and Password are sent with each request, unless User is empty.
	User, Password string

	http http.Client
	link *link // nil for a socket
}

type dialFunc func(ctx context.Context, socket string) (net.Conn, error)

// New returns a client of the administrators' socket.
func New(socket string) *Client {
	return &Client{http: http.Client{Transport: transport(socket, paths.DialUnix)}}
}

// NewForAnyUser is New, but uses the socket for local users if this user may not open that of the administrators.
func NewForAnyUser(socket string) *Client {
	return &Client{http: http.Client{Transport: transport(socket, paths.DialSocket)}}
}

// Transport is for callers that build their own requests. It keeps no connection open between them.
func Transport(socket string) *http.Transport {
	t := transport(socket, paths.DialUnix)
	t.DisableKeepAlives, t.DisableCompression = true, false
	return t
}

func transport(socket string, dial dialFunc) *http.Transport {
	return &http.Transport{DisableCompression: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := dial(ctx, socket)
		if err != nil {
			return nil, dialError{err}
		}
		return watch(conn), nil
	}}
}

type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// NotConnected reports whether a request failed because the socket could not be opened.
func NotConnected(err error) bool { return errors.As(err, new(dialError)) }

// Request is an HTTP request. Only Method and Path are required.
type Request struct {
	Method      string
	Path        string // escaped
	Query       url.Values
	ContentType string
	Body        io.Reader
	// Close ends the connection with the response. Set it if the reply may begin before the end of a Body of known length;
	// a Body of unknown length implies it. See streamed.
	Close bool
	// EndsEarly says that the server may complete its reply and close the connection before the end of a Body of unknown length.
	EndsEarly bool
	// IfBroken says what became of a request other than GET whose link to an HTTPS port broke. By default, a change may have been made.
	IfBroken string
}

// Unchanged is Request.IfBroken for a request that changes nothing.
const Unchanged = "nothing was changed"

// MQSCPath is the path that runs commands and scripts.
func MQSCPath(qm string) string {
	return "/ibmmq/rest/v3/admin/action/qmgr/" + url.PathEscape(qm) + "/mqsc"
}

// Do sends a request and returns the response, whatever its status. Only ctx limits the wait, because a script or a get may
// take any time.
func (c *Client) Do(ctx context.Context, r Request) (*http.Response, error) {
	if c.Remote() {
		return c.doHTTPS(ctx, r)
	}
	req, err := newRequest(ctx, "http://qmgrd", r)
	if err != nil {
		return nil, err
	}
	if c.User != "" {
		req.SetBasicAuth(c.User, c.Password)
	}
	if r.EndsEarly { // on the HTTPS port, piecewise sees to that
		req = awaitingReply(req)
	}
	return c.http.Do(streamed(req))
}

func newRequest(ctx context.Context, server string, r Request) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, r.Method, server+r.Path, r.Body)
	if err != nil {
		return nil, err
	}
	req.URL.RawQuery, req.Close = r.Query.Encode(), r.Close
	req.Header.Set("ibm-mq-rest-csrf-token", "qmgrd")
	if r.ContentType != "" {
		req.Header.Set("Content-Type", r.ContentType)
	}
	return req, nil
}

// Decode reads a JSON reply to its end, so that its connection serves the next request.
func Decode(body io.Reader, reply any) error {
	if err := json.NewDecoder(body).Decode(reply); err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, io.LimitReader(body, maxRefusal)) // the reply is complete
	return nil
}

// Close closes the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// ClosedByPeer reports whether a request failed because the queue manager closed the connection.
func ClosedByPeer(err error) bool {
	closed := []error{errBroken, io.EOF, io.ErrUnexpectedEOF, net.ErrClosed, syscall.EPIPE, syscall.ECONNRESET}
	return slices.ContainsFunc(closed, func(target error) bool { return errors.Is(err, target) })
}
