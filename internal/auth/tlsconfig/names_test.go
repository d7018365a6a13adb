package tlsconfig

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
	"github.com/qmgrd/qmgrd/internal/tests/certtest"
)

// image is a container's /etc/mqm/pki. The directory ssl in it stands for the queue manager's own.
type image struct {
	Keys
	t        *testing.T
	contents map[string]string
	log      strings.Builder
}

func newImage(t *testing.T) *image {
	database, err := os.ReadFile("testdata/two-keys.kdb")
	if err != nil {
		t.Fatal(err)
	}
	m := &image{t: t, contents: map[string]string{"junk": "junk", "kdb": string(database)}}
	m.Log, m.Home = new(zerolog.New(&m.log)), filepath.Join(t.TempDir(), "etc/mqm/pki")
	m.Fallback, m.Password = filepath.Join(m.Home, "keys"), func() string { return "secret" }
	issue := func(name string, issuer *tls.Certificate) *tls.Certificate {
		c, err := certtest.Issue(&x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour),
			IsCA: true, BasicConstraintsValid: true}, nil, issuer)
		if err != nil {
			t.Fatal(err)
		}
		m.contents[name], m.contents[name+".key"] = c.CertPEM, c.KeyPEM
		return &c.Certificate
	}
	issue("A", issue("mid", issue("root", nil)))
	issue("B", nil)
	issue("C", nil)
	b, c := m.contents["B"], m.contents["C"]
	m.contents["joined"] = strings.TrimSpace(b) + c
	m.contents["indented"] = b + strings.ReplaceAll("\n"+c, "\n", "\r\n\u00a0 ")
	m.contents["mixed"] = b + strings.ReplaceAll(c, " CERTIFICATE", " TRUSTED CERTIFICATE")
	return m
}

// load writes files, given as name=content, and loads the keys.
func (m *image) load(files, place, label string) error {
	for file := range strings.FieldsSeq(files) {
		name, content, _ := strings.Cut(file, "=")
		name = filepath.Join(m.Home, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(m.contents[content]), 0o600)); err != nil {
			m.t.Fatal(err)
		}
	}
	return m.Load(filepath.Join(m.Home, place), label)
}

// String lists the default chain, and after a slash the trusted certificates.
func (m *image) String() string {
	var chain, trusted []string
	r := m.ring.Load()
	if r == nil {
		return ""
	}
	if r.standard != nil {
		for _, der := range r.standard.Certificate {
			cert, _ := x509.ParseCertificate(der)
			chain = append(chain, cert.Subject.CommonName)
		}
	}
	for _, cert := range r.trusted {
		trusted = append(trusted, cert.Subject.CommonName)
	}
	slices.Sort(trusted)
	return strings.Join(chain, " ") + "/" + strings.Join(trusted, " ")
}

const (
	keyA      = " keys/a/server.key=A.key keys/a/server.crt=A "
	fixedKeyB = " keys/b/tls.key=B.key keys/b/tls.crt=B "
)

func TestOnlyMountedFilesGoByTheirExtensions(t *testing.T) {
	for _, c := range []struct{ name, files, want, warning string }{
		{"any name", keyA, "A/", ""},
		{"longer name of the certificate", "keys/a/qm.key=A.key keys/a/qm-2027.crt=A", "A/", ""},
		{"issuers and trust", keyA + "keys/a/i.crt=mid keys/a/r.crt=root trust/0/client.crt=C", "A mid/C mid root", ""},
		{"issuer beside tls.key", fixedKeyB + "keys/b/ca.crt= keys/b/other.crt=C", "B/C", ""},
		{"Kubernetes volume", keyA + "trust/c.crt=C trust/..data/c.crt=C keys/a/..data/server.key=A.key", "A/C", ""},
		{"tls.key stays the default", keyA + fixedKeyB, "B/", ""},
		{"tls.key wins in its directory", fixedKeyB + "keys/b/z.key=A.key", "B/", "keys/b: z.key"},
		{"last key by name", keyA + "keys/a/ca.key=root.key keys/a/ca.crt=root", "A/root", "keys/a: ca.key"},
		{"former certificate", keyA + "keys/a/server-old.crt=B", "A/", "keys/a: server-old.crt"},
		{"own key first", keyA + "ssl/b.key=B.key ssl/b.crt=B trust/0/c.crt=C", "B/", ""},
		{"own trust remains", keyA + "ssl/trust.pem=C", "A/C", ""},
		{"bad files beside a key", fixedKeyB + "keys/a/a.key=junk trust/0/c.crt=junk", "B/", "c.crt cannot be used"},
		{"label without a key", "keys/a/key.pem=A.key keys/a/a.crt=A", "", "keys/a is ignored"},
		{"other extension", keyA + "trust/0/c.pem=C", "A/", "trust/0: c.pem"},
		{"stray certificate in SSLKEYR", "ssl/b/tls.key=B.key ssl/b/tls.crt=B ssl/b/c.crt=C", "B/", "ssl/b: c.crt"},
		{"stray trust in SSLKEYR", "ssl/trust/old/c.crt=C", "", "trust/old: c.crt"},
		{"stray key in SSLKEYR", "ssl/old/a.key=A.key ssl/old/a.crt=A", "", "ssl/old: a.crt, a.key"},
		{"joined files", "ssl/trust.pem=joined", "/B C", ""},
		{"indented block", "ssl/trust.pem=indented", "/B C", ""},
		{"unknown block", "ssl/trust.pem=mixed", "/B", "trust.pem is not trusted"},
	} {
		m := newImage(t)
		err := m.load(c.files, "ssl/key", "")
		if log := m.log.String(); err != nil || m.String() != c.want || !strings.Contains(log, c.warning) || c.warning == "" && log != "" {
			t.Errorf("%s: %q, %v, log %s", c.name, m, err, log)
		}
	}
}

func TestSSLKEYRAndCERTLABLCanNameAMountedKey(t *testing.T) {
	for _, files := range []string{keyA, keyA + fixedKeyB} {
		m := newImage(t)
		m.Fallback = ""
		if err := m.load(files, "keys", "A"); err != nil || m.String() != "A/" || m.Substitution() != "" {
			t.Errorf("%s: %q, %v, %s", files, m, err, m.Substitution())
		}
	}
}

func TestAKeyDatabaseStaysInUseBesideAMountedKey(t *testing.T) {
	m := newImage(t)
	if err := m.load(keyA+"ssl/key.kdb=kdb", "ssl/key", ""); err != nil || m.Lacks("marked") || !m.Lacks("a") {
		t.Errorf("%q, %v", m, err)
	}
}

func TestADamagedMountedFileFailsTheLoadIfItIsNeeded(t *testing.T) {
	if newImage(t).load("keys/a/a.key=A.key keys/a/a.crt=B", "ssl/key", "") == nil {
		t.Error("the only key does not match its certificate, and that is no error")
	}
	trusting := newImage(t)
	if err := trusting.load("keys/a/a.key=A.key keys/a/a.crt=B trust/0/tls.crt=C", "ssl/key", ""); err != nil || trusting.UnusableKey() == nil {
		t.Errorf("beside a trusted certificate, the load gives %v, and the key %v", err, trusting.UnusableKey())
	}
	for _, damage := range []string{"keys/a/server.crt=junk", "keys/a/r.crt=", "trust/0/c.crt=junk"} {
		m := newImage(t)
		if err := m.load(keyA+fixedKeyB+"keys/a/r.crt=root trust/0/c.crt=C", "ssl/key", ""); err != nil {
			t.Fatal(err)
		}
		if err := m.load(damage, "ssl/key", ""); err == nil || m.String() != "B/C root" {
			t.Errorf("%s: %q, %v", damage, m, err)
		}
	}
}

func FuzzNormalizePEM(f *testing.F) {
	f.Add([]byte("  -----BEGIN A-----\r\n\tAAAA\r\n-----END A----------BEGIN B-----"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if text, _ := keyfile.NormalizePEM(data); bytes.ContainsAny(text, "\r\t") || bytes.Contains(text, []byte("\n ")) {
			t.Errorf("%q", text)
		}
	})
}
