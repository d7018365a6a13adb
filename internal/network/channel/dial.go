package channel

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/stagger"
)

const defaultPort = 1414

// address is one item of CONNAME or LOCLADDR: host, host(port) or host(low,high).
type address struct {
	host      string
	low, high int
}

var addressItem = lazy.Regexp(`^\s*([^\s(),]*)\s*(?:\(\s*(\d{1,5})\s*(?:,\s*(\d{1,5})\s*)?\))?\s*(?:,|$)`)

// parseAddresses reads a comma-separated list of addresses.
func parseAddresses(text string) (list []address, err error) {
	for rest := text; rest != ""; {
		m := addressItem().FindStringSubmatch(rest)
		if m == nil {
			return nil, badAddress.because("%q is not a list of addresses", text)
		}
		a := address{host: strings.Trim(m[1], "[]")}
		a.low, _ = strconv.Atoi(m[2])
		a.high, _ = strconv.Atoi(cmp.Or(m[3], m[2]))
		if a.low > a.high || a.high > math.MaxUint16 || strings.Count(a.host, ":") == 1 {
			return nil, badAddress.because("%q has an invalid port", text)
		}
		if a != (address{}) {
			list = append(list, a)
		}
		rest = rest[len(m[0]):]
	}
	return list, nil
}

// connName formats a network address as host(port).
func connName(a net.Addr) string {
	host, port, _ := net.SplitHostPort(a.String())
	return host + "(" + port + ")"
}

// call tries the addresses of CONNAME in order, and returns a session with the first partner that accepts the channel. It
// does not wait out a silent one.
func (e *Engine) call(ctx context.Context, d *definition, ping bool) (*session, error) {
	remotes, err := parseAddresses(d.text("CONNAME"))
	if err != nil {
		return nil, err
	}
	try := func(ctx context.Context, i int) (*session, error) {
		nc, err := e.dial(ctx, d, remotes[i])
		if err != nil {
			return nil, err
		}
		s := e.newSession(nc, d)
		s.connName = connName(nc.RemoteAddr())
		if err = s.during(ctx, func() error { return s.propose(ping) }); err != nil {
			if ctx.Err() != nil {
				nc.Close() // a silent partner would not read the reason either
			}
			s.close(err)
		}
		return s, err
	}
	var worst *failure
	for r := range stagger.Attempts(ctx, e.clk, len(remotes), try, func(s *session) { s.link.close(nil) }) {
		if r.Err == nil {
			return r.Value, nil
		}
		if worst == nil || worst.kind == unreachable { // a refusal says more than a dead address
			worst = classify(r.Err)
		}
	}
	return nil, cmp.Or(worst, badAddress.because("CONNAME is blank"))
}

func (e *Engine) dial(ctx context.Context, d *definition, remote address) (net.Conn, error) {
	if e.opt.Isolated != nil {
		return nil, unreachable.because("%v", e.opt.Isolated)
	}
	if e.opt.LoopbackOnly && !hostport.IsLoopback(remote.host) {
		return nil, unreachable.because("%s is not called because QMGRD_LOOPBACK_ONLY is set", remote.host)
	}
	locals, err := parseAddresses(d.text("LOCLADDR"))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	dialer := net.Dialer{KeepAlive: d.duration("KAINT", time.Second)}
	nc, err := e.dialFrom(ctx, dialer, locals, net.JoinHostPort(remote.host, strconv.Itoa(cmp.Or(remote.low, defaultPort))))
	if err != nil {
		return nil, unreachable.because("%v", err)
	}
	if d.text("SSLCIPH") == "" {
		return nc, nil
	}
	config, err := e.opt.Keys.Client(d.name, d.tlsPolicy())
	if err == nil {
		secure := tls.Client(nc, config)
		if err = secure.HandshakeContext(ctx); err == nil {
			return secure, nil
		}
	}
	nc.Close()
	if errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, io.EOF) {
		return nil, connectionLost.because("the partner closed the connection during the TLS handshake; it may be stopping, or not use TLS: %v", err)
	}
	return nil, tlsFailed.because("%v", err)
}

// reuseAddress lets a channel bind its local port while its previous socket is still closing.
func reuseAddress(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) // without it, the bind is merely stricter
	})
}

// dialFrom connects from the first usable local address and port.
func (e *Engine) dialFrom(ctx context.Context, dialer net.Dialer, locals []address, target string) (nc net.Conn, err error) {
	if e.opt.Dial != nil {
		return e.opt.Dial(ctx, target)
	}
	if len(locals) == 0 {
		return dialer.DialContext(ctx, "tcp", target)
	}
	dialer.Control = reuseAddress
	for _, local := range locals {
		var from *net.TCPAddr
		if from, err = net.ResolveTCPAddr("tcp", net.JoinHostPort(local.host, "0")); err != nil {
			continue
		}
		for port := local.low; port <= local.high; port++ {
			dialer.LocalAddr = &net.TCPAddr{IP: from.IP, Port: port, Zone: from.Zone}
			if nc, err = dialer.DialContext(ctx, "tcp", target); !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, syscall.EADDRNOTAVAIL) {
				break
			}
		}
		if err == nil {
			break
		}
	}
	return nc, err
}
