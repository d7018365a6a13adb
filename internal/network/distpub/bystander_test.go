package distpub_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// bystanders each give the hub of a star a partner that does not answer.
var bystanders = map[string]func(t *testing.T, hub, b node){
	"no channel": func(_ *testing.T, hub, _ node) {
		hub.MQSC("DEFINE QLOCAL(XQ1) USAGE(XMITQ)")
	},
	"another name": func(t *testing.T, hub, _ node) {
		partner := start(t, "P1")
		partner.MQSC("DEFINE CHANNEL(PAY) CHLTYPE(RCVR)")
		hub.MQSC("DEFINE QLOCAL(XQ1) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)\nDEFINE CHANNEL(PAY) CHLTYPE(SDR) XMITQ(XQ1) CONNAME('%s')",
			partner.ConnName())
	},
	"one-way": func(t *testing.T, hub, _ node) {
		testnet.Channel(hub.Node, start(t, "BANK").Node, "SHORTTMR(1)")
	},
	"restricted": func(t *testing.T, hub, _ node) {
		partner := start(t, "SHOP")
		connect(hub, partner)
		partner.MQSC(`ALTER CHANNEL(HUB.SHOP) CHLTYPE(RCVR) MCAUSER('orders')
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('orders') AUTHADD(CONNECT,INQ,SETALL)`)
	},
	"distant alias": func(_ *testing.T, hub, _ node) {
		hub.MQSC("DEFINE QREMOTE(FAR) RQMNAME(FAR) XMITQ(B)")
	},
	"stopped child": func(_ *testing.T, hub, b node) {
		hub.retryEachSecond(b)
		b.Stop()
	},
}

// timeUntil returns how long it takes until a queue has a depth.
func (n node) timeUntil(queue string, depth int) time.Duration {
	began := time.Now()
	for n.Depth(queue) < depth && time.Since(began) < 2*pastTheHold {
		time.Sleep(time.Second)
	}
	return time.Since(began)
}

func (n node) publishMany(topic string, count int, persistence mq.Persistence) {
	c := n.Connect()
	defer c.Close()
	for range count {
		m := mq.NewText("x")
		m.Persistence = persistence
		must(n.t, c.Publish(n.t.Context(), topic, m, mq.PubOptions{}))
	}
}

func TestWhoWaitsForABystander(t *testing.T) {
	t.Parallel()
	// Each of these looks like a child whose channels are not reset yet.
	undecidable := []string{"one-way", "restricted", "distant alias", "stopped child"}
	for _, how := range []string{"restored", "restored twice", "re-created"} {
		for name, add := range bystanders {
			t.Run(how+"/"+name, func(t *testing.T) {
				testnet.Simulate(t, func(t *testing.T) {
					hub, a, b := star(t)
					listen(hub, a)
					add(t, hub, b)
					replace := hub.BackUp()
					if how == "re-created" {
						replace = hub.Export()
					}
					for range 1 + strings.Count(how, "twice") {
						time.Sleep(5 * time.Second)
						replace()
						testnet.ResetChannels(hub.Node, a.Node)
						if name != "stopped child" {
							testnet.ResetChannels(hub.Node, b.Node)
						}
					}
					time.Sleep(3 * time.Second)
					hub.publish("N/A", twenty...)
					own := a.timeUntil("LQ", len(twenty))
					a.publish("N/HUB", twenty...)
					received := hub.timeUntil("LQ", len(twenty))
					mayWait := how == "re-created" && slices.Contains(undecidable, name)
					if own+received > 2*time.Second && !mayWait || own+received > pastTheHold {
						t.Errorf("the hub's publications took %v, and those for it %v", own, received)
					}
					a.expect("LQ", twenty...)
					hub.expect("LQ", twenty...)
					hub.expect("DLQ")
				})
			})
		}
	}
}

// B joins after the backup, and its channels are reset a minute after A's.
func TestHubRestoredFromBeforeAJoinKeepsTheBacklog(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b := start(t, "HUB"), start(t, "A"), start(t, "B")
		connect(hub, a)
		connect(hub, b)
		a.join(hub)
		hub.subscribe("LQ", "N/B")
		restore := hub.BackUp()
		b.join(hub)
		listen(b)
		hub.Stop()
		b.stopChannel("B.HUB")
		a.publish("N/B", twenty...)
		restore()
		testnet.ResetChannels(hub.Node, a.Node)
		time.Sleep(time.Minute)
		testnet.ResetChannels(hub.Node, b.Node)
		b.expect("LQ", twenty...)
		hub.expect("LQ", twenty...)
	})
}

func TestUnwantedNonpersistentPublicationsLeaveNoDeadLetters(t *testing.T) {
	eachReplacement(t, func(t *testing.T, prepare func(node) func() func()) {
		hub, a, b := star(t)
		bystanders["one-way"](t, hub, b)
		prepare(hub)()()
		testnet.ResetChannels(hub.Node, a.Node)
		testnet.ResetChannels(hub.Node, b.Node)
		time.Sleep(time.Second)
		hub.publishMany("nobody", 20, mq.NonPersistent)
		a.subscribe("LQ", "N/A")
		brief := hub.mqsub("brief", 0)
		time.Sleep(time.Second)
		a.publishMany("brief", 20, mq.NonPersistent)
		must(t, brief.Close(t.Context()))
		time.Sleep(pastTheHold)
		hub.WaitDepth(pubs, 0)
		hub.expect("DLQ")
	})
}

func TestRestoreKeepsHighPublicationsAtACleanStop(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, _ := star(t)
		listen(a)
		hub.MQSC("ALTER QLOCAL(A) NPMCLASS(HIGH)")
		a.Stop()
		hub.BackUp()()
		hub.publishMany("N/A", len(twenty), mq.NonPersistent)
		hub.Restart()
		hub.WaitTop("awaits A")
		hub.wantNoFinding("RESET QMGR") // it would remove A
		a.Start()
		a.expect("LQ", twenty...)
	})
}

func TestRecreatedMemberDoesNotWaitForAStoppedOne(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, _, a, b := cluster(t, "CLROUTE(DIRECT)")
		a.MQSC("DEFINE QLOCAL(XQ1) USAGE(XMITQ)\nDEFINE CHANNEL(PAY) CHLTYPE(SVR) XMITQ(XQ1)")
		listen(a)
		recreate := a.Export()
		time.Sleep(5 * time.Second)
		b.Stop()
		a.Stop()
		f1.publish("N/A", twenty...)
		recreate()
		if took := a.timeUntil("LQ", len(twenty)); took > 70*time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

func TestMovedMemberDoesNotWaitForAStoppedOne(t *testing.T) {
	t.Parallel()
	for _, route := range []string{"CLROUTE(DIRECT)", topicHost} {
		for _, moved := range []string{"F1", "A"} {
			t.Run(route+" "+moved, func(t *testing.T) {
				testnet.Simulate(t, func(t *testing.T) {
					f1, f2, a, b := cluster(t, route)
					listen(f2)
					time.Sleep(5 * time.Second)
					b.Stop()
					map[string]node{"F1": f1, "A": a}[moved].Rehost()
					a.publish("N/F2", twenty...)
					f2.expectWithin(10*time.Second, "LQ", twenty...)
				})
			})
		}
	}
}

func TestInquiryThatComesBackIsDiscarded(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, child := pair(t)
		hub.MQSC("DEFINE QREMOTE(FAR) RQMNAME(FAR) XMITQ(QM2)")
		child.MQSC("ALTER QMGR DEFXMITQ(QM1)")
		hub.BackUpOnline()()
		testnet.ResetChannels(hub.Node, child.Node)
		hub.waitFinding("awaits FAR;")
		time.Sleep(20 * time.Second)
		if sent, err := strconv.Atoi(hub.Attr("DISPLAY CHSTATUS(QM1.QM2) MSGS", "MSGS")); err != nil || sent > 50 {
			t.Errorf("the hub has sent %d messages (%v)", sent, err)
		}
		hub.expect("DLQ")
	})
}

// B's transmission queue leads to a gateway, but B's own publication shows that it exists.
func TestRecreatedHubAwaitsAChildBehindAGateway(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, gateway, b := start(t, "HUB"), start(t, "GW"), start(t, "B")
		connect(gateway, b)
		connect(hub, gateway)
		hub.MQSC("DEFINE QLOCAL(B) LIKE(GW)\nALTER CHANNEL(HUB.GW) CHLTYPE(SDR) XMITQ(B)\nDELETE QLOCAL(GW)")
		b.MQSC("DEFINE QREMOTE(HUB) RQMNAME(HUB) XMITQ(GW)")
		b.join(hub)
		listen(hub, b)
		time.Sleep(5 * time.Second)
		gateway.stopChannel("GW.B")
		hub.Export()()
		testnet.ResetChannels(hub.Node, gateway.Node)
		b.publish("N/HUB", twenty...)
		time.Sleep(10 * time.Second)
		hub.publish("N/B", twenty...)
		gateway.MQSC("START CHANNEL(GW.B)")
		hub.expect("LQ", twenty...)
		b.expect("LQ", twenty...)
	})
}

func TestMoveDoesNotWaitForANeighborsRetryInterval(t *testing.T) {
	t.Parallel()
	for name, build := range map[string]func(*testing.T) (moved, neighbor node, channel string){
		"child": func(t *testing.T) (node, node, string) {
			parent, child := pair(t)
			child.MQSC("ALTER CHANNEL(QM2.QM1) CHLTYPE(SDR) SHORTTMR(60)")
			return parent, child, "QM2.QM1"
		},
		"cluster member": func(t *testing.T) (node, node, string) {
			host, member := start(t, "F1"), start(t, "A")
			host.MQSC("ALTER QMGR REPOS(C)\nDEFINE CHANNEL(C.F1) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%s')", host.ConnName())
			host.MQSC(clusterTopic, topicHost)
			member.joinCluster(host)
			return host, member, "C.F1"
		},
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				moved, neighbor, channel := build(t)
				listen(moved, neighbor)
				time.Sleep(5 * time.Second)
				moved.Stop()
				neighbor.publish("N/"+moved.Name, "waits")
				time.Sleep(5 * time.Second)
				neighbor.WaitFor("DISPLAY CHSTATUS("+channel+")", "STATUS(RETRYING)")
				moved.Rehost()
				moved.publish("N/"+neighbor.Name, twenty...)
				neighbor.expectWithin(2*time.Second, "LQ", twenty...)
				moved.expect("LQ", "waits")
			})
		})
	}
}
