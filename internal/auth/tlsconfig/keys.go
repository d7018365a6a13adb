package tlsconfig

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// Keys and certificates, where SSLKEYR leads (docs/security.md). SSLKEYR is a directory, a PKCS#12 file, or as with the
// vendor's product the name of a file without its ending; then PKCS#12 is NAME.p12, and PEM files are looked for in the
// directory.

// keyring is what was found.
type keyring struct {
	byLabel  map[string]*tls.Certificate // labels in small letters
	standard *tls.Certificate
	serving  *tls.Certificate // the default of ports; nil if all certificates are only for clients
	trust    *x509.CertPool
	trusted  []*x509.Certificate // the contents of trust
	crls     []*crl
	unpaired []error // keys without a certificate

	dir        string   // the directory whose PEM files were read
	keyFiles   []string // the PEM files that yielded a key
	trustFiles []string // the files that yielded trusted certificates
	partlyRead []string // those of them with a certificate that was left out
	mounted    []string // the files that addMounted added
	badKey     error    // why a mounted key was not loaded

	database   bool             // the keys are from a .kdb file
	marked     *tls.Certificate // its default key
	besideName bool             // the place is no directory or key store, so the directory that contains it was read
	substitute string           // see Keys.Substitution
}

func newKeyring() *keyring {
	return &keyring{byLabel: map[string]*tls.Certificate{}, trust: x509.NewCertPool()}
}

// Keys holds the queue manager's key repository. It can be reloaded while in use.
type Keys struct {
	Log          *zerolog.Logger
	Home         string // keys below it must be readable by their owner alone
	PasswordFile string // file with the password of a PKCS#12 file, "" for none
	ring         atomic.Pointer[keyring]
	loginIssuers atomic.Pointer[keyring] // see LoadLoginIssuers
	generated    atomic.Pointer[x509.Certificate]
	advice       atomic.Pointer[string] // see TrustAdvice
	// Fallback is read when the place of the queue manager's keys is empty (in a container).
	Fallback string
	// Password returns KEYRPWD, and Restrictions the rules for the next handshake. Both may be nil.
	Password     func() string
	Restrictions func() Restrictions
}

// Loaded reports whether there is a certificate.
func (k *Keys) Loaded() bool { return k.ring.Load().hasCertificate() }

// Trusts reports whether anything was loaded, if only trusted certificates.
func (k *Keys) Trusts() bool { return k.ring.Load() != nil }

func (r *keyring) hasCertificate() bool { return r != nil && len(r.byLabel) > 0 }

// choose sets the certificate of channels without CERTLABL: the queue manager's, else the one chosen before, else the first by name.
// Ports have the same rules, but their choice by name leaves out the certificates that are only for clients.
func (r *keyring) choose(label string) {
	named := cmp.Or(r.byLabel[strings.ToLower(label)], r.marked)
	r.standard = cmp.Or(named, r.standard, r.firstByName(func(*x509.Certificate) bool { return true }))
	r.serving = cmp.Or(named, r.serving, r.firstByName(func(c *x509.Certificate) bool { return !isOnlyForClients(c) }))
}

// firstByName returns the first eligible certificate that is valid now and is not the CA of another, else the first eligible one, or nil.
func (r *keyring) firstByName(eligible func(*x509.Certificate) bool) (first *tls.Certificate) {
	for _, l := range slices.Sorted(maps.Keys(r.byLabel)) {
		pair := r.byLabel[l]
		if !eligible(pair.Leaf) {
			continue
		}
		if now := clock.Real().Now(); now.Before(pair.Leaf.NotAfter) && !now.Before(pair.Leaf.NotBefore) && !r.issuedAnother(pair.Leaf) {
			return pair
		}
		first = cmp.Or(first, pair)
	}
	return first
}

func (r *keyring) issuedAnother(ca *x509.Certificate) bool {
	for _, pair := range r.byLabel {
		if !pair.Leaf.Equal(ca) && pair.Leaf.CheckSignatureFrom(ca) == nil {
			return true
		}
	}
	return false
}

func (k *Keys) read(place string) (*keyring, error) {
	if place == "" {
		return nil, nil
	}
	if keyfile.IsOwnDatabase(databaseName(place)) {
		return k.readDatabase(place)
	}
	r := newKeyring()
	if err := k.readPlace(r, withoutForeignExtension(place)); err != nil {
		return nil, err
	}
	if r.hasCertificate() {
		for _, err := range r.unpaired {
			k.Log.Warn().Err(err).Msg("a private key is ignored")
		}
		return r, nil
	}
	if len(r.unpaired) > 0 {
		return nil, r.unpaired[0]
	}
	if r.trust.Equal(x509.NewCertPool()) {
		return nil, nil
	}
	return r, nil // enough for outbound channels
}

// readPlace reads a directory, a PKCS#12 file, or what a file name without its extension refers to.
func (k *Keys) readPlace(r *keyring, place string) error {
	dir := filepath.Dir(place)
	switch is, err := isDir(place); {
	case err != nil:
		return err
	case is:
		dir = place
	case isPKCS12(place):
		return errors.Join(k.readStore(r, place), k.readCRLs(r, dir))
	default:
		for _, name := range []string{place + ".p12", place + ".pfx"} {
			if _, err := os.Stat(name); err == nil {
				return k.readPlace(r, name)
			}
		}
		r.besideName = true
	}
	r.dir = filepath.Clean(dir)
	return errors.Join(k.readDir(r, dir), k.readCRLs(r, dir))
}

func isPKCS12(name string) bool {
	ext := strings.ToLower(filepath.Ext(name))
	return ext == ".p12" || ext == ".pfx"
}

func isDir(name string) (bool, error) {
	st, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil && st.IsDir(), err
}

// readDir reads the PEM files of a directory: LABEL.pem with key and certificates, LABEL.key with LABEL.crt, or
// LABEL/tls.key with LABEL/tls.crt and LABEL/ca.crt. What is trusted is in trust.pem, trust/ or, where the directory is
// called keys, in trust/ beside it.
func (k *Keys) readDir(r *keyring, dir string) error {
	list, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range list {
		name := filepath.Join(dir, e.Name())
		label, ext := strings.TrimSuffix(e.Name(), filepath.Ext(e.Name())), filepath.Ext(e.Name())
		sub, err := isDir(name)
		switch {
		case err != nil:
			return err
		case sub && e.Name() == "trust":
			err = r.readTrust(name)
		case sub:
			err = k.readPair(r, e.Name(), filepath.Join(name, "tls.crt"), filepath.Join(name, "tls.key"), filepath.Join(name, "ca.crt"))
		case e.Name() == "trust.pem":
			err = r.trustFile(name)
		case ext == ".pem":
			err = k.readPair(r, label, name, name, "")
		case ext == ".key":
			err = k.readPair(r, label, filepath.Join(dir, label+".crt"), name, "")
		}
		if err != nil {
			return err
		}
	}
	if filepath.Base(dir) == "keys" {
		return r.readTrust(filepath.Join(filepath.Dir(dir), "trust"))
	}
	return nil
}

// readPair reads a key with its certificates; files that are not there are no pair.
func (k *Keys) readPair(r *keyring, label, crt, key, ca string) error {
	keyPEM, err := keyfile.ReadPEM(key, "UNKNOWN")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if crt == key && !hasKey(keyPEM) {
		return nil // certificates or revocation lists only
	}
	if err := k.checkPrivate(key); err != nil {
		return err
	}
	crtPEM, err := keyfile.ReadPEM(crt, "CERTIFICATE")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("certificate of %s: %w", label, err)
	}
	if bytes.Contains(keyPEM, []byte("ENCRYPTED")) {
		r.unpaired = append(r.unpaired, fmt.Errorf("%s is encrypted: decrypt it with openssl pkey, or use PKCS#12", key))
		return nil
	}
	if !bytes.Contains(crtPEM, []byte("BEGIN CERTIFICATE")) {
		if crtPEM = findChain(filepath.Dir(key), keyPEM); crtPEM == nil {
			r.unpaired = append(r.unpaired, fmt.Errorf("no certificate of %s in %s or beside it", label, crt))
			return nil
		}
	}
	pair, err := tls.X509KeyPair(crtPEM, keyPEM)
	if err != nil {
		return fmt.Errorf("%s and %s: %w", crt, key, err)
	}
	r.add(label, &pair)
	r.keyFiles = append(r.keyFiles, key)
	if ca == "" || k.isPlaceholder(ca) {
		return nil
	}
	if err := r.trustFile(ca); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// isPlaceholder reports an empty file, which cert-manager writes if the issuer has no CA. One that was emptied since the last load is none.
func (k *Keys) isPlaceholder(name string) bool {
	info, err := os.Stat(name)
	previous := k.ring.Load()
	return err == nil && info.Size() == 0 && (previous == nil || !slices.Contains(previous.trustFiles, name))
}

// findChain returns the longest certificate file in dir that matches a key: cert.pem for key.pem, or fullchain.pem for
// privkey.pem. Files that cannot be read do not match.
func findChain(dir string, keyPEM []byte) (best []byte) {
	list, _ := os.ReadDir(dir)
	for _, e := range list {
		if !isCertificateFile(e.Name()) {
			continue
		}
		chain, _ := keyfile.ReadPEM(filepath.Join(dir, e.Name()), "CERTIFICATE")
		if _, err := tls.X509KeyPair(chain, keyPEM); err == nil && len(chain) > len(best) {
			best = chain
		}
	}
	return best
}

func isCertificateFile(name string) bool {
	return slices.Contains([]string{".pem", ".crt", ".cer", ".der", ".arm"}, strings.ToLower(filepath.Ext(name)))
}

func hasKey(b []byte) bool {
	for blk, rest := pem.Decode(b); blk != nil; blk, rest = pem.Decode(rest) {
		if strings.HasSuffix(blk.Type, "PRIVATE KEY") {
			return true
		}
	}
	return false
}

// add takes a pair, and trusts what its chain ends with.
func (r *keyring) add(label string, pair *tls.Certificate) {
	r.byLabel[strings.ToLower(label)] = pair
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil && c.IsCA {
			r.addTrusted(c)
		}
	}
}

// checkPrivate rejects a key file in the queue manager's own directory that others can read.
func (k *Keys) checkPrivate(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if rel, err := filepath.Rel(k.Home, name); err == nil && filepath.IsLocal(rel) {
		return paths.RequirePrivate(k.Home, f)
	}
	return nil
}

func (r *keyring) readTrust(dir string) error {
	list, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range list {
		name := filepath.Join(dir, e.Name())
		sub, err := isDir(name)
		switch {
		case err != nil:
			return err
		case sub:
			if err := r.trustFile(filepath.Join(name, "tls.crt")); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		case isCertificateFile(name):
			if err := r.trustFile(name); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *keyring) addTrusted(cert *x509.Certificate) {
	r.trust.AddCert(cert)
	r.trusted = append(r.trusted, cert)
}

func (r *keyring) trustFile(name string) error {
	b, err := keyfile.ReadPEM(name, "CERTIFICATE")
	if err != nil {
		return err
	}
	certs := decodeCertificates(b)
	if len(certs) == 0 && !bytes.Contains(b, []byte(crlBlock)) {
		return fmt.Errorf("%s contains no certificate", name)
	}
	for _, cert := range certs {
		r.addTrusted(cert)
	}
	r.trustFiles = append(r.trustFiles, name)
	if len(certificateStart.FindAll(b, -1)) > len(certs) {
		r.partlyRead = append(r.partlyRead, name)
	}
	return nil
}

var certificateStart = regexp.MustCompile(`(?m)^-----BEGIN (.*CERTIFICATE|PKCS7)-`)

func decodeCertificates(text []byte) (certs []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			certs = append(certs, cert)
		}
	}
	return certs
}

// certificatesIn returns the certificates of a file, as far as it can be read.
func certificatesIn(name string) []*x509.Certificate {
	text, _ := keyfile.ReadPEM(name, "CERTIFICATE")
	return decodeCertificates(text)
}

// readStore reads a key store, and the trusted certificates beside it.
func (k *Keys) readStore(r *keyring, name string) error {
	b, err := keyfile.Read(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	content, err := k.openStore(name, b)
	if err != nil {
		return err
	}
	base, dir := filepath.Base(name), filepath.Dir(name)
	if err := k.checkPrivate(keyfile.Source(name)); err != nil && len(content.Keys) > 0 {
		return err
	}
	r.addStore(strings.TrimSuffix(base, filepath.Ext(base)), content)
	if err := r.trustFile(filepath.Join(dir, "trust.pem")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return r.readTrust(filepath.Join(dir, "trust"))
}

// openStore decodes a key store with the password of KeyPasswordFile, or else of KEYRPWD.
func (k *Keys) openStore(name string, data []byte) (*auth.KeyStore, error) {
	password, complaint := "", "it needs a password: set KEYRPWD, or SSL: KeyPasswordFile in qm.ini"
	if k.PasswordFile != "" {
		text, err := textfile.ReadLegacyFile(k.PasswordFile)
		if err != nil {
			return nil, fmt.Errorf("qm.ini: SSL: KeyPasswordFile: %w", err)
		}
		password, complaint = strings.TrimRight(text, "\n"), "the password from SSL: KeyPasswordFile in qm.ini is wrong"
	} else if k.Password != nil && k.Password() != "" {
		password, complaint = k.Password(), "the password from KEYRPWD is wrong"
	}
	content, err := keyfile.Decode(name, data, password)
	if err == nil {
		return content, nil
	}
	if unprotected, err := auth.ReadKeyStore(name, data, ""); err == nil {
		return unprotected, nil
	}
	if errors.Is(err, auth.ErrPassword) {
		err = errors.New(complaint + keyfile.StashNote(name, password))
	}
	return nil, fmt.Errorf("%s: %w", name, err)
}

// addStore labels each key by its friendly name. The file's name labels an only key too, and a key without a name.
func (r *keyring) addStore(file string, s *auth.KeyStore) {
	for _, key := range s.Keys {
		r.add(cmp.Or(key.Label, file), &key.Pair)
	}
	r.marked = r.byLabel[strings.ToLower(s.DefaultLabel)]
	if len(s.Keys) == 1 {
		r.add(file, &s.Keys[0].Pair)
	}
	for _, cert := range s.Trusted {
		r.addTrusted(cert)
	}
}
