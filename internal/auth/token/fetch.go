package token

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
	"github.com/qmgrd/qmgrd/internal/base/stagger"
)

// read returns the endpoint's key set. It tries HTTPS_PROXY only if a direct request fails or is slow, because many hosts have that
// variable for other programs.
func (s *keySource) read(ctx context.Context) ([]byte, error) {
	u, _ := url.Parse(s.Endpoint) // Check has passed
	if u.Scheme == "file" {
		f, err := os.Open(u.Path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		return io.ReadAll(io.LimitReader(f, maxKeySet+1))
	}
	if s.opt.LoopbackOnly && !auth.IsLoopback(u.Hostname()) {
		return nil, fmt.Errorf("%s is not called because QMGRD_LOOPBACK_ONLY is set", u.Hostname())
	}
	ctx, cancel := context.WithTimeout(ctx, auth.LoginTimeout)
	defer cancel()
	proxy := resolve.Proxy(u.Host)
	if proxy == nil || s.opt.LoopbackOnly {
		return s.get(ctx, u, nil)
	}
	routes := [...]*url.URL{nil, proxy}
	var failures [len(routes)]error
	try := func(ctx context.Context, i int) ([]byte, error) { return s.get(ctx, u, routes[i]) }
	for r := range stagger.Attempts(ctx, clock.Real(), len(routes), try, func([]byte) {}) {
		if r.Err == nil {
			return r.Value, nil
		}
		failures[r.Index] = r.Err
	}
	return nil, fmt.Errorf("%w; through the proxy %s: %w", failures[0], proxy.Host, failures[1])
}

// get fetches a URL, without following redirects. proxy may be nil.
func (s *keySource) get(ctx context.Context, u, proxy *url.URL) ([]byte, error) {
	config, err := s.opt.TLS()
	if err != nil {
		return nil, err
	}
	dial := func(_ context.Context, _, address string) (net.Conn, error) { // the transport's context would outlast the request
		conn, err := resolve.Dial(ctx, address, fetchTimeout)
		if err == nil {
			_ = conn.SetDeadline(clock.Real().Now().Add(fetchTimeout)) // the request reports a closed connection
		}
		return conn, err
	}
	request := &http.Request{Method: http.MethodGet, URL: u, Header: http.Header{}}
	transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true, DialContext: dial, Proxy: http.ProxyURL(proxy)}
	response, err := transport.RoundTrip(request.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the endpoint replied with status %d", response.StatusCode)
	}
	return io.ReadAll(io.LimitReader(response.Body, maxKeySet+1))
}
