package distpub_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	missed  = "AMQ5838W"
	doubled = "AMQ5839W"

	pastTheFinding = time.Hour + time.Minute
)

func (n node) top() string { return string(n.Request(http.MethodGet, "/qmgrd/top")) }

var incidentID = regexp.MustCompile(`AMQ583[89]W`)

// reportsNothing gives each queue manager time to report an incident, and fails if one has.
func reportsNothing(nodes ...node) {
	time.Sleep(time.Minute)
	for _, n := range nodes {
		n.t.Helper()
		text := n.Log() + n.top()
		if at := incidentID.FindStringIndex(text); at != nil {
			n.t.Errorf("%s reports %s", n.Name, text[max(0, at[0]-300):min(len(text), at[1]+300)])
		}
	}
}

var reportedPeriod = regexp.MustCompile(`from (\S+Z) until (\S+Z)[^"]*\(AMQ583[89]W\)`)

// wantIncident checks that the log has one entry with a text, and top a finding whose period is about the given one.
// Then it waits for the end of that finding.
func (n node) wantIncident(id, text string, from, until time.Time) {
	n.t.Helper()
	n.WaitLog(id, text)
	time.Sleep(time.Minute)
	n.WaitTop(text, id)
	found := reportedPeriod.FindStringSubmatch(n.top())
	if found == nil || strings.Count(n.Log(), text) != 1 {
		n.t.Fatalf("top has no period, or the entry is repeated:\n%s\n%s", n.top(), n.Log())
	}
	for i, want := range []time.Time{from, until} {
		got, err := time.Parse(time.RFC3339, found[i+1])
		if err != nil || got.Sub(want).Abs() > 10*time.Second {
			n.t.Errorf("the period is %q, want %v to %v", found[1:], from, until)
		}
	}
	time.Sleep(pastTheFinding)
	if strings.Contains(n.top(), id) {
		n.t.Errorf("the finding does not end: %s", n.top())
	}
}

// forgetChild restores a hub whose backup has the child A, but neither the child B nor a route to it.
func forgetChild(t *testing.T) (hub, a, b node, defineRoute func()) {
	hub, a, b = start(t, "HUB"), start(t, "A"), start(t, "B")
	connect(hub, a)
	a.join(hub)
	settle(hub, a)
	restore := hub.BackUpOnline()
	connect(hub, b)
	b.join(hub)
	listen(b)
	b.stopChannel("B.HUB")
	time.Sleep(time.Minute)
	restore()
	testnet.ResetChannels(a.Node, hub.Node)
	hub.WaitLog("AMQ5831I")
	return hub, a, b, func() {
		hub.MQSC("DEFINE CHANNEL(B.HUB) CHLTYPE(RCVR)\nDEFINE QLOCAL(B) USAGE(XMITQ)")
		hub.MQSC("DEFINE CHANNEL(HUB.B) CHLTYPE(SDR) XMITQ(B) CONNAME('%s')\nSTART CHANNEL(HUB.B)", b.ConnName())
	}
}

func TestRestoredHubReportsAForgottenChildWhenItCalls(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restart=", restarts), func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				hub, a, b, defineRoute := forgetChild(t)
				restored := time.Now()
				a.publish("N/B", "lost")
				if restarts {
					hub.Restart()
				}
				reportsNothing(hub)

				defineRoute()
				testnet.ResetChannels(b.Node, hub.Node)
				hub.waitProxies("N/B")
				hub.wantIncident(missed, "B is a neighbor that was missing from the restored", restored, time.Now())
				a.publish("N/B", "x")
				b.expect("LQ", "x")
				reportsNothing(a, b)
			})
		})
	}
}

func TestForgottenChildIsReportedUntilItSubscribesOrIsRemoved(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub := start(t, "HUB")
		created := time.Now()
		hub.MQSC("DEFINE QLOCAL(B) USAGE(XMITQ)")
		hub.publish("N/B", "lost")
		join := `QPS1{"from":"B","self":2,"to":1,"relation":{"kind":"join","epoch":5,"since":5,"qmid":"B","level":2,"resumed":true}}`
		hub.PutMessage(control, &mq.Message{Body: []byte(join + "\n")})
		time.Sleep(pastTheFinding)
		hub.WaitTop("B is a neighbor", "until its subscriptions arrive")
		hub.MQSC("RESET QMGR TYPE(PUBSUB) CHILD(B)")
		hub.wantIncident(missed, "B is a neighbor", created, time.Now())
	})
}

func TestForgottenChildThatOnlyPublishesIsReported(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, b := start(t, "HUB"), start(t, "B")
		connect(hub, b)
		listen(hub)
		restore := hub.BackUp()
		b.join(hub)
		settle(hub, b)
		b.stopChannel("B.HUB")
		restore()
		hub.publish("N/B", "lost")
		hub.stopChannel("HUB.B") // so B is not asked, and sends no control message
		b.publish("N/HUB", "x")
		b.MQSC("RESET CHANNEL(B.HUB)\nSTART CHANNEL(B.HUB)")
		hub.WaitLog(missed, "B is a neighbor")
	})
}

func TestRecreatedHubReportsEachChildIfItHasPublished(t *testing.T) {
	for _, row := range []struct {
		name     string
		before   func(hub node)
		reported bool
	}{
		{"it has published", func(hub node) { hub.publish("N/B", "lost") }, true},
		{"it has published and restarted", func(hub node) { hub.publish("N/B", "lost"); hub.Restart() }, true},
		{"it has not published", func(node) {}, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				hub, a, b := star(t)
				listen(a, b)
				a.stopChannel("A.HUB")
				b.stopChannel("B.HUB")
				time.Sleep(time.Minute)
				hub.Export()()
				created := time.Now()
				row.before(hub)
				time.Sleep(time.Minute)
				for _, child := range []node{a, b} {
					testnet.ResetChannels(child.Node, hub.Node)
					hub.WaitLog("AMQ5830W")
					if child == a {
						hub.Restart() // during the hold, which stores whether something was published
					}
				}
				hub.WaitLog("AMQ5831I")
				if !row.reported {
					reportsNothing(hub, a, b)
					return
				}
				hub.WaitLog(missed, "A is a neighbor")
				hub.wantIncident(missed, "B is a neighbor that was missing from the restored", created, time.Now())
			})
		})
	}
}

func TestHoldSparesAForgottenChildOnlyPersistentPublications(t *testing.T) {
	for _, persistence := range []mq.Persistence{mq.Persistent, mq.NonPersistent} {
		t.Run(fmt.Sprint(persistence), func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				hub, a, b := start(t, "HUB"), start(t, "A"), start(t, "B")
				connect(hub, a)
				connect(hub, b)
				a.join(hub)
				settle(hub, a)
				restore := hub.BackUpOnline()
				b.join(hub)
				listen(b)
				b.stopChannel("B.HUB")
				restore()
				m := mq.NewText("x")
				m.Persistence = persistence
				must(t, hub.tryPublish("N/B", m, 0))
				testnet.ResetChannels(a.Node, hub.Node)
				testnet.ResetChannels(b.Node, hub.Node)
				hub.WaitLog("AMQ5831I")
				if persistence == mq.NonPersistent {
					hub.WaitLog(missed, "B is a neighbor")
					return
				}
				b.expect("LQ", "x")
				reportsNothing(hub, a, b)
			})
		})
	}
}

func TestRestoredFormerChildIsNoForgottenNeighbor(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b := star(t)
		restore := b.BackUp()
		b.MQSC("ALTER QMGR PARENT(' ')")
		hub.WaitLog("child B has left")
		hub.Rehost()
		hub.WaitLog("AMQ5831I")
		restore()
		testnet.ResetChannels(b.Node, hub.Node)
		hub.waitStatus("CHILD", "B", "ACTIVE")
		reportsNothing(hub, a, b)
	})
}

func TestOrdinaryChangesReportNothing(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, a, b := star(t)
		listen(hub, b)
		hub.Restart()
		converse(hub, b)
		hub.Rehost()
		hub.WaitLog("AMQ5831I")
		converse(hub, b)

		c := start(t, "C")
		c.publish("N/B", "before its first join")
		connect(hub, c)
		c.join(hub)
		connect(a, b)
		b.join(a)
		converse(hub, b)
		reportsNothing(hub, a, b, c)
	})
}

func TestExportWarnsOfNeighbors(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, _, a, _ := cluster(t, "CLROUTE(DIRECT)")
		leaf := start(t, "LEAF")
		warning := func(n node, query string) []string {
			script := string(n.Request(http.MethodGet, "/qmgrd/export"+query))
			return regexp.MustCompile(`(?m)^\* (Warning|Neighbor: .*)`).FindAllString(script, -1)
		}
		alone := warning(leaf, "")
		connect(a, leaf)
		leaf.join(a)
		got := [][]string{alone, warning(leaf, ""), warning(a, ""), warning(f1, "?type=queue")}
		want := [][]string{nil, {"* Warning", "* Neighbor: A"}, {"* Warning", "* Neighbor: LEAF", "* Neighbor: the members of cluster C"}, nil}
		if !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestRestoredMemberReportsATopicThatWasClusteredSinceItsBackup(t *testing.T) {
	testtier.Long(t)
	manyTopics := make([]string, 1001)
	for i := range manyTopics {
		manyTopics[i] = fmt.Sprint("local/", i)
	}
	manyTopics[1000] = "P/1"
	for _, row := range []struct {
		name     string
		topics   []string
		reported bool
	}{
		{"below it", []string{"P/1", "P/2"}, true},
		{"on more topics than it can note", manyTopics, true},
		{"elsewhere", []string{"Prices", "N/1", "LATER/1"}, false},
	} {
		for _, others := range []string{"CLUSTER(C)", "CLUSTER(' ')"} { // whether the backup has a clustered topic
			t.Run(row.name+" "+others, func(t *testing.T) {
				testnet.Simulate(t, func(t *testing.T) {
					f1, f2, a, b := cluster(t, "CLROUTE(DIRECT)")
					f1.MQSC("ALTER TOPIC(N) %s", others)
					time.Sleep(time.Minute)
					a.MQSC("STOP CHANNEL(C.A) MODE(FORCE)")
					restore := a.BackUp()
					a.MQSC("START CHANNEL(C.A)")
					f1.MQSC("DEFINE TOPIC(P) TOPICSTR('P') CLUSTER(C)")
					b.subscribe("LQ", "P/#")
					a.waitProxies("P/#")
					restore()
					time.Sleep(time.Minute)
					published := time.Now()
					c := a.Connect()
					for _, topic := range row.topics {
						must(t, c.Publish(t.Context(), topic, mq.NewText("lost"), mq.PubOptions{}))
					}
					c.Close()
					time.Sleep(time.Minute)
					a.MQSC("START CHANNEL(C.A)")
					a.waitProxies("P/#")
					if row.reported {
						a.wantIncident(missed, "that topic P is clustered. The other members of cluster C", published, published)
						return
					}
					time.Sleep(time.Minute)
					f1.MQSC("DEFINE TOPIC(LATER) TOPICSTR('LATER') CLUSTER(C)") // it was local when A published
					a.WaitFor("DISPLAY TCLUSTER(*)", "TOPIC(LATER)")
					reportsNothing(f1, f2, a, b)
				})
			})
		}
	}
}

func TestSiblingsThatShareAClusteredTopicReportTwoRoutes(t *testing.T) {
	for _, route := range []string{"CLROUTE(DIRECT)", topicHost} {
		t.Run(route, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				f1, f2, a, b := cluster(t, route)
				hub := start(t, "HUB")
				connect(hub, b)
				b.join(hub)
				listen(b)
				publishTwice := func(n node) { // the same MsgId is no sign of a second route
					for range 2 {
						m := persistent("x")
						m.MsgID[0] = 1
						must(t, n.tryPublish("N/B", m, mqi.MQPMO_NO_SYNCPOINT))
						time.Sleep(time.Second)
					}
				}
				publishTwice(a)
				publishTwice(hub)
				b.expect("LQ", "x", "x", "x", "x")
				reportsNothing(f1, f2, a, b, hub)

				connect(hub, a)
				a.join(hub)
				time.Sleep(time.Minute)
				first := time.Now()
				a.publish("N/B", "1")
				b.expect("LQ", "1", "1")
				time.Sleep(time.Minute)
				a.publish("N/B", "2")
				b.wantIncident(doubled, "from HUB in the hierarchy, and through cluster C", first, time.Now())
			})
		})
	}
}

func TestPublicationWithheldFromANewParentIsAFinding(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, leaf := pair(t)
		hub, former := start(t, "HUB"), start(t, "FORMER")
		connect(hub, top)
		connect(hub, former)
		verifyFlow(leaf, top)
		top.stopChannel("QM1.QM2")
		hub.subscribe("LQ", "N/verify")
		hub.join(former)
		hub.MQSC("ALTER QMGR PARENT(' ')")
		former.WaitLog("child HUB has left")
		top.join(hub)
		top.waitProxies("N/verify")
		leaf.publish("N/verify", "x")
		top.WaitTop("Publications missed", "on either side of the relation to HUB", "AMQ5835W")
	})
}

// moveToUnknownMember has NEW publish while its topic host receives nothing. Then the host's child moves to NEW. Both that child and
// another member subscribe.
func moveToUnknownMember(t *testing.T) (hub, leaf, other node, published time.Time) {
	hub, f2, other, _ := cluster(t, topicHost)
	leaf, member := start(t, "LEAF"), start(t, "NEW")
	connect(hub, leaf)
	connect(member, leaf)
	leaf.join(hub)
	leaf.subscribe("LQ", "N/1")
	other.subscribe("LQ", "N/1")
	time.Sleep(time.Minute)
	hub.MQSC("STOP CHANNEL(C.F1) MODE(FORCE)")
	member.joinCluster(f2)
	member.WaitFor("DISPLAY TPSTATUS('N') CLUSTER", "CLUSTER(C)")
	published = time.Now()
	must(t, member.tryPublish("N/1", mq.NewText("nonpersistent"), 0))
	member.publish("N/1", "persistent")
	time.Sleep(time.Minute)
	leaf.join(member)
	time.Sleep(time.Minute)
	return hub, leaf, other, published
}

func TestRetriedDeadLetterReachesAChildThatMovedToAnUnknownMember(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		hub, leaf, other, published := moveToUnknownMember(t)
		hub.MQSC("START CHANNEL(C.F1)")
		other.expect("LQ", "nonpersistent", "persistent")
		hub.WaitLog("AMQ5882E", "A retry reaches that child")
		hub.wantIncident(missed, "member NEW was unknown here when a parent changed", published, published)
		leaf.expect("LQ")

		for _, text := range []string{"nonpersistent", "persistent"} {
			retry := persistent("")
			retry.Body, retry.Format = hub.expectDeadLetter(pubs, mqi.MQRC_NO_SUBSCRIPTION), ""
			hub.PutMessage(pubs, retry)
			leaf.expect("LQ", text)
			other.expect("LQ", text)
		}
		time.Sleep(time.Minute)
		hub.expect("DLQ")
	})
}

func TestUnusableDeadLetterQueueDoesNotHoldUpAnUnknownMember(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		hub, _, other, _ := moveToUnknownMember(t)
		hub.MQSC("ALTER QLOCAL(DLQ) PUT(DISABLED)\nALTER QLOCAL(SYSTEM.DEAD.LETTER.QUEUE) PUT(DISABLED)\nSTART CHANNEL(C.F1)")
		other.expect("LQ", "nonpersistent", "persistent")
		hub.WaitLog(missed)
		hub.WaitLog("AMQ5883E", "no copy of message")
		hub.WaitDepth(pubs, 0)
	})
}

// Without its state queue the host begins an epoch, although no parent has changed.
func TestLostStateCastsNoDoubtOnAKnownMember(t *testing.T) {
	for name, restart := range map[string]func(node){
		"restarted": func(n node) { n.Restart() },
		"restored":  func(n node) { n.BackUp()() },
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				host, _, a, b := hostedCluster(t)
				host.MQSC("ALTER QLOCAL(%s) GET(DISABLED)", pubs)
				a.publish("N/1", "x")
				host.WaitDepth(pubs, 1)
				host.MQSC("DELETE QLOCAL(SYSTEM.HIERARCHY.STATE) PURGE")
				restart(host)
				host.MQSC("DEFINE QLOCAL(SYSTEM.HIERARCHY.STATE) DEFPSIST(YES)\nALTER QMGR PSMODE(ENABLED)\nALTER QLOCAL(%s) GET(ENABLED)", pubs)
				b.expect("LQ", "x")
				time.Sleep(time.Second)
				host.expect("DLQ")
				reportsNothing(host)
			})
		})
	}
}
