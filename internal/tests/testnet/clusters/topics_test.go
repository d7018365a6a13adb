package clusters_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestConflictingTopicRoutingIsRefusedOrInvalid(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.f1.MQSC("DEFINE TOPIC(NEWS) TOPICSTR('news/world') CLUSTER(C)")
		c.b.WaitFor("DISPLAY TCLUSTER(NEWS)", "TYPE(CLUSTER)", "CLUSQMGR(F1)", "CLSTATE(ACTIVE)", "TOPICSTR(news/world)")
		for _, topic := range []string{"news", "news/world", "news/world/asia"} {
			wantRefused(t, c.b, "DEFINE TOPIC(NEWS) TOPICSTR('"+topic+"') CLUSTER(C) CLROUTE(TOPICHOST)", "CLROUTE conflicts")
		}
		c.b.MQSC("DEFINE TOPIC(OTHER) TOPICSTR('news/worldly') CLUSTER(C) CLROUTE(TOPICHOST)")

		c.b.Stop()
		c.f1.MQSC("DEFINE TOPIC(RACE) TOPICSTR('race') CLUSTER(C)")
		c.everywhere("DISPLAY TOPIC(RACE) TYPE(CLUSTER)", 1)
		c.f1.Stop()
		c.f2.Stop()
		c.b.Start()
		c.b.MQSC("DEFINE TOPIC(RACE) TOPICSTR('race') CLUSTER(C) CLROUTE(TOPICHOST)")
		c.b.WaitFor("DISPLAY TCLUSTER(RACE)", "CLSTATE(PENDING)")
		c.f1.Start()
		for _, n := range []*node{c.f1, c.a, c.b} {
			n.WaitFor("DISPLAY TCLUSTER(RACE) WHERE(CLUSQMGR EQ B) CLSTATE", "CLSTATE(INVALID)")
			n.WaitFor("DISPLAY TCLUSTER(RACE) WHERE(CLUSQMGR EQ F1) CLSTATE", "CLSTATE(ACTIVE)")
		}
	})
}

func TestDisabledClusterPubSubRefusesTopics(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		const define = "DEFINE TOPIC(NEWS) TOPICSTR('news') CLUSTER(C)"
		c := newCluster(t)
		c.a.MQSC("ALTER QMGR PSCLUS(DISABLED)")
		wantRefused(t, c.a, define, "PSCLUS(DISABLED)")
		c.f1.MQSC(define)
		c.a.WaitLog("NEWS", "PSCLUS(DISABLED)")
		waitRows(t, c.a, "DISPLAY TCLUSTER(*)", 0)
		waitRows(t, c.b, "DISPLAY TCLUSTER(*)", 1)
		wantRefused(t, c.b, "ALTER QMGR PSCLUS(DISABLED)", "clustered topics exist")
	})
}
