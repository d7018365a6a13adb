package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"time"

	"software.sslmate.com/src/go-pkcs12"
)

// credentials are a self-signed server certificate for loopback, in the forms that the peers read.
type credentials struct {
	pem                  string // key and certificate, alone in their directory
	keyStore, trustStore string // PKCS#12
	client               *tls.Config
}

const storePassword = "benchmark"

// secure is set while peers are to use TLS. Only those in tlsPeers can.
var (
	secure   *credentials
	tlsPeers = []string{"qmgrd", "nats", "nats-2m", "rabbit-classic", "rabbit-quorum"}
)

// clientTLS returns nil without TLS.
func clientTLS() *tls.Config {
	if secure == nil {
		return nil
	}
	return secure.client
}

// withTLS calls run, with secure set if on is.
func withTLS(on bool, run func() error) error {
	if !on {
		return run()
	}
	dir, err := os.MkdirTemp("", "bench-keys-")
	if err != nil {
		return err
	}
	defer func() { secure = nil; os.RemoveAll(dir) }()
	if secure, err = newCredentials(dir); err != nil {
		return err
	}
	return run()
}

func newCredentials(dir string) (*credentials, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	cert := &x509.Certificate{Subject: pkix.Name{CommonName: "localhost"}, DNSNames: []string{"localhost"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 0, 7)}
	der, err := x509.CreateCertificate(rand.Reader, cert, cert, key.Public(), key)
	if err != nil {
		return nil, err
	}
	if cert, err = x509.ParseCertificate(der); err != nil {
		return nil, err
	}
	c := &credentials{pem: filepath.Join(dir, "pem", "server.pem"), keyStore: filepath.Join(dir, "key.p12"),
		trustStore: filepath.Join(dir, "trust.p12"),
		client:     &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1", MinVersion: tls.VersionTLS13}}
	c.client.RootCAs.AddCert(cert)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(key)
	keyStore, storeErr := pkcs12.Modern.Encode(key, cert, nil, storePassword)
	trustStore, trustErr := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{cert}, storePassword)
	both := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}),
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	return c, errors.Join(keyErr, storeErr, trustErr, os.Mkdir(filepath.Dir(c.pem), 0o700), os.WriteFile(c.pem, both, 0o600),
		os.WriteFile(c.keyStore, keyStore, 0o600), os.WriteFile(c.trustStore, trustStore, 0o600))
}
