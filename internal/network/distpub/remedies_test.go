package distpub_test

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// wantExplained checks the steps of qmgrd explain.
func (n node) wantExplained(query string, texts ...string) {
	n.t.Helper()
	steps := fmt.Sprint(n.Explain(query).Steps)
	for _, text := range texts {
		if !strings.Contains(steps, text) {
			n.t.Errorf("explain lacks %q: %s", text, steps)
		}
	}
}

func (n node) wantNoFinding(text string) {
	n.t.Helper()
	if findings := string(n.Request(http.MethodGet, "/qmgrd/top")); strings.Contains(findings, text) {
		n.t.Errorf("%s reports %q: %s", n.Name, text, findings)
	}
}

// heldStar returns a star whose hub holds twenty publications, for the stopped child B and for a transmission queue without a channel.
func heldStar(t *testing.T) (hub, a, b node) {
	hub, a, b = star(t)
	hub.MQSC("DEFINE QLOCAL(XQ1) USAGE(XMITQ)")
	a.subscribe("LQ", "news")
	restore := hub.BackUpOnline()
	b.subscribe("LQ", "news")
	settle(hub, a, b)
	b.Stop()
	restore()
	testnet.ResetChannels(hub.Node, a.Node)
	hub.publish("news", twenty...)
	hub.waitFinding("awaits B, XQ1;")
	return hub, a, b
}

func TestPrintedRemediesOfAHoldLoseNothing(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b := heldStar(t)
		advice := []string{"Reset and start the channels", "If one of XQ1 was never a neighbor"}
		hub.WaitLog(advice...)
		hub.WaitTop(advice...)
		hub.wantExplained("topic=news&persistent=yes", "are paused first", advice[1])
		hub.wantExplained("topic=news&persistent=no", "is not paused")
		hub.MQSC("RESET QMGR TYPE(PUBSUB) CHILD(XQ1)")
		hub.waitFinding("awaits B;")
		hub.wantNoFinding("RESET QMGR")
		b.returnTo(hub)
		a.expectWithin(2*time.Second, "LQ", twenty...)
		b.expect("LQ", twenty...)
		hub.expect("DLQ")
	})
}

func TestHoldCanBeTurnedOffAfterTheStart(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b := heldStar(t)
		hub.Stop()
		_, err := qmdir.MarkRestored(hub.DataDir, hub.Name, new(false))
		must(t, err)
		hub.Start()
		a.expectWithin(10*time.Second, "LQ", twenty...)
		b.returnTo(hub)
		b.expect("LQ", twenty...)
	})
}

func TestResetOfAnAwaitedChildSaysThatItIsRemoved(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, _, _ := heldStar(t)
		for name, removed := range map[string]bool{"XQ1": false, "B": true} {
			if reply := hub.MQSC("RESET QMGR TYPE(PUBSUB) CHILD(%s)", name); strings.Contains(reply, "AMQ5836W") != removed {
				t.Errorf("the reply for %s is %s", name, reply)
			}
		}
	})
}

func TestEndingTheWaitForAParentKeepsTheRelation(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		restore := child.BackUpOnline()
		listen(parent)
		parent.Stop()
		restore()
		child.publish("N/QM1", twenty...)
		child.MQSC("RESET QMGR TYPE(PUBSUB) CHILD(QM1)")
		child.WaitDepth(pubs, 0)
		parent.returnTo(child)
		parent.expect("LQ", twenty...)
		child.waitStatus("PARENT", "QM1", "ACTIVE")
		child.wantNoFinding("Recovering")
	})
}

func TestEndingTheWaitForAParentLeavesHalfOfItsQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		parent.Stop()
		child.BackUpOnline()()
		child.MQSC("ALTER QLOCAL(QM1) MAXDEPTH(100)\nRESET QMGR TYPE(PUBSUB) CHILD(QM1)")
		child.publish("nobody", series(1, 100)...)
		child.WaitDepth(pubs, 0)
		if depth := child.Depth("QM1"); depth < 50 || depth > 60 { // control messages are not limited
			t.Errorf("the transmission queue has %d messages", depth)
		}
	})
}

func TestEndingTheWaitForAMemberKeepsItsCopies(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		_, _, a, b := cluster(t, "CLROUTE(DIRECT)")
		restore := a.BackUpOnline()
		listen(b)
		b.Stop()
		restore()
		time.Sleep(70 * time.Second)
		a.publish("N/B", twenty...)
		if reply := a.MQSC("RESET QMGR TYPE(PUBSUB) CHILD(B)"); !strings.Contains(reply, "AMQ5837W") {
			t.Errorf("the reply is %s", reply)
		}
		a.WaitDepth(pubs, 0)
		b.Start()
		b.expectWithin(2*time.Minute, "LQ", twenty...)
	})
}

func TestMarkedSnapshotRecoversSubscriptions(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		nodes, snapshot := chain(t, 3), t.TempDir()
		top, mid, low := nodes[0], nodes[1], nodes[2]
		mid.Stop()
		must(t, os.CopyFS(snapshot, os.DirFS(mid.Dir())))
		mid.Start()
		listen(low)
		top.waitProxies("N/QM3")
		settle(nodes...)
		mid.Stop()
		time.Sleep(time.Second)
		top.publish("N/QM3", twenty...)
		must(t, os.RemoveAll(mid.Dir()))
		must(t, os.CopyFS(mid.Dir(), os.DirFS(snapshot)))
		_, err := qmdir.MarkRestored(mid.DataDir, mid.Name, nil)
		must(t, err)
		mid.Start()
		testnet.ResetChannels(top.Node, mid.Node)
		time.Sleep(10 * time.Second)
		testnet.ResetChannels(low.Node, mid.Node)
		low.expect("LQ", twenty...)
	})
}

func TestSwitchToASeparateHierarchyIsAFinding(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		_, child := pair(t)
		child.wantNoFinding("Unconfirmed")
		newHub := start(t, "NEWHUB")
		connect(newHub, child)
		child.join(newHub)
		child.WaitTop("Unconfirmed switch", "first make NEWHUB a child of QM1")
		time.Sleep(time.Hour + time.Minute)
		child.wantNoFinding("Unconfirmed")
	})
}

func TestHubThatFirstJoinsTheOldOneLosesNothing(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b := star(t)
		newHub := start(t, "NEWHUB")
		for _, n := range []node{hub, a, b} {
			connect(newHub, n)
		}
		listen(a, b)
		newHub.join(hub)
		for _, child := range []node{a, b} {
			child.MQSC("ALTER QMGR PARENT(NEWHUB)")
			converse(a, b)
			child.WaitLog("to NEWHUB is complete")
		}
		newHub.MQSC("ALTER QMGR PARENT(' ')")
		converse(a, b)
		for _, n := range []node{newHub, a, b} {
			n.wantNoFinding("Unconfirmed")
		}
	})
}

func TestRecreatedChildSaysThatPublicationsStayLocal(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		listen(parent)
		parent.Stop()
		child.Export()()
		// The script may name the parent before it defines the transmission queue, so the status can be ERROR until the next attempt.
		child.WaitTop("Hierarchy STARTING", "publications stay with this queue manager")
		child.wantExplained("topic=N/QM1", "parent QM1 is STARTING", "publications stay with this queue manager", "wait until DISPLAY PUBSUB")
	})
}

func TestSubscriptionToTheBranchOfProbesIsRefused(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		child.mqsub("SYSTEM.MOVE/qmgrd.probe/x", mqi.MQRC_TOPIC_STRING_ERROR)
		child.WaitLog("is reserved")
		child.MQSC("DEFINE TOPIC(T) TOPICSTR('SYSTEM.MOVE/qmgrd.probe/y') PROXYSUB(FORCE) SUBSCOPE(QMGR)")
		listen(child)
		parent.waitProxies("N/QM2")
	})
}
