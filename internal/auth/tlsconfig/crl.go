package tlsconfig

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
	"github.com/qmgrd/qmgrd/internal/base/clock"
)

const crlBlock = "X509 CRL"

// crl is a certificate revocation list. Like the trust store, it is believed because an administrator installed it.
type crl struct {
	file    string
	issuer  []byte
	keyID   []byte          // of the issuer; nil if the list does not name it
	revoked map[string]bool // by serial number
}

// certificateList is the part of RFC 5280's CertificateList that is needed. x509.ParseRevocationList rejects version 1,
// which openssl writes unless it is configured with a CRL number.
type certificateList struct {
	Signed struct {
		Version    int `asn1:"optional"`
		Algorithm  pkix.AlgorithmIdentifier
		Issuer     asn1.RawValue
		ThisUpdate time.Time
		NextUpdate time.Time                   `asn1:"optional"`
		Revoked    []struct{ Serial *big.Int } `asn1:"optional"`
	}
}

// readCRLs reads the *.crl files, and lists in *.pem files, of the key directory and its crl and trust subdirectories.
func (k *Keys) readCRLs(r *keyring, keyDir string) error {
	dirs := []string{keyDir, filepath.Join(keyDir, "crl"), filepath.Join(keyDir, "trust")}
	if filepath.Base(keyDir) == "keys" {
		dirs = append(dirs, filepath.Join(filepath.Dir(keyDir), "trust"))
	}
	for _, dir := range dirs {
		list, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, e := range list {
			name := filepath.Join(dir, e.Name())
			if err := k.readCRLFile(r, name, strings.ToLower(filepath.Ext(name))); err != nil {
				return fmt.Errorf("revocation list %s: %w", name, err)
			}
		}
	}
	return nil
}

func (k *Keys) readCRLFile(r *keyring, name, ext string) error {
	derType, ok := map[string]string{".crl": crlBlock, ".pem": "UNKNOWN"}[ext]
	if !ok {
		return nil
	}
	required := ext == ".crl" || k.ring.Load().hasCRLFrom(name) && exists(name) // a failed download must not undo revocations
	b, err := keyfile.ReadPEM(name, derType)
	if err != nil && !required {
		k.Log.Warn().Err(err).Msg("a file in the key directory cannot be checked for revocation lists")
		return nil
	}
	if err != nil {
		return err
	}
	found := 0
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != crlBlock {
			continue
		}
		if is, empty := auth.CRLDatabase(block.Bytes); is {
			if empty && !k.ring.Load().hasCRLFrom(name) {
				return nil
			}
			return errors.New("IBM's CMS format cannot be read: replace the file with the issuer's list in PEM or DER format")
		}
		list, err := k.parseCRL(name, block.Bytes)
		if err != nil {
			return err
		}
		r.crls = append(r.crls, list)
		found++
	}
	// A bundle of certificates may drop its lists.
	bundle := ext == ".pem" && bytes.Contains(b, []byte("BEGIN CERTIFICATE"))
	if required && !bundle && found == 0 || found < bytes.Count(b, []byte("BEGIN "+crlBlock)) {
		return errNoCRL
	}
	return nil
}

func (r *keyring) hasCRLFrom(file string) bool {
	return r != nil && slices.ContainsFunc(r.crls, func(list *crl) bool { return list.file == file })
}

var errNoCRL = errors.New("not a complete CRL in PEM or DER format")

func (k *Keys) parseCRL(file string, der []byte) (*crl, error) {
	var parsed certificateList
	if _, err := asn1.Unmarshal(der, &parsed); err != nil {
		return nil, errNoCRL
	}
	if next := parsed.Signed.NextUpdate; !next.IsZero() && next.Before(clock.Real().Now()) {
		k.Log.Warn().Str("file", file).Msg("the revocation list is out of date; it still applies")
	}
	list := &crl{file: file, issuer: parsed.Signed.Issuer.FullBytes, revoked: map[string]bool{}}
	if v2, err := x509.ParseRevocationList(der); err == nil {
		list.keyID = v2.AuthorityKeyId
	}
	for _, entry := range parsed.Signed.Revoked {
		list.revoked[entry.Serial.String()] = true
	}
	return list, nil
}

// covers reports whether the list is from the certificate's issuer.
func (l *crl) covers(cert *x509.Certificate) bool {
	sameKey := l.keyID == nil || cert.AuthorityKeyId == nil || bytes.Equal(l.keyID, cert.AuthorityKeyId)
	return sameKey && bytes.Equal(l.issuer, cert.RawIssuer)
}

// checkRevocation rejects a peer whose certificate, or one of its issuers, is revoked.
func (r *keyring) checkRevocation(chains [][]*x509.Certificate) error {
	for _, cert := range slices.Concat(chains...) {
		for _, list := range r.crls {
			if list.covers(cert) && list.revoked[cert.SerialNumber.String()] {
				return fmt.Errorf("certificate %s is revoked by %s", auth.SubjectOf(cert), list.file)
			}
		}
	}
	return nil
}
