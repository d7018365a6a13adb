package httpcall

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/flow/httpmsg"
	"github.com/qmgrd/qmgrd/internal/flowdef/place"
	"github.com/qmgrd/qmgrd/internal/version"
)

// Environment is what the process gives to all calls.
type Environment struct {
	// TLS returns the configuration of a new connection, with the client certificate of a label unless that is blank.
	TLS func(ctx context.Context, label string) (*tls.Config, error)
	// TLSVersion, if set, returns a number that rises whenever what TLS returns may have changed. No call reuses an older connection.
	TLSVersion func() uint64
	// ReadCredentials returns the file that CREDS names, or more than MaxCredentials bytes of it.
	ReadCredentials func(name string) ([]byte, error)
	LoopbackOnly    bool
	Forbidden       error // if set, every call fails with it
	// Transport, if set, replaces the network for a node. It gets no credentials. A request that fails is unsent, unless the transport
	// has reported GotConn to its httptrace.ClientTrace.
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
	Repeat                 bool
}

// Client makes the calls of one node.
type Client struct {
	node           Node
	env            Environment
	clock          clock.Clock
	reusing, fresh http.RoundTripper // the second opens a connection for each request
}

// NewClient returns a client with its own connections. It opens none yet.
func NewClient(node Node, env Environment, clk clock.Clock) *Client {
	c := &Client{node: node, env: env, clock: clk}
	if env.Transport != nil {
		c.reusing = env.Transport(node.Flow, node.Name)
		c.fresh = c.reusing
	} else {
		c.reusing, c.fresh = &pool{client: c}, c.newTransport(false)
	}
	return c
}

// Close ends the idle connections, and those that are still being made.
func (c *Client) Close() {
	for _, transport := range [...]http.RoundTripper{c.reusing, c.fresh} {
		if network, ok := transport.(interface{ CloseIdleConnections() }); ok {
			network.CloseIdleConnections()
		}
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

// checkPlace returns the URL of a call that may be made. The definition may have changed since the request was built.
func (c *Client) checkPlace(r *Request) (*url.URL, error) {
	u, err := c.node.Places.Check(r.URL)
	switch {
	case err != nil:
		return nil, errors.New("the request is not sent, because the node's URL and ALLOW no longer name its place")
	case c.env.Forbidden != nil:
		return nil, c.env.Forbidden
	case c.env.LoopbackOnly && !hostport.IsLoopback(u.Hostname()):
		return nil, fmt.Errorf("%s is not called, because this queue manager is temporary or QMGRD_LOOPBACK_ONLY is set", u.Hostname())
	}
	return u, nil
}

// Send makes one try, or two if a reused connection breaks. It follows no redirect. share is that of the node.
func (c *Client) Send(ctx context.Context, share *Share, r *Request, reserve Reserve) Result {
	u, err := c.checkPlace(r)
	if err != nil {
		return Result{Err: err, refused: true}
	}
	result := Result{Address: place.Address(u), repeatable: c.node.Repeat || r.Method != http.MethodPost && r.Method != http.MethodPatch}
	credentials, err := c.credentialsFor(u)
	if err != nil {
		result.Err = err
		return result
	}
	answer, sent, err := c.roundTrip(ctx, share, func() *http.Request { return newHTTPRequest(u, r, credentials) }, &result)
	var response *Response
	if err == nil {
		response, err = c.readResponse(ctx, answer, r.Method, reserve)
	}
	if err == nil {
		response.hideCredentials(credentials)
		result.Fate, result.Response = Answered, response
		return result
	}
	if sent {
		result.Fate = Unknown
	}
	result.Err = fmt.Errorf("%s: %w", result.Address, cmp.Or(context.Cause(ctx), err))
	return result
}

// roundTrip sends a request, and waits for the headers of its response. A server may close an idle connection just when it is reused.
// A repeatable request is then sent on a new one, which result notes. Any other fails, and its successors get new connections for a while.
func (c *Client) roundTrip(ctx context.Context, share *Share, request func() *http.Request, result *Result) (
	_ *http.Response, sent bool, _ error) {
	transport, repeatable := c.reusing, result.repeatable
	if !repeatable && c.clock.Now().UnixNano() < share.noReuseUntil.Load() {
		transport = c.fresh
	}
	p := new(progress)
	answer, err := transport.RoundTrip(request().WithContext(p.watch(ctx)))
	sent = err == nil || p.sent()
	metClose := err != nil && sent && p.reused && !p.heard.Load() && ctx.Err() == nil
	if metClose && repeatable {
		result.Repeated, result.ResentAt = true, c.clock.Now()
		p = new(progress)
		answer, err = c.fresh.RoundTrip(request().WithContext(p.watch(ctx)))
	} else if metClose {
		share.noReuseUntil.Store(c.clock.Now().Add(noReuseTime).UnixNano())
	}
	switch {
	case err == nil:
		return answer, true, nil
	case !p.connected:
		return nil, sent, fmt.Errorf("no connection: %w", err)
	}
	return nil, sent, withoutContent(err)
}

func newHTTPRequest(u *url.URL, r *Request, credentials http.Header) *http.Request {
	header := make(http.Header, len(r.Header)+len(credentials)+1)
	maps.Copy(header, r.Header)
	for name := range credentials {
		httpmsg.Delete(header, name)
	}
	maps.Copy(header, credentials)
	// net/http adds these two headers unless it finds their canonical spelling, or that of Range. It omits an empty User-Agent.
	if httpmsg.Get(header, "User-Agent") == "" && header["User-Agent"] == nil {
		header["User-Agent"] = []string{"qmgrd/" + version.Version}
	} else if header["User-Agent"] == nil {
		header["User-Agent"] = []string{""}
	}
	if httpmsg.Get(header, "Range") != "" && header["Range"] == nil {
		header["Accept-Encoding"] = []string{"identity"}
	}
	request := &http.Request{Method: r.Method, URL: u, Header: header, Body: http.NoBody, ContentLength: int64(len(r.Body))}
	if len(r.Body) > 0 {
		request.Body = io.NopCloser(bytes.NewReader(r.Body))
		// This lets net/http take another connection if it could write nothing to the first.
		request.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(r.Body)), nil }
	}
	return request
}

// readResponse reads the rest of an answer, and closes it.
func (c *Client) readResponse(ctx context.Context, answer *http.Response, method string, reserve Reserve) (_ *Response, err error) {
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
	if method != http.MethodHead {
		response.Body, err = c.readBody(ctx, answer, reserve)
	}
	if err := httpmsg.CheckCharset(response.Header.Get("Content-Type")); err != nil {
		response.Header.Set(causeHeader, err.Error()+", so the body is read as UTF-8")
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
	case errors.Is(err, errClosed), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF),
		strings.Contains(text, "server closed idle connection"):
		return errClosed
	case strings.Contains(text, "headers exceeded"):
		return fmt.Errorf("the response's headers are longer than %d bytes", maxHeaderBytes)
	}
	return errors.New("the response is not valid HTTP")
}
