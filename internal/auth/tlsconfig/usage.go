package tlsconfig

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// clientVerification returns how a channel's handshake verifies the caller. crypto/tls always demands clientAuth, so with
// AnyKeyUsage it only checks that the caller has the certificate's key, and verifyPeer checks the chain.
func (r Restrictions) clientVerification(ring *keyring) (tls.ClientAuthType, func(tls.ConnectionState) error) {
	if !r.AnyKeyUsage {
		return tls.VerifyClientCertIfGiven, r.verifier(ring)
	}
	return tls.RequestClientCert, func(st tls.ConnectionState) error {
		if len(st.PeerCertificates) == 0 {
			return r.verifier(ring)(st)
		}
		if err := ring.verifyPeer(st, x509.ExtKeyUsageAny, r); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: st.PeerCertificates, Err: err}
		}
		return nil
	}
}

// WithoutClientAuth returns the subject of a certificate in a channel's chain whose extended key usage rules out calling, or "".
func (k *Keys) WithoutClientAuth(channelLabel, qmgrLabel string) string {
	ring := k.ring.Load()
	pair, err := ring.certificate("", channelLabel)
	if err != nil {
		return ""
	}
	if channelLabel == "" {
		pair = cmp.Or(ring.byLabel[strings.ToLower(qmgrLabel)], pair)
	}
	for _, der := range pair.Certificate {
		if cert, err := x509.ParseCertificate(der); err == nil && !allowsClientAuth(cert) {
			return cmp.Or(auth.SubjectOf(cert).String(), "with serial number "+cert.SerialNumber.Text(16))
		}
	}
	return ""
}

func allowsClientAuth(cert *x509.Certificate) bool {
	return len(cert.ExtKeyUsage)+len(cert.UnknownExtKeyUsage) == 0 ||
		slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageClientAuth) || slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// isOnlyForClients reports whether a certificate's extended key usage allows calling, but not serving.
func isOnlyForClients(cert *x509.Certificate) bool {
	has := func(usage x509.ExtKeyUsage) bool { return slices.Contains(cert.ExtKeyUsage, usage) }
	return has(x509.ExtKeyUsageClientAuth) && !has(x509.ExtKeyUsageServerAuth) && !has(x509.ExtKeyUsageAny)
}
