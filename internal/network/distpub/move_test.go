package distpub_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// star starts HUB and its children A and B.
func star(t *testing.T) (hub, a, b node) {
	hub, a, b = start(t, "HUB"), start(t, "A"), start(t, "B")
	for _, child := range []node{a, b} {
		connect(hub, child)
		child.join(hub)
	}
	settle(hub, a, b)
	return hub, a, b
}

// listen subscribes queue LQ of each queue manager to a topic with its name.
func listen(nodes ...node) {
	for _, n := range nodes {
		n.subscribe("LQ", "N/"+n.Name)
	}
	time.Sleep(time.Second)
}

// converse publishes in both directions for a quarter of a second, and expects each publication once.
func converse(a, b node) {
	a.t.Helper()
	for range twenty {
		a.publish("N/"+b.Name, "x")
		b.publish("N/"+a.Name, "x")
		time.Sleep(12 * time.Millisecond)
	}
	time.Sleep(time.Second)
	for _, n := range []node{a, b} {
		n.expect("LQ", twenty...)
		n.expect("DLQ")
	}
}

func (n node) waitFinding(text string) {
	n.t.Helper()
	testnet.Eventually(n.t, "the finding "+text, func() bool { return strings.Contains(fmt.Sprint(n.Status().Warnings), text) })
}

func TestMoveLosesNothing(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b := star(t)
		connect(a, b)
		listen(hub, b)
		b.MQSC("ALTER QMGR PARENT(A)")
		converse(hub, b)
		b.WaitLog("AMQ5834I", "from parent HUB to A is complete")
		hub.WaitLog("AMQ5834I", "child B has left")
		a.waitProxies("N/B", "N/HUB")
	})
}

func TestMoveBetweenClusterMembersLosesNothing(t *testing.T) {
	for _, routing := range []string{"CLROUTE(DIRECT)", topicHost} {
		t.Run(routing, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				f1, f2, a, b := cluster(t, routing)
				child := start(t, "CHILD")
				connect(a, child)
				connect(b, child)
				child.join(a)
				listen(f2, child)
				b.stopChannel("C." + map[bool]node{true: f1, false: f2}[routing == topicHost].Name)
				child.MQSC("ALTER QMGR PARENT(B)")
				converse(f2, child)
				child.waitStatus("PARENT", "B", "STARTING")
				b.MQSC("START CHANNEL(C.F1) IGNSTATE(YES)\nSTART CHANNEL(C.F2) IGNSTATE(YES)")
				converse(f2, child)
				child.WaitLog("from parent A to B is complete")
				time.Sleep(time.Second)
				a.Stop()
				converse(f2, child)
			})
		})
	}
}

func TestParentThatDoesNotWorkCostsNothing(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		qm := chain(t, 3)
		absent := start(t, "ABSENT")
		testnet.Channel(qm[1].Node, absent.Node, "SHORTTMR(60)")
		absent.Stop()
		listen(qm[0], qm[2])
		for parent, status := range map[string]string{"TYPO": "ERROR", "ABSENT": "STARTING", "QM3": "REFUSED"} {
			command := "ALTER QMGR PARENT(" + parent + ")"
			if warnings := fmt.Sprintf("%#v", qm[1].Diff(command).Warnings); strings.Contains(warnings, "has no route") != (parent == "TYPO") {
				t.Errorf("diff of %s warns %s", command, warnings)
			}
			qm[1].MQSC("%s", command)
			qm[1].waitStatus("PARENT", parent, status)
			time.Sleep(2 * hierarchy.MaxMove)
			qm[1].Restart()
			qm[1].waitStatus("PARENT", "QM1", "STOPPING")
			converse(qm[0], qm[2])
		}
		qm[1].join(qm[0])
		qm[1].WaitLog("the move is cancelled")
		converse(qm[0], qm[2])
	})
}

func TestMoveSwitchesUnconfirmed(t *testing.T) {
	for _, c := range []struct {
		reason  string
		within  time.Duration // of virtual time
		prepare func(hub, a node)
	}{
		{"HUB cannot be reached", time.Second, func(hub, _ node) { hub.Stop() }},
		{"HUB cannot be reached", hierarchy.MaxSilence + time.Second, func(hub, _ node) { hub.MQSC("ALTER QMGR PSMODE(DISABLED)") }},
		{"separate hierarchies", time.Second, func(_, a node) { a.MQSC("ALTER QMGR PARENT(' ')") }},
		{"has not answered for 30s", hierarchy.MaxMove + time.Second, func(_, a node) { a.stopChannel("A.HUB") }},
	} {
		t.Run(c.reason, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				hub, a, b := star(t)
				connect(a, b)
				b.MQSC("ALTER CHANNEL(B.HUB) CHLTYPE(SDR) SHORTTMR(60)")
				listen(a, b)
				c.prepare(hub, a)
				time.Sleep(time.Second)
				b.MQSC("ALTER QMGR PARENT(A)")
				time.Sleep(c.within)
				converse(a, b)
				b.WaitLog("AMQ5835W", c.reason)
			})
		})
	}
}

func TestJoiningSubtreePublishesBeforeItHasHeardOfTheJoin(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, leaf := pair(t)
		hub := start(t, "HUB")
		connect(hub, top)
		verifyFlow(leaf, top)
		top.stopChannel("QM1.QM2")
		hub.subscribe("LQ", "N/verify")
		top.join(hub)
		top.waitProxies("N/verify")
		leaf.publish("N/verify", "x")
		hub.expect("LQ", "x")
	})
}

func TestProxyIsShownAsSuchAndReturnsAfterItsDeletion(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		listen(parent, child)
		if level := string(parent.Request(http.MethodGet, "/qmgrd/topics?topic=N")); !strings.Contains(level, "on or beyond QM2") {
			t.Errorf("the topic tree has %s", level)
		}
		parent.MQSC("DELETE SUB(%s)", parent.values("DISPLAY SUB(*) SUBTYPE(PROXY)", "SUB")[0])
		parent.WaitLog("AMQ5833W", "N/QM2")
		parent.waitProxies("N/QM2")
		converse(parent, child)
	})
}

// inTemporaryLoop runs a test in which the relations form the loop A, D, C, B, although the PARENT attributes never do.
func inTemporaryLoop(t *testing.T, test func(w *simulation, publishOnA func())) {
	simulate(t, topology{parents: map[string]string{"B": "A", "D": "C"}}, 1, func(w *simulation) {
		for _, s := range w.sites {
			s.subscribe("S", "N/1")
		}
		w.settle()
		w.stopped[[2]string{"C", "D"}] = true // so D does not hear of its new ancestors
		for _, change := range [][2]string{{"C", "B"}, {"C", "ABSENT"}} {
			w.sites[change[0]].mqsc("ALTER QMGR PARENT(" + change[1] + ")")
			w.settle()
		}
		w.stopped[[2]string{"B", "C"}] = true // so C does not hear of the loop
		w.sites["A"].mqsc("ALTER QMGR PARENT(D)")
		w.settle()
		test(w, func() {
			md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
			must(w, w.sites["A"].conn.Put1(w.Context(), mover.Destination{Topic: "N/1"}.Descriptor(), &md, &pmo, []byte("once")))
			w.settle()
			clear(w.stopped)
			w.settle()
			for name, s := range w.sites {
				w.equal(name, s.received(), "once")
			}
		})
	})
}

func TestOverlappingMovesDuplicateNothing(t *testing.T) {
	inTemporaryLoop(t, func(w *simulation, publishOnA func()) {
		publishOnA()
		var findings string
		for _, s := range w.sites {
			findings += fmt.Sprint(s.engine.Findings(true))
		}
		if !strings.Contains(findings, "changes of PARENT have overlapped") {
			w.Errorf("no finding tells of the loop: %s", findings)
		}
	})
}

func TestPublicationThatCirclesATemporaryLoopIsDeadLettered(t *testing.T) {
	inTemporaryLoop(t, func(w *simulation, publishOnA func()) {
		a := w.sites["A"]
		a.mqsc("DEFINE QLOCAL(DLQ)", "ALTER QMGR DEADQ(DLQ)")
		w.stopped[[2]string{"A", "B"}] = true // so the copy for D meets no other on its way back to A
		publishOnA()
		letters := a.take("DLQ", everything)
		if len(letters) != 1 {
			w.Fatalf("A has %d dead letters, want 1", len(letters))
		}
		header, publication, err := xmitq.ParseDeadLetter(letters[0].Data, letters[0].MD.Encoding)
		must(w, err)
		if header.Reason != mqi.MQRC_LOOPING_PUBLICATION {
			w.Errorf("the dead letter has reason %d", header.Reason)
		}
		w.equal("the loop", loopOf(w, "A", publication), "A", "D", "C", "B")
	})
}

func TestApplicationTopicsBesideTheProbesAreOrdinary(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, _, a, b := cluster(t, "CLROUTE(DIRECT)")
		f1.MQSC("DEFINE TOPIC(M) TOPICSTR('SYSTEM.MOVE') CLUSTER(C)")
		const topic = "SYSTEM.MOVE/B/1/new"
		b.subscribe("LQ", topic)
		a.waitProxies(topic)
		a.WaitFor("DISPLAY TPSTATUS('SYSTEM.MOVE') CLUSTER", "CLUSTER(C)")
		settle(f1, a, b)
		a.publish(topic, "x")
		b.expect("LQ", "x")
	})
}
