package clusters_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestExplainPredictsTheInstanceAndUsesNoTurn(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		waitRows(t, c.a, "DISPLAY QCLUSTER(Q)", 2)
		chosen := func() string {
			for _, step := range c.a.Explain("queue=Q").Steps {
				for _, name := range []string{"F2", "B"} {
					if step.Text == "cluster: Q on "+name+" (channel C."+name+"): chosen" {
						return name
					}
				}
			}
			t.Fatal(c.a.Explain("queue=Q").Steps)
			return ""
		}
		for range 4 {
			first := chosen()
			if again := chosen(); again != first {
				t.Fatalf("explain chose %s and then %s", first, again)
			}
			c.a.Put("Q", "x")
			map[string]*node{"F2": c.f2, "B": c.b}[first].Get("Q")
		}
	})
}

func TestRepositoryMessagesForARemovedMemberAreDiscarded(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.a.Stop()
		c.f1.MQSC("DEFINE QLOCAL(NEW) CLUSTER(C)")
		c.f1.WaitFor("DISPLAY QLOCAL(SYSTEM.CLUSTER.TRANSMIT.QUEUE) WHERE(CURDEPTH GT 0)", "CURDEPTH")
		c.f1.MQSC("RESET CLUSTER(C) QMNAME(A) ACTION(FORCEREMOVE) QUEUES(YES)")
		c.f1.WaitDiscard(discard.RepositoryMessage)
	})
}
