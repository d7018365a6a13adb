package keydb

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"strings"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// adder adds entries to a database, each in constant time. Any other change of the database outdates it.
type adder struct {
	db     *DB
	labels map[string]int // the index of each entry, by its folded label
	certs  map[string]bool
	next   map[string]int // by folded subject: the number at which labelFor goes on searching
}

func (db *DB) startAdding() *adder {
	a := &adder{db: db, labels: map[string]int{}, certs: map[string]bool{}, next: map[string]int{}}
	for i := range db.Entries {
		a.note(i)
	}
	return a
}

// folded is the same for labels that strings.EqualFold finds equal.
func folded(label string) string {
	return strings.Map(func(r rune) rune {
		least := r
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			least = min(least, other)
		}
		return least
	}, label)
}

func (a *adder) note(i int) {
	entry := &a.db.Entries[i]
	a.labels[folded(entry.Label)], a.certs[string(entry.Cert.Raw)] = i, true
}

func (a *adder) has(cert *x509.Certificate) bool { return a.certs[string(cert.Raw)] }

func (a *adder) taken(label string) bool {
	_, taken := a.labels[folded(label)]
	return taken
}

func (a *adder) checkNewLabel(label string) error {
	if strings.TrimSpace(label) == "" || strings.ContainsFunc(label, unicode.IsControl) {
		return fmt.Errorf("the label %q is blank or has a control character", label)
	}
	if a.taken(label) {
		return fmt.Errorf("%s already has the label %q", a.db.name, label)
	}
	return nil
}

// labelFor returns an unused label from a certificate's subject.
func (a *adder) labelFor(cert *x509.Certificate) string {
	subject := cmp.Or(auth.NameOf(cert.Subject).String(), "certificate")
	label, key := subject, folded(subject)
	for n := max(a.next[key], 2); a.taken(label); n++ {
		label, a.next[key] = fmt.Sprintf("%s (%d)", subject, n), n
	}
	return label
}

// relabel frees the label of an entry.
func (a *adder) relabel(i int) {
	entry := &a.db.Entries[i]
	old := entry.Label
	entry.Label = a.labelFor(entry.Cert)
	delete(a.labels, folded(old))
	a.note(i)
}

func (a *adder) append(entry auth.KeyEntry) {
	a.db.Entries = append(a.db.Entries, entry)
	a.note(len(a.db.Entries) - 1)
}

func (a *adder) add(entry auth.KeyEntry) error {
	if err := a.checkNewLabel(entry.Label); err != nil {
		return err
	}
	a.append(entry)
	return nil
}

func (a *adder) trustMissing(certs []*x509.Certificate) {
	for _, cert := range certs {
		if !a.has(cert) {
			a.append(auth.KeyEntry{Label: a.labelFor(cert), Cert: cert})
		}
	}
}
