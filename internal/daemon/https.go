package daemon

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/server/web"
)

const httpsDir = "https" // holds the generated certificate

var errInsecureAddress = errors.New("--http-insecure needs a loopback address; omit it to serve TLS on any address")

// openHTTP opens the port of --http, of qm.ini, or the one that a container's environment asks for.
func (d *daemon) openHTTP() error {
	if d.opt.HTTP != "" {
		if err := d.listenHTTP(d.opt.HTTP, d.opt.HTTPInsecure); err != nil {
			return fmt.Errorf("--http %s: %w", d.opt.HTTP, err)
		}
	} else if addr := d.cfg.HTTPSAddress; addr != "" {
		if err := d.listenHTTP(addr, false); err != nil {
			return fmt.Errorf("qm.ini: HTTPS: Address=%s: %w", addr, err)
		}
	} else if d.opt.containerEnables("MQ_ENABLE_EMBEDDED_WEB_SERVER") {
		if err := d.listenHTTP(containerHTTPSAddr, false); err != nil {
			d.log.Error().Err(err).Msg("MQ_ENABLE_EMBEDDED_WEB_SERVER: cannot serve HTTPS; choose another port with --http")
		}
	}
	return nil
}

// containerEnables reports whether a switch of IBM's container image applies to this start and is on.
func (o *Options) containerEnables(variable string) bool {
	value := os.Getenv(variable)
	return o.inContainer() && (strings.EqualFold(value, "true") || value == "1")
}

func (d *daemon) listenHTTP(addr string, insecure bool) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	var config *tls.Config
	if !insecure {
		if config, err = d.httpsConfig(host); err != nil {
			return err
		}
	} else if !isLoopback(host) {
		return errInsecureAddress
	}
	l, err := d.act.Listen(addr, 0)
	if err != nil {
		return err
	}
	d.httpAddr = l.Addr().String()
	l = d.early.Limit("http", l, d.clk, d.log)
	options := d.webOptions(insecure)
	if config == nil {
		if d.opt.Temporary == nil {
			d.log.Warn().Str("address", d.httpAddr).Msg("any local user can administer this queue manager (--http-insecure)")
		}
	} else {
		l, options.RequireLogin = tlsconfig.NewListener(l, config), true
		options.ConnState = d.countFailedHandshake
		d.log.Info().Str("address", d.httpAddr).Msgf("serving HTTPS on %s", d.httpAddr)
		if len(d.qm.Access().Users().List()) == 0 && d.qm.Access().DirectoryStatus() == "INACTIVE" && d.cfg.PasswordSocket == "" {
			d.log.Warn().Msg("no user can log in over HTTPS yet; create one with qmgrd user add")
		}
	}
	d.serveHTTP("http", web.New(options), l)
	return nil
}

// countFailedHandshake ignores the generated certificate, because a browser abandons handshakes with it even after
// its user has accepted it.
func (d *daemon) countFailedHandshake(c net.Conn, state http.ConnState) {
	if state != http.StateClosed || !d.security.keys.Serves() {
		return
	}
	if err := tlsconfig.HandshakeError(c); err != nil {
		d.qm.Access().CountFailedHandshake("HTTPS", c.RemoteAddr(), err)
	}
}

// serveHTTP runs a server from the end of the start until the daemon stops.
func (d *daemon) serveHTTP(name string, server *web.Server, l net.Listener) {
	d.group.Go(name, func(ctx context.Context) error {
		if !d.life.Await(ctx, lifecycle.State.Settled).Served {
			return l.Close()
		}
		defer context.AfterFunc(ctx, func() { server.Close() })()
		if err := server.Serve(l); !d.ha.steppedDown() { // which shuts the port
			return err
		}
		return nil
	})
}

// httpsConfig uses the queue manager's certificate, or a generated one while it has none.
func (d *daemon) httpsConfig(host string) (*tls.Config, error) {
	generated := sync.OnceValues(func() (*tls.Certificate, error) {
		hostname, _ := os.Hostname() // an empty name is skipped
		dir := filepath.Join(d.dir, httpsDir)
		cert, err := spare.Use(d.dir, func() (*tls.Certificate, error) {
			return tlsconfig.SelfSigned(dir, d.opt.Name, []string{"localhost", "127.0.0.1", "::1", hostname, host}, d.clk.Now())
		})
		if err != nil {
			return nil, fmt.Errorf("cannot generate a certificate: %w", err)
		}
		d.log.Warn().Msgf("HTTPS uses the self-signed certificate %s with SHA-256 fingerprint %s",
			filepath.Join(dir, "tls.crt"), tlsconfig.Fingerprint(cert))
		d.security.keys.WatchGenerated(cert.Leaf)
		return cert, nil
	})
	if !d.security.keys.Serves() {
		if _, err := generated(); err != nil {
			return nil, err
		}
	}
	d.security.servesHTTPS.Store(true)
	d.security.logHTTPSCertificate()
	return d.security.keys.HTTPS(generated), nil
}

// logHTTPSCertificate logs the fingerprint of the queue manager's own certificate, so that the user of a context can verify it.
func (s *security) logHTTPSCertificate() {
	if cert, _ := s.keys.OfPorts(); cert != nil && s.servesHTTPS.Load() {
		s.log.Info().Msgf("HTTPS uses the queue manager's certificate with SHA-256 fingerprint %s", tlsconfig.Fingerprint(cert))
	}
}

// warnOfPortCertificate returns a warning if the ports have changed to another certificate than the one with a label, or than the
// generated one if the label is blank. A renewal keeps its label.
func (s *security) warnOfPortCertificate(before string) []string {
	cert, label := s.keys.OfPorts()
	if cert == nil || label == before || before == "" && !s.servesHTTPS.Load() {
		return nil
	}
	ports := "listeners now present"
	if s.servesHTTPS.Load() {
		ports = "the HTTPS port and listeners now present"
	}
	return []string{fmt.Sprintf("%s certificate %s instead of %s; callers that trust only the earlier one will refuse it",
		ports, label, cmp.Or(before, "the generated one"))}
}
