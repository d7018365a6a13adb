package tlsconfig

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
)

// trustAdvice names the certificates in the key directory that r, which may be nil, does not use. The result continues an error
// message, and is blank if there are none. They are not trusted for lying there, because trust also admits clients.
func (k *Keys) trustAdvice(r *keyring, place string) string {
	if place == "" {
		return ""
	}
	dir := k.directoryOf(place)
	list, _ := os.ReadDir(dir) // Load has reported any error
	var unused []string
	for _, e := range list {
		if !isCertificateFile(e.Name()) {
			continue
		}
		text, _ := keyfile.ReadPEM(filepath.Join(dir, e.Name()), "CERTIFICATE")
		if block, _ := pem.Decode(text); block != nil {
			if cert, err := x509.ParseCertificate(block.Bytes); err == nil && !r.uses(cert) {
				unused = append(unused, e.Name())
			}
		}
	}
	if len(unused) == 0 {
		return ""
	}
	return fmt.Sprintf("; to trust %s, move it into %s, which takes PEM and DER files", strings.Join(unused, " or "), filepath.Join(dir, "trust"))
}

func (r *keyring) uses(cert *x509.Certificate) bool {
	if r == nil {
		return false
	}
	for _, pair := range r.byLabel {
		if inChain(pair, cert) {
			return true
		}
	}
	return slices.ContainsFunc(r.trusted, cert.Equal)
}

// TrustAdvice continues an error about an untrusted peer with the unused certificates that the last Load saw. It is usually blank.
func (k *Keys) TrustAdvice() string {
	if advice := k.advice.Load(); advice != nil {
		return *advice
	}
	return ""
}

// logUnused warns of the certificates that were left out of a file, and of unused files below the key directories.
func (k *Keys) logUnused(r *keyring, dirs []string) {
	for _, name := range r.partlyRead {
		k.Log.Warn().Msgf("part of %s is not trusted: a block is damaged, or its type is not CERTIFICATE", name)
	}
	for _, dir := range dirs {
		if dir != "" {
			k.logUnusedBelow(r, dir)
		}
	}
}

func (k *Keys) logUnusedBelow(r *keyring, dir string) {
	keyRule, trustRule := "tls.key, tls.crt and ca.crt", "tls.crt"
	if isMount(dir) {
		keyRule, trustRule = "one NAME.key, its NAME.crt, and issuers in .crt files that begin differently", ".crt files"
	}
	for _, sub := range subdirectories(dir) {
		if isMount(dir) && r.byLabel[strings.ToLower(filepath.Base(sub))] == nil {
			k.Log.Warn().Msgf("%s is ignored, because it has no usable NAME.key with a NAME.crt", sub)
		} else {
			k.logUnusedFiles(r, sub, keyRule)
		}
	}
	for _, sub := range subdirectories(filepath.Join(dir, "trust")) {
		k.logUnusedFiles(r, sub, "tls.crt")
	}
	if filepath.Base(dir) == "keys" {
		for _, sub := range subdirectories(filepath.Join(filepath.Dir(dir), "trust")) {
			k.logUnusedFiles(r, sub, trustRule)
		}
	}
}

func (k *Keys) logUnusedFiles(r *keyring, dir, rule string) {
	var unused []string
	for _, name := range visibleEntries(dir) {
		if r.ignores(name) {
			unused = append(unused, filepath.Base(name))
		}
	}
	if len(unused) > 0 {
		k.Log.Warn().Msgf("not used in %s: %s; that directory takes %s", dir, strings.Join(unused, ", "), rule)
	}
}

// ignores reports whether a file in a subdirectory is a key, a certificate or a revocation list that has no effect.
func (r *keyring) ignores(name string) bool {
	switch strings.ToLower(filepath.Ext(name)) {
	case ".key":
		return !slices.Contains(r.keyFiles, name)
	case ".crl", ".p7b":
		return true
	}
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() || !isCertificateFile(name) {
		return false
	}
	return slices.ContainsFunc(certificatesIn(name), func(cert *x509.Certificate) bool { return !r.uses(cert) })
}
