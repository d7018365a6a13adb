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
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
)

// read returns the endpoint's key set.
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
	if s.opt.LoopbackOnly && !hostport.IsLoopback(u.Hostname()) {
		return nil, fmt.Errorf("%s is not called because QMGRD_LOOPBACK_ONLY is set", u.Hostname())
	}
	ctx, cancel := context.WithTimeout(ctx, auth.LoginTimeout)
	defer cancel()
	return s.get(ctx, u)
}

// get fetches a URL, without following redirects.
func (s *keySource) get(ctx context.Context, u *url.URL) ([]byte, error) {
	config, err := s.opt.TLS()
	if err != nil {
		return nil, err
	}
	connect := resolve.DialHTTPS
	if s.opt.LoopbackOnly {
		connect = resolve.DialTLS
	}
	dial := func(_ context.Context, _, address string) (net.Conn, error) { // the transport's context would outlast the request
		conn, err := connect(ctx, address, fetchTimeout, config)
		if err == nil {
			_ = conn.SetDeadline(clock.Real().Now().Add(fetchTimeout)) // the request reports a closed connection
		}
		return conn, err
	}
	request := &http.Request{Method: http.MethodGet, URL: u, Header: http.Header{}}
	transport := &http.Transport{DisableKeepAlives: true, DialTLSContext: dial}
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
