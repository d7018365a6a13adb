package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/publicroots"
)

// Directory returns the configuration for an LDAP server, which the key repository must trust.
func (k *Keys) Directory(host string, identify bool) (*tls.Config, error) {
	ring, rules := k.ring.Load(), k.serviceRules()
	if ring == nil {
		return nil, errors.New("the key repository trusts no certificate: add the directory's CA, and run REFRESH SECURITY TYPE(SSL)" + k.TrustAdvice())
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13, ServerName: host, RootCAs: ring.trust,
		VerifyConnection: rules.verifier(ring)}
	if !identify || ring.standard == nil {
		return rules.restrict(config, nil, nil)
	}
	config.Certificates = []tls.Certificate{*ring.standard}
	return rules.restrict(config, ring.standard, nil)
}

// Issuer returns the configuration for the endpoint of a token issuer. It trusts the certificates of a PEM, PKCS#12 or CMS
// file, or the system's if the name is blank.
func (k *Keys) Issuer(trustStore string) (*tls.Config, error) {
	ring, rules := &keyring{}, Restrictions{FIPS: k.serviceRules().FIPS}
	if trustStore != "" {
		ring = &keyring{byLabel: map[string]*tls.Certificate{}, trust: x509.NewCertPool()}
		if err := k.readTrustStore(ring, k.resolve(trustStore)); err != nil {
			return nil, fmt.Errorf("HTTPSKeyStore: %w", err)
		}
	} else {
		publicroots.Install()
	}
	return rules.restrict(&tls.Config{MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13, RootCAs: ring.trust,
		VerifyConnection: rules.verifier(ring)}, nil, nil)
}

func (k *Keys) readTrustStore(r *keyring, name string) error {
	if !isPKCS12(name) && !auth.IsKDBName(name) {
		return r.trustFile(name)
	}
	data, err := keyfile.Read(name)
	if err != nil {
		return err
	}
	content, err := k.openStore(name, data)
	if err == nil {
		r.addStore(name, content)
	}
	return err
}

// Recheck verifies the client certificate of an open connection against the current key repository.
func (k *Keys) Recheck(st *tls.ConnectionState) error {
	if st == nil || len(st.PeerCertificates) == 0 {
		return nil
	}
	ring := k.ring.Load()
	if ring == nil {
		return errNoKeys
	}
	return ring.verifyPeer(*st, x509.ExtKeyUsageClientAuth, k.serviceRules())
}
