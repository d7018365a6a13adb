package keydb

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
)

func TestLabelsOfOneSubjectCostNoMoreThanOthers(t *testing.T) {
	subject := pkix.Name{Names: []pkix.AttributeTypeAndValue{{Type: []int{2, 5, 4, 3}, Value: "ca"}}}
	allocations := func(count int) float64 {
		var certs []*x509.Certificate
		for i := range count {
			certs = append(certs, &x509.Certificate{Raw: fmt.Append(nil, i), Subject: subject})
		}
		return testing.AllocsPerRun(1, func() {
			db := DB{Entries: []auth.KeyEntry{{Label: "cn=CA (3)", Cert: &x509.Certificate{}}}}
			db.trustMissing(append(certs, certs[0]))
			if len(db.Entries) != count+1 || db.Entries[3].Label != "CN=ca (4)" || db.Entries[count].Label != fmt.Sprintf("CN=ca (%d)", count+1) {
				t.Fatalf("%d entries, with the labels %q and %q", len(db.Entries), db.Entries[3].Label, db.Entries[count].Label)
			}
		})
	}
	if few, many := allocations(300), allocations(3000); many > 13*few {
		t.Errorf("%v allocations for 300 certificates, and %v for 3,000", few, many)
	}
}
