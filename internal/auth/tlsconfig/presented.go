package tlsconfig

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// Certificate describes one that the queue manager presents.
type Certificate struct {
	Label   string
	Default bool // channels without a CERTLABL present it
	Subject string
	Issuer  string
	Names   []string // its host names and addresses, sorted
	Expires time.Time
}

// Presented lists the certificates in effect, by label.
func (k *Keys) Presented() (list []Certificate) {
	r := k.ring.Load()
	if cert := k.generated.Load(); cert != nil && !k.Serves() {
		list = append(list, describe(GeneratedLabel, cert, false))
	}
	if !r.hasCertificate() {
		return list
	}
	for _, label := range slices.Sorted(maps.Keys(r.byLabel)) {
		list = append(list, describe(label, r.byLabel[label].Leaf, r.byLabel[label] == r.standard))
	}
	return list
}

func describe(label string, cert *x509.Certificate, isDefault bool) Certificate {
	names := append([]string{}, cert.DNSNames...)
	for _, address := range cert.IPAddresses {
		names = append(names, address.String())
	}
	slices.Sort(names)
	return Certificate{label, isDefault, auth.NameOf(cert.Subject).String(), auth.NameOf(cert.Issuer).String(), names, cert.NotAfter}
}

// Changes says how the subjects, issuers and names of certificates differ from those of the ones that they replace. Peers check these,
// and a renewal usually keeps them.
func Changes(before, after []Certificate) (warnings []string) {
	for _, c := range after {
		i := slices.IndexFunc(before, func(old Certificate) bool { return old.Default && c.Default })
		if i < 0 {
			i = slices.IndexFunc(before, func(old Certificate) bool { return old.Label == c.Label })
		}
		if i < 0 {
			continue
		}
		var changes []string
		compare := func(field, was, is string) {
			if was != is {
				changes = append(changes, fmt.Sprintf("%s %q instead of %q", field, cmp.Or(is, "none"), cmp.Or(was, "none")))
			}
		}
		compare("subject", before[i].Subject, c.Subject)
		compare("issuer", before[i].Issuer, c.Issuer)
		compare("names", strings.Join(before[i].Names, ", "), strings.Join(c.Names, ", "))
		if len(changes) > 0 {
			warnings = append(warnings, fmt.Sprintf("certificate %s now has %s; peers that expect the earlier values will refuse it",
				c.Label, strings.Join(changes, ", and ")))
		}
	}
	return warnings
}
