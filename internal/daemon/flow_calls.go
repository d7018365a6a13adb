package daemon

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
)

// defaultCredentialsDir is relative to the queue manager's directory.
const defaultCredentialsDir = "credentials"

// callEnvironment gives HTTPREQ nodes their trust, client certificates and credentials.
func (d *daemon) callEnvironment() httpcall.Environment {
	dir := config.RelativeTo(d.dir, cmp.Or(d.cfg.CredentialsDir, defaultCredentialsDir))
	return httpcall.Environment{TLS: d.security.callTLS, TLSVersion: d.security.refreshes.Load,
		LoopbackOnly: d.loopbackOnly(), Forbidden: d.isolation(),
		ReadCredentials: func(name string) ([]byte, error) { return readCredentials(filepath.Join(dir, filepath.Base(name))) }}
}

func readCredentials(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe could wait for ever
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("the file %s does not exist%s", path, similarFile(path))
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, httpcall.MaxCredentials+1))
}

// similarFile suggests a file whose name differs only in case or by an extension. MQSC folds an unquoted name, and editors add .txt.
func similarFile(path string) string {
	entries, _ := os.ReadDir(filepath.Dir(path)) // without the directory there is nothing to suggest
	wanted := filepath.Base(path)
	for _, entry := range entries {
		name := entry.Name()
		if name != wanted && (strings.EqualFold(name, wanted) || strings.EqualFold(strings.TrimSuffix(name, filepath.Ext(name)), wanted)) {
			return "; did you mean CREDS('" + name + "')?"
		}
	}
	return ""
}

// callTLS implements httpcall.Environment.TLS.
func (s *security) callTLS(ctx context.Context, label string) (*tls.Config, error) {
	select {
	case <-s.keysRead:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	settings, err := s.keys.Issuer(*cmp.Or(s.callTrust.Load(), &s.cfg.HTTPSKeyStore))
	if err != nil || label == "" {
		return settings, err
	}
	own, _, err := s.keys.Identity(label)
	if err != nil {
		return nil, fmt.Errorf("CERTLABL(%s): the key repository cannot be used, because %w", label, err)
	}
	// CERTLABL is sent even if the server's list of authorities lacks its issuer. Some servers ask for it only after they have seen the path.
	settings.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil }
	settings.Renegotiation = tls.RenegotiateOnceAsClient
	return settings, nil
}

// reloadCallTrust reads HTTPSKeyStore from qm.ini again. If that names an unusable file, calls keep the earlier setting.
func (s *security) reloadCallTrust() (warnings []string) {
	cfg, err := config.Read(s.dir, s.opt.containerConfig()...)
	if err == nil && cfg.HTTPSKeyStore != "" {
		_, err = s.keys.Issuer(cfg.HTTPSKeyStore)
	}
	if err != nil {
		return []string{fmt.Sprintf("HTTPREQ nodes keep their earlier HTTPSKeyStore: %v", err)}
	}
	s.callTrust.Store(&cfg.HTTPSKeyStore)
	return nil
}
