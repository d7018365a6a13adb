package resolve

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// addressDelay is how long one address of a host is tried before the next one is tried too.
const addressDelay = 300 * time.Millisecond

// Dial opens a TCP connection to host:port. The limit begins when the host's addresses are known.
func Dial(ctx context.Context, address string, limit time.Duration) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := addressesOf(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return dialAny(ctx, ips, port)
}

// DialTLS is Dial and a handshake, which has the same limit again.
func DialTLS(ctx context.Context, address string, limit time.Duration, config *tls.Config) (net.Conn, error) {
	raw, err := Dial(ctx, address, limit)
	if err != nil {
		return nil, err
	}
	return handshake(ctx, raw, address, limit, config)
}

// handshake starts TLS with the server at address. After an error it has closed raw.
func handshake(ctx context.Context, raw net.Conn, address string, limit time.Duration, config *tls.Config) (net.Conn, error) {
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(address)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conn := tls.Client(raw, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return conn, nil
}

// dialAny returns the first connection that succeeds, or else the first error.
func dialAny(ctx context.Context, ips []string, port string) (_ net.Conn, err error) {
	type result struct {
		conn net.Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	results, pending := make(chan result), 0
	defer func() {
		for cancel(); pending > 0; pending-- {
			if r := <-results; r.err == nil {
				r.conn.Close()
			}
		}
	}()
	for len(ips) > 0 || pending > 0 {
		var late <-chan time.Time
		if len(ips) > 0 {
			address := net.JoinHostPort(ips[0], port)
			ips, late = ips[1:], clock.Real().After(addressDelay)
			pending++
			go func() {
				conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
				results <- result{conn, err}
			}()
		}
		select {
		case r := <-results:
			pending--
			if r.err == nil {
				return r.conn, nil
			}
			err = cmp.Or(err, r.err)
		case <-late:
		}
	}
	return nil, cmp.Or[error](err, &net.AddrError{Err: "the host has no address"})
}
