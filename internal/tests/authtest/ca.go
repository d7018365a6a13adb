// Package authtest provides a certificate authority, an LDAP directory and a token issuer on loopback. Its own tests
// check the security of whole queue managers against them.
package authtest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/certtest"
)

const year = 365 * 24 * time.Hour

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// WriteFile writes a private file, and creates its directory.
func WriteFile(t testing.TB, name, content string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(name), 0o700))
	check(t, os.WriteFile(name, []byte(content), 0o600))
}

// CA is a certificate authority.
type CA struct {
	t    testing.TB
	root Certificate
}

// Certificate is a certificate with its key.
type Certificate struct {
	tls.Certificate
	PEM string // both
}

// NewCA creates an authority with a P-384 key.
func NewCA(t testing.TB) *CA {
	ca := &CA{t: t}
	ca.root = ca.Issue("Test CA", nil, func(c *x509.Certificate) {
		c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign
	})
	return ca
}

func encode(blockType string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: blockType, Bytes: der}))
}

// PEM is the authority's certificate.
func (ca *CA) PEM() string { return encode("CERTIFICATE", ca.root.Leaf.Raw) }

// Issue creates a certificate for loopback. A nil key means a new P-384 key.
func (ca *CA) Issue(name string, key crypto.Signer, edits ...func(*x509.Certificate)) Certificate {
	var err error
	if key == nil {
		key, err = ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
		check(ca.t, err)
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-year), NotAfter: time.Now().Add(year),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	for _, edit := range edits {
		edit(template)
	}
	var issuer *tls.Certificate
	if ca.root.Leaf != nil {
		issuer = &ca.root.Certificate
	}
	c, err := certtest.Issue(template, key, issuer)
	check(ca.t, err)
	return Certificate{c.Certificate, c.CertPEM + c.KeyPEM}
}

// Install writes ssl/qm.pem and ssl/trust.pem in a queue manager's directory.
func (ca *CA) Install(dir, name string) {
	WriteFile(ca.t, filepath.Join(dir, "ssl", "qm.pem"), ca.Issue(name, nil).PEM)
	WriteFile(ca.t, filepath.Join(dir, "ssl", "trust.pem"), ca.PEM())
}

// CRL returns a revocation list.
func (ca *CA) CRL(revoked ...Certificate) string {
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(year)}
	for _, c := range revoked {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries,
			x509.RevocationListEntry{SerialNumber: c.Leaf.SerialNumber, RevocationTime: time.Now()})
	}
	der, err := x509.CreateRevocationList(rand.Reader, list, ca.root.Leaf, ca.root.PrivateKey.(crypto.Signer))
	check(ca.t, err)
	return encode("X509 CRL", der)
}

// Client returns a configuration that trusts the authority.
func (ca *CA) Client(own ...Certificate) *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	config.RootCAs.AddCert(ca.root.Leaf)
	for _, c := range own {
		config.Certificates = append(config.Certificates, c.Certificate)
	}
	return config
}
