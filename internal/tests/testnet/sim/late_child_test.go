package sim

import (
	"slices"
	"testing"
	"time"
)

// B is a stopped leaf when A publishes. D joins B before that publication has arrived there, so it gets it too, and as late as B does.
func TestStoppedLeafIsOnTheRouteOnlyToItsNewChild(t *testing.T) {
	var m *message
	w := simulate(t, network(nodeShape{}, nodeShape{}, nodeShape{}, nodeShape{childOf: 1, late: true}), func(w *world) {
		a, b, d := w.nodes[0], w.nodes[1], w.nodes[3]
		start := b.operator().keepStopped(b)
		a.put(burst{kind: published, persistent: true})
		m = w.messages[len(w.messages)-1]
		time.Sleep(2*time.Minute + 5*time.Second) // A.B is next tried almost a minute after the start
		start()
		d.undergo(join, 0)
	})
	w.mustPass(t, nil)

	sibling, child := w.nodes[2], w.nodes[3]
	if m.received[child] != 1 || m.arrived[child].Sub(m.sent) < 2*time.Minute {
		t.Fatalf("the new child got the publication %d times, at %v", m.received[child], m.arrived[child])
	}
	isLate := func(n *node) bool {
		w.checkPunctual(m)
		return slices.ContainsFunc(w.violations, func(v violation) bool { return v.is(tardy) && v.node == n })
	}
	m.arrived[sibling] = m.arrived[child]
	if !isLate(sibling) {
		t.Error("the same delay is accepted for a subscriber that is not below the leaf")
	}
	stop := w.between(m.period, m.period, stops)[0]
	stop.began, stop.repaired = stop.began.Add(-time.Hour), stop.repaired.Add(-time.Hour)
	if !isLate(child) {
		t.Error("the delay is accepted although the leaf was running")
	}
}
