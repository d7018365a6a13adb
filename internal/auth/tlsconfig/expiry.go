package tlsconfig

import (
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// expiryNotice is how long before its expiry a certificate is reported.
const expiryNotice = 30 * 24 * time.Hour

// GeneratedLabel stands for the certificate of WatchGenerated.
const GeneratedLabel = "generated for HTTPS"

// Expiry says when one of the queue manager's certificates stops working.
type Expiry struct {
	Label   string
	Subject string // of the certificate in its chain that expires first
	At      time.Time
}

// WatchGenerated names the certificate that HTTPS uses while the key repository has none.
func (k *Keys) WatchGenerated(cert *x509.Certificate) { k.generated.Store(cert) }

// Expiries lists the certificates that are presented or trusted.
func (k *Keys) Expiries() (list []Expiry) {
	r := k.ring.Load()
	if r != nil {
		list = append(r.ownExpiries(), r.trustedExpiries()...)
	}
	if cert := k.generated.Load(); cert != nil && !k.Serves() {
		list = append(list, Expiry{GeneratedLabel, auth.SubjectOf(cert).String(), cert.NotAfter})
	}
	return list
}

// trustedExpiries leaves out a certificate that has a successor with the same subject.
func (r *keyring) trustedExpiries() (list []Expiry) {
	latest := map[string]Expiry{}
	for _, cert := range r.trusted {
		if label := "trusted " + cert.Subject.String(); cert.NotAfter.After(latest[label].At) {
			latest[label] = Expiry{label, auth.SubjectOf(cert).String(), cert.NotAfter}
		}
	}
	for _, label := range slices.Sorted(maps.Keys(latest)) {
		list = append(list, latest[label])
	}
	return list
}

func (r *keyring) ownExpiries() (list []Expiry) {
	for _, label := range slices.Sorted(maps.Keys(r.byLabel)) {
		first := r.byLabel[label].Leaf
		for _, der := range r.byLabel[label].Certificate[1:] {
			if issuer, err := x509.ParseCertificate(der); err == nil && issuer.NotAfter.Before(first.NotAfter) {
				first = issuer
			}
		}
		list = append(list, Expiry{label, auth.SubjectOf(first).String(), first.NotAfter})
	}
	return list
}

// Lapse is a certificate that has expired, soon will, or is not valid yet.
type Lapse struct {
	Label   string
	Invalid bool // already
	Default bool // it is presented unless a channel has a CERTLABL
	Text    string
}

// Lapses lists the certificates that need attention.
func (k *Keys) Lapses(now time.Time) (list []Lapse) {
	for _, e := range k.Expiries() {
		verb := "expires"
		if e.At.Before(now) {
			verb = "expired"
		}
		if e.At.Sub(now) <= expiryNotice {
			list = append(list, Lapse{Label: e.Label, Invalid: e.At.Before(now), Default: e.Label == GeneratedLabel,
				Text: fmt.Sprintf("certificate %s (%s) %s at %s", e.Label, e.Subject, verb, e.At.UTC().Format(time.RFC3339))})
		}
	}
	r := k.ring.Load()
	if r == nil {
		return list
	}
	list = append(list, r.notYetValid(now)...)
	for i, l := range list {
		list[i].Default = l.Default || r.standard != nil && r.byLabel[l.Label] == r.standard
	}
	return list
}

// ExpiryWarnings returns the texts of Lapses.
func (k *Keys) ExpiryWarnings(now time.Time) (warnings []string) {
	for _, l := range k.Lapses(now) {
		warnings = append(warnings, l.Text)
	}
	return warnings
}

func (r *keyring) notYetValid(now time.Time) (list []Lapse) {
	for _, label := range slices.Sorted(maps.Keys(r.byLabel)) {
		for _, der := range r.byLabel[label].Certificate {
			if cert, err := x509.ParseCertificate(der); err == nil && now.Before(cert.NotBefore) {
				list = append(list, Lapse{Label: label, Invalid: true, Text: fmt.Sprintf("certificate %s (%s) is not valid until %s",
					label, auth.SubjectOf(cert), cert.NotBefore.UTC().Format(time.RFC3339))})
			}
		}
	}
	return list
}
