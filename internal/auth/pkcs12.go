package auth

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"slices"
	"strings"

	pkcs12 "software.sslmate.com/src/go-pkcs12"
)

// ErrPassword says that a key store has another password.
var ErrPassword = pkcs12.ErrIncorrectPassword

// KeyStore is the content of a PKCS#12 file or a CMS key database.
type KeyStore struct {
	Keys         []LabelledKey
	Trusted      []*x509.Certificate // the certificates without a private key
	DefaultLabel string              // of the key that a key database marks as its default

	TrustedLabels []string // of Trusted; only those of a key database are read
}

// LabelledKey is a private key with its certificate chain.
type LabelledKey struct {
	Label string // the friendly name (keytool's alias); may be empty
	Pair  tls.Certificate
}

// ReadPKCS12 reads a key store with any number of keys and certificates.
func ReadPKCS12(data []byte, password string) (*KeyStore, error) {
	if IsOwnKeyDB(data) {
		entries, err := DecodeKeyDB(data, password)
		if err != nil {
			return nil, err
		}
		return KeyStoreOf(entries), nil
	}
	parts, err := splitPKCS12(data, password)
	if err != nil {
		return nil, err
	}
	s := &KeyStore{}
	for _, part := range parts {
		key, first, others, err := pkcs12.DecodeChain(part.data, password)
		if err != nil {
			if certs, trustErr := pkcs12.DecodeTrustStore(data, password); trustErr == nil {
				return &KeyStore{Trusted: certs}, nil
			}
			if strings.Contains(err.Error(), "private key missing") { // the library has checked the MAC
				return readWithoutKeys(data, password)
			}
			return nil, err
		}
		s.Trusted = append([]*x509.Certificate{first}, others...) // every part has all the certificates
		if pair, ok := pairFor(key, s.Trusted); ok {
			s.Keys = append(s.Keys, LabelledKey{part.label, pair})
		}
	}
	if len(s.Keys) == 0 {
		return nil, errors.New("no certificate matches a private key")
	}
	for _, k := range s.Keys {
		s.Trusted = slices.DeleteFunc(s.Trusted, k.Pair.Leaf.Equal)
	}
	return s, nil
}

var oidKeyBag = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 1}

// readWithoutKeys reads a trust store that lacks Java's attributes. The library requires a key, so it gets a placeholder.
func readWithoutKeys(data []byte, password string) (*KeyStore, error) {
	l, err := layoutOf(data)
	if err != nil {
		return nil, err
	}
	placeholder, err := x509.MarshalPKCS8PrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	if err != nil {
		return nil, err
	}
	store, err := l.withOnly(newBag(oidKeyBag, placeholder), password)
	if err != nil {
		return nil, err
	}
	_, first, others, err := pkcs12.DecodeChain(store, password)
	if err != nil {
		return nil, err
	}
	return &KeyStore{Trusted: append(others, first)}, nil
}

// pairFor finds a key's certificate and its issuers among certs, which may be in any order.
func pairFor(key any, certs []*x509.Certificate) (tls.Certificate, bool) {
	signer, canSign := key.(crypto.Signer)
	i := slices.IndexFunc(certs, func(c *x509.Certificate) bool {
		public, ok := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
		return canSign && ok && public.Equal(signer.Public())
	})
	if i < 0 {
		return tls.Certificate{}, false
	}
	pair := tls.Certificate{PrivateKey: key, Leaf: certs[i]}
	for rest := slices.Clone(certs); i >= 0; {
		cert := rest[i]
		pair.Certificate = append(pair.Certificate, cert.Raw)
		rest = slices.DeleteFunc(rest, cert.Equal)
		i = slices.IndexFunc(rest, func(issuer *x509.Certificate) bool {
			return bytes.Equal(cert.RawIssuer, issuer.RawSubject) &&
				issuer.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature) == nil
		})
	}
	return pair, true
}
