package distpub_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	clusterXmitQ = "SYSTEM.CLUSTER.TRANSMIT.QUEUE"
	clusterTopic = "DEFINE TOPIC(N) TOPICSTR('N') CLUSTER(C) %s"
)

func (n node) joinCluster(repository node) {
	n.MQSC(`DEFINE CHANNEL(C.%s) CHLTYPE(CLUSRCVR) CONNAME('%s') CLUSTER(C) SHORTTMR(1) SHORTRTY(999)
DEFINE CHANNEL(C.%s) CHLTYPE(CLUSSDR) CONNAME('%s') CLUSTER(C) SHORTTMR(1)`, n.Name, n.ConnName(), repository.Name, repository.ConnName())
}

// cluster starts full repositories F1 and F2 and members A and B. F1 defines the topic N with the given attributes.
func cluster(t *testing.T, attrs string) (f1, f2, a, b node) {
	f1, f2, a, b = start(t, "F1"), start(t, "F2"), start(t, "A"), start(t, "B")
	f1.MQSC("ALTER QMGR REPOS(C)\n"+clusterTopic, attrs)
	f2.MQSC("ALTER QMGR REPOS(C)")
	f1.joinCluster(f2)
	f2.joinCluster(f1)
	a.joinCluster(f1)
	b.joinCluster(f2)
	for _, n := range []node{f1, f2, a, b} {
		n.WaitFor("DISPLAY CLUSQMGR(*)", "CLUSQMGR(F1)", "CLUSQMGR(F2)", "CLUSQMGR(A)", "CLUSQMGR(B)")
		n.WaitFor("DISPLAY TPSTATUS('N') CLUSTER", "CLUSTER(C)")
	}
	settle(f1, f2, a, b)
	return f1, f2, a, b
}

func TestDirectRoutingSendsOneCopyWithoutTheDefiningMember(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, _, a, b := cluster(t, "CLROUTE(DIRECT)")
		b.subscribe("OTHER", "other")
		b.subscribe("ALL", "#")
		b.MQSC("DEFINE QLOCAL(BYNAME)\nDEFINE SUB(BYNAME) TOPICOBJ(N) TOPICSTR('1') DEST(BYNAME)")
		a.waitProxies("#", "N/1")
		f1.Stop()
		a.Restart()
		getDisabled.inject(b, pubs)
		a.publish("other", "not clustered")
		a.publish("N/1", "1", "2")
		b.WaitDepth(pubs, 2)
		getDisabled.repair(b, pubs)
		b.expect("ALL", "1", "2")
		b.expect("BYNAME", "1", "2")
	})
}

func TestTopicHostRelaysPublications(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, f2, a, b := cluster(t, "CLROUTE(TOPICHOST)")
		a.subscribe("LQ", "N/1")
		b.subscribe("LQ", "N/1")
		f1.waitProxies("N/1", "N/1")
		settle(f1, f2, a, b)
		for _, n := range []node{f2, a, b} {
			n.waitProxies()
		}
		f1.Stop()
		a.publish("N/1", "x")
		a.expect("LQ", "x")
		b.expect("LQ")
		f1.Start()
		settle(f1, f2, a, b)
		b.expect("LQ", "x")
		a.expect("LQ")
	})
}

func TestSecondTopicHostTakesOver(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, f2, a, b := cluster(t, "CLROUTE(TOPICHOST)")
		b.subscribe("LQ", "N/1")
		f2.MQSC(clusterTopic, "CLROUTE(TOPICHOST)")
		f2.waitProxies("N/1")
		settle(f1, f2, a, b)
		f1.Stop()
		a.MQSC(refresh) // traffic, so that the channel notices
		a.WaitFor("DISPLAY CHSTATUS(C.F1)", "STATUS(RETRYING)")
		a.publish("N/1", "1", "2", "3", "4")
		b.expect("LQ", "1", "2", "3", "4")
	})
}

func TestDeliveryRulesApplyToTheClusterTransmissionQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, _, a, b := cluster(t, "PMSGDLV(ALL) USEDLQ(NO)")
		verifyFlow(a, b)
		putDisabled.inject(a, clusterXmitQ)
		wantReason(t, a.tryPublish("N/verify", persistent("x"), 0), 2502)
		putDisabled.repair(a, clusterXmitQ)
		f1.MQSC("ALTER TOPIC(N) USEDLQ(YES)")
		a.WaitFor("DISPLAY TPSTATUS('N') USEDLQ", "USEDLQ(YES)")
		putDisabled.inject(a, clusterXmitQ)
		a.publish("N/verify", "x")
		a.expectDeadLetter(pubs, 2051)
	})
}

func TestDeadLetteredProxyRequestReachesTheMembersAfterTheRepair(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, f2, a, b := cluster(t, "")
		a.MQSC("ALTER QMGR PSRTYCNT(2)")
		putDisabled.inject(a, clusterXmitQ)
		a.subscribe("LQ", "N/1")
		a.expectDeadLetter(fanreq, 2051)
		a.WaitLog("AMQ5882E", "resynchronized")
		for _, n := range []node{f1, f2, b} {
			n.waitProxies()
		}
		putDisabled.repair(a, clusterXmitQ)
		for _, n := range []node{f1, f2, b} {
			n.waitProxies("N/1")
		}
	})
}

func TestTopicHostDeadLettersWhatItCannotRelay(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, _, a, b := cluster(t, "CLROUTE(TOPICHOST) PMSGDLV(ALL) USEDLQ(NO)")
		b.subscribe("LQ", "N/1")
		f1.waitProxies("N/1")
		f1.MQSC("ALTER QMGR PSRTYCNT(2)")
		full.inject(f1, clusterXmitQ)
		a.publish("N/1", "x")
		f1.expectDeadLetter(pubs, 2053)
		f1.WaitLog("AMQ5882E", "after 2 backouts", "N/1")
	})
}

func TestLocalTopicOverridesTheClusteredOne(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, _, a, b := cluster(t, "PUB(DISABLED)")
		wantReason(t, a.tryPublish("N/1", mq.NewText("x"), 0), 2051)
		a.MQSC("DEFINE TOPIC(N) TOPICSTR('N')")
		verifyFlow(a, b)
		a.MQSC("DELETE TOPIC(N)")
		a.WaitFor("DISPLAY TPSTATUS('N') PUB", "PUB(DISABLED)")
		f1.MQSC("DELETE TOPIC(N)")
		a.waitProxies()
		a.publish("N/1", "local again")
	})
}

func TestRemovedMemberLosesItsProxies(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, _, a, b := cluster(t, "")
		verifyFlow(a, b)
		b.Stop()
		f1.MQSC("RESET CLUSTER(C) ACTION(FORCEREMOVE) QMNAME(B) QUEUES(YES)")
		a.waitProxies()
	})
}

func TestHierarchyBelowAClusterMember(t *testing.T) {
	t.Parallel()
	for _, route := range []string{"CLROUTE(DIRECT)", "CLROUTE(TOPICHOST)"} {
		t.Run(route, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				f1, f2, a, b := cluster(t, route)
				child := start(t, "CHILD")
				connect(a, child)
				child.join(a)
				child.subscribe("LQ", "N/#")
				b.subscribe("LQ", "N/#")
				f1.waitProxies("N/#", "N/#")
				child.waitProxies("N/#")
				settle(f1, f2, a, b, child)
				for _, publisher := range []node{child, b} {
					publisher.publish("N/1", publisher.Name)
					settle(f1, f2, a, b, child)
					child.expect("LQ", publisher.Name)
					b.expect("LQ", publisher.Name)
				}
			})
		})
	}
}

func TestHierarchyOverClusterChannels(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, f2, a, b := cluster(t, "")
		b.join(a)
		b.subscribe("LQ", "other")
		a.waitProxies("other")
		settle(f1, f2, a, b)
		a.publish("other", "x")
		b.expect("LQ", "x")
	})
}
