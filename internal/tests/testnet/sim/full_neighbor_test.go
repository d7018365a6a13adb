package sim

import (
	"fmt"
	"testing"
	"time"
)

// C is stopped, and its transmission queue on the hub is full. Without a DEADQ, the hub keeps retrying many topics for it.
func TestRetriesForAFullNeighborDelayNoOtherTopic(t *testing.T) {
	const counted = bystanderPrefix + "COUNTED"
	s := twoChildren
	s.deadQueue, s.syncTime = false, 20*time.Millisecond
	simulate(t, s, func(w *world) {
		a, b, c := w.nodes[0], w.nodes[1], w.nodes[2]
		a.insist("DEFINE QLOCAL("+counted+")", "DEFINE SUB(LIVE) TOPICSTR('live/#') DEST("+counted+")")
		c.insist("DEFINE SUB(BULK) TOPICSTR('bulk/#') DEST(SINK)")
		w.settle()
		c.undergo(restart, 5*time.Minute)
		a.insist("ALTER QLOCAL(C) MAXDEPTH(1)")
		leak{node: b.index, topics: 200, branch: "bulk", persistent: true, scope: "LOCAL"}.run(w)
		time.Sleep(time.Minute)
		if waiting := a.display("QLOCAL(%s) CURDEPTH", publicationQueue)[0]["CURDEPTH"]; len(waiting) < 3 {
			t.Errorf("only %s publications wait on the hub", waiting)
		}
		for i := 1; i <= 10; i++ {
			if i == 5 { // the first attempts of new topics must not delay it either
				leak{node: b.index, topics: 200, branch: "bulk/more", persistent: true, scope: "LOCAL"}.run(w)
			}
			leak{node: b.index, topics: 1, branch: fmt.Sprint("live/", i), persistent: true, scope: "LOCAL"}.run(w)
			time.Sleep(time.Second)
			if depth := a.display("QLOCAL(%s) CURDEPTH", counted)[0]["CURDEPTH"]; depth != fmt.Sprint(i) {
				t.Errorf("%s of %d publications have arrived within a second", depth, i)
			}
		}
		a.insist("ALTER QLOCAL(C) MAXDEPTH(5000)", "DELETE SUB(LIVE)")
		c.insist("DELETE SUB(BULK)")
	}).mustPass(t, nil)
}
