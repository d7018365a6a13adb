package distpub_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestSubscribingFailsWhenTheRequestCannotBePut(t *testing.T) {
	eachFault(t, []fault{putDisabled, full, deleted, damaged}, func(t *testing.T, f fault, parent, child node) {
		f.inject(child, fanreq)
		settle(parent)
		child.mqsub("N/2", f.reason)
		child.WaitFor("DEFINE SUB(S) TOPICSTR('N/2') DESTCLAS(MANAGED)", fanreq)
		child.WaitFor("DISPLAY PUBSUB TYPE(LOCAL) SUBCOUNT", "SUBCOUNT(0)")
		child.WaitLog("AMQ5826E", fanreq, f.reason.String())
		wantReason(t, parent.tryPublish("N/2", persistent("x"), mqi.MQPMO_WARN_IF_NO_SUBS_MATCHED), mqi.MQRC_NO_SUBS_MATCHED)
		f.repair(child, fanreq)
		verifyFlow(parent, child)
	})
}

func TestRemovalOfAProxyWaitsForTheRequestQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		verifyFlow(parent, child)
		putDisabled.inject(child, fanreq)
		child.MQSC("DELETE SUB(VERIFY)")
		child.WaitLog("AMQ5826E", "N/verify")
		putDisabled.repair(child, fanreq)
		parent.waitProxies()
	})
}

func TestRequestWaitsWhileGetIsDisabled(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		getDisabled.inject(child, fanreq)
		child.mqsub("N/3", 0)
		child.WaitLog("AMQ5810E", fanreq, "GET(ENABLED)")
		child.WaitDepth(fanreq, 1)
		parent.waitProxies()
		getDisabled.repair(child, fanreq)
		parent.waitProxies("N/3")
	})
}

func verifyLocalFlow(n node) {
	n.t.Helper()
	sub := n.mqsub("L/1", 0)
	n.publish("L/1", "local")
	_, err := sub.Get(n.t.Context(), mq.GetOptions{})
	must(n.t, err)
}

func TestRequestQueueIsNotNeededWithoutRelations(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := start(t, "QM1")
		for _, f := range allFaults {
			f.inject(n, fanreq)
			verifyLocalFlow(n)
			f.repair(n, fanreq)
		}
	})
}

func TestUnavailableStateQueueCausesCompatMode(t *testing.T) {
	eachFault(t, allFaults, func(t *testing.T, f fault, parent, child node) {
		parent.subscribe("UP", "up")
		child.waitProxies("up")
		f.inject(child, state)
		child.WaitLog("AMQ5819E", state, "PSMODE(ENABLED)")
		child.WaitFor("DISPLAY QMGR PSMODE", "PSMODE(COMPAT)")
		if f != deleted { // a start would define it again
			child.Restart()
		}
		child.MQSC("ALTER QMGR PSMODE(ENABLED)")
		child.waitStatus("LOCAL", "QM2", "COMPAT")
		child.Put("SYSTEM.BROKER.CONTROL.QUEUE", "<psc><Command>RegSub</Command><Topic>N</Topic></psc>")
		verifyLocalFlow(child)
		child.publish("up", "still routed")
		parent.expect("UP", "still routed")
		child.WaitDepth("SYSTEM.BROKER.CONTROL.QUEUE", 1)

		f.repair(child, state)
		child.MQSC("ALTER QMGR PSMODE(ENABLED)")
		child.waitStatus("PARENT", "QM1", "ACTIVE")
		verifyFlow(parent, child)
		child.waitStatus("LOCAL", "QM2", "ACTIVE")
	})
}

func TestParentRecoversItsChildrenAfterLosingItsState(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		verifyFlow(parent, child)
		parent.Drain(state)
		parent.Put(state, "not a state")
		parent.Restart()
		parent.WaitLog("AMQ5819E", "CLEAR QLOCAL")
		parent.WaitFor("CLEAR QLOCAL("+state+")", "AMQ8022")
		parent.MQSC("ALTER QMGR PSMODE(ENABLED)")
		parent.waitStatus("CHILD", "QM2", "ACTIVE")
		parent.waitProxies("N/verify")
	})
}

func TestUnavailableInputQueuesAreLoggedAndDisableNothing(t *testing.T) {
	eachFault(t, allFaults, func(t *testing.T, f fault, parent, child node) {
		child.MQSC("ALTER CHANNEL(QM1.QM2) CHLTYPE(RCVR) MRTMR(50) MRRTY(9999)")
		for _, queue := range []string{pubs, control} {
			f.inject(child, queue)
			entry := queue + ": " + f.reason.Error()
			child.WaitLog("AMQ5810E", entry)
			if f != deleted {
				child.waitLogAfterRestart(entry)
			}
			verifyLocalFlow(child)
			child.waitStatus("LOCAL", "QM2", "ACTIVE")
			f.repair(child, queue)
		}
		verifyFlow(parent, child)
	})
}

func (n node) waitLogAfterRestart(text string) {
	n.t.Helper()
	n.Stop()
	before := len(n.Log())
	n.Start()
	testnet.Eventually(n.t, text, func() bool { return strings.Contains(n.Log()[before:], text) })
}

func TestPublicationsBuildUpAndThenArriveInOrder(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		verifyFlow(parent, child)
		getDisabled.inject(child, pubs)
		parent.publish("N/verify", "1", "2", "3", "4", "5")
		child.WaitDepth(pubs, 5)
		getDisabled.repair(child, pubs)
		child.expect("VERIFY", "1", "2", "3", "4", "5")
		child.WaitDepth(pubs, 0)
	})
}

func TestChannelDeadLettersPublicationsThatCannotBePut(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := start(t, "QM1"), start(t, "QM2")
		connect(parent, child)
		child.MQSC("ALTER CHANNEL(QM1.QM2) CHLTYPE(RCVR) MRRTY(0)")
		child.join(parent)
		verifyFlow(parent, child)
		putDisabled.inject(child, pubs)
		parent.publish("N/verify", "1", "2", "3", "4", "5")
		child.WaitDepth("DLQ", 5)
		putDisabled.repair(child, pubs)
		child.Put(pubs, string(child.expectDeadLetter(pubs, 2051)))
		child.expect("VERIFY", "1")
	})
}

func TestControlMessagesWaitWhileExistingFlowsContinue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		verifyFlow(parent, child)
		getDisabled.inject(parent, control)
		child.mqsub("N/4", 0)
		parent.WaitLog("AMQ5810E", control)
		parent.WaitDepth(control, 1)
		parent.publish("N/verify", "three")
		child.expect("VERIFY", "three")
		getDisabled.repair(parent, control)
		parent.waitProxies("N/4", "N/verify")
	})
}

func TestMalformedMessagesStopNothing(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		bad := []string{"", "text", "QPS1{", "QPS1{}\n", `QPS1{"from":"QM1","relation":{"kind":"join"}}` + "\n",
			`QPS1{"from":"QM1","update":{"add":["CHAR:%x"]}}` + "\n", `QPS1{"from":"QM1","publication":{}}` + "\n\x00\x09\x01N\x02xx"}
		for _, queue := range []string{control, fanreq, pubs} {
			child.Put(queue, bad...)
			for range bad {
				child.expectDeadLetter(queue, mqi.MQRC_FORMAT_ERROR)
			}
		}
		child.MQSC("ALTER QMGR DEADQ(' ')")
		child.Put(pubs, bad...)
		child.WaitDepth("SYSTEM.DEAD.LETTER.QUEUE", len(bad))
		child.PutMessage(pubs, &mq.Message{Persistence: mq.NonPersistent})
		child.WaitDepth("SYSTEM.DEAD.LETTER.QUEUE", len(bad)+1)
		child.MQSC("ALTER QLOCAL(SYSTEM.DEAD.LETTER.QUEUE) PUT(DISABLED)")
		child.PutMessage(pubs, &mq.Message{Persistence: mq.NonPersistent})
		child.WaitLog("AMQ5883E", "discarded")
		verifyFlow(parent, child)
	})
}

func TestRejectedPersistentMessageIsKeptWhenNoQueueTakesIt(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := start(t, "QM1")
		n.MQSC("ALTER QMGR DEADQ(' ') PSRTYCNT(1)\nDELETE QLOCAL(SYSTEM.DEAD.LETTER.QUEUE)")
		n.Put(pubs, "foreign")
		n.WaitLog("AMQ5883E", "is retried")
		n.MQSC("ALTER QMGR DEADQ(DLQ)")
		n.expectDeadLetter(pubs, mqi.MQRC_FORMAT_ERROR)
	})
}

func TestLoopingAndUnrelatedPublicationsAreDeadLettered(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		verifyFlow(parent, child)
		putDisabled.inject(parent, "QM2")
		parent.publish("N/verify", "captured")
		data := parent.expectDeadLetter(pubs, 2051)
		child.Put(pubs, string(bytes.Replace(data, []byte(`"epoch"`), []byte(`"path":["QM2","QM9"],"epoch"`), 1)))
		child.expectDeadLetter(pubs, mqi.MQRC_LOOPING_PUBLICATION)
		child.WaitLog("QM2, QM9, QM1")
		child.Put(pubs, string(bytes.Replace(data, []byte("QM1"), []byte("QM9"), 1)))
		child.expectDeadLetter(pubs, mqi.MQRC_UNKNOWN_REMOTE_Q_MGR)
		child.expect("VERIFY")
	})
}

func TestTheLastOfSeveralStatesCounts(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		parent, child := pair(t)
		verifyFlow(parent, child)
		child.Stop()
		withChild := parent.Drain(state)
		parent.MQSC("RESET QMGR TYPE(PUBSUB) CHILD(QM2)")
		parent.WaitDepth(state, 1)
		parent.Put(state, withChild...)
		parent.Restart()
		parent.waitStatus("CHILD", "QM2", "ACTIVE")
	})
}
