package contexts

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
)

// TLS holds the --tls flags, which --connect has too.
type TLS struct {
	CA         string `json:"tls-ca,omitempty"`
	Cert       string `json:"tls-cert,omitempty"`
	Key        string `json:"tls-key,omitempty"`
	ServerName string `json:"tls-name,omitempty"`
}

// Config reads the files.
func (t TLS) Config() (*tls.Config, error) {
	c := &tls.Config{ServerName: t.ServerName}
	if t.CA != "" {
		pem, err := keyfile.ReadPEM(t.CA, "CERTIFICATE")
		if err != nil {
			return nil, err
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("--tls-ca %s: no PEM certificate found", t.CA)
		}
	}
	if t.Cert != "" {
		pair, err := readKeyPair(t.Cert, cmp.Or(t.Key, t.Cert))
		if err != nil {
			return nil, fmt.Errorf("--tls-cert %s: %w", t.Cert, err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

func readKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := keyfile.ReadPEM(certFile, "CERTIFICATE")
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := keyfile.ReadPEM(keyFile, "PRIVATE KEY")
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// verifyingConfig replaces the check of crypto/tls with verify, which also knows fingerprints and names the remedy.
func (c *Context) verifyingConfig() (*tls.Config, error) {
	config, err := c.Config()
	if err != nil {
		return nil, err
	}
	roots := config.RootCAs
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(state tls.ConnectionState) error { return c.verify(state.PeerCertificates, roots) }
	return config, nil
}

// verify checks a server's certificates. A pinned certificate is its own root, and needs no name: the generated one cannot know
// under which names a container is reached.
func (c *Context) verify(chain []*x509.Certificate, roots *x509.CertPool) error {
	server, err := url.Parse(c.URL)
	if err != nil {
		return err
	}
	leaf, shown := chain[0], keyfile.Fingerprint(chain[0].Raw)
	options := x509.VerifyOptions{DNSName: cmp.Or(c.ServerName, server.Hostname()), Roots: roots, Intermediates: x509.NewCertPool()}
	for _, issuer := range chain[1:] {
		options.Intermediates.AddCert(issuer)
	}
	if c.Fingerprint != "" {
		if shown != c.Fingerprint {
			return fmt.Errorf("its certificate is not the pinned one, but has the fingerprint %s. If the queue manager's log shows "+
				"that fingerprint, add the context again with it", shown)
		}
		options.DNSName, options.Roots = c.ServerName, x509.NewCertPool()
		options.Roots.AddCert(leaf)
	}
	_, err = leaf.Verify(options)
	switch {
	case time.Now().After(leaf.NotAfter):
		return fmt.Errorf("its certificate expired on %s", leaf.NotAfter.Format(time.DateOnly))
	case errors.As(err, new(x509.HostnameError)):
		return fmt.Errorf("%w. Use one of its names in --url or --tls-name, or pin a generated certificate with --fingerprint", err)
	case errors.As(err, new(x509.UnknownAuthorityError)), errors.As(err, new(x509.SystemRootsError)):
		return fmt.Errorf("its certificate is not trusted. Name its CA with --tls-ca, or, if the queue manager's log shows the same "+
			"fingerprint, pin it with --fingerprint %s", shown)
	}
	return err
}

// parseFingerprint takes hexadecimal digits in either case, with or without colons and spaces.
func parseFingerprint(text string) (string, error) {
	sum, err := hex.DecodeString(strings.NewReplacer(":", "", " ", "").Replace(text))
	if err != nil || len(sum) != sha256.Size {
		return "", fmt.Errorf("--fingerprint %.100q: use the 64 hexadecimal digits of a SHA-256 fingerprint", text)
	}
	return keyfile.FormatFingerprint(sum), nil
}
