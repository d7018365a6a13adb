package replica

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// config returns the settings for either end of a connection. Instances are identified by their certificate, not by host name,
// so verifyPeer replaces the standard verification.
func (t *TLS) config(clk clock.Clock) (*tls.Config, error) {
	own, err := x509.ParseCertificate(t.Certificate.Certificate[0])
	if err != nil {
		return nil, fmt.Errorf("the certificate for replication cannot be read: %w", err)
	}
	return &tls.Config{
		Certificates: []tls.Certificate{t.Certificate}, ClientAuth: tls.RequireAnyClientCert,
		MinVersion: max(t.MinVersion, tls.VersionTLS12), MaxVersion: t.MaxVersion, CipherSuites: t.CipherSuites,
		SessionTicketsDisabled: true, InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error { return t.verifyPeer(own, state.PeerCertificates, clk) },
	}, nil
}

func (t *TLS) verifyPeer(own *x509.Certificate, chain []*x509.Certificate, clk clock.Clock) error {
	switch {
	case len(chain) == 0:
		return errors.New("the peer has no certificate")
	case chain[0].Equal(own), t.acceptListed && t.lists(chain[0], clk):
		return nil
	case len(own.Subject.Names) == 0 || !bytes.Equal(chain[0].RawSubject, own.RawSubject):
		return fmt.Errorf("the peer's certificate is for %q, not for %q", chain[0].Subject, own.Subject)
	case t.Roots == nil: // x509 would use the system's roots
		return errors.New("the peer has another certificate, and the key repository has no CA")
	}
	intermediates := x509.NewCertPool()
	for _, cert := range chain[1:] {
		intermediates.AddCert(cert)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: t.Roots, Intermediates: intermediates, CurrentTime: clk.Now(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err
}

// lists reports whether a valid certificate is itself in Roots.
func (t *TLS) lists(cert *x509.Certificate, clk clock.Clock) bool {
	if t.Roots == nil {
		return false
	}
	chains, err := cert.Verify(x509.VerifyOptions{Roots: t.Roots, CurrentTime: clk.Now(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err == nil && len(chains[0]) == 1
}
