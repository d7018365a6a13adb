package distpub_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestSystemQueuesAndStatus(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		for _, queue := range []string{control, fanreq, pubs, state} {
			parent.WaitFor("DISPLAY QLOCAL("+queue+")", "DEFPSIST(YES)", "MAXDEPTH(999999999)")
		}
		parent.WaitFor("DISPLAY PUBSUB ALL", "TYPE(LOCAL)", "TYPE(CHILD)", "QMNAME(QM2)", "STATUS(ACTIVE)", "SUBCOUNT(0)", "TPCOUNT(")
		child.WaitFor("DISPLAY PUBSUB", "TYPE(LOCAL)", "TYPE(PARENT)", "QMNAME(QM1)")
	})
}

func TestPublicationKeepsItsDescriptorAndProperties(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		sub, err := child.Connect().Subscribe(t.Context(), mq.SubOptions{Topic: "N/1", Selector: "color = 'red'"})
		must(t, err)
		parent.waitProxies("N/1")
		sent := persistent("apple")
		sent.Priority, sent.Expiry, sent.ReplyTo = 7, time.Hour, "REPLY"
		must(t, sent.Properties.Set("color", "red"))
		parent.publish("N/1", "not selected")
		must(t, parent.tryPublish("N/1", sent, 0))
		m, err := sub.Get(t.Context(), mq.GetOptions{Wait: testnet.Timeout, Properties: true})
		must(t, err)
		got := fmt.Sprintln(string(m.Body), m.Priority, m.ReplyTo, m.ReplyToQMgr, m.Properties.String("color"))
		if got != "apple 7 REPLY QM1 red\n" || m.MsgID != sent.MsgID || m.Format != sent.Format || m.Expiry > time.Hour || m.Expiry < time.Hour/2 {
			t.Errorf("received %+v", m)
		}
		settle(parent, child)
		_, err = sub.Get(t.Context(), mq.GetOptions{})
		wantReason(t, err, mq.NoMsgAvailable)
		must(t, sub.Close(t.Context()))
		parent.waitProxies()
	})
}

func TestOnlyOneCopyOfAWantedPublicationCrosses(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		qm := chain(t, 3)
		qm[2].subscribe("EXACT", "N/1")
		qm[2].subscribe("SAME", "N/1")
		qm[1].subscribe("WILD", "N/+")
		qm[0].waitProxies("N/+", "N/1")
		qm[1].waitProxies("N/1")
		qm[2].waitProxies("N/+")
		qm[1].MQSC("ALTER QLOCAL(%s) GET(DISABLED)", pubs)
		qm[0].publish("other", "unwanted")
		qm[0].publish("N/1", "down")
		qm[0].WaitDepth("QM2", 0)
		qm[1].WaitDepth(pubs, 1)
		getDisabled.repair(qm[1], pubs)
		qm[2].expect("SAME", "down")
		qm[2].MQSC("DELETE SUB(SAME)")
		qm[2].publish("N/1", "up")
		settle(qm...)
		qm[1].expect("WILD", "down", "up")
		qm[2].expect("EXACT", "down", "up")
		qm[0].waitProxies("N/+", "N/1")
		qm[2].MQSC("ALTER QMGR PARENT(' ')")
		qm[0].waitProxies("N/+")
		qm[2].waitProxies()
	})
}

func TestPublicationsPassConvertingChannels(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := start(t, "QM1"), start(t, "QM2")
		child.MQSC("ALTER QMGR CCSID(819)")
		testnet.Channel(parent.Node, child.Node, "CONVERT(YES) PROPCTL(NONE)")
		testnet.Channel(child.Node, parent.Node, "CONVERT(YES)")
		child.join(parent)
		verifyFlow(parent, child)
	})
}

func TestScopesKeepTrafficLocal(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		parent.MQSC("DEFINE TOPIC(P) TOPICSTR('N/pub') PUBSCOPE(QMGR)")
		child.MQSC("DEFINE TOPIC(S) TOPICSTR('N/sub') SUBSCOPE(QMGR)\nDEFINE QLOCAL(OWN)\nDEFINE SUB(OWN) TOPICSTR('N/1') DEST(OWN) SUBSCOPE(QMGR)")
		child.subscribe("SCOPED", "N/sub")
		child.subscribe("ALL", "N/#")
		parent.waitProxies("N/#")
		parent.publish("N/pub", "PUBSCOPE")
		parent.publish("N/sub", "SUBSCOPE")
		must(t, parent.tryPublish("N/1", persistent("option"), mqi.MQPMO_SCOPE_QMGR))
		parent.publish("N/1", "global")
		child.expect("ALL", "global")
		child.expect("OWN")
		child.expect("SCOPED")
		child.MQSC("ALTER TOPIC(S) SUBSCOPE(ALL)")
		parent.waitProxies("N/#", "N/sub")
	})
}

func TestForcedProxyNeedsNoSubscription(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		child.MQSC("DEFINE TOPIC(N) TOPICSTR('N') PROXYSUB(FORCE)")
		parent.waitProxies("N/#")
		child.MQSC("ALTER TOPIC(N) PROXYSUB(FIRSTUSE)")
		parent.waitProxies()
	})
}

func TestRetainedPublicationReachesEachSubscriberOnce(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		qm := chain(t, 3)
		must(t, qm[0].tryPublish("N/1", persistent("old"), mqi.MQPMO_RETAIN))
		must(t, qm[0].tryPublish("N/2", persistent("private"), mqi.MQPMO_RETAIN|mqi.MQPMO_SCOPE_QMGR))
		qm[2].subscribe("FIRST", "N/1")
		qm[2].expect("FIRST", "old")
		qm[2].subscribe("SECOND", "N/#")
		qm[0].waitProxies("N/#", "N/1")
		must(t, qm[0].tryPublish("N/1", persistent("new"), mqi.MQPMO_RETAIN))
		qm[2].expect("FIRST", "new")
		qm[2].expect("SECOND", "old", "new")
	})
}

func TestRestartKeepsDurableProxiesAndDropsNondurable(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		child.subscribe("LQ", "N/1")
		child.mqsub("N/2", 0)
		parent.waitProxies("N/1", "N/2")
		child.Stop()
		parent.Restart()
		parent.publish("N/1", "while down")
		child.Start()
		child.expect("LQ", "while down")
		parent.waitProxies("N/1")
	})
}

func TestProxyCanBeDeletedAndRefreshedButNotAltered(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		child.subscribe("LQ", "N/1")
		parent.waitProxies("N/1")
		name := parent.values("DISPLAY SUB(*) SUBTYPE(PROXY)", "SUB")[0]
		if strings.Contains(parent.MQSC("DISPLAY SUB(*)"), name) {
			t.Error("DISPLAY SUB(*) shows a proxy subscription")
		}
		parent.publish("N/1", "counted")
		parent.WaitFor("DISPLAY SBSTATUS(*) SUBTYPE(PROXY) NUMMSGS", "NUMMSGS(1)")
		parent.WaitFor("ALTER SUB("+name+") DESTQMGR(OTHER)", "only the queue manager")
		_, err := parent.Connect().Subscribe(t.Context(), mq.SubOptions{Name: name, Topic: "N/1", Durable: true})
		wantReason(t, err, mqi.MQRC_SUB_NAME_ERROR)
		for _, side := range []node{parent, child} {
			settle(parent, child)
			parent.MQSC("DELETE SUB(%s)", name)
			side.MQSC(refresh)
			parent.waitProxies("N/1")
		}
	})
}

func TestLoopIsRefusedUntilItIsOpened(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		qm := chain(t, 3)
		connect(qm[0], qm[2])
		qm[0].MQSC("ALTER QMGR PARENT(QM3)")
		qm[0].waitStatus("PARENT", "QM3", "REFUSED")
		qm[0].WaitLog("AMQ5822E", "loop")
		qm[1].MQSC("ALTER QMGR PARENT(' ')")
		qm[0].waitStatus("PARENT", "QM3", "ACTIVE")
		verifyFlow(qm[1], qm[0])
	})
}

func TestDelayedPublicationDoesNotFollowAMovedChild(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		root, slow := pair(t)
		mover := start(t, "QM3")
		connect(root, mover)
		connect(slow, mover)
		mover.join(root)
		slow.subscribe("LQ", "N/1")
		mover.subscribe("LQ", "N/1")
		root.waitProxies("N/1", "N/1")
		getDisabled.inject(slow, pubs)
		root.publish("N/1", "before")
		mover.expect("LQ", "before")
		mover.join(slow)
		settle(root, mover)
		slow.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) DESTQMGR", "DESTQMGR(QM3)")
		getDisabled.repair(slow, pubs)
		settle(root, slow, mover)
		root.publish("N/1", "after")
		mover.expect("LQ", "after")
		slow.expect("LQ", "before", "after")
	})
}

func TestResetForgetsUnreachableRelations(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		qm := chain(t, 3)
		qm[0].subscribe("LQ", "up")
		qm[2].subscribe("LQ", "down")
		qm[1].waitProxies("down", "up")
		settle(qm...)
		qm[0].Stop()
		qm[2].Stop()
		qm[1].WaitFor("RESET QMGR TYPE(PUBSUB)", "either CHILD or PARENT")
		qm[1].WaitFor("RESET QMGR TYPE(PUBSUB) CHILD(QM1)", "AMQ8147E")
		qm[1].MQSC("RESET QMGR TYPE(PUBSUB) CHILD(QM3)\nRESET QMGR TYPE(PUBSUB) PARENT(QM1)")
		qm[1].waitProxies()
		if got := qm[1].values("DISPLAY PUBSUB", "TYPE"); !slices.Equal(got, []string{"LOCAL"}) {
			t.Errorf("blocks %q remain", got)
		}
	})
}

func TestChildRejoinsARecreatedParent(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		child.subscribe("LQ", "N/1")
		parent.waitProxies("N/1")
		settle(parent, child)
		child.MQSC("STOP CHANNEL(QM2.QM1)")
		parent.Stop()
		time.Sleep(time.Second) // a QMID has the time in seconds
		parent = start(t, "QM1")
		parent.MQSC(`DEFINE CHANNEL(QM2.QM1) CHLTYPE(RCVR)
DEFINE QLOCAL(QM2) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE CHANNEL(QM1.QM2) CHLTYPE(SDR) XMITQ(QM2) CONNAME('%s')
RESET CHANNEL(QM1.QM2)`, child.ConnName())
		child.MQSC("ALTER CHANNEL(QM2.QM1) CHLTYPE(SDR) CONNAME('%s')\nRESET CHANNEL(QM2.QM1)\nSTART CHANNEL(QM2.QM1)", parent.ConnName())
		parent.waitProxies("N/1")
		parent.publish("N/1", "again")
		child.expect("LQ", "again")
	})
}

func TestSnapshotOfSeveralMessagesKeepsEveryProxy(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		qm := chain(t, 3)
		qm[2].MQSC("DEFINE QLOCAL(LQ)")
		qm[2].subscribeMany(0, 2500)
		qm[0].waitSubscriptions(2500)
		qm[1].MQSC(refresh)
		verifyFlow(qm[0], qm[2])
		settle(qm...)
		qm[0].waitSubscriptions(2501)
	})
}

func TestChildWaitsForAParentInCompatMode(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := start(t, "QM1"), start(t, "QM2")
		connect(parent, child)
		parent.MQSC("ALTER QMGR PSMODE(COMPAT)")
		child.MQSC("ALTER QMGR PARENT(QM1)")
		parent.WaitLog("AMQ5822E", "PSMODE(ENABLED)")
		child.waitStatus("PARENT", "QM1", "STARTING")
		parent.MQSC("ALTER QMGR PSMODE(ENABLED)")
		verifyFlow(parent, child)
	})
}

func TestProxiesAreInTheMetricsButNotInAnExport(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		verifyFlow(parent, child)
		get := func(path string) string {
			resp, err := parent.HTTP().Get("http://qmgrd" + path)
			must(t, err)
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			must(t, err)
			return string(body)
		}
		for _, want := range []string{"qmgrd_pubsub_proxy_subscriptions 1\n", `qmgrd_pubsub_relation{partner="QM2",status="ACTIVE",type="CHILD"} 1`} {
			if !strings.Contains(get("/metrics"), want) {
				t.Errorf("the metrics lack %s", want)
			}
		}
		if export := get("/qmgrd/export"); !strings.Contains(export, "QM1.QM2") || strings.Contains(export, "N/verify") {
			t.Errorf("export:\n%s", export)
		}
	})
}
