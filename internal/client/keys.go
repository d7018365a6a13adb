package client

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/textfile"
)

// KeyRepository is mq.KeyRepository with a label, which chooses among the keys of a PKCS#12 file unless it is empty.
// A PEM file has at most one key, which matches every label.
func KeyRepository(name, password, label string) (*tls.Config, error) {
	path, b, err := readRepository(name)
	if err != nil {
		return nil, err
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
	if text := textfile.Normalize(b); strings.Contains(text, "-----BEGIN ") {
		err = pemRepository(c, []byte(text))
	} else {
		err = pkcs12Repository(c, b, password, label)
	}
	if err == nil && label != "" && len(c.Certificates) == 0 {
		err = fmt.Errorf("no private key has the label %q", label)
	}
	if err != nil {
		return nil, fmt.Errorf("key repository %s: %w", path, err)
	}
	c.InsecureSkipVerify = true // which leaves all to this:
	c.VerifyConnection = func(s tls.ConnectionState) error { return fromAuthority(s, c.RootCAs) }
	return c, nil
}

// readRepository finds the file that name leads to.
func readRepository(name string) (string, []byte, error) {
	for _, path := range []string{name, name + ".p12", name + ".pem"} {
		b, err := os.ReadFile(path)
		switch st, _ := os.Stat(path); {
		case err == nil && filepath.Ext(path) == ".kdb":
			return "", nil, fmt.Errorf("key repository %s is in a format that only IBM's tools can read: export it to PKCS#12", path)
		case err == nil:
			return path, b, nil
		case st != nil && st.IsDir(), errors.Is(err, fs.ErrNotExist):
		default:
			return "", nil, err
		}
	}
	if st, err := os.Stat(name); err == nil && st.IsDir() {
		return "", nil, fmt.Errorf("key repository %s: file not found; this is a directory, not a PEM or PKCS#12 file", name)
	}
	return "", nil, fmt.Errorf("key repository %s: file not found, with or without a .p12 or .pem extension", name)
}

func pemRepository(c *tls.Config, b []byte) error {
	if bytes.Contains(b, []byte("PRIVATE KEY-----")) {
		pair, err := tls.X509KeyPair(b, b)
		if err != nil {
			return err
		}
		c.Certificates = []tls.Certificate{pair}
	}
	if !c.RootCAs.AppendCertsFromPEM(b) {
		return errors.New("no certificate found")
	}
	return nil
}

// pkcs12Repository reads keys with their chains, and trusted certificates.
func pkcs12Repository(c *tls.Config, b []byte, password, label string) error {
	keys, err := auth.ReadPKCS12(b, password)
	if errors.Is(err, auth.ErrPassword) {
		return errors.New("the password is wrong")
	}
	if err != nil {
		return err
	}
	for _, k := range keys.Keys {
		if label == "" || strings.EqualFold(label, k.Label) {
			c.Certificates = append(c.Certificates, k.Pair)
		}
		c.RootCAs.AddCert(k.Pair.Leaf) // it may be self-signed
	}
	for _, x := range keys.Trusted {
		c.RootCAs.AddCert(x)
	}
	return nil
}

// fromAuthority checks the server's chain. Nothing is said of the name in it.
func fromAuthority(s tls.ConnectionState, roots *x509.CertPool) error {
	if len(s.PeerCertificates) == 0 {
		return errors.New("the server has no certificate")
	}
	between := x509.NewCertPool()
	for _, x := range s.PeerCertificates[1:] {
		between.AddCert(x)
	}
	_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between})
	if err != nil {
		return fmt.Errorf("certificate of %s: %w", strings.TrimSpace(s.PeerCertificates[0].Subject.String()), err)
	}
	return nil
}
