package adminsock

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/piecewise"
)

const (
	connectTimeout  = 10 * time.Second // for the TCP connection, and again for the TLS handshake
	greetingTimeout = 30 * time.Second
	idleTimeout     = 100 * time.Second // shorter than the server's
	// loginAfter is how many requests carry the password before the client logs in. A short command thus leaves no login behind.
	loginAfter = 3

	greetingAttempts = 3

	greetingPath = "/healthz"
	// LoginPath describes the caller, and exchanges a password for a cookie.
	LoginPath = "/ibmmq/rest/v3/login"
)

// Server is the HTTPS port of a queue manager.
type Server struct {
	Label string // names the server in errors
	URL   string // https://host:port
	QMgr  string // the server must not name another queue manager; blank accepts any
	TLS   *tls.Config
	Calls *piecewise.Calls // may be nil
}

// link is the state of a client of an HTTPS port.
type link struct {
	Server

	greeted  atomic.Bool            // the server has passed Greet since the last failure
	inPieces atomic.Bool            // it has accepted piecewise.Offer
	run      atomic.Pointer[string] // for piecewise.Transport; set by the greeting
	checks   atomic.Int32
	cookies  atomic.Pointer[[]*http.Cookie] // of the login
	rejected atomic.Pointer[Refusal]        // the password is wrong; another attempt could lock the account
}

// NewHTTPS returns a client of an HTTPS port. It follows no redirect. A proxy from HTTPS_PROXY sees only the encrypted connection.
func NewHTTPS(s Server) *Client { return newHTTPS(s, SilenceLimit) }

func newHTTPS(s Server, silence time.Duration) *Client {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		w := watch(conn)
		LimitSilence(conn.(*net.TCPConn), silence, w.timeOut)
		return w, nil
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: s.TLS, TLSHandshakeTimeout: connectTimeout,
		IdleConnTimeout: idleTimeout, MaxIdleConnsPerHost: piecewise.Connections, DialContext: dial}
	if proxy := s.proxy(); proxy != nil && proxy.Scheme == "https" {
		// net/http uses DialTLSContext for the proxy, and TLSClientConfig for the server behind it.
		transport.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return secureProxy(ctx, conn, proxy.Hostname())
		}
	}
	return &Client{link: &link{Server: s}, http: http.Client{Transport: addressing{qmgr: s.QMgr, Transport: transport},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
}

// secureProxy verifies a proxy with the system's roots. The context's trust and client certificate are for the queue manager alone.
func secureProxy(ctx context.Context, conn net.Conn, host string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	secure := tls.Client(conn, &tls.Config{ServerName: host})
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return secure, nil
}

// Remote reports whether the client uses an HTTPS port.
func (c *Client) Remote() bool { return c.link != nil }

// LinkError is a request to an HTTPS port that got no complete reply. It does not wrap its cause, because callers take causes such as
// ECONNREFUSED for facts about a local queue manager.
type LinkError struct {
	Server Server
	Cause  error
	// Outcome says what became of a request that may have arrived. It is blank if the request was not sent.
	Outcome string
}

func (e *LinkError) Error() string {
	if e.Outcome == "" {
		return fmt.Sprintf("cannot connect to %s: %v; the request was not sent", e.Server.describe(), e.Cause)
	}
	return fmt.Sprintf("the connection to %s broke: %v; %s", e.Server.describe(), e.Cause, e.Outcome)
}

func (s Server) describe() string {
	text := s.Label + " at " + s.URL
	if proxy := s.proxy(); proxy != nil {
		text += " through the proxy " + proxy.Host + " (HTTPS_PROXY)"
	}
	return text
}

// proxy returns the proxy that the environment names for the server, or nil.
func (s Server) proxy() *url.URL {
	req, err := http.NewRequest(http.MethodGet, s.URL, nil)
	if err != nil {
		return nil
	}
	proxy, _ := http.ProxyFromEnvironment(req) // an invalid one is reported by the request
	return proxy
}

var errClosedByPeer = errors.New("the other end closed it")

// failure describes an error of the transport, unless the caller has cancelled the request.
func (l *link) failure(ctx context.Context, cause error, outcome string) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return cause
	}
	l.greeted.Store(false)
	if u, ok := errors.AsType[*url.Error](cause); ok {
		cause = u.Err
	}
	if ctx.Err() != nil {
		cause = errors.New("no reply arrived in time")
	} else if ClosedByPeer(cause) {
		cause = errClosedByPeer
	} else if op, ok := errors.AsType[*net.OpError](cause); ok && op.Op == "remote error" && outcome == "" { // a TLS alert
		cause = fmt.Errorf("%w (check that this is the HTTPS port and not a listener, and that it trusts any client certificate)", cause)
	}
	return &LinkError{Server: l.Server, Cause: cause, Outcome: outcome}
}

// Greet checks the server with a request that has no credentials. It returns the name of the queue manager, or "" if the server does
// not tell it. Do calls it before the first request.
func (c *Client) Greet(ctx context.Context) (qmgr string, err error) {
	ctx, cancel := context.WithTimeout(ctx, greetingTimeout)
	defer cancel()
	body, err := c.offerPieces(ctx, greetingPath)
	if err != nil {
		return "", err
	}
	var health struct{ Name, Status string }
	if json.Unmarshal(body, &health) != nil || health.Status != "live" { // a gateway may have a probe of its own
		health.Name = ""
		if _, err := c.offerPieces(ctx, LoginPath); err != nil {
			return "", err
		}
	}
	if want := c.link.QMgr; want != "" && health.Name != "" && health.Name != want {
		return "", c.link.failure(ctx, &wrongQMgr{found: health.Name, wanted: want}, "")
	}
	c.link.greeted.Store(true)
	return health.Name, nil
}

// offerPieces gets a path without credentials, and notes whether the server takes requests in pieces.
// It tries again if the request was dropped, as it can be while a gateway reloads.
func (c *Client) offerPieces(ctx context.Context, path string) (reply []byte, err error) {
	for range greetingAttempts {
		reply, err = c.offerPiecesOnce(ctx, path)
		if !wasDropped(err) {
			break
		}
	}
	return reply, err
}

func (c *Client) offerPiecesOnce(ctx context.Context, path string) (reply []byte, err error) {
	req, err := newRequest(ctx, c.link.URL, Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return nil, err
	}
	req.Header.Set(piecewise.Header, piecewise.Offer)
	resp, err := c.roundTrip(req, "")
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	c.link.run.Store(new(piecewise.RunOf(resp)))
	c.link.inPieces.Store(resp.Header.Get(piecewise.Header) != "")
	return io.ReadAll(io.LimitReader(resp.Body, maxRefusal))
}

// wasDropped reports whether a connection was closed, or a gateway has lost the server.
func wasDropped(err error) bool {
	link, ok := errors.AsType[*LinkError](err)
	return ok && (link.Cause == errClosedByPeer || errors.As(link.Cause, new(piecewise.GatewayError)))
}

// doHTTPS sends a request with the cookie of a login, or else with the password.
func (c *Client) doHTTPS(ctx context.Context, r Request) (*http.Response, error) {
	if rejected := c.link.rejected.Load(); rejected != nil {
		return nil, new(*rejected)
	}
	if !c.link.greeted.Load() {
		if _, err := c.Greet(ctx); err != nil {
			return nil, err
		}
	}
	req, err := newRequest(ctx, c.link.URL, r)
	if err != nil {
		return nil, err
	}
	outcome := cmp.Or(r.IfBroken, "the change may have been made")
	if r.Method == http.MethodGet {
		outcome = Unchanged
	}
	if c.User == "" {
		return c.roundTrip(req, outcome)
	}
	if repeatable := req.Body == nil || req.GetBody != nil; repeatable {
		if resp, err := c.withLogin(req, outcome); resp != nil || err != nil {
			return resp, err
		}
	}
	req.SetBasicAuth(c.User, c.Password)
	resp, err := c.roundTrip(req, outcome)
	if err != nil || resp.StatusCode != http.StatusUnauthorized {
		c.link.checks.Add(1)
		return resp, err
	}
	resp.Body.Close()
	rejected := Refusal{Status: resp.StatusCode,
		Message: fmt.Sprintf("%s refused the login of user %q: the user name or password is wrong", c.link.describe(), c.User)}
	if c.Password != strings.TrimSpace(c.Password) {
		rejected.Message += "; the password that was sent begins or ends with white space"
	}
	c.link.rejected.Store(&rejected)
	return nil, new(rejected)
}

// withLogin sends a copy of a request with the cookie. It returns neither result if there is no login, or if that has ended.
func (c *Client) withLogin(req *http.Request, outcome string) (resp *http.Response, err error) {
	if c.link.cookies.Load() == nil && c.link.checks.Load() >= loginAfter {
		if err := c.logIn(req.Context()); err != nil {
			return nil, err
		}
	}
	cookies := c.link.cookies.Load()
	if cookies == nil {
		return nil, nil
	}
	req = req.Clone(req.Context())
	for _, cookie := range *cookies {
		req.AddCookie(cookie)
	}
	if req.GetBody != nil {
		if req.Body, err = req.GetBody(); err != nil {
			return nil, err
		}
	}
	if resp, err = c.roundTrip(req, outcome); err != nil || resp.StatusCode != http.StatusUnauthorized {
		return resp, err
	}
	c.link.cookies.Store(nil)
	c.link.checks.Store(0)
	discard(resp)
	return nil, nil
}

// logIn spares the server a password check for each request. If the login is refused, the requests go on with the password.
func (c *Client) logIn(ctx context.Context) error {
	c.link.checks.Store(0)
	body, err := json.Marshal(map[string]string{"username": c.User, "password": c.Password})
	if err != nil {
		return err
	}
	req, err := newRequest(ctx, c.link.URL,
		Request{Method: http.MethodPost, Path: LoginPath, ContentType: "application/json", Body: bytes.NewReader(body)})
	if err != nil {
		return err
	}
	resp, err := c.roundTrip(req, "")
	if err != nil {
		return err
	}
	defer discard(resp)
	if cookies := resp.Cookies(); resp.StatusCode == http.StatusNoContent && len(cookies) > 0 {
		c.link.cookies.Store(&cookies)
	}
	return nil
}

// discard reads a short reply to its end, which keeps its connection usable.
func discard(resp *http.Response) {
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, maxRefusal)) // a broken connection is closed
	resp.Body.Close()
}

// roundTrip sends one request. Its errors, and those of the reply's body, have the outcome if the request may have arrived.
func (c *Client) roundTrip(req *http.Request, outcome string) (*http.Response, error) {
	var connected atomic.Bool
	ctx := httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	client, inPieces := c.http, c.link.inPieces.Load() && req.Header.Get(piecewise.Header) == ""
	req = req.WithContext(ctx)
	var run string
	if inPieces {
		run = *c.link.run.Load()
		client.Transport = piecewise.Transport{Base: client.Transport, Clock: clock.Real(), Run: run, Calls: c.link.Calls}
	} else {
		req = streamed(req)
	}
	resp, err := client.Do(req)
	wrong, misrouted := errors.AsType[*wrongQMgr](err)
	if misrouted && !wrong.laterPiece || errors.As(err, new(*piecewise.RefusedError)) || err != nil && !connected.Load() {
		outcome = ""
	}
	if err != nil {
		return nil, c.link.failure(ctx, err, outcome)
	}
	if resp.StatusCode/100 == 3 {
		resp.Body.Close()
		return nil, c.link.failure(ctx, fmt.Errorf("it redirects to %.200q, and redirects are not followed", resp.Header.Get("Location")), "")
	}
	if latest := piecewise.RunOf(resp); latest != "" && latest != run {
		c.link.run.Store(&latest)
	}
	if fromGateway(resp, run != "") && (outcome != "" || resp.StatusCode >= http.StatusBadGateway) { // it may hide the greeting and the login
		resp.Body.Close()
		if inPieces && resp.StatusCode < http.StatusInternalServerError {
			outcome = ""
		}
		return nil, c.link.failure(ctx, piecewise.GatewayError(resp.StatusCode), outcome)
	}
	resp.Body = &linkBody{resp.Body, func(err error) error { return c.link.failure(ctx, err, outcome) }}
	return resp, nil
}

// fromGateway reports whether a reverse proxy has refused a request or lost the queue manager. marked says that the queue manager marks
// its replies. Release 0.10.0 does not, but its errors are JSON.
func fromGateway(resp *http.Response, marked bool) bool {
	switch resp.StatusCode {
	case http.StatusUnauthorized, http.StatusRequestHeaderFieldsTooLarge: // a refused login either way; net/http's own refusal
		return false
	}
	return resp.StatusCode >= http.StatusBadRequest && piecewise.RunOf(resp) == "" &&
		(marked || !strings.HasPrefix(resp.Header.Get("Content-Type"), "application/json"))
}

// linkBody describes the errors of a reply's body.
type linkBody struct {
	io.ReadCloser
	describe func(error) error
}

func (b *linkBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = b.describe(err)
	}
	return n, err
}
