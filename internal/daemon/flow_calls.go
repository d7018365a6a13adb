package daemon

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
)

// defaultCredentialsDir is relative to the queue manager's directory.
const defaultCredentialsDir = "credentials"

// callEnvironment gives HTTPREQ nodes their trust, client certificates and credentials.
func (d *daemon) callEnvironment() httpcall.Environment {
	dir := config.RelativeTo(d.dir, cmp.Or(d.cfg.CredentialsDir, defaultCredentialsDir))
	return httpcall.Environment{TLS: d.security.callTLS, LoopbackOnly: d.loopbackOnly(), Forbidden: d.isolation(),
		ReadCredentials: func(name string) ([]byte, error) { return readCredentials(filepath.Join(dir, filepath.Base(name))) }}
}

func readCredentials(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe could wait for ever
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, httpcall.MaxCredentials+1))
}

// callTLS implements httpcall.Environment.TLS.
func (s *security) callTLS(ctx context.Context, label string) (*tls.Config, error) {
	select {
	case <-s.keysRead:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	settings, err := s.keys.Issuer(s.cfg.HTTPSKeyStore)
	if err != nil || label == "" {
		return settings, err
	}
	own, _, err := s.keys.Identity(label)
	if err != nil {
		return nil, fmt.Errorf("CERTLABL(%s): the key repository cannot be used, because %w", label, err)
	}
	settings.Certificates = []tls.Certificate{own}
	return settings, nil
}
