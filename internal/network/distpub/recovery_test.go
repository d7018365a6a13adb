package distpub_test

import (
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

const pastTheHold = 5*time.Minute + 10*time.Second

// eachReplacement runs a test for a restore and a re-creation. prepare takes the backup; the function that it returns takes the
// export and stops the queue manager.
func eachReplacement(t *testing.T, test func(t *testing.T, prepare func(node) (stop func() (replace func())))) {
	t.Parallel()
	for _, how := range []string{"restored", "restored with the hold", "re-created"} {
		t.Run(how, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				test(t, func(n node) func() func() {
					replace := n.BackUp()
					if how == "restored with the hold" {
						replace = n.BackUpOnline()
					}
					return func() func() {
						time.Sleep(5 * time.Second)
						if how == "re-created" {
							replace = n.Export()
						}
						n.Stop()
						time.Sleep(time.Second)
						return replace
					}
				})
			})
		})
	}
}

// isMove reports whether eachReplacement restores with the hold off.
func isMove(t *testing.T) bool { return strings.HasSuffix(t.Name(), "/restored") }

func TestReplacedHubDeliversWhatWaitedForIt(t *testing.T) {
	eachReplacement(t, func(t *testing.T, prepare func(node) func() func()) {
		hub, a, b := star(t)
		hub.subscribe("LQ", "N/B")
		stop := prepare(hub)
		listen(b)
		b.subscribe("ONLY", "only")
		replace := stop()
		a.publish("only", twenty...)
		replace()
		testnet.ResetChannels(a.Node, hub.Node)
		hub.WaitLog("AMQ5830W")
		hub.waitStatus("CHILD", "B", "STARTING")
		hub.WaitLog("AMQ5830W", "B; ")
		hub.WaitTop("awaits B;")
		if !isMove(t) {
			hub.waitFinding("awaits B;")
			hub.WaitDepth(pubs, len(twenty))
		}
		versions := []string{"v1", "v2", "v3"}
		for _, text := range versions {
			must(t, hub.tryPublish("N/B", persistent(text), mqi.MQPMO_RETAIN))
		}
		hub.expect("LQ", versions...)
		hub.Restart()
		time.Sleep(6 * time.Second) // longer than the retries of a publication
		a.publish("only", "later")
		testnet.ResetChannels(b.Node, hub.Node)
		b.expect("ONLY", append(twenty, "later")...)
		b.expect("LQ", versions...)
		hub.WaitLog("AMQ5831I")
		hub.expect("LQ")
		hub.expect("DLQ")
	})
}

func TestReplacedChildGetsWhatWaitedAtItsLatestParent(t *testing.T) {
	eachReplacement(t, func(t *testing.T, prepare func(node) func() func()) {
		hub, a, b := star(t)
		connect(a, b)
		listen(hub, b)
		stop := prepare(b)
		b.join(a)
		replace := stop()
		hub.publish("N/B", twenty...)
		replace()
		testnet.ResetChannels(hub.Node, b.Node)
		time.Sleep(time.Second)
		hub.publish("N/B", "x")
		testnet.ResetChannels(a.Node, b.Node)
		b.expect("LQ", append(twenty, "x")...)
		converse(hub, b)
	})
}

func TestChildRestoredIntoAMoveThatHasSinceEnded(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b := star(t)
		connect(a, b)
		listen(hub, b)
		a.stopChannel("A.HUB")
		b.MQSC("ALTER QMGR PARENT(A)")
		time.Sleep(time.Second)
		restore := b.BackUp()
		a.MQSC("START CHANNEL(A.HUB)")
		b.WaitLog("is complete")
		settle(hub, a, b)
		b.Stop()
		time.Sleep(time.Second)
		hub.publish("N/B", twenty...)
		restore()
		testnet.ResetChannels(hub.Node, b.Node)
		testnet.ResetChannels(a.Node, b.Node)
		b.expect("LQ", twenty...)
	})
}

func TestReplacedTopicHostDeliversWhatWaitedForIt(t *testing.T) {
	eachReplacement(t, func(t *testing.T, prepare func(node) func() func()) {
		host, a, b := start(t, "F1"), start(t, "A"), start(t, "B") // the host is the only full repository
		host.MQSC("ALTER QMGR REPOS(C)\nDEFINE CHANNEL(C.F1) CHLTYPE(CLUSRCVR) CLUSTER(C) SHORTTMR(1) CONNAME('%s')", host.ConnName())
		host.MQSC(clusterTopic, topicHost)
		a.joinCluster(host)
		time.Sleep(5 * time.Second)
		stop := prepare(host)
		b.joinCluster(host)
		listen(b)
		replace := stop()
		b.stopChannel("C.F1")
		a.publish("N/B", twenty...)
		replace()
		time.Sleep(time.Minute)
		b.MQSC("START CHANNEL(C.F1)")
		b.expect("LQ", twenty...)
		host.expect("DLQ")
	})
}

func TestRecreatedRepositoryAwaitsAnUnknownTopicHost(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"full repository", "partial repository"} {
		t.Run(role, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				f1, host, other := start(t, "F1"), start(t, "H"), start(t, "A")
				f1.MQSC("ALTER QMGR REPOS(C)")
				if role == "full repository" {
					host.MQSC("ALTER QMGR REPOS(C)")
					f1.joinCluster(host)
				} else {
					f1.MQSC("DEFINE CHANNEL(C.F1) CHLTYPE(CLUSRCVR) CLUSTER(C) SHORTTMR(1) CONNAME('%s')", f1.ConnName())
				}
				host.joinCluster(f1)
				other.joinCluster(f1)
				host.MQSC(clusterTopic, topicHost)
				host.subscribe("LQ", "N/1")
				f1.subscribe("LQ", "N/2")
				time.Sleep(time.Minute)
				replace := f1.Export()
				f1.Stop()
				host.MQSC("STOP CHANNEL(C.H) MODE(FORCE)")
				host.publish("N/2", "starts the recovery")
				replace()
				other.MQSC("REFRESH CLUSTER(C)")
				time.Sleep(time.Minute)
				f1.Restart()
				time.Sleep(time.Minute)
				f1.publish("N/1", twenty...)
				host.MQSC("START CHANNEL(C.H)")
				time.Sleep(time.Minute)
				host.expect("LQ", twenty...)
			})
		})
	}
}

func TestNewMemberDoesNotEndTheWaitForTheOtherRepository(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, child := pair(t)
		f2, newMember := start(t, "F2"), start(t, "A")
		f1.MQSC("ALTER QMGR REPOS(C)")
		f2.MQSC("ALTER QMGR REPOS(C)")
		f1.joinCluster(f2)
		f2.joinCluster(f1)
		f1.MQSC(clusterTopic, "")
		f2.subscribe("LQ", "N/1")
		time.Sleep(time.Minute)
		replace := f1.Export()
		f2.Stop()
		f1.Stop()
		child.publish("N/1", twenty...)
		replace()
		testnet.ResetChannels(child.Node, f1.Node)
		f1.WaitLog("AMQ5830W")
		newMember.joinCluster(f1)
		time.Sleep(time.Minute)
		f2.Start()
		time.Sleep(2 * time.Minute)
		f2.expect("LQ", twenty...)
	})
}

func TestHoldEndsWithoutASilentChild(t *testing.T) {
	eachReplacement(t, func(t *testing.T, prepare func(node) func() func()) {
		hub, a, b := star(t)
		for _, ends := range [][2]node{{hub, b}, {b, hub}} {
			ends[0].MQSC("ALTER CHANNEL(%s.%s) CHLTYPE(SDR) SHORTTMR(60)", ends[0].Name, ends[1].Name)
		}
		stop := prepare(hub)
		listen(b)
		replace := stop()
		a.publish("N/B", "held")
		replace()
		testnet.ResetChannels(a.Node, hub.Node)
		hub.WaitLog("AMQ5830W")
		time.Sleep(time.Second)
		if !isMove(t) {
			hub.WaitDepth(pubs, 1)
		}
		hub.publish("N/B", "local")
		time.Sleep(pastTheHold)
		hub.wantLogged("AMQ5832W", !isMove(t))
		hub.wantLogged("AMQ5831I", strings.HasSuffix(t.Name(), "re-created")) // a forgotten child is no longer awaited
		testnet.ResetChannels(b.Node, hub.Node)
		hub.waitProxies("N/B")
		if strings.HasSuffix(t.Name(), "re-created") {
			for range 2 {
				hub.Put(pubs, string(hub.expectDeadLetter(pubs, mqi.MQRC_UNKNOWN_REMOTE_Q_MGR)))
			}
		}
		b.expect("LQ", "held", "local")
	})
}

func TestResetEndsTheWaitForAPartner(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		parent.MQSC("DEFINE QLOCAL(ELSEWHERE) USAGE(XMITQ)\nDEFINE CHANNEL(E) CHLTYPE(SVR) XMITQ(ELSEWHERE)")
		listen(parent, child)
		time.Sleep(5 * time.Second)
		parent.Export()()
		testnet.ResetChannels(parent.Node, child.Node)
		parent.waitStatus("CHILD", "ELSEWHERE", "STARTING")
		parent.MQSC("RESET QMGR TYPE(PUBSUB) CHILD(ELSEWHERE)")
		converse(parent, child)
	})
}

func TestRecoveryNeedsNoTransmissionQueuesNamedAfterPartners(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		bank := start(t, "BANK")
		bank.MQSC("ALTER QMGR DEADQ(' ')\nDEFINE QLOCAL(IN)\nDEFINE CHANNEL(PAY) CHLTYPE(RCVR)")
		parent.MQSC(`DEFINE QLOCAL(OUT) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE CHANNEL(PAY) CHLTYPE(SDR) XMITQ(OUT) CONNAME('%s')
DEFINE QREMOTE(PAY) RNAME(IN) RQMNAME(BANK) XMITQ(OUT)
DEFINE QLOCAL(TO.SHOP) USAGE(XMITQ)
DEFINE QREMOTE(ORDERS) RNAME(IN) RQMNAME(SHOP) XMITQ(TO.SHOP)`, bank.ConnName())
		time.Sleep(5 * time.Second)
		parent.Export()()
		testnet.ResetChannels(parent.Node, child.Node)
		time.Sleep(3 * time.Second)
		parent.wantLogged("AMQ5831I", true)
		parent.Put("PAY", "not held up")
		bank.expect("IN", "not held up")
	})
}

func TestRecoveryFailsNoLocalPublication(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		parent.subscribe("LQ", "local")
		settle(parent, child)
		parent.stopChannel("QM1.QM2")
		parent.MQSC("ALTER QMGR DEADQ(' ')\nALTER QLOCAL(QM2) MAXDEPTH(40)")
		child.Stop()
		parent.BackUp()()
		parent.publish("local", "held")
		putDisabled.inject(parent, pubs)
		parent.publish("local", "not held")
		parent.expect("LQ", "held", "not held")
		parent.WaitLog("AMQ5832W", "cannot be paused")
		time.Sleep(pastTheHold)
		for range 3 {
			parent.publish("local", twenty...)
			parent.expect("LQ", twenty...)
		}
		parent.WaitLog("AMQ5832W", "no room")
	})
}

// recreateBelowSibling re-creates B, which joins A while a publication waits for it at HUB.
func recreateBelowSibling(t *testing.T, beforeJoin func(hub node)) (hub, b node) {
	hub, a, b := star(t)
	a.subscribe("LQ", "N/B")
	connect(a, b)
	listen(hub, b)
	recreate := b.Export()
	hub.stopChannel("HUB.B")
	hub.publish("N/B", "waited")
	recreate()
	beforeJoin(hub)
	b.join(a)
	time.Sleep(time.Second)
	return hub, b
}

func TestRecreatedChildWithAnotherParentGetsWhatWaitedAtTheOldOne(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, b := recreateBelowSibling(t, func(node) {})
		hub.publish("N/B", "by both routes")
		b.expect("LQ", "by both routes")
		b.Restart()
		testnet.ResetChannels(hub.Node, b.Node)
		b.WaitLog("AMQ5835W", "parent HUB is left for A before the new route is confirmed")
		b.expectDeadLetter(pubs, mqi.MQRC_NO_SUBSCRIPTION)
		b.expect("LQ", "waited")
		converse(hub, b)
	})
}

func TestForgottenParentRepeatsNoEpochThatTheNewOneHasDelivered(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, b := recreateBelowSibling(t, func(hub node) {
			getDisabled.inject(hub, control) // it stays in the old epoch
		})
		hub.publish("N/B", "by both routes")
		b.expect("LQ", "by both routes")
		b.Restart()
		getDisabled.repair(hub, control)
		testnet.ResetChannels(hub.Node, b.Node)
		for range 2 {
			b.expectDeadLetter(pubs, mqi.MQRC_NO_SUBSCRIPTION)
		}
		converse(hub, b)
	})
}

func TestRestoredChildLeavesADeadParentWithoutWaiting(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b := star(t)
		connect(a, b)
		restore := b.BackUp()
		listen(hub, a)
		hub.Stop()
		restore()
		testnet.ResetChannels(a.Node, b.Node)
		listen(b)
		b.publish("N/HUB", "held")
		b.MQSC("ALTER QMGR PARENT(A)")
		time.Sleep(2 * time.Second)
		b.wantLogged("AMQ5831I", true)
		converse(a, b)
		hub.Start()
		testnet.ResetChannels(hub.Node, b.Node)
		hub.expect("LQ", "held")
	})
}

func TestResetEndsTheWaitForADeadParent(t *testing.T) {
	eachReplacement(t, func(t *testing.T, prepare func(node) func() func()) {
		qm := chain(t, 3)
		listen(qm[1], qm[2])
		replace := prepare(qm[1])()
		qm[0].Stop()
		replace()
		testnet.ResetChannels(qm[1].Node, qm[2].Node)
		qm[1].WaitLog("AMQ5830W")
		qm[1].waitStatus("PARENT", "QM1", "STARTING")
		qm[1].MQSC("RESET QMGR TYPE(PUBSUB) PARENT(QM1)")
		time.Sleep(time.Second)
		qm[1].wantLogged("AMQ5831I", true)
		converse(qm[1], qm[2])
	})
}

// wantLogged does not wait for the entry.
func (n node) wantLogged(id string, want bool) {
	n.t.Helper()
	if got := strings.Contains(n.Log(), id); got != want {
		n.t.Fatalf("%s has logged %s: %v, want %v", n.Name, id, got, want)
	}
}

func TestSilentPartnerDelaysNothingOutsideARecovery(t *testing.T) {
	for name, change := range map[string]func(parent, child node){
		"first join": func(parent, child node) { child.join(parent) },
		"ordinary restart": func(parent, child node) {
			child.join(parent)
			parent.Restart()
			child.Restart()
		},
		"restore without neighbors": func(parent, child node) {
			child.BackUp()()
			child.publish("N/QM2", "local")
			child.expect("LQ", "local")
			child.join(parent)
		},
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				parent, child := start(t, "QM1"), start(t, "QM2")
				connect(parent, child)
				listen(parent, child)
				parent.MQSC("DEFINE QLOCAL(SILENT) USAGE(XMITQ)")
				child.MQSC("DEFINE QLOCAL(SILENT) USAGE(XMITQ)")
				change(parent, child)
				parent.waitProxies("N/QM2")
				child.waitProxies("N/QM1")
				converse(parent, child)
				for _, n := range []node{parent, child} {
					n.wantLogged("AMQ5830W", false)
					n.expect("SILENT")
				}
			})
		})
	}
}

func TestSpareCopyDoesNotReplaceThatForAnAwaitedNeighbor(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		host, a, b, child := start(t, "F1"), start(t, "A"), start(t, "B"), start(t, "CHILD")
		host.MQSC("ALTER QMGR REPOS(C)\nDEFINE CHANNEL(C.F1) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%s')", host.ConnName())
		host.MQSC(clusterTopic, "CLROUTE(DIRECT)")
		connect(host, a)
		connect(host, child)
		a.join(host)
		b.joinCluster(host)
		listen(host)
		getDisabled.inject(host, pubs)
		a.publish("N/F1", "x")
		host.WaitDepth(pubs, 1)
		host.MQSC("DELETE SUB(LQ)")
		child.join(host) // in a later epoch, so it gets a spare copy
		time.Sleep(time.Second)
		b.Stop()
		host.BackUp()()
		testnet.ResetChannels(host.Node, a.Node)
		testnet.ResetChannels(host.Node, child.Node)
		host.WaitLog("AMQ5830W", "nothing is paused")
		putDisabled.inject(host, "SYSTEM.CLUSTER.TRANSMIT.QUEUE")
		getDisabled.repair(host, pubs)
		time.Sleep(pastTheHold)
		host.WaitDepth("DLQ", 1)
	})
}

// The backup has a snapshot that was still waiting on its queue. It says nothing about the child's later subscriptions.
func TestSnapshotInABackupIsNoReport(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		child.subscribe("EARLIER", "E")
		parent.waitProxies("E")
		settle(parent, child)
		parent.MQSC("ALTER QLOCAL(%s) GET(DISABLED)", control)
		child.MQSC("REFRESH QMGR TYPE(PROXYSUB)")
		time.Sleep(time.Second)
		restore := parent.BackUpOnline()
		parent.MQSC("ALTER QLOCAL(%s) GET(ENABLED)", control)
		child.subscribe("LATER", "L")
		parent.waitProxies("E", "L")
		child.stopChannel(child.Name + "." + parent.Name)

		restore()
		parent.MQSC("ALTER QLOCAL(%s) GET(ENABLED)", control)
		parent.WaitDepth(control, 0)
		time.Sleep(time.Second) // for a hold that has wrongly ended
		parent.publish("L", "x")
		testnet.ResetChannels(parent.Node, child.Node)
		child.expect("LATER", "x")
		parent.waitProxies("E", "L")
		parent.WaitLog("AMQ5831I")
	})
}

// The snapshot was waiting on the middle's transmission queue, and does not have the leaf's later subscription.
func TestSnapshotInANeighborsBackupIsNoReport(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		nodes := chain(t, 3)
		root, middle, leaf := nodes[0], nodes[1], nodes[2]
		settle(nodes...)
		middle.stopChannel(middle.Name + "." + root.Name)
		middle.MQSC("REFRESH QMGR TYPE(PROXYSUB)")
		time.Sleep(time.Second)
		restoreRoot, restoreMiddle := root.BackUpOnline(), middle.BackUpOnline()
		middle.MQSC("START CHANNEL(%s.%s)", middle.Name, root.Name)
		leaf.subscribe("LATER", "L")
		root.waitProxies("L")
		settle(nodes...)
		leaf.stopChannel(leaf.Name + "." + middle.Name)

		middle.Stop()
		restoreRoot()
		restoreMiddle()
		testnet.ResetChannels(root.Node, middle.Node)
		time.Sleep(10 * time.Second) // for a recovery that has wrongly ended
		root.publish("L", "x")
		time.Sleep(time.Second)
		testnet.ResetChannels(middle.Node, leaf.Node)
		leaf.expect("LATER", "x")
		root.WaitLog("AMQ5831I")
	})
}

// B sends a snapshot when its channel starts. It cannot learn of the restore, so it addresses that to the hub's predecessor.
func TestNeighborThatCannotReceiveStillReports(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b := star(t)
		listen(a)
		hub.stopChannel("HUB.B")
		restore := hub.BackUpOnline()
		time.Sleep(5 * time.Second)
		restore()
		testnet.ResetChannels(a.Node, hub.Node)
		b.stopChannel("B.HUB")
		b.MQSC("RESET CHANNEL(B.HUB)\nSTART CHANNEL(B.HUB)")
		hub.publish("N/A", "x")
		if took := a.timeUntil("LQ", 1); took > 10*time.Second {
			t.Errorf("the hold lasted %v", took)
		}
	})
}
