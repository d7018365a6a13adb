package httpcall

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
)

const (
	// connectLimit is the time for a TCP connection, and again for its handshakes.
	connectLimit = 10 * time.Second
	// idleLimit is shorter than the keep-alive time of common servers. A POST that meets a server's close cannot be repeated.
	idleLimit = 1500 * time.Millisecond
	// noReuseTime is how long such calls get new connections after one has met a close.
	noReuseTime = 10 * time.Minute
)

var errClosed = errors.New("the server closed the connection before its response was complete")

// newTransport returns a transport for HTTP/1.1, which keeps its connections if reuse is true.
func (c *Client) newTransport(reuse bool) *http.Transport {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return counted(resolve.Dial(ctx, address, connectLimit))
	}
	return &http.Transport{DialContext: dial, DialTLSContext: c.dialTLS, Proxy: refuseReplay, MaxResponseHeaderBytes: maxHeaderBytes,
		DisableKeepAlives: !reuse, IdleConnTimeout: idleLimit, MaxIdleConns: c.node.MaxCalls, MaxIdleConnsPerHost: c.node.MaxCalls}
}

// pool is the transport that reuses connections. A busy connection never becomes idle for long, so a refresh of the keys replaces them all.
type pool struct {
	client *Client

	mu      invariants.Mutex
	current *http.Transport // nil before the first request
	version uint64          // see Environment.TLSVersion
}

// RoundTrip implements http.RoundTripper.
func (p *pool) RoundTrip(request *http.Request) (*http.Response, error) {
	var version uint64
	if p.client.env.TLSVersion != nil {
		version = p.client.env.TLSVersion()
	}
	p.mu.Lock()
	if p.current == nil || p.version < version { // the connections of the former one end after idleLimit
		p.current, p.version = p.client.newTransport(true), version
	}
	transport := p.current
	p.mu.Unlock()
	return transport.RoundTrip(request)
}

// CloseIdleConnections is that of http.Transport.
func (p *pool) CloseIdleConnections() {
	p.mu.Lock()
	transport := p.current
	p.mu.Unlock()
	if transport != nil {
		transport.CloseIdleConnections()
	}
}

// countedConn counts the writes that have sent something, or are still in progress.
type countedConn struct {
	net.Conn
	writes atomic.Int64
}

func counted(conn net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return &countedConn{Conn: conn}, nil
}

func (c *countedConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	n, err := c.Conn.Write(p)
	if n == 0 {
		c.writes.Add(-1)
	}
	return n, err
}

// progress is how far one request has come.
type progress struct {
	connected, reused bool
	conn              *countedConn // nil with Environment.Transport
	writesBefore      int64
	heard             atomic.Bool // the response has begun
}

type progressKey struct{}

// watch returns a context with which a request reports its progress.
func (p *progress) watch(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(context.WithValue(ctx, progressKey{}, p), &httptrace.ClientTrace{
		GetConn: func(string) { p.connected = false },
		GotConn: func(info httptrace.GotConnInfo) {
			p.connected, p.reused = true, info.Reused
			if p.conn, _ = info.Conn.(*countedConn); p.conn != nil {
				p.writesBefore = p.conn.writes.Load()
			}
		},
		GotFirstResponseByte: func() { p.heard.Store(true) },
	})
}

// sent reports whether the server may have got any part of the request.
func (p *progress) sent() bool {
	return p.connected && (p.conn == nil || p.conn.writes.Load() != p.writesBefore)
}

// refuseReplay keeps net/http from sending a request again when a reused connection breaks, as it would for any that has an
// Idempotency-Key. It has no setting for that, but asks for a proxy before each attempt, and gives up after an error.
func refuseReplay(request *http.Request) (*url.URL, error) {
	if p, ok := request.Context().Value(progressKey{}).(*progress); ok && p.sent() {
		return nil, errClosed
	}
	return nil, nil
}

// dialTLS connects to an https server.
func (c *Client) dialTLS(ctx context.Context, _, address string) (net.Conn, error) {
	config, err := c.env.TLS(ctx, c.node.CertLabel)
	if err != nil {
		return nil, err
	}
	dial := resolve.DialHTTPS
	if c.env.LoopbackOnly {
		dial = resolve.DialTLS
	}
	conn, err := dial(ctx, address, connectLimit, config)
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return nil, fmt.Errorf("%w; HTTPSKeyStore in qm.ini says which certificates are trusted", err)
	}
	if _, plain := errors.AsType[tls.RecordHeaderError](err); plain {
		return nil, errors.New("the server does not speak TLS on this port; check the port, or whether the URL should begin with http://")
	}
	return counted(conn, err)
}
