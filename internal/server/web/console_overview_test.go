package web

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
)

func TestOverviewOrdersDiscardsAndCertificates(t *testing.T) {
	s := newServer(t)
	want := func(text string) {
		t.Helper()
		if w := request(s, true, "GET", "/qmgrd/overview", "", ""); !strings.Contains(w.Body.String(), text) {
			t.Errorf("%s lacks %s", w.Body, text)
		}
	}
	want(`"discards":[],"certificates":[]`)

	s.opt.Manager.Discards().Record(discard.Event{Reason: discard.NoSubscriber, Count: 1})
	s.opt.Manager.Discards().Record(discard.Event{Reason: discard.FastInTransit, Count: 2})
	want(`"discards":[{"reason":"fast_in_transit","messages":2},{"reason":"no_subscriber","messages":1}]`)

	s.opt.Metrics = []obs.Source{func(emit func(obs.Sample)) {
		emit(obs.Sample{Name: "qmgrd_certificate_expiry_timestamp_seconds", Labels: []string{"label"}, Values: []string{"own"}, Value: 2})
		emit(obs.Sample{Name: "qmgrd_nativeha_certificate_expiry_timestamp_seconds", Value: 1})
	}}
	want(`"certificates":[{"label":"replication","expires":1000},{"label":"own","expires":2000}]`)
}
