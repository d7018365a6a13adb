package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRevokedCertificateLogsNobodyIn(t *testing.T) {
	read := func(names string) (text []byte) {
		for name := range strings.FieldsSeq(names) {
			b, err := os.ReadFile(filepath.Join("testdata", name))
			if err != nil {
				t.Fatal(err)
			}
			text = append(text, b...)
		}
		return text
	}
	for _, c := range []struct {
		name, repository, issuers string
		damaged                   bool
	}{
		{"list beside keys", "key.p12 two.crl", "ca.pem", false},
		{"list without keys", "two.crl", "ca.pem", false},
		{"list in the file of issuers", "key.p12", "ca.pem crl.pem", false},
		{"damaged list", "key.p12 bad.crl=password", "ca.pem", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			k, loadErr := repository(t, strings.Fields(c.repository)...)
			file := filepath.Join(t.TempDir(), "logins.crt")
			if err := os.WriteFile(file, read(c.issuers), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(loadErr, k.LoadLoginIssuers(file, k.Home)); (err != nil) != c.damaged {
				t.Fatal(err)
			}
			logIn := func(file string) error {
				return k.CheckLoginIssuer(&tls.ConnectionState{PeerCertificates: []*x509.Certificate{decodeCertificates(read(file))[0]}})
			}
			if err := logIn("one.pem"); (err != nil) != c.damaged {
				t.Errorf("a certificate that is not listed: %v", err)
			}
			if err := logIn("two.pem"); err == nil || !c.damaged && !strings.Contains(fmt.Sprint(err), "is revoked") {
				t.Errorf("the revoked certificate: %v", err)
			}
		})
	}
}
