package resolve

import (
	"bufio"
	"cmp"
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

	"golang.org/x/net/http/httpproxy"
	netproxy "golang.org/x/net/proxy"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/stagger"
)

// maxProxyAnswer limits the answer to CONNECT.
const maxProxyAnswer = 64 << 10

// Proxy returns the proxy that HTTPS_PROXY and NO_PROXY choose for host:port, or nil.
func Proxy(address string) *url.URL {
	proxy, _ := httpproxy.FromEnvironment().ProxyFunc()(&url.URL{Scheme: "https", Host: address}) // only the scheme http can fail
	return proxy
}

// DialHTTPS is DialTLS, but also tries HTTPS_PROXY if the direct connection fails or is slow. The proxy does not come first, because many
// hosts have that variable for other programs. net/http could race only whole requests, and would then send a POST twice.
func DialHTTPS(ctx context.Context, address string, limit time.Duration, config *tls.Config) (net.Conn, error) {
	proxy := Proxy(address)
	if proxy == nil {
		return DialTLS(ctx, address, limit, config)
	}
	try := func(ctx context.Context, i int) (net.Conn, error) {
		if i == 0 {
			return DialTLS(ctx, address, limit, config)
		}
		return dialThrough(ctx, proxy, address, limit, config)
	}
	var failures [2]error
	for r := range stagger.Attempts(ctx, clock.Real(), len(failures), try, func(spare net.Conn) { spare.Close() }) {
		if r.Err == nil {
			return r.Value, nil
		}
		failures[r.Index] = r.Err
	}
	return nil, fmt.Errorf("%w; through the proxy %s: %w", failures[0], proxy.Host, failures[1])
}

// dialThrough is DialTLS through a proxy with the scheme http, https or socks5.
func dialThrough(ctx context.Context, proxy *url.URL, address string, limit time.Duration, config *tls.Config) (net.Conn, error) {
	var tunnel net.Conn
	var err error
	switch proxy.Scheme {
	case "http":
		tunnel, err = Dial(ctx, net.JoinHostPort(proxy.Hostname(), cmp.Or(proxy.Port(), "80")), limit)
	case "https":
		forProxy := config.Clone()
		forProxy.ServerName, forProxy.Certificates = "", nil
		tunnel, err = DialTLS(ctx, net.JoinHostPort(proxy.Hostname(), cmp.Or(proxy.Port(), "443")), limit, forProxy)
	default:
		tunnel, err = dialSOCKS(ctx, proxy, address, limit)
	}
	if err == nil && (proxy.Scheme == "http" || proxy.Scheme == "https") {
		err = openTunnel(ctx, tunnel, proxy, address, limit)
	}
	if err != nil {
		return nil, err
	}
	return handshake(ctx, tunnel, address, limit, config)
}

// dialSOCKS connects to address through a SOCKS proxy. It fails for a proxy with any other scheme.
func dialSOCKS(ctx context.Context, proxy *url.URL, address string, limit time.Duration) (net.Conn, error) {
	dialer, err := netproxy.FromURL(proxy, netproxy.Direct)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, QueryLimit+limit) // this dialer does its own lookup
	defer cancel()
	return dialer.(netproxy.ContextDialer).DialContext(ctx, "tcp", address)
}

// openTunnel asks an HTTP proxy to connect conn to address. After an error it has closed conn.
func openTunnel(ctx context.Context, conn net.Conn, proxy *url.URL, address string, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	err := sendConnect(conn, proxy, address)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
	}
	return err
}

func sendConnect(conn net.Conn, proxy *url.URL, address string) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{}}
	if user := proxy.User; user != nil {
		password, _ := user.Password()
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := request.Write(conn); err != nil {
		return err
	}
	// The server sends nothing before the handshake, so the buffer takes only the proxy's answer.
	answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxProxyAnswer)), request)
	if err != nil {
		return errors.New("the proxy gave no valid answer") // err may quote an echo of the password
	}
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("the proxy answered with status %d", answer.StatusCode)
	}
	return nil
}
