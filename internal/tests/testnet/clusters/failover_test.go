package clusters_test

import (
	"fmt"
	"io"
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

func TestUnboundMessagesAndWholeGroupsAreReallocated(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.alterQueue(c.f2, "PUT(DISABLED)")
	c.b.Stop()
	free := mq.NewText("free")
	must(t, free.Properties.Set("color", "red"))
	c.a.PutMessage("Q", free)
	put(t, open(t, c.a, "Q", "", mqi.MQOO_BIND_ON_OPEN), "bound")
	put(t, open(t, c.a, "Q", "B", 0), "addressed")
	groups := open(t, c.a, "Q", "", mqi.MQOO_BIND_ON_GROUP)
	putGroup(t, groups, "whole", mq.InGroup, mq.LastInGroup)
	putGroup(t, groups, "incomplete", mq.InGroup)
	c.a.Restart()
	c.alterQueue(c.f2, "PUT(ENABLED)")
	m := c.f2.Get("Q")
	if color, _ := m.Properties.Get("color"); m.MsgID != free.MsgID || color != "red" {
		t.Errorf("the reallocated message changed: %+v", m)
	}
	wantEqual(t, receive(t, c.f2, 2), "whole", "whole")
	c.b.Start()
	wantEqual(t, receive(t, c.b, 3), "bound", "addressed", "incomplete")
}

func TestFullLocalInstanceDoesNotHoldUpReallocation(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.alterQueue(c.b, "CLWLRANK(1)")
		stopChannel(c.a, "C.B")
		c.a.MQSC("DEFINE QLOCAL(Q) CLUSTER(C) DEFBIND(NOTFIXED) MAXDEPTH(0)")
		c.a.Put("Q", "1", "2")
		c.alterQueue(c.b, "CLWLRANK(0)")
		wantEqual(t, receive(t, c.f2, 2), "1", "2")
	})
}

func TestBacklogThatCannotMoveIsCountedAndNotReadAgain(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.alterQueue(c.b, "CLWLRANK(1)")
		stopChannel(c.a, "C.B")
		for _, total := range []int{40, 80} { // without and with an index
			c.a.Put("Q", numbers(0, 40)...)
			c.a.WaitFor("DISPLAY CHSTATUS(C.B) XQMSGSA", fmt.Sprintf("XQMSGSA(%d)", total))
			c.a.WaitFor("DISPLAY CHSTATUS(C.F1) XQMSGSA", "XQMSGSA(0)")
		}
		conn := c.a.Connect()
		late, err := conn.Open(t.Context(), "Q", mq.Output)
		must(t, err)
		must(t, late.Put(t.Context(), mq.NewText("late"), mq.PutOptions{Syncpoint: true}))
		reads := func() string {
			response, err := c.a.HTTP().Get("http://qmgrd/metrics")
			must(t, err)
			defer response.Body.Close()
			page, err := io.ReadAll(response.Body)
			must(t, err)
			return string(regexp.MustCompile(`reallocation_reads_total\{.*\} [1-9].*`).Find(page))
		}
		testnet.Eventually(t, "the reads to end", func() bool {
			before := reads()
			time.Sleep(2 * time.Second)
			return before != "" && before == reads()
		})
		c.alterQueue(c.b, "CLWLRANK(0)")
		receive(t, c.f2, 80)
		must(t, conn.Commit(t.Context()))
		wantEqual(t, receive(t, c.f2, 1), "late")
	})
}

func TestBatchInDoubtIsNotReallocated(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		link := testnet.NewLink(t, c.b.Addr)
		c.b.MQSC("ALTER CHANNEL(C.B) CHLTYPE(CLUSRCVR) CONNAME('%s') CLWLPRTY(1)", link.ConnName())
		c.a.WaitFor("DISPLAY CLUSQMGR(B)", "CLWLPRTY(1)")
		c.wantShares(0, 1)
		c.a.WaitFor("DISPLAY CHSTATUS(C.B) ALL", "MSGS(2)") // the second introduces A
		c.a.WaitDepth(sctq, 0)
		link.Mute(false, true)
		c.a.Put("Q", "in doubt")
		c.b.WaitDepth("Q", 1)
		c.a.Put("Q", "waiting")
		link.Cut()
		c.a.Restart()
		c.a.WaitFor("DISPLAY CHSTATUS(C.B) ALL", "INDOUBT(YES)")
		c.f2.WaitDepth("Q", 1)
		link.Heal()
		c.a.WaitDepth(sctq, 0)
		wantEqual(t, c.b.Drain("Q"), "in doubt")
		wantEqual(t, c.f2.Drain("Q"), "waiting")
	})
}

func TestUnboundMessageMovesOnIfItsQueueIsUnusableOnArrival(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.alterQueue(c.b, "CLWLRANK(1)")
		stopChannel(c.a, "C.B")
		c.a.Put("Q", "free")
		put(t, open(t, c.a, "Q", "", mqi.MQOO_BIND_ON_OPEN), "bound")
		c.alterQueue(c.b, "PUT(DISABLED)")
		c.a.MQSC("START CHANNEL(C.B)")
		if m := c.f2.Get("Q"); string(m.Body) != "free" || m.BackoutCount != 0 {
			t.Errorf("got %+v", m)
		}
		wantDeadLetter(t, c.b, mqi.MQRC_PUT_INHIBITED, "bound")
	})
}

func TestLocalInstanceAtMAXFSIZEDoesNotHoldUpReallocation(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.alterQueue(c.b, "CLWLRANK(1)")
		stopChannel(c.a, "C.B")
		c.a.MQSC("DEFINE QLOCAL(Q) MAXFSIZE(20) CLWLUSEQ(LOCAL)")
		c.a.Put("Q", slices.Repeat([]string{strings.Repeat("x", 4<<20-512)}, 5)...)
		c.a.MQSC("ALTER QLOCAL(Q) CLUSTER(C) DEFBIND(NOTFIXED) CLWLUSEQ(QMGR)")
		c.a.Put("Q", "1", "2")
		next := c.a.Trace("queue=Q")
		c.alterQueue(c.b, "CLWLRANK(0)")
		for next().Reason != "2056 MQRC_Q_SPACE_NOT_AVAILABLE" { // the local instance is tried first
		}
		wantEqual(t, receive(t, c.f2, 2), "1", "2")
	})
}

func TestReroutedFastMessageSurvivesTheBackoutOfItsBatch(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.alterQueue(c.b, "CLWLRANK(1)")
		c.b.MQSC("DEFINE QLOCAL(TIGHT) MAXDEPTH(1)")
		c.a.MQSC("DEFINE QREMOTE(TIGHT) RNAME(TIGHT) RQMNAME(B)")
		stopChannel(c.a, "C.B")
		c.a.PutMessage("Q", &mq.Message{Body: []byte("fast"), Persistence: mq.NonPersistent})
		c.a.Put("TIGHT", "fits", "shortens the batch")
		c.alterQueue(c.b, "PUT(DISABLED)")
		c.a.MQSC("START CHANNEL(C.B)")
		c.f2.WaitDepth("Q", 1)
		wantEqual(t, c.f2.Drain("Q"), "fast")
	})
}

func TestMessageIsDeadLetteredAfterTooManyHops(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.a.MQSC("DEFINE QLOCAL(LOOP) CLUSTER(C) DEFBIND(NOTFIXED)")
		c.b.MQSC("DEFINE QLOCAL(LOOP) CLUSTER(C) DEFBIND(NOTFIXED)")
		c.everywhere("DISPLAY QCLUSTER(LOOP)", 2)
		c.a.MQSC("START CHANNEL(C.B)")
		c.b.MQSC("START CHANNEL(C.A)")
		for _, n := range []*node{c.a, c.b} { // each goes on believing in the other's instance
			n.MQSC("ALTER QLOCAL(SYSTEM.CLUSTER.COMMAND.QUEUE) GET(DISABLED)")
		}
		c.a.MQSC("DELETE QLOCAL(LOOP)")
		c.b.MQSC("DELETE QLOCAL(LOOP)")
		c.a.Put("LOOP", "lost")
		wantDeadLetter(t, c.b, mqi.MQRC_UNKNOWN_OBJECT_NAME, "lost")
	})
}

func TestSwitchingTransmissionQueuesKeepsEveryMessageInOrder(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	backlog := 2000 / testtier.Stride(4)
	b := found(start(t, "B"), "C")
	b.MQSC("DEFINE QLOCAL(Q) CLUSTER(C)")
	a := join(testnet.Start(t, "A", testnet.Options{Process: true}), b, "C")
	waitRows(t, a, "DISPLAY QCLUSTER(Q)", 1)
	for _, step := range []struct{ change, queue string }{
		{"ALTER QMGR DEFCLXQ(CHANNEL)", "SYSTEM.CLUSTER.TRANSMIT.C.B"},
		{"DEFINE QLOCAL(ANY) USAGE(XMITQ) CLCHNAME('*')\nDEFINE QLOCAL(BEST) USAGE(XMITQ) CLCHNAME('C*B')", "BEST"},
	} {
		stopChannel(a, "C.B")
		a.Put("Q", numbers(0, backlog)...)
		a.MQSC("%s\nSTART CHANNEL(C.B)", step.change)
		testnet.Eventually(t, "the switch to begin", func() bool {
			return a.Attr("DISPLAY QLOCAL("+step.queue+") WHERE(CURDEPTH GT 0)", "QUEUE") != "" || b.Depth("Q") > 0
		})
		a.Kill()
		a.Start()
		a.WaitFor("DISPLAY CLUSQMGR(B) XMITQ", "XMITQ("+step.queue+")")
		a.Put("Q", numbers(backlog, 1)...)
		wantEqual(t, receive(t, b, backlog+1), numbers(0, backlog+1)...)
	}
	stopChannel(a, "C.B")
	wantRefused(t, a, "DELETE QLOCAL(BEST) PURGE", "cluster-sender C.B uses this queue")
}
