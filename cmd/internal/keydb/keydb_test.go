package keydb

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
)

func sample(t testing.TB, dn string) (*x509.Certificate, string) {
	entry, err := Spec{DN: dn, Algorithm: x509.ECDSAWithSHA256, Days: 1}.SelfSigned("label")
	if err != nil {
		t.Fatal(err)
	}
	return entry.Cert, string(pem.EncodeToMemory(&pem.Block{Type: Certificate, Bytes: entry.Cert.Raw}))
}

func TestSubjectKeepsItsOrder(t *testing.T) {
	const dn = `MAIL=a@example.com,CN=Zoë,OU=inner,OU=outer,DC=example,O="A, B",C=GB`
	if cert, _ := sample(t, dn); auth.NameOf(cert.Subject).String() != dn {
		t.Error(auth.NameOf(cert.Subject))
	}
}

func TestSavedFormsOfCertificatesReadAlike(t *testing.T) {
	cert, text := sample(t, "CN=a")
	forms := []string{string(cert.Raw), "\ufeff" + text, "Subject: a\n" + text}
	for _, lineEnd := range []string{"\r\n", "\r", "\n\t  ", "\n\n", " ", "\u00a0\n"} {
		forms = append(forms, strings.ReplaceAll(text, "\n", lineEnd))
	}
	for _, form := range forms {
		if certs, err := parseCertificates([]byte(form), func(error) {}); err != nil || len(certs) != 1 || !certs[0].Equal(cert) {
			t.Errorf("%q: %v", form, err)
		}
	}
	for _, damaged := range []string{"", text + text[:100], text[:100] + text, strings.ReplaceAll(text, Certificate, Request)} {
		if _, err := parseCertificates([]byte(damaged), func(error) {}); err == nil {
			t.Errorf("%q was accepted", damaged)
		}
	}
}

func FuzzCertificates(f *testing.F) {
	cert, text := sample(f, "CN=a")
	f.Add(cert.Raw)
	f.Add([]byte(text + text))
	f.Add([]byte(string(cert.Raw) + "\x30\x08\x30\x06\x06\x04\x55\x1d\x25\x00")) // trusted for any use
	wrap := func(class, tag int, content string) string {
		der, _ := asn1.Marshal(asn1.RawValue{Class: class, Tag: tag, IsCompound: true, Bytes: []byte(content)})
		return string(der)
	}
	signed := wrap(asn1.ClassUniversal, asn1.TagSequence, "\x02\x01\x01\x31\x00\x30\x00"+wrap(asn1.ClassContextSpecific, 0, string(cert.Raw)))
	f.Add([]byte(wrap(asn1.ClassUniversal, asn1.TagSequence, signedDataOID+wrap(asn1.ClassContextSpecific, 0, signed))))
	f.Fuzz(func(t *testing.T, data []byte) {
		certs, err := parseCertificates(data, func(error) {})
		if (err == nil) != (len(certs) > 0) || holdsOnly(data, Certificate) && len(certs) != 1 {
			t.Fatalf("%d certificates, %v", len(certs), err)
		}
	})
}

func FuzzStash(f *testing.F) {
	f.Add(keyfile.EncodeStash(" pass\r\nword "))
	f.Fuzz(func(t *testing.T, data []byte) {
		if password, err := keyfile.DecodeStash(data); (err == nil) != (password != "") {
			t.Fatalf("%q, %v", password, err)
		}
		if password, _ := keyfile.DecodeStash(keyfile.EncodeStash(string(data))); password != string(data) {
			t.Fatalf("%q became %q", data, password)
		}
	})
}

func TestIBMDatabaseIsReadButNeverChanged(t *testing.T) {
	name := filepath.Join(t.TempDir(), "key.kdb")
	original, err := os.ReadFile("../../../internal/auth/tlsconfig/testdata/two-keys.kdb")
	if err := errors.Join(err, os.WriteFile(name, original, 0o600)); err != nil {
		t.Fatal(err)
	}
	nothing := func(*DB) error { return nil }
	if Update(name, "secret", nothing) == nil || Create(name, "secret", false, nothing, nil) == nil ||
		WritePublic(name, Certificate, nil, true) == nil {
		t.Error("a change was accepted")
	}
	db, err := Open(name, "secret")
	if err != nil {
		t.Fatal(err)
	}
	copied := name + ".p12"
	if err := errors.Join(db.Stash(), Create(copied, "other", true, func(to *DB) error { return to.Import(db, "", "") }, nil)); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{name, copied} {
		data, _ := os.ReadFile(file)
		store, err := keyfile.Decode(file, data, "")
		if err != nil || len(store.Keys) != 2 || store.DefaultLabel != "marked" || file == name && !bytes.Equal(data, original) {
			t.Errorf("%s with its stash file: %+v, %v", file, store, err)
		}
	}
}
