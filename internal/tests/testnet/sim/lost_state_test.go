package sim

import (
	"slices"
	"testing"
	"time"
)

// A member that cannot read its state does not know its epoch, so it begins a new one. A restored member cannot tell that from a join.
func TestOnlyADeletedStateQueueExplainsALaterHold(t *testing.T) {
	for name, deleted := range map[string]bool{"deleted": true, "cleared": false} {
		t.Run(name, func(t *testing.T) {
			var m *message
			w := simulate(t, repositories.beside(silentPartner), func(w *world) {
				a, b := w.nodes[0], w.nodes[1]
				a.undergo(restore, 0) // takes the backup
				w.settle()
				loss := b.operator().part(loseState, b)
				loss.emptyStateQueue(deleted)
				loss.end()
				w.settle()

				r := a.operator().part(restore, a)
				a.stop(quiesced, 0)
				r.restore(a.backup, false)
				a.insist("REFRESH CLUSTER(C)")
				r.end()
				time.Sleep(2 * time.Minute)
				a.put(burst{kind: published, persistent: true})
				m = w.messages[len(w.messages)-1]
			})
			w.mustPass(t, nil)

			b := w.nodes[1]
			if took := m.arrived[b].Sub(m.sent); m.received[b] != 1 || (took > punctual) != deleted {
				t.Errorf("the publication arrived %d times, after %v", m.received[b], took)
			}
			for took, want := range map[time.Duration]bool{maxHold: !deleted, 2 * maxHold: true} {
				w.violations, m.arrived[b] = nil, m.sent.Add(took)
				w.checkPunctual(m)
				if got := slices.ContainsFunc(w.violations, func(v violation) bool { return v.is(tardy) }); got != want {
					t.Errorf("after %v: late is %t, want %t", took, got, want)
				}
			}
		})
	}
}
