package client

import (
	"crypto"
	"encoding/pem"
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	pkcs12 "software.sslmate.com/src/go-pkcs12"

	"github.com/qmgrd/qmgrd/internal/auth"
)

func TestKeyDatabasePresentsOneKey(t *testing.T) {
	const name = "../auth/tlsconfig/testdata/two-keys"
	for label, want := range map[string]string{"": "marked", "FIRST": "first"} {
		c, err := KeyRepository(name, "secret", label)
		if err != nil || len(c.Certificates) != 1 || c.Certificates[0].Leaf.Subject.CommonName != want {
			t.Errorf("label %q does not select %q: %v", label, want, err)
		}
	}
	if _, err := KeyRepository(name, "", ""); err == nil || !strings.Contains(err.Error(), "MQKEYRPWD") {
		t.Errorf("without a password: %v", err)
	}
}

func TestDefaultLabelIsTheUsers(t *testing.T) {
	u, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	own, other := labelPrefix+u.Username, labelPrefix+"another"
	if got := defaultLabel(&auth.KeyStore{Keys: []auth.LabelledKey{{Label: other}, {Label: own}}, DefaultLabel: other}); got != own {
		t.Errorf("got %q, want %q", got, own)
	}
}

func TestKeyFileErrorsNameStashAndSize(t *testing.T) {
	name := filepath.Join(t.TempDir(), "app")
	store, err := pkcs12.Modern.EncodeTrustStore(nil, "secret")
	if err := errors.Join(err, os.WriteFile(name+".p12", store, 0o600), os.WriteFile(name+".sth", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, err := KeyRepository(name, "", ""); err == nil || !strings.Contains(err.Error(), "mqclient.ini; stash files") {
		t.Errorf("with only a stash: %v", err)
	}
	if err := os.Truncate(name+".p12", auth.MaxKeyStoreSize+1); err != nil {
		t.Fatal(err)
	}
	if _, err := KeyRepository(name, "secret", ""); err == nil || !strings.Contains(err.Error(), "limit of 32 MiB") {
		t.Errorf("with a large file: %v", err)
	}
}

func TestKeyDatabaseIsFoundBesideACertificate(t *testing.T) {
	const testdata = "../auth/tlsconfig/testdata/"
	read := func(name string) []byte {
		b, err := os.ReadFile(testdata + name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	own, err := KeyRepository(testdata+"two-keys", "secret", "")
	if err != nil {
		t.Fatal(err)
	}
	der := own.Certificates[0].Leaf.Raw
	extract := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	for about, c := range map[string]struct {
		file                  []byte
		password, label, want string
	}{
		"an extract and a label":     {extract, "secret", "first", "key first"},
		"an extract":                 {extract, "secret", "", "key marked"},
		"a binary extract":           {der, "secret", "", "key marked"},
		"a wrong password":           {extract, "wrong", "first", "client.kdb: the password is wrong"},
		"a trust store and a label":  {read("ca.pem"), "secret", "first", "key first"},
		"a trust store":              {read("ca.pem"), "secret", "", "no key"},
		"an extract and no password": {extract, "", "", "no key"},
		"a key":                      {append(read("one.key"), read("one.pem")...), "secret", "first", "key one"},
	} {
		name := filepath.Join(t.TempDir(), "client")
		if err := errors.Join(os.WriteFile(name+".kdb", read("two-keys.kdb"), 0o600), os.WriteFile(name+".pem", c.file, 0o600)); err != nil {
			t.Fatal(err)
		}
		got := "no key"
		if config, err := KeyRepository(name, c.password, c.label); err != nil {
			got = err.Error()
		} else if len(config.Certificates) > 0 {
			got = "key " + config.Certificates[0].Leaf.Subject.CommonName
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("with %s: %s, want %s", about, got, c.want)
		}
	}
}

func TestLabelOfATrustedCertificateChoosesNoKey(t *testing.T) {
	own, err := KeyRepository("../auth/tlsconfig/testdata/two-keys", "secret", "")
	if err != nil {
		t.Fatal(err)
	}
	cert := own.Certificates[0].Leaf
	entries := []auth.KeyEntry{{Label: "server", Cert: cert},
		{Label: "own", Role: auth.RoleDefault, Cert: cert, Key: own.Certificates[0].PrivateKey.(crypto.Signer)}}
	trusting, trustingErr := auth.EncodeKeyDB(entries[:1], "secret")
	mixed, mixedErr := auth.EncodeKeyDB(entries, "secret")
	store, storeErr := pkcs12.Modern.EncodeTrustStoreEntries([]pkcs12.TrustStoreEntry{{Cert: cert, FriendlyName: "server"}}, "secret")
	if err := errors.Join(trustingErr, mixedErr, storeErr); err != nil {
		t.Fatal(err)
	}
	both := filepath.Join(t.TempDir(), "both")
	database, err := os.ReadFile("../auth/tlsconfig/testdata/two-keys.kdb")
	if err := errors.Join(err, os.WriteFile(both+".kdb", database, 0o600), os.WriteFile(both+".p12", store, 0o600)); err != nil {
		t.Fatal(err)
	}
	if c, err := KeyRepository(both, "secret", "first"); err != nil || len(c.Certificates) != 1 {
		t.Errorf("a trust store hides the key database beside it: %v", err)
	}
	for name, content := range map[string][]byte{"trust.kdb": trusting, "mixed.kdb": mixed, "trust.p12": store,
		"trust.pem": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := KeyRepository(path, "secret", "SERVER"); err != nil || len(c.Certificates) > 0 || c.VerifyConnection == nil {
			t.Errorf("%s: %+v, %v", name, c, err)
		}
		if _, err := KeyRepository(path, "secret", "missing"); err == nil && auth.IsKDBName(name) {
			t.Errorf("%s accepts a label that it does not have", name)
		}
	}
}
