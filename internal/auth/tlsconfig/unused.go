package tlsconfig

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// trustAdvice names the certificates in the key directory that r, which may be nil, does not use. The result continues an error
// message, and is blank if there are none. They are not trusted for lying there, because trust also admits clients.
func (k *Keys) trustAdvice(r *keyring, place string) string {
	if place == "" {
		return ""
	}
	dir := k.resolve(place)
	if is, _ := isDir(dir); !is {
		dir = filepath.Dir(dir)
	}
	list, _ := os.ReadDir(dir) // Load has reported any error
	var unused []string
	for _, e := range list {
		if !isCertificateFile(e.Name()) {
			continue
		}
		text, _ := readPEM(filepath.Join(dir, e.Name()), "CERTIFICATE")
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
		if pair.Leaf.Equal(cert) {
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
