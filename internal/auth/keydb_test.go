package auth

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"reflect"
	"strings"
	"testing"

	pkcs12 "software.sslmate.com/src/go-pkcs12"
)

func entryWithRole(role KeyRole) KeyEntry {
	public, key, _ := ed25519.GenerateKey(nil)
	der := orPanic(x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, key))
	entry := KeyEntry{Label: "é " + string(role), Role: role, Cert: orPanic(x509.ParseCertificate(der))}
	if role != RoleTrusted {
		entry.Key = key
	}
	return entry
}

func TestKeyDBKeepsItsEntries(t *testing.T) {
	entries := []KeyEntry{entryWithRole(RoleRequest), entryWithRole(RoleTrusted), entryWithRole(RoleDefault), entryWithRole(RolePersonal)}
	data := orPanic(EncodeKeyDB(entries, "secret"))
	if got, err := DecodeKeyDB(data, "secret"); err != nil || !reflect.DeepEqual(got, entries) {
		t.Errorf("%v, %v", got, err)
	}
	if s := orPanic(ReadKeyStore("key.kdb", data, "secret")); len(s.Keys) != 2 || len(s.Trusted) != 1 || s.DefaultLabel != "é default" {
		t.Errorf("TLS would use %+v", s)
	}
	data[len(data)/2] ^= 1
	if _, err := DecodeKeyDB(data, "secret"); !errors.Is(err, ErrPassword) {
		t.Errorf("a changed file: %v", err)
	}
}

func TestKeyDBHasAStandardMAC(t *testing.T) {
	for _, length := range []int{1, 2, 30, 31, 32, 100} {
		password := strings.Repeat("ü", length)
		if _, err := pkcs12.DecodeTrustStore(orPanic(EncodeKeyDB([]KeyEntry{entryWithRole(RoleTrusted)}, password)), password); err != nil {
			t.Errorf("%d characters: %v", length, err)
		}
	}
}

// FuzzKeyDB also calls decodeEntries directly, because no changed file passes the MAC.
func FuzzKeyDB(f *testing.F) {
	for _, role := range []KeyRole{RoleTrusted, RoleDefault} {
		var file pfx
		data := orPanic(EncodeKeyDB([]KeyEntry{entryWithRole(role)}, "secret"))
		parsesAs(data, &file)
		f.Add(data)
		f.Add(file.Safes.Data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		whole, _ := DecodeKeyDB(data, "secret")
		inner, _ := decodeEntries(data, "secret")
		for _, key := range KeyStoreOf(append(whole, inner...)).Keys {
			if key.Pair.Leaf == nil {
				t.Fatalf("the key %q has no certificate", key.Label)
			}
		}
	})
}
