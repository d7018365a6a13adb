package httpcall

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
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

// dialTLS connects to an https server. Its error is a lastingError if the TLS settings or the server's certificate cannot be used.
func (c *Client) dialTLS(ctx context.Context, _, address string) (net.Conn, error) {
	config, err := c.env.TLS(ctx, c.node.CertLabel)
	if err != nil {
		return nil, lastingError{err}
	}
	dial := resolve.DialHTTPS
	if c.env.LoopbackOnly {
		dial = resolve.DialTLS
	}
	conn, err := dial(ctx, address, connectLimit, config)
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return nil, lastingError{fmt.Errorf("%w; HTTPSKeyStore in qm.ini says which certificates are trusted", err)}
	}
	return conn, err
}
