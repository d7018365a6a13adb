package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// B and C are children of A. The clear of a leak waits for C, which is stopped, on the queue that all members use.
func TestResendToAStoppedMemberKeepsToItsShare(t *testing.T) {
	const maxDepth, topics = 300, 200
	simulateGroup(t, network(), direct.On, func(g *groupWorld) {
		a, b, c := g.nodes[0], g.nodes[1], g.nodes[2]
		a.insist("ALTER QLOCAL(" + xmitq.IGQQueue + ") QSGDISP(SHARED) MAXDEPTH(300)")
		b.insist(setParent("A"))
		c.insist(setParent("A"))
		time.Sleep(quietTime)
		c.stop(quiesced, 0)
		leak{topics: topics, branch: "leak", persistent: true, scope: "GLOBAL"}.run(g.world)
		time.Sleep(2 * time.Minute)

		hub := a.process.Load().manager
		if waiting := hub.Backlog(xmitq.IGQQueue, xmitq.AgentKey("C")).Messages; waiting != maxDepth/10 {
			t.Errorf("%d messages wait for the stopped member", waiting)
		}
		if cause := a.findingCause("Resend waits"); !strings.Contains(cause, "limit for resends to one member, 30 messages") {
			t.Errorf("top says: %q", cause)
		}
		wantRecords := func(n *node) {
			if records := n.process.Load().manager.Subscriptions().Retained().RemovedCount(); records != topics {
				t.Errorf("%s has heard of %d cleared topics", n, records)
			}
		}
		wantRecords(b)
		c.start()
		time.Sleep(time.Minute)
		wantRecords(c)
	}).mustPass(t, nil)
}
