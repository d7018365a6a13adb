package distpub_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const topicHost = "CLROUTE(TOPICHOST)"

var twenty = slices.Repeat([]string{"x"}, 20)

// hostedCluster is cluster with F1 as the topic host, and subscription LQ on B.
func hostedCluster(t *testing.T) (f1, f2, a, b node) {
	f1, f2, a, b = cluster(t, topicHost)
	b.subscribe("LQ", "N/1")
	f1.waitProxies("N/1")
	settle(f1, f2, a, b)
	return f1, f2, a, b
}

func (n node) stopChannel(name string) {
	n.MQSC("STOP CHANNEL(%s)", name)
	n.WaitFor("DISPLAY CHSTATUS("+name+")", "STATUS(STOPPED)")
}

func TestNewTopicHostServesAMemberThatIsDown(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		_, f2, a, b := hostedCluster(t)
		b.Stop()
		f2.MQSC(clusterTopic, topicHost)
		a.WaitFor("DISPLAY TCLUSTER(N)", "CLUSQMGR(F2)")
		a.publish("N/1", twenty...)
		f2.WaitLog("AMQ5827I", "sent to B")
		f2.Restart()
		f2.publish("N/1", "x")
		b.Start()
		b.expect("LQ", append(twenty, "x")...)
	})
}

func TestTopicHostRemembersWhoHasNoSubscription(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, f2, a, b := hostedCluster(t)
		f2.MQSC("ALTER QMGR PSMODE(DISABLED)")
		a.Stop()
		f1.Restart()
		wantReason(t, f1.tryPublish("N/2", persistent("x"), mqi.MQPMO_WARN_IF_NO_SUBS_MATCHED), mqi.MQRC_NO_SUBS_MATCHED)
		f1.publish("N/1", "x")
		b.expect("LQ", "x")
	})
}

func TestNothingIsRoutedThroughADisabledTopicHost(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		_, f2, a, b := hostedCluster(t)
		b.Stop()
		getDisabled.inject(f2, pubs)
		f2.MQSC("ALTER CHANNEL(C.F2) CHLTYPE(CLUSRCVR) CLWLRANK(9)\n"+clusterTopic, topicHost+" PUB(DISABLED)")
		a.WaitFor("DISPLAY TCLUSTER(N)", "CLUSQMGR(F2)")
		a.publish("N/1", twenty...)
		b.Start()
		b.expect("LQ", twenty...)
	})
}

func TestFormerTopicHostPassesOnWhatWasOnItsWay(t *testing.T) {
	t.Parallel()
	for _, change := range []string{"moved", "deleted"} {
		t.Run(change, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				f1, f2, a, b := hostedCluster(t)
				a.stopChannel("C.F1")
				if a.publish("N/1", twenty...); change == "moved" {
					f2.MQSC(clusterTopic, topicHost)
				}
				f1.MQSC("DELETE TOPIC(N)")
				f1.waitProxies()
				a.MQSC("START CHANNEL(C.F1)")
				b.expect("LQ", twenty...)
			})
		})
	}
}

func TestMovedTopicSurvivesAtAMemberThatHearsOnlyOfTheDeletion(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, f2, a, b := hostedCluster(t)
		b.MQSC(clusterTopic, topicHost)
		f1.WaitFor("DISPLAY TCLUSTER(N)", "CLUSQMGR(B)")
		f1.MQSC("DELETE TOPIC(N)")
		f1.waitProxies()
		settle(f1, f2, a, b)
		f1.stopChannel("C.A")
		f2.stopChannel("C.A")
		f2.MQSC(clusterTopic, topicHost)
		b.WaitFor("DISPLAY TCLUSTER(N)", "CLUSQMGR(F2)")
		b.stopChannel("C.A")
		b.MQSC("DELETE TOPIC(N)\nDEFINE QLOCAL(LATER) CLUSTER(C)\nSTART CHANNEL(C.A)")
		a.WaitFor("DISPLAY QCLUSTER(LATER)", "TYPE(QCLUSTER)")
		a.publish("N/1", twenty...)
		b.expect("LQ", twenty...)
	})
}

func TestRelationsSurviveTheRepairOfTheStateQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		for _, pair := range [][2]node{{parent, child}, {child, parent}} {
			repaired, absent := pair[0], pair[1]
			absent.subscribe("LQ", absent.Name)
			repaired.waitProxies(absent.Name)
			absent.Stop()
			repaired.WaitFor("DELETE QLOCAL("+state+") PURGE", "AMQ8007")
			repaired.Restart()
			repaired.publish(absent.Name, "before")
			repaired.MQSC("DEFINE QLOCAL(%s) REPLACE\nALTER QMGR PSMODE(ENABLED)", state)
			repaired.WaitLog("AMQ5820W", absent.Name)
			repaired.publish(absent.Name, "after")
			absent.Start()
			absent.expect("LQ", "before", "after")
		}
	})
}

func TestPublicationsOnTheirWayFollowAChildThatMoves(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		qm := chain(t, 3)
		connect(qm[0], qm[2])
		verifyFlow(qm[0], qm[2])
		settle(qm...)
		getDisabled.inject(qm[1], pubs)
		qm[0].publish("N/verify", "1", "2")
		qm[2].join(qm[0])
		qm[1].WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) WHERE(DESTQMGR EQ QM3)", "not found")
		getDisabled.repair(qm[1], pubs)
		qm[2].expect("VERIFY", "1", "2")
	})
}

func TestPublicationForAMovedChildWaitsForItsOldRoute(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		qm := chain(t, 3)
		connect(qm[0], qm[2])
		verifyFlow(qm[0], qm[2])
		settle(qm...)
		getDisabled.inject(qm[1], pubs)
		qm[0].publish("N/verify", "1")
		qm[2].join(qm[0])
		qm[1].WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) WHERE(DESTQMGR EQ QM3)", "not found")
		qm[1].MQSC("ALTER QMGR DEADQ(' ')")
		putDisabled.inject(qm[1], "QM3")
		getDisabled.repair(qm[1], pubs)
		qm[1].waitBackouts(pubs, 1)
		putDisabled.repair(qm[1], "QM3")
		qm[2].expect("VERIFY", "1")
	})
}

func TestPublicationOverAnEndedRelationIsDeadLettered(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, f2, a, b := hostedCluster(t)
		child := start(t, "CHILD")
		connect(f1, child)
		child.join(f1)
		verifyFlow(f1, child)
		settle(f1, f2, a, b, child)
		child.stopChannel("CHILD.F1")
		child.MQSC("ALTER QMGR PARENT(' ')")
		child.WaitFor("DISPLAY QLOCAL(F1) WHERE(CURDEPTH GT 0)", "QUEUE(F1)") // the request to leave
		f1.publish("N/verify", "in time")
		child.expect("VERIFY", "in time")
		other := start(t, "OTHER")
		connect(f1, other)
		other.join(f1) // which starts a later epoch
		f1.publish("N/verify", "late")
		child.expectDeadLetter(pubs, mqi.MQRC_NO_SUBSCRIPTION)
		child.WaitLog("AMQ5882E", "after the relation ended")
		topic, err := f1.Connect().OpenTopic(t.Context(), "N/verify")
		if err == nil {
			err = topic.Publish(t.Context(), mq.NewText("nonpersistent"), mq.PubOptions{})
		}
		if err != nil {
			t.Fatal(err)
		}
		child.expectDeadLetter(pubs, mqi.MQRC_NO_SUBSCRIPTION)
	})
}

func TestOtherTopicsPassABlockedSubscriber(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := blockedSubscriber(t, "ALTER QMGR DEADQ(' ')")
		child.subscribe("OTHER", "other")
		parent.waitProxies("N/verify", "other")
		for i, text := range []string{"1", "2", "3"} {
			parent.publish("N/verify", text)
			parent.publish("other", text)
			child.expect("OTHER", text)
			child.waitBackouts(pubs, int32(i+1))
		}
		putDisabled.repair(child, "VERIFY")
		parent.publish("N/verify", "4")
		child.expect("VERIFY", "blocked", "1", "2", "3", "4")
	})
}

func TestOtherTopicsPassPublicationsThatAwaitTheBackoutThreshold(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := blockedSubscriber(t, "ALTER QLOCAL("+pubs+") BOTHRESH(9999)")
		child.subscribe("OTHER", "other")
		parent.waitProxies("N/verify", "other")
		parent.publish("N/verify", "1", "2", "3", "4", "5")
		parent.publish("other", "passes")
		child.expect("OTHER", "passes")
		putDisabled.repair(child, "VERIFY")
		child.expect("VERIFY", "blocked", "1", "2", "3", "4", "5")
	})
}

func TestForcedProxyReplacesThoseBelowIt(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		child.MQSC("DEFINE TOPIC(B) TOPICSTR('f/b') WILDCARD(BLOCK)")
		for name, topic := range map[string]string{"ONE": "f/1", "ANY": "f/+/2", "BLOCKED": "f/b/1", "BESIDE": "fx"} {
			child.subscribe(name, topic)
		}
		child.MQSC("DEFINE TOPIC(F) TOPICSTR('f') PROXYSUB(FORCE)")
		child.subscribe("TOP", "f")
		parent.waitProxies("f/#", "f/b/1", "fx")
		parent.publish("f", "x")
		child.expect("TOP", "x")
		child.MQSC("DELETE TOPIC(F)")
		parent.waitProxies("f", "f/+/2", "f/1", "f/b/1", "fx")
	})
}

func TestFormerTopicHostThatOptsOutDeadLetters(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, _, a, _ := hostedCluster(t)
		a.stopChannel("C.F1")
		a.publish("N/1", "x")
		f1.MQSC("ALTER TOPIC(N) CLUSTER(' ') PUBSCOPE(QMGR) SUBSCOPE(QMGR)")
		f1.waitProxies()
		a.MQSC("START CHANNEL(C.F1)")
		f1.expectDeadLetter(pubs, mqi.MQRC_PUBLICATION_FAILURE)
	})
}

func TestChildThatMovesBetweenMembersGetsEachPublicationOnce(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, f2, a, b := hostedCluster(t)
		child := start(t, "CHILD")
		connect(a, child)
		connect(b, child)
		child.join(a)
		child.subscribe("LQ", "N/1")
		f1.waitProxies("N/1", "N/1")
		getDisabled.inject(b, pubs)
		f2.publish("N/1", "late at the new parent")
		child.expect("LQ", "late at the new parent")
		getDisabled.inject(f1, pubs)
		f2.publish("N/1", "late at the host")
		child.join(b)
		f1.waitProxies("N/1")
		b.waitProxies("N/1")
		getDisabled.repair(f1, pubs)
		getDisabled.repair(b, pubs)
		settle(f1, f2, a, b, child)
		child.expect("LQ", "late at the host")
	})
}

func TestDeadLetteredRequestToJoinIsRepeated(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := start(t, "QM1"), start(t, "QM2")
		connect(parent, child)
		deleted.inject(parent, control)
		child.MQSC("ALTER QMGR PARENT(QM1)")
		parent.expectDeadLetter(control, mqi.MQRC_UNKNOWN_OBJECT_NAME)
		deleted.repair(parent, control)
		verifyFlow(parent, child)
	})
}

func TestDeadLetteredCopyOfAReceivedPublicationIsLogged(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		_, child := blockedSubscriber(t, "ALTER TOPIC(N) USEDLQ(YES)")
		child.expectDeadLetter("VERIFY", mqi.MQRC_PUT_INHIBITED)
		child.WaitLog("AMQ5882E", "N/verify", "VERIFY", "2051")
	})
}

func TestLongBacklogOfOneTopicIsPassedAndKeepsItsOrder(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := blockedSubscriber(t, "ALTER QMGR DEADQ(' ')\nALTER QLOCAL(VERIFY) MAXDEPTH(99999)")
		child.subscribe("OTHER", "other")
		parent.waitProxies("N/verify", "other")
		parent.MQSC("DEFINE TOPIC(V) TOPICSTR('N/verify')\nDEFINE QALIAS(V) TARGTYPE(TOPIC) TARGET(V)")
		texts := []string{"blocked"}
		for i := range testnet.Rounds(t, 300, 19_000) {
			texts = append(texts, strconv.Itoa(i))
		}
		for chunk := range slices.Chunk(texts[1:], 1000) {
			parent.Put("V", chunk...)
		}
		parent.publish("other", "passes")
		child.expect("OTHER", "passes")
		putDisabled.repair(child, "VERIFY")
		child.expect("VERIFY", texts...)
	})
}

// The advice for a damaged queue is to delete it, which would lose the intact publications.
func TestDamagedPublicationIsNotTakenForADamagedQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		verifyFlow(parent, child)
		getDisabled.inject(child, pubs)
		parent.publish("N/verify", "to be damaged", "one", "two")
		child.WaitDepth(pubs, 3)
		child.Stop()
		name := filepath.Join(child.Dir(), "state.db")
		data, err := os.ReadFile(name)
		must(t, err)
		must(t, os.WriteFile(name, bytes.ReplaceAll(data, []byte("to be damaged"), []byte("To be damaged")), 0o600))
		child.Start()
		getDisabled.repair(child, pubs)
		child.expect("VERIFY", "one", "two")
		if child.WaitLog("AMQ7472E", pubs); strings.Contains(child.Log(), "Delete "+pubs) {
			t.Error("the log advises deleting the queue")
		}
	})
}
