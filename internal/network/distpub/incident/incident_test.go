package incident

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

var start = time.Unix(1e9, 0)

func TestIncidentBeginsAgainOnlyAfterItsEnd(t *testing.T) {
	var table Table
	for _, sign := range []struct {
		at, from time.Duration
		begins   bool
	}{{0, 0, true}, {Reported, 0, false}, {2 * Reported, 0, false}, {4 * Reported, 4 * Reported, true}} {
		now := start.Add(sign.at)
		began := table.Add(Subject{}, Instant(now), now)
		if got := table.Current(now)[0].Period; began != sign.begins || got != (Period{start.Add(sign.from), now}) {
			t.Errorf("after %v: began is %t, and the period %v", sign.at, began, got)
		}
	}
}

func TestFurtherIncidentDisplacesTheOldest(t *testing.T) {
	var table Table
	now := start
	for i := range Max + 1 {
		now = now.Add(time.Second)
		table.Add(Subject{Peer: pubsub.Peer{QMgr: fmt.Sprint(i)}}, Instant(now), now)
	}
	list := table.Current(now)
	if len(list) != Max || slices.ContainsFunc(list, func(i Incident) bool { return i.Peer.QMgr == "0" }) {
		t.Errorf("%d incidents remain, or the oldest is among them", len(list))
	}
}
