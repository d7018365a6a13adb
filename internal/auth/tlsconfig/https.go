package tlsconfig

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
)

const (
	selfSignedLifetime = 825 * 24 * time.Hour // the longest that all browsers accept
	selfSignedRenewal  = 90 * 24 * time.Hour
)

// HTTPS returns the configuration of the HTTPS port. Each handshake uses the current default certificate, or calls fallback if there
// is none. It also admits the clients that only channels trust, because they may log in with a password; see CheckLoginIssuer.
func (k *Keys) HTTPS(fallback func() (*tls.Certificate, error)) *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		ring, rules := k.httpsRing(true), k.serviceRules()
		config := &tls.Config{MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"},
			SessionTicketsDisabled: true, VerifyConnection: rules.verifier(ring)}
		if ring.serving != nil || len(k.issuersOfLogins()) > 0 {
			config.ClientAuth, config.ClientCAs = tls.VerifyClientCertIfGiven, ring.trust
		}
		if ring.serving == nil {
			config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return fallback() }
			return rules.restrict(config, nil, hello)
		}
		config.Certificates = []tls.Certificate{*ring.serving}
		return rules.restrict(config, ring.serving, hello)
	}}
}

// OfPorts returns the default certificate of ports and its label. It returns nil if the key repository has none for a server.
func (k *Keys) OfPorts() (cert *tls.Certificate, label string) {
	ring := k.ring.Load()
	if ring == nil || ring.serving == nil {
		return nil, ""
	}
	labels := slices.Sorted(maps.Keys(ring.byLabel))
	i := slices.IndexFunc(labels, func(l string) bool { return ring.byLabel[l] == ring.serving })
	if i < 0 {
		return ring.serving, ""
	}
	return ring.serving, labels[i]
}

// Serves reports whether the key repository has a default certificate for ports.
func (k *Keys) Serves() bool {
	ring := k.ring.Load()
	return ring != nil && ring.serving != nil
}

// Fingerprint is the SHA-256 of a certificate, as openssl and browsers show it.
func Fingerprint(cert *tls.Certificate) string { return keyfile.Fingerprint(cert.Certificate[0]) }

// SelfSigned returns the certificate in tls.crt and tls.key of dir. If that is missing, damaged or close to expiry,
// it creates one for the given host names and addresses.
func SelfSigned(dir, commonName string, hosts []string, now time.Time) (*tls.Certificate, error) {
	certFile, keyFile := filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key")
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err == nil && pair.Leaf.NotAfter.Sub(now) > selfSignedRenewal {
		return &pair, nil
	}
	certPEM, keyPEM, err := newSelfSigned(commonName, hosts, now)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	if err := errors.Join(os.WriteFile(keyFile, keyPEM, 0o600), os.WriteFile(certFile, certPEM, 0o644)); err != nil {
		return nil, err
	}
	pair, err = tls.X509KeyPair(certPEM, keyPEM)
	return &pair, err
}

func newSelfSigned(commonName string, hosts []string, now time.Time) (certPEM, keyPEM []byte, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: commonName},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(selfSignedLifetime - 2*time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip == nil && host != "" {
			template.DNSNames = append(template.DNSNames, host)
		} else if ip != nil && !ip.IsUnspecified() {
			template.IPAddresses = append(template.IPAddresses, ip)
		}
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), err
}
