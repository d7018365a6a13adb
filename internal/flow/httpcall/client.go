package httpcall

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/flowdef/place"
	"github.com/qmgrd/qmgrd/internal/version"
)

// Environment is what the process gives to all calls.
type Environment struct {
	// TLS returns the configuration of a new connection, with the client certificate of a label unless that is blank.
	TLS func(ctx context.Context, label string) (*tls.Config, error)
	// ReadCredentials returns the file that CREDS names, or more than MaxCredentials bytes of it.
	ReadCredentials func(name string) ([]byte, error)
	LoopbackOnly    bool
	Forbidden       error // if set, every call fails with it
	// Transport, if set, replaces the network for a node. It gets no credentials. Its errors count as connections that were never made.
	Transport func(flow, node string) http.RoundTripper
}

// Node has the attributes of an HTTPREQ node.
type Node struct {
	Flow, Name             string
	Places                 *place.Rules
	Method                 string
	CertLabel, Credentials string
	Timeout                time.Duration
	MaxLength, MaxCalls    int
}

// Client makes the calls of one node.
type Client struct {
	node      Node
	env       Environment
	clock     clock.Clock
	transport http.RoundTripper
}

// The causes of calls without an answer. Any other error may have come after the server acted on the request.
var (
	ErrTimeout      = errors.New("no complete response within TIMEOUT")
	ErrNoConnection = errors.New("no connection") // the request has not been sent, and a later try may succeed

	// ErrTimeoutWhileConnecting is an ErrTimeout that came before the request was sent.
	ErrTimeoutWhileConnecting = fmt.Errorf("%w", ErrTimeout)
)

// unsentError is a reason why a call was not even tried.
type unsentError struct{ error }

func (e unsentError) Unwrap() error { return e.error }

// WasNotTried reports whether an error of Send has its cause in this queue manager, so that no server was contacted.
func WasNotTried(err error) bool {
	_, unsent := errors.AsType[unsentError](err)
	return unsent
}

// NewClient returns a client with its own connections. It opens none yet.
func NewClient(node Node, env Environment, clk clock.Clock) *Client {
	c := &Client{node: node, env: env, clock: clk}
	if env.Transport != nil {
		c.transport = env.Transport(node.Flow, node.Name)
	} else {
		c.transport = c.newTransport()
	}
	return c
}

// Close ends the idle connections, and those that are still being made.
func (c *Client) Close() {
	if network, ok := c.transport.(*http.Transport); ok {
		network.CloseIdleConnections()
	}
}

// Limit returns the context of a whole call, which ends with ErrTimeout, and the time of that end.
func (c *Client) Limit(ctx context.Context, r *Request) (_ context.Context, end time.Time, cancel func()) {
	timeout := c.node.Timeout
	if r.Timeout > 0 {
		timeout = min(timeout, r.Timeout)
	}
	ctx, cancelWith := context.WithCancelCause(ctx)
	timer := c.clock.AfterFunc(timeout, func() { cancelWith(ErrTimeout) })
	return ctx, c.clock.Now().Add(timeout), func() {
		timer.Stop()
		cancelWith(nil)
	}
}

// Reserve is asked before the buffer of a response grows by n bytes. It may wait for them.
type Reserve func(ctx context.Context, n int) error

// prepare returns the URL and the credentials of a call that may be made. It checks the place again, because the definition may have
// changed since the request was built.
func (c *Client) prepare(r *Request) (*url.URL, http.Header, error) {
	u, err := c.node.Places.Check(r.URL)
	switch {
	case err != nil:
		return nil, nil, errors.New("the request is not sent, because the node's URL and ALLOW no longer name its place")
	case c.env.Forbidden != nil:
		return nil, nil, c.env.Forbidden
	case c.env.LoopbackOnly && !hostport.IsLoopback(u.Hostname()):
		return nil, nil, fmt.Errorf("%s is not called, because this queue manager is temporary or QMGRD_LOOPBACK_ONLY is set", u.Hostname())
	}
	credentials, err := c.credentialsFor(u)
	return u, credentials, err
}

// Send makes one try, and follows no redirect.
func (c *Client) Send(ctx context.Context, r *Request, reserve Reserve) (*Response, error) {
	u, credentials, err := c.prepare(r)
	if err != nil {
		return nil, unsentError{err}
	}
	response, err := c.exchange(ctx, newHTTPRequest(u, r, credentials), reserve)
	if err != nil {
		switch cause := context.Cause(ctx); {
		case cause == ErrTimeout && errors.Is(err, ErrNoConnection):
			err = ErrTimeoutWhileConnecting
		case cause != nil:
			err = cause
		}
		return nil, fmt.Errorf("%s: %w", place.Address(u), err)
	}
	response.hideCredentials(credentials)
	return response, nil
}

func newHTTPRequest(u *url.URL, r *Request, credentials http.Header) *http.Request {
	header := http.Header{"User-Agent": {"qmgrd/" + version.Version}}
	maps.Copy(header, r.Header)
	maps.Copy(header, credentials)
	// net/http replays a request that has one of these headers if a reused connection breaks, although the server may have acted on it.
	// It looks only for the canonical spelling.
	for _, name := range [...]string{KeyHeader, "X-" + KeyHeader} {
		if values, found := header[name]; found {
			delete(header, name)
			header[strings.ToLower(name)] = values
		}
	}
	request := &http.Request{Method: r.Method, URL: u, Header: header, Body: http.NoBody, ContentLength: int64(len(r.Body))}
	if len(r.Body) > 0 {
		request.Body = io.NopCloser(bytes.NewReader(r.Body))
		// This lets net/http take another connection if it could write nothing to the first.
		request.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(r.Body)), nil }
	}
	return request
}

func (c *Client) exchange(ctx context.Context, request *http.Request, reserve Reserve) (*Response, error) {
	var connected atomic.Bool
	watch := &httptrace.ClientTrace{
		GetConn: func(string) { connected.Store(false) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}
	answer, err := c.transport.RoundTrip(request.WithContext(httptrace.WithClientTrace(ctx, watch)))
	if _, lasting := errors.AsType[lastingError](err); lasting {
		return nil, err
	}
	if _, plain := errors.AsType[tls.RecordHeaderError](err); plain && !connected.Load() {
		return nil, fmt.Errorf("%w: the server does not speak TLS on this port; check the port, or whether the URL should begin with http://",
			ErrNoConnection)
	}
	if err != nil && !connected.Load() {
		return nil, fmt.Errorf("%w: %w", ErrNoConnection, err)
	}
	if err != nil {
		return nil, withoutContent(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode < 200 || answer.StatusCode > 599 {
		return nil, fmt.Errorf("the response has the status %d, which is not from 200 to 599", answer.StatusCode)
	}
	response := &Response{Status: answer.StatusCode, Line: statusLine(answer), Header: http.Header{}}
	for name, values := range answer.Header {
		if !isReserved(name) || name == "Content-Length" {
			response.Header[name] = values
		}
	}
	if request.Method != http.MethodHead {
		response.Body, err = c.readBody(ctx, answer, reserve)
	}
	return response, err
}

func statusLine(answer *http.Response) string {
	if answer.Proto == "" || answer.Status == "" { // of a replaced transport
		return fmt.Sprintf("HTTP/1.1 %d %s", answer.StatusCode, http.StatusText(answer.StatusCode))
	}
	return answer.Proto + " " + answer.Status
}

// firstBuffer is the size with which the buffer for a body of unknown length begins.
const firstBuffer = 2 << 10

// readBody reads at most MAXMSGL bytes, counted after decompression.
func (c *Client) readBody(ctx context.Context, answer *http.Response, reserve Reserve) (body []byte, err error) {
	for limit := c.node.MaxLength; ; {
		if len(body) > limit || answer.ContentLength > int64(limit) {
			return nil, fmt.Errorf("the response is longer than %d bytes; see MAXMSGL", limit)
		}
		if err == io.EOF {
			return body, nil
		}
		if err != nil {
			return nil, withoutContent(err)
		}
		if len(body) == cap(body) {
			size := max(2*cap(body), firstBuffer)
			if answer.ContentLength > 0 && cap(body) == 0 {
				size = int(answer.ContentLength) + 1
			}
			size = min(size, limit+1) // the last byte shows that there is too much
			if err := reserve(ctx, size-cap(body)); err != nil {
				return nil, err
			}
			body = append(make([]byte, 0, size), body...)
		}
		var n int
		n, err = answer.Body.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
	}
}

// withoutContent describes the failure of a connection. The errors of net/http quote what the server has sent, which may be an echo of
// the request.
func withoutContent(err error) error {
	if socket, ok := errors.AsType[*net.OpError](err); ok {
		return fmt.Errorf("the connection failed during the call: %w", socket.Err)
	}
	switch text := err.Error(); {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), strings.Contains(text, "server closed idle connection"):
		return errors.New("the server closed the connection before its response was complete")
	case strings.Contains(text, "headers exceeded"):
		return fmt.Errorf("the response's headers are longer than %d bytes", maxHeaderBytes)
	}
	return errors.New("the response is not valid HTTP")
}
