package distpub_test

import (
	"testing"
	"time"
)

// C leaves B, which it cannot reach, for A. A retained publication from before that switch is still on its way, and B owns its epoch.
func TestRetainedValueCrossesToTheNewParentAfterAnUnconfirmedSwitch(t *testing.T) {
	for _, row := range []struct {
		name, parentOfD, subscriber string
	}{
		{"downwards", "A", "C"},
		{"upwards", "C", "A"},
	} {
		t.Run(row.name, func(t *testing.T) {
			shape := topology{parents: map[string]string{"B": "A", "C": "B", "D": row.parentOfD}}
			simulate(t, shape, 0, func(w *simulation) {
				subscriber := w.sites[row.subscriber]
				subscriber.subscribe("S", "N/#")
				w.settle()
				delayed := [2]string{"D", row.parentOfD}
				w.stopped[delayed], w.stopped[[2]string{"B", "C"}], w.stopped[[2]string{"C", "B"}] = true, true, true
				w.sites["D"].retain("N/1", "current", persistently)
				w.pass(time.Second)
				w.sites["C"].mqsc("ALTER QMGR PARENT(A)")
				w.settle()
				w.pass(time.Minute)
				w.settle()
				delete(w.stopped, delayed)
				w.settle()
				w.equal("while the former parent is away", subscriber.received(), "current")
				clear(w.stopped)
				w.settle()
				w.equal("after its return", subscriber.received())
			})
		})
	}
}
