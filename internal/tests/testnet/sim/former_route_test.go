package sim

import (
	"slices"
	"testing"
	"time"
)

// restoreBeforeMove moves C from A to B, and restores C's earlier backup. A is down until B's channel to it is in its long retry.
// B publishes before and after the channels between B and C are reset.
func (w *world) restoreBeforeMove(untilReset time.Duration, persistent bool) (before, after *message) {
	a, b, c := w.nodes[0], w.nodes[1], w.nodes[2]
	publish := func() *message {
		b.put(burst{kind: published, persistent: persistent})
		return w.messages[len(w.messages)-1]
	}
	c.undergo(restore, 0) // takes the backup
	w.settle()
	c.undergo(move, 0)
	w.settle()

	r := c.operator().part(restore, c)
	c.stop(quiesced, 0)
	a.undergo(crash, shortRetries+2*time.Minute)
	before = publish()
	r.restore(c.backup, true)
	time.Sleep(untilReset)
	c.resetChannels(b)
	r.end()
	time.Sleep(2 * time.Minute)
	after = publish()
	c.resetChannels(a)
	return before, after
}

func TestFormerParentExplainsADelayOnlyUntilTheMoveIsRepeated(t *testing.T) {
	for _, row := range []struct {
		name                             string
		untilReset                       time.Duration
		persistent, deadQueue, viaFormer bool
	}{
		{"the hold times out, and the direct copy is discarded", maxHold + time.Minute, false, false, true},
		{"the hold times out, and the direct copy is dead-lettered", maxHold + time.Minute, true, true, true},
		{"the hold times out, and the direct copy waits", maxHold + time.Minute, true, false, true},
		{"the new parent answers during the hold", time.Minute, true, true, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := twoChildren
			s.deadQueue = row.deadQueue
			var before, after *message
			w := simulate(t, s, func(w *world) { before, after = w.restoreBeforeMove(row.untilReset, row.persistent) })
			w.mustPass(t, nil)

			c := w.nodes[2]
			if took := before.arrived[c].Sub(before.sent); before.received[c] != 1 || (took > longRetryTime) != row.viaFormer {
				t.Errorf("the first publication arrived %d times, after %v", before.received[c], took)
			}
			wantTardy := func(m *message, took time.Duration, want bool) {
				t.Helper()
				w.violations, m.arrived[c] = nil, m.sent.Add(took)
				w.checkPunctual(m)
				if got := slices.ContainsFunc(w.violations, func(v violation) bool { return v.is(tardy) }); got != want {
					t.Errorf("%v after %v: late is %t, want %t", m, took, got, want)
				}
			}
			wantTardy(before, longRetryTime, !row.viaFormer)
			wantTardy(before, 2*longRetryTime, true)
			wantTardy(after, longRetryTime, true)
		})
	}
}
