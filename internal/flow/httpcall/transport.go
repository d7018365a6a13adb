package httpcall

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
	"github.com/qmgrd/qmgrd/internal/base/stagger"
	"github.com/qmgrd/qmgrd/internal/flowdef/place"
)

const (
	// connectLimit is the time for a TCP connection, and again for its handshakes.
	connectLimit = 10 * time.Second
	// idleLimit is shorter than the keep-alive time of common servers. A POST that meets a server's close cannot be repeated.
	idleLimit = 1500 * time.Millisecond
)

// lastingError is a failure to connect that a retry would not cure.
type lastingError struct{ error }

// newTransport returns a transport for HTTP/1.1.
func (c *Client) newTransport() *http.Transport {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return resolve.Dial(ctx, address, connectLimit)
	}
	return &http.Transport{DialContext: dial, DialTLSContext: c.dialTLS, MaxResponseHeaderBytes: maxHeaderBytes,
		IdleConnTimeout: idleLimit, MaxIdleConns: c.node.MaxCalls, MaxIdleConnsPerHost: c.node.MaxCalls}
}

// dialTLS tries HTTPS_PROXY only if a direct connection fails or is slow, because many hosts have that variable for other programs.
// Only the connections race: the request is sent once.
func (c *Client) dialTLS(ctx context.Context, _, address string) (net.Conn, error) {
	config, err := c.env.TLS(ctx, c.node.CertLabel)
	if err != nil {
		return nil, lastingError{err}
	}
	config.ServerName, _, _ = net.SplitHostPort(address) // net/http has joined them
	routes := []*url.URL{nil}
	if proxy := resolve.Proxy(address); proxy != nil && !c.env.LoopbackOnly {
		routes = append(routes, proxy)
	}
	try := func(ctx context.Context, i int) (net.Conn, error) { return connectTLS(ctx, address, routes[i], config) }
	failures := make([]error, len(routes))
	for r := range stagger.Attempts(ctx, c.clock, len(routes), try, func(spare net.Conn) { spare.Close() }) {
		if r.Err == nil {
			return r.Value, nil
		}
		failures[r.Index] = r.Err
	}
	err = failures[0]
	if len(routes) > 1 {
		err = fmt.Errorf("%w; through the proxy %s: %w", err, routes[1].Host, failures[1])
	}
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return nil, lastingError{fmt.Errorf("%w; HTTPSKeyStore in qm.ini says which certificates are trusted", err)}
	}
	if err == nil {
		err = context.Cause(ctx)
	}
	return nil, err
}

// connectTLS connects directly, or through a proxy unless that is nil.
func connectTLS(ctx context.Context, address string, proxy *url.URL, config *tls.Config) (net.Conn, error) {
	if proxy == nil {
		return resolve.DialTLS(ctx, address, connectLimit, config)
	}
	if proxy.Scheme != "http" {
		return nil, errors.New("only a proxy with the scheme http can be used")
	}
	raw, err := resolve.Dial(ctx, place.Address(proxy), connectLimit)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectLimit)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	conn := tls.Client(raw, config)
	if err = openTunnel(raw, address, proxy); err == nil {
		err = conn.HandshakeContext(ctx)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		raw.Close()
		return nil, err
	}
	return conn, nil
}

func openTunnel(conn net.Conn, address string, proxy *url.URL) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{}}
	if user := proxy.User; user != nil {
		password, _ := user.Password()
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := request.Write(conn); err != nil {
		return err
	}
	// The server sends nothing before the handshake, so the buffer takes only the proxy's answer.
	answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxHeaderBytes)), request)
	if err != nil {
		return withoutContent(err)
	}
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("the proxy answered with status %d", answer.StatusCode)
	}
	return nil
}
