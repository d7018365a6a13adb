package distpub_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const strictTopic = "DEFINE TOPIC(N) TOPICSTR('N') PMSGDLV(ALL) NPMSGDLV(ALL) USEDLQ(NO)"

var deliveryRules = []struct {
	attrs       string
	persistence mq.Persistence
	deadQueue   string
	want        mq.Reason
	deadLetter  bool
}{
	{"", mq.NonPersistent, "DLQ", 0, true},
	{"USEDLQ(NO)", mq.NonPersistent, "DLQ", 0, false},
	{"NPMSGDLV(ALL) USEDLQ(NO)", mq.NonPersistent, "DLQ", 2502, false},
	{"PMSGDLV(ALL) USEDLQ(NO)", mq.Persistent, "DLQ", 2502, false},
	{"PMSGDLV(ALLAVAIL) USEDLQ(NO)", mq.Persistent, "DLQ", 0, false},
	{"PMSGDLV(ALLDUR) USEDLQ(NO)", mq.Persistent, "DLQ", 2502, false},
	{"NPMSGDLV(ALL) USEDLQ(YES)", mq.NonPersistent, "DLQ", 0, true},
	{"NPMSGDLV(ALL) USEDLQ(YES)", mq.NonPersistent, "FULL", 2502, false},
}

func TestDeliveryRulesApplyToTheTransmissionQueue(t *testing.T) {
	eachFault(t, []fault{putDisabled, full, deleted, damaged}, func(t *testing.T, f fault, parent, child node) {
		parent.MQSC("DEFINE QLOCAL(FULL) MAXDEPTH(0)")
		parent.subscribe("LOCAL", "N/verify")
		verifyFlow(parent, child)
		parent.expect("LOCAL", "one", "two")
		settle(parent, child)
		parent.MQSC("STOP CHANNEL(QM1.QM2)")
		parent.WaitFor("DISPLAY CHSTATUS(QM1.QM2)", "STATUS(STOPPED)")
		f.inject(parent, "QM2")
		reason := int32(f.reason)
		if f == deleted {
			reason = 2087
		}
		for _, rule := range deliveryRules {
			t.Logf("%+v", rule)
			parent.MQSC("DEFINE TOPIC(N) TOPICSTR('N') %s REPLACE\nALTER QMGR DEADQ(%s)", rule.attrs, rule.deadQueue)
			wantReason(t, parent.tryPublish("N/verify", &mq.Message{Body: []byte("x"), Persistence: rule.persistence}, 0), rule.want)
			if rule.want == 0 {
				parent.expect("LOCAL", "x")
			}
			if rule.deadLetter {
				parent.expectDeadLetter(pubs, reason)
			}
			parent.expect("LOCAL")
			parent.expect("DLQ")
		}
		parent.WaitLog("AMQ5856E", "Repair the transmission queue")
		f.repair(parent, "QM2")
		parent.MQSC("ALTER QLOCAL(QM2) USAGE(XMITQ)\nSTART CHANNEL(QM1.QM2)")
		parent.publish("N/verify", "repaired")
		child.expect("VERIFY", "repaired")
	})
}

func TestFailedPublicationLeavesTheUnitOfWorkIntact(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		verifyFlow(parent, child)
		parent.subscribe("LOCAL", "N/#")
		settle(parent, child)
		parent.MQSC(strictTopic)
		putDisabled.inject(parent, "QM2")
		c, syncpoint := parent.Connect(), mq.PubOptions{PutOptions: mq.PutOptions{Syncpoint: true}}
		must(t, c.Publish(t.Context(), "N/local", mq.NewText("earlier"), syncpoint))
		wantReason(t, c.Publish(t.Context(), "N/verify", mq.NewText("refused"), syncpoint), 2502)
		must(t, c.Commit(t.Context()))
		parent.expect("LOCAL", "earlier")
		child.expect("VERIFY")
	})
}

// blockedSubscriber sends a publication that the child cannot deliver to its queue VERIFY.
func blockedSubscriber(t *testing.T, setup string) (parent, child node) {
	parent, child = pair(t)
	verifyFlow(parent, child)
	child.MQSC("%s\n%s", strictTopic, setup)
	putDisabled.inject(child, "VERIFY")
	parent.publish("N/verify", "blocked")
	return parent, child
}

func TestReceivedPublicationIsRetriedUntilItCanBeDelivered(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		_, child := blockedSubscriber(t, "ALTER QMGR PSRTYCNT(1000)")
		child.waitBackouts(pubs, 2)
		putDisabled.repair(child, "VERIFY")
		child.WaitDepth(pubs, 0)
		child.expect("VERIFY", "blocked")
		child.expect("DLQ")
	})
}

func TestReceivedPublicationIsDeadLetteredAtTheThreshold(t *testing.T) {
	t.Parallel()
	for threshold, backouts := range map[string]string{"BOTHRESH(3)": "3", "BOTHRESH(0)": "5"} {
		t.Run(threshold, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				_, child := blockedSubscriber(t, "ALTER QLOCAL("+pubs+") "+threshold)
				child.expectDeadLetter(pubs, 2051)
				child.WaitDepth(pubs, 0)
				child.WaitLog("AMQ5882E", "N/verify", "2051", "dead-letter queue DLQ", "after "+backouts+" backouts")
			})
		})
	}
}

func TestReceivedPublicationIsKeptWithoutADeadLetterQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		_, child := blockedSubscriber(t, "ALTER QMGR DEADQ(' ') PSRTYCNT(1)")
		child.waitBackouts(pubs, 2)
		child.WaitLog("AMQ5883E", "is retried")
		putDisabled.repair(child, "VERIFY")
		child.expect("VERIFY", "blocked")
	})
}

func TestOnlyTheFailingPublicationOfABatchIsDeadLettered(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		qm := chain(t, 3)
		qm[1].subscribe("MIDDLE", "N/#")
		qm[2].subscribe("FAR", "N/far")
		qm[0].waitProxies("N/#", "N/far")
		settle(qm...)
		qm[1].MQSC("%s\nALTER QLOCAL(%s) BOTHRESH(2) GET(DISABLED)", strictTopic, pubs)
		putDisabled.inject(qm[1], "QM3")
		qm[0].publish("N/near", "1")
		qm[0].publish("N/far", "cannot be passed on")
		qm[0].publish("N/near", "2")
		qm[1].WaitDepth(pubs, 3)
		getDisabled.repair(qm[1], pubs)
		qm[1].expect("MIDDLE", "1", "2")
		qm[1].expectDeadLetter(pubs, 2051)
		qm[1].expect("DLQ")
	})
}

func TestProxyRequestIsRetried(t *testing.T) {
	eachFault(t, []fault{putDisabled, full}, func(t *testing.T, f fault, parent, child node) {
		child.MQSC("ALTER QMGR PSRTYCNT(1000)")
		f.inject(child, "QM1")
		child.mqsub("N/6", 0)
		child.waitBackouts(fanreq, 2)
		child.WaitDepth(fanreq, 1)
		f.repair(child, "QM1")
		parent.waitProxies("N/6")
	})
}

func TestDeadLetteredProxyRequestIsMadeUpForWithoutACommand(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		qm := chain(t, 3)
		qm[1].MQSC("ALTER QLOCAL(%s) BOTHRESH(3)", fanreq)
		putDisabled.inject(qm[1], "QM1")
		qm[1].subscribe("LQ", "N/7")
		qm[1].expectDeadLetter(fanreq, 2051)
		qm[1].WaitLog("AMQ5882E", "N/7", "not delivered to any", "2051")
		qm[2].waitProxies("N/7")
		qm[1].subscribe("LATER", "N/8")
		qm[2].waitProxies("N/7", "N/8")
		qm[1].expect("DLQ")
		qm[0].waitProxies()
		putDisabled.repair(qm[1], "QM1")
		qm[0].waitProxies("N/7", "N/8")
		qm[0].publish("N/7", "1", "2")
		qm[1].expect("LQ", "1", "2")
	})
}

func TestUnreachableParentIsInError(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := start(t, "QM1"), start(t, "QM2")
		child.MQSC("ALTER QMGR PARENT(NOQM)")
		child.waitStatus("PARENT", "NOQM", "ERROR")
		child.WaitLog("AMQ5821E", "NOQM", "2087")
		connect(parent, child)
		putDisabled.inject(child, "QM1")
		child.MQSC("ALTER QMGR PARENT(QM1)")
		child.waitStatus("PARENT", "QM1", "ERROR")
		child.WaitLog("QM1: reason 2051")
		putDisabled.repair(child, "QM1")
		child.MQSC("ALTER QMGR PARENT(' ')")
		child.join(parent)
		verifyFlow(parent, child)
	})
}

func TestUnreachableChildIsInErrorUntilRepaired(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := start(t, "QM1"), start(t, "QM2")
		connect(parent, child)
		full.inject(parent, "QM2")
		child.MQSC("ALTER QMGR PARENT(QM1)")
		parent.waitStatus("CHILD", "QM2", "ERROR")
		child.waitStatus("PARENT", "QM1", "STARTING")
		full.repair(parent, "QM2")
		parent.waitStatus("CHILD", "QM2", "ACTIVE")
		verifyFlow(parent, child)
	})
}
