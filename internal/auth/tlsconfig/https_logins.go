package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
)

// A certificate's common name logs a user in over HTTPS, so its issuer can name any user. The key repository trusts issuers for
// channels and directories, which does not give them that right.

// LoadLoginIssuers reads the certificates whose holders may name the users of HTTPS, and the revocation lists in their file.
// After an error, there are none. It follows Load(place), which keeps no lists from a directory without usable certificates.
func (k *Keys) LoadLoginIssuers(file, place string) error {
	r := newKeyring()
	err := r.trustFile(file)
	if err == nil {
		err = k.readCRLFile(r, file, ".pem")
	}
	if err == nil && !k.Trusts() && place != "" {
		err = k.readCRLs(r, k.directoryOf(place))
	}
	if err != nil {
		r = nil
	}
	k.loginIssuers.Store(r)
	return err
}

func (k *Keys) issuersOfLogins() []*x509.Certificate {
	if issuers := k.loginIssuers.Load(); issuers != nil {
		return issuers.trusted
	}
	return nil
}

// httpsRing returns a copy of the key repository that trusts the issuers of logins, and optionally those of channels too.
func (k *Keys) httpsRing(withChannelTrust bool) *keyring {
	ring := keyring{trust: x509.NewCertPool()}
	if loaded := k.ring.Load(); loaded != nil {
		ring = *loaded
	}
	if withChannelTrust {
		ring.trust = ring.trust.Clone()
	} else {
		ring.trust = x509.NewCertPool()
	}
	if issuers := k.loginIssuers.Load(); issuers != nil {
		ring.crls = slices.Concat(ring.crls, issuers.crls)
		for _, issuer := range issuers.trusted {
			ring.trust.AddCert(issuer)
		}
	}
	return &ring
}

// RecheckHTTPS is Recheck for the HTTPS port.
func (k *Keys) RecheckHTTPS(st *tls.ConnectionState) error {
	if st == nil || len(st.PeerCertificates) == 0 {
		return nil
	}
	return k.httpsRing(true).verifyPeer(*st, x509.ExtKeyUsageClientAuth, k.serviceRules())
}

// CheckLoginIssuer says why the client certificate of a connection, which must have one, may not name a user.
func (k *Keys) CheckLoginIssuer(st *tls.ConnectionState) error {
	if err := k.httpsRing(false).verifyPeer(*st, x509.ExtKeyUsageClientAuth, k.serviceRules()); err != nil {
		return fmt.Errorf("the certificate's issuer %q is not trusted for logins (%w); if it may name any user, add it to the file that "+
			"ClientCAFile names in the HTTPS stanza of qm.ini", st.PeerCertificates[0].Issuer, err)
	}
	return nil
}
