package keydb

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// index ignores case, as CERTLABL and Java do. It also finds a label in quotes, because scripts copy it from -cert -list.
func (db *DB) index(label string) int {
	if i := slices.IndexFunc(db.Entries, func(e auth.KeyEntry) bool { return strings.EqualFold(e.Label, label) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(db.Entries, func(e auth.KeyEntry) bool { return strings.EqualFold(`"`+e.Label+`"`, label) })
}

// Find returns the certificate with a label.
func (db *DB) Find(label string) (*auth.KeyEntry, error) {
	i := db.index(label)
	if i < 0 {
		return nil, fmt.Errorf("%s has no certificate with the label %q; -cert -list shows the labels", db.name, label)
	}
	if db.Entries[i].Role == auth.RoleRequest {
		return nil, fmt.Errorf("%q is a request that still needs -cert -receive", label)
	}
	return &db.Entries[i], nil
}

func (db *DB) checkNewLabel(label string) error {
	return db.startAdding().checkNewLabel(label)
}

// Add adds an entry under a new label.
func (db *DB) Add(entry auth.KeyEntry) error { return db.startAdding().add(entry) }

func (db *DB) trustMissing(certs []*x509.Certificate) { db.startAdding().trustMissing(certs) }

// Trust adds trusted certificates. The label, which may be empty, is for the first.
func (db *DB) Trust(label string, certs []*x509.Certificate) error {
	if label != "" {
		if err := db.Add(auth.KeyEntry{Label: label, Cert: certs[0]}); err != nil {
			return err
		}
	}
	db.trustMissing(certs)
	return nil
}

// Rename changes a label.
func (db *DB) Rename(label, to string) error {
	entry, err := db.Find(label)
	if err == nil && !strings.EqualFold(entry.Label, to) {
		err = db.checkNewLabel(to)
	}
	if err == nil {
		entry.Label = to
	}
	return err
}

// Delete removes a certificate, or a request, with its key.
func (db *DB) Delete(label string, request bool) error {
	i := db.index(label)
	if request && (i < 0 || db.Entries[i].Role != auth.RoleRequest) {
		return fmt.Errorf("%s has no request with the label %q", db.name, label)
	}
	if _, err := db.Find(label); err != nil && !request {
		return err
	}
	db.Entries = slices.Delete(db.Entries, i, i+1)
	return nil
}

// SetDefault makes a personal certificate the default.
func (db *DB) SetDefault(label string) error {
	entry, err := db.Find(label)
	if err != nil {
		return err
	}
	if entry.Key == nil {
		return fmt.Errorf("%q has no private key", label)
	}
	for i := range db.Entries {
		if db.Entries[i].Role == auth.RoleDefault {
			db.Entries[i].Role = auth.RolePersonal
		}
	}
	entry.Role = auth.RoleDefault
	return nil
}

// Receive gives a request, or a key that is renewed, its certificate. Of the others in certs, it trusts only that one's issuers.
func (db *DB) Receive(certs []*x509.Certificate) (label string, err error) {
	for _, cert := range certs {
		i := slices.IndexFunc(db.Entries, func(e auth.KeyEntry) bool {
			return e.Key != nil && !e.Cert.Equal(cert) && bytes.Equal(e.Cert.RawSubjectPublicKeyInfo, cert.RawSubjectPublicKeyInfo)
		})
		if i < 0 {
			continue
		}
		db.Entries[i].Cert = cert
		if db.Entries[i].Role == auth.RoleRequest {
			db.Entries[i].Role = auth.RolePersonal
		}
		db.trustMissing(issuersOf(cert, certs))
		return db.Entries[i].Label, nil
	}
	return "", fmt.Errorf("no request or key in %s is waiting for this certificate", db.name)
}

func issuersOf(cert *x509.Certificate, among []*x509.Certificate) (issuers []*x509.Certificate) {
	for among = slices.Clone(among); ; {
		among = slices.DeleteFunc(among, cert.Equal)
		i := slices.IndexFunc(among, func(issuer *x509.Certificate) bool { return cert.CheckSignatureFrom(issuer) == nil })
		if i < 0 {
			return issuers
		}
		cert = among[i]
		issuers = append(issuers, cert)
	}
}

// Import copies the certificate with the label, with its key and issuers, or else all of them. newLabel may be empty.
func (db *DB) Import(from *DB, label, newLabel string) error {
	entries := slices.DeleteFunc(slices.Clone(from.Entries), func(e auth.KeyEntry) bool { return e.Role == auth.RoleRequest })
	if label == "" && newLabel != "" {
		keys := auth.KeyStoreOf(entries).Keys
		if len(keys) != 1 {
			return errors.New("-new_label needs -label, unless the source has exactly one key")
		}
		label = keys[0].Label
	}
	if label == "" {
		return db.addCopies(entries...)
	}
	entry, err := from.Find(label)
	if err != nil {
		return err
	}
	copied := *entry
	copied.Label = cmp.Or(newLabel, entry.Label)
	if copied.Key == nil {
		return db.Add(copied)
	}
	var certs []*x509.Certificate
	for _, e := range entries {
		certs = append(certs, e.Cert)
	}
	db.trustMissing(issuersOf(entry.Cert, certs))
	return db.addCopies(copied)
}

// addCopies skips the trusted certificates that the database has, and keeps its default.
func (db *DB) addCopies(entries ...auth.KeyEntry) error {
	a := db.startAdding()
	for _, entry := range entries {
		if entry.Key == nil && a.has(entry.Cert) {
			continue
		}
		i, taken := a.labels[folded(entry.Label)]
		if taken && db.Entries[i].Key == nil && db.Entries[i].Cert.Equal(entry.Cert) {
			a.relabel(i) // it stays trusted, and the key takes its label
		}
		if entry.Role == auth.RoleDefault && slices.ContainsFunc(db.Entries, func(e auth.KeyEntry) bool { return e.Role == auth.RoleDefault }) {
			entry.Role = auth.RolePersonal
		}
		if err := a.add(entry); err != nil {
			return err
		}
	}
	return nil
}
