package distpub_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

// moveAndJoin has the hierarchy HUB with A, B and the till P, and a separate one of C with D. All subscribe to "sales". cut runs first.
// Then B moves to A, and C joins B.
func moveAndJoin(t *testing.T, cut func(hub, p, c, d node)) (hub, p, c, d node) {
	hub, a, b := star(t)
	p, c, d = start(t, "P"), start(t, "C"), start(t, "D")
	connect(hub, p)
	connect(a, b)
	connect(b, c)
	connect(c, d)
	p.join(hub)
	d.join(c)
	for _, n := range []node{hub, p, c, d} {
		n.subscribe("LQ", "sales")
	}
	time.Sleep(time.Minute)
	cut(hub, p, c, d)
	b.join(a)
	time.Sleep(time.Minute)
	c.join(b)
	return hub, p, c, d
}

func nonpersistent(text string) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = mq.NonPersistent
	return m
}

// retryWithheld takes a dead letter, and puts it on the publication queue of a neighbor, or with "" on the local one.
func (n node) retryWithheld(qmgr string) {
	n.t.Helper()
	letter := n.Get("DLQ")
	header, data, err := xmitq.ParseDeadLetter(letter.Body, letter.Encoding)
	must(n.t, err)
	if header.Reason != mqi.MQRC_NO_SUBSCRIPTION || header.DestQName != pubs || header.DestQMgrName != cmp.Or(qmgr, n.Name) {
		n.t.Fatalf("the dead-letter header is %+v", header)
	}
	queue := pubs
	if qmgr != "" {
		queue = "RETRY"
		n.MQSC("DEFINE QREMOTE(RETRY) RNAME(%s) RQMNAME(%s) REPLACE", pubs, qmgr)
	}
	retry := persistent("")
	retry.Body, retry.Format = data, ""
	n.PutMessage(queue, retry)
}

func TestPublicationOfAnOfflineSiteReachesASubtreeThatJoinedAfterAMove(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, p, c, d := moveAndJoin(t, func(hub, p, _, _ node) {
			hub.stopChannel("HUB.P")
			p.stopChannel("P.HUB")
		})
		time.Sleep(time.Minute)
		p.publish("sales", "1")
		must(t, p.tryPublish("sales", nonpersistent("2"), 0))
		hub.MQSC("START CHANNEL(HUB.P)")
		p.MQSC("START CHANNEL(P.HUB)")
		hub.expect("LQ", "1", "2")
		c.retryWithheld("")
		c.retryWithheld("")
		for _, n := range []node{p, c, d} {
			n.expect("LQ", "1", "2")
		}
		wantNothingMore(hub, p, c, d)
	})
}

func TestPublicationOfAnOfflineSiteLeavesASubtreeThatJoinedAfterAMove(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, p, c, d := moveAndJoin(t, func(_, _, c, d node) {
			c.stopChannel("C.D")
			d.stopChannel("D.C")
		})
		time.Sleep(time.Minute)
		d.publish("sales", "1")
		must(t, d.tryPublish("sales", nonpersistent("2"), 0))
		c.MQSC("START CHANNEL(C.D)")
		d.MQSC("START CHANNEL(D.C)")
		c.retryWithheld("B")
		c.retryWithheld("B")
		for _, n := range []node{hub, p, c, d} {
			n.expect("LQ", "1", "2")
		}
		wantNothingMore(hub, p, c, d)
	})
}

func TestOrdinaryJoinAfterAMoveMakesNoDeadLetter(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		hub, p, c, d := moveAndJoin(t, func(_, _, _, d node) {
			d.stopChannel("D.C") // so that a backlog from before the join arrives after it
			d.publish("sales", "early")
		})
		for range twenty {
			p.publish("sales", "x")
			d.publish("sales", "x")
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Minute)
		d.MQSC("START CHANNEL(D.C)")
		time.Sleep(time.Minute)
		hub.WaitFor("DISPLAY QLOCAL(LQ) WHERE(CURDEPTH GE 20)", "QUEUE(LQ)")
		for _, n := range []node{hub, p, c, d} {
			n.expect("DLQ")
		}
	})
}

func wantNothingMore(nodes ...node) {
	time.Sleep(time.Minute)
	for _, n := range nodes {
		n.expect("LQ")
		n.expect("DLQ")
	}
}
