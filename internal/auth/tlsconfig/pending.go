package tlsconfig

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
)

// How the key repository on disk differs from the keys in use.

const (
	keyFileDepth  = 3 // trust/NAME/tls.crt
	maxKeyEntries = 5000
)

// Scratch returns a copy that logs nothing, so that a Load shows what a refresh would do.
func (k *Keys) Scratch() *Keys {
	scratch := &Keys{Log: new(zerolog.Nop()), Home: k.Home, PasswordFile: k.PasswordFile, Fallback: k.Fallback, Password: k.Password}
	scratch.ring.Store(k.ring.Load())
	return scratch
}

// SameLoad reports whether neither has been loaded since one was copied from the other.
func (k *Keys) SameLoad(other *Keys) bool { return k.ring.Load() == other.ring.Load() }

// Compare reports whether the certificates, own or trusted, and the revocation lists differ.
func (k *Keys) Compare(other *Keys) (certificatesDiffer, listsDiffer bool) {
	a, b := k.ring.Load(), other.ring.Load()
	if a == nil || b == nil {
		return a != b, false
	}
	sameCertificates := sameChain(a.standard, b.standard) && maps.EqualFunc(a.byLabel, b.byLabel, sameChain) &&
		maps.Equal(setOf(a.trusted), setOf(b.trusted))
	sameLists := slices.EqualFunc(a.crls, b.crls, func(x, y *crl) bool {
		return bytes.Equal(x.issuer, y.issuer) && bytes.Equal(x.keyID, y.keyID) && maps.Equal(x.revoked, y.revoked)
	})
	return !sameCertificates, !sameLists
}

func sameChain(a, b *tls.Certificate) bool {
	if a == nil || b == nil {
		return a == b
	}
	return slices.EqualFunc(a.Certificate, b.Certificate, bytes.Equal)
}

func setOf(certs []*x509.Certificate) map[string]bool {
	set := map[string]bool{}
	for _, cert := range certs {
		set[string(cert.Raw)] = true
	}
	return set
}

// Files lists the files that a Load of place may read. In a very large directory it is incomplete.
func (k *Keys) Files(place string) []string {
	w := keyFiles{names: []string{k.PasswordFile}}
	for _, dir := range []string{k.directoryOf(place), k.Fallback} {
		if dir == "" {
			continue
		}
		w.walk(dir, keyFileDepth)
		if filepath.Base(dir) == "keys" {
			w.walk(filepath.Join(filepath.Dir(dir), "trust"), keyFileDepth-1)
		}
	}
	return w.names
}

type keyFiles struct {
	names   []string
	entries int
}

func (w *keyFiles) walk(dir string, depth int) {
	list, err := os.ReadDir(dir)
	if err != nil {
		w.names = append(w.names, dir)
	}
	for _, e := range list {
		w.entries++
		name := filepath.Join(dir, e.Name())
		switch {
		case w.entries > maxKeyEntries:
			return
		case isCertificateFile(name), isPKCS12(name), slices.Contains(otherKeyExtensions, strings.ToLower(filepath.Ext(name))):
			w.names = append(w.names, keyfile.Source(name))
		case depth > 1 && !e.Type().IsRegular():
			if is, _ := isDir(name); is {
				w.walk(name, depth-1)
			}
		}
	}
}

var otherKeyExtensions = []string{".key", ".crl", ".kdb", ".sth", ".jks"}
