package clusters_test

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMessagesAreSharedAndRepliesNeedNoDefinitions(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.wantShares(50, 50)
	c.a.MQSC("DEFINE QLOCAL(REPLY)")
	request := mq.NewText("request")
	request.ReplyTo, request.Report, request.CorrelID = "REPLY", mqi.MQRO_COA, mq.ID{7}
	must(t, open(t, c.a, "Q", "B", 0).Put(t.Context(), request, mq.PutOptions{}))
	got := c.b.Get("Q")
	if report := c.a.Get("REPLY"); report.Feedback != mqi.MQFB_COA || got.CorrelID != request.CorrelID || got.ApplOrigin != "" {
		t.Errorf("request %+v, report %+v", got, report)
	}
	put(t, open(t, c.b, got.ReplyTo, got.ReplyToQMgr, 0), "reply")
	wantEqual(t, []string{string(c.a.Get("REPLY").Body)}, "reply")
}

func TestGetsAndUnknownNamesFail(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		wantOpenFails(t, c.a, "Q", "", mq.Input, mqi.MQRC_UNKNOWN_OBJECT_NAME)
		wantOpenFails(t, c.a, "NOWHERE", "", mq.Output, mqi.MQRC_UNKNOWN_OBJECT_NAME)
		wantOpenFails(t, c.a, "Q", "NOBODY", mq.Output, mqi.MQRC_UNKNOWN_REMOTE_Q_MGR)
	})
}

func TestLocalDefinitionsLeadIntoTheCluster(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.a.MQSC(`DEFINE QALIAS(ALIAS) TARGET(Q) DEFBIND(NOTFIXED)
DEFINE QREMOTE(REMOTE) RNAME(Q) RQMNAME(B)
DEFINE QLOCAL(STREAMED) STREAMQ(Q)
DEFINE SUB(S) TOPICSTR('t') DEST(Q)
DEFINE TOPIC(T) TOPICSTR('t')
DEFINE QALIAS(PUBLISHED) TARGTYPE(TOPIC) TARGET(T)`)
		for _, queue := range []string{"ALIAS", "REMOTE", "STREAMED", "PUBLISHED"} {
			c.a.Put(queue, queue, queue)
		}
		wantEqual(t, receive(t, c.f2, 3), "ALIAS", "STREAMED", "PUBLISHED")
		receive(t, c.b, 5)
		c.a.MQSC("DEFINE QLOCAL(Q) CLWLUSEQ(ANY)") // not clustered, so it wins
		c.a.Put("Q", "1", "2", "3")
		receive(t, c.a, 3)
	})
}

func TestBindOnOpenKeepsAHandleOnOneInstance(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.alterQueue(c.f2, "DEFBIND(OPEN)")
	c.alterQueue(c.b, "DEFBIND(OPEN)")
	c.a.Put("Q", numbers(0, 10)...)
	c.a.Put("Q", numbers(10, 10)...)
	wantEqual(t, receive(t, c.b, 10), numbers(0, 10)...)
	wantEqual(t, receive(t, c.f2, 10), numbers(10, 10)...)
}

func TestBindOnGroupKeepsGroupsWhole(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.alterQueue(c.f2, "DEFBIND(GROUP)")
		c.alterQueue(c.b, "DEFBIND(GROUP)")
		q := open(t, c.a, "Q", "", 0)
		for _, group := range numbers(0, 4) {
			putGroup(t, q, group, mq.InGroup, mq.LastInGroup)
		}
		wantEqual(t, receive(t, c.b, 4), "0", "0", "2", "2")
		wantEqual(t, receive(t, c.f2, 4), "1", "1", "3", "3")

		for i, flags := range []int32{mq.InGroup, mq.InGroup, mq.LastInGroup} { // numbered by the application, a handle each
			m := mq.NewText("own")
			m.GroupID, m.Seq, m.Flags = mq.ID{1}, int32(i+1), flags
			c.a.PutMessage("Q", m)
		}
		receive(t, c.b, 3)
	})
}

func TestLocalInstanceIsPreferredUnlessAnyIsAllowed(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.a.MQSC("DEFINE QLOCAL(Q) CLUSTER(C) DEFBIND(NOTFIXED)")
		c.a.Put("Q", numbers(0, 90)...)
		receive(t, c.a, 90)
		c.a.MQSC("ALTER QLOCAL(Q) CLWLUSEQ(ANY)")
		c.b.MQSC("ALTER QMGR CLWLUSEQ(ANY)") // must not pass on what arrives
		c.a.Put("Q", numbers(0, 90)...)
		for _, n := range []*node{c.a, c.b, c.f2} {
			receive(t, n, 30)
		}
		c.a.MQSC("ALTER QLOCAL(Q) CLWLUSEQ(LOCAL) PUT(DISABLED)")
		c.wantShares(5, 5)
	})
}

func TestWeightsSetTheShares(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.alterReceiver(c.f2, "CLWLWGHT(25)")
	c.alterReceiver(c.b, "CLWLWGHT(75)")
	c.wantShares(25, 75)
}

func TestPriorityFailsOverAndRankDoesNot(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.alterQueue(c.b, "CLWLPRTY(5)")
		c.wantShares(0, 10)
		c.b.Stop()
		c.a.WaitFor("DISPLAY CLUSQMGR(B) STATUS", "STATUS(RETRYING)")
		c.wantShares(10, 0)

		c.b.Start()
		c.alterQueue(c.b, "CLWLRANK(5)")
		c.b.Stop()
		c.a.WaitFor("DISPLAY CLUSQMGR(B) STATUS", "STATUS(RETRYING)")
		c.a.Put("Q", numbers(0, 10)...)
		c.b.Start()
		wantEqual(t, receive(t, c.b, 10), numbers(0, 10)...)
	})
}

func TestHigherNetworkPriorityIsUsedUntilItStops(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.alterReceiver(c.b, "NETPRTY(1)")
		c.b.MQSC("DEFINE CHANNEL(FAST.B) CHLTYPE(CLUSRCVR) LIKE(C.B) NETPRTY(2)")
		waitRows(t, c.a, "DISPLAY CLUSQMGR(B)", 2)
		c.wantShares(5, 5)
		c.a.WaitFor("DISPLAY CLUSQMGR(B) CHANNEL(FAST.B) STATUS", "STATUS(RUNNING)")
		c.a.WaitFor("DISPLAY CLUSQMGR(B) CHANNEL(C.B) STATUS", "STATUS(INACTIVE)")
		stopChannel(c.a, "FAST.B")
		c.wantShares(5, 5)
	})
}

func TestMostRecentlyUsedLimitKeepsToOneMember(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.a.MQSC("ALTER QMGR CLWLMRUC(1)")
		c.a.Put("Q", numbers(0, 20)...)
		testnet.Eventually(t, "all messages on one member", func() bool {
			return slices.Contains([]int{c.b.Depth("Q"), c.f2.Depth("Q")}, 20)
		})
	})
}

func TestPutDisabledInstancesAreAvoided(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.alterQueue(c.b, "PUT(DISABLED)")
		c.wantShares(10, 0)
		c.alterQueue(c.f2, "PUT(DISABLED)")
		q := open(t, c.a, "Q", "", 0)
		wantReason(t, tryPut(t, q, "refused"), mqi.MQRC_PUT_INHIBITED)
		wantOpenFails(t, c.a, "Q", "", mq.Output|mqi.MQOO_BIND_ON_OPEN, mqi.MQRC_CLUSTER_PUT_INHIBITED)
		c.alterQueue(c.b, "PUT(ENABLED)")
		put(t, q, "accepted")
		receive(t, c.b, 1)

		c.b.MQSC("ALTER QLOCAL(Q) CLUSTER(' ')")
		c.f2.MQSC("ALTER QLOCAL(Q) CLUSTER(' ')")
		waitRows(t, c.a, "DISPLAY QCLUSTER(Q)", 0)
		wantReason(t, tryPut(t, q, "refused"), mqi.MQRC_NO_DESTINATIONS_AVAILABLE)
	})
}

func TestSuspendedMemberGetsOnlyWhatIsAddressedToIt(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.b.MQSC("SUSPEND QMGR CLUSTER(C)")
		c.b.Restart()
		c.everywhere("DISPLAY CLUSQMGR(B) WHERE(SUSPEND EQ YES)", 1)
		c.wantShares(10, 0)
		put(t, open(t, c.a, "Q", "B", 0), "addressed")
		receive(t, c.b, 1)

		c.b.MQSC("SUSPEND QMGR CLUSTER(C) MODE(FORCE)")
		c.a.WaitFor("DISPLAY CLUSQMGR(B)", "STATUS(RETRYING)")
		c.b.MQSC("RESUME QMGR CLUSTER(C)")
		c.a.WaitFor("DISPLAY CLUSQMGR(B)", "SUSPEND(NO)", "STATUS(RUNNING)")
		c.wantShares(5, 5)
	})
}

func TestResumeDuringAForcedSuspensionStartsTheReceiver(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		suspended := make(chan struct{})
		c.b.MQSC("STOP CHANNEL(C.F1)\nSTOP CHANNEL(C.F2)") // so SUSPEND waits for a full repository
		go func() {
			defer close(suspended)
			c.b.TryMQSC("SUSPEND QMGR CLUSTER(C) MODE(FORCE)")
		}()
		c.b.WaitFor("DISPLAY CLUSQMGR(B)", "SUSPEND(YES)")
		c.b.MQSC("RESUME QMGR CLUSTER(C)")
		<-suspended
		put(t, open(t, c.a, "Q", "B", 0), "addressed")
		receive(t, c.b, 1)
	})
}

func TestGatewayBalancesForAnOutsideQueueManager(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		x := start(t, "X")
		testnet.Channel(x, c.a, "")
		testnet.Channel(c.a, x, "")
		c.a.MQSC("DEFINE QREMOTE(ANY.C)\nDEFINE QREMOTE(OUTSIDE) RQMNAME(X) XMITQ(X) CLUSTER(C)")
		x.MQSC("DEFINE QREMOTE(WORK) RNAME(Q) RQMNAME(ANY.C) XMITQ(A)\nDEFINE QLOCAL(Q)")
		x.Put("WORK", numbers(0, 20)...)
		for _, n := range []*node{c.f2, c.b} {
			n.WaitFor("DISPLAY QCLUSTER(OUTSIDE)", "CLUSQT(QMGR)")
			put(t, open(t, n, "Q", "OUTSIDE", 0), receive(t, n, 10)...)
		}
		receive(t, x, 20)
	})
}

func TestNamesCrossOverlappingClustersOnlyByAlias(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		d := found(start(t, "D1"), "D")
		join(c.a, d, "D")
		c.a.MQSC(`DEFINE NAMELIST(BRIDGED) NAMES(C)
DEFINE QALIAS(BRIDGE) TARGET(Q) CLUSNL(BRIDGED) DEFBIND(NOTFIXED)
DEFINE QREMOTE(ANY.C) CLUSTER(D)`)
		waitRows(t, d, "DISPLAY QCLUSTER(*)", 1)
		c.a.MQSC("ALTER NAMELIST(BRIDGED) NAMES(C,D)")
		waitRows(t, d, "DISPLAY QCLUSTER(*)", 2)
		wantOpenFails(t, d, "Q", "", mq.Output, mqi.MQRC_UNKNOWN_OBJECT_NAME)
		d.Put("BRIDGE", numbers(0, 10)...)
		put(t, open(t, d, "Q", "ANY.C", 0), "a", "b")
		receive(t, c.f2, 6)
		receive(t, c.b, 6)
	})
}

func TestPutNeedsAuthorityOnTheQueueNameOrTheTransmissionQueue(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newCluster(t)
	c.a.MQSC(`DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('nobody')
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('nobody') AUTHADD(CONNECT)`)
	conn, err := mq.Connect(t.Context(), mq.Options{Addr: c.a.Addr, Channel: "APP"})
	must(t, err)
	defer conn.Close()
	for _, profile := range []string{"Q", sctq} {
		wantReason(t, conn.Put1(t.Context(), "Q", mq.NewText("no"), mq.PutOptions{}), mqi.MQRC_NOT_AUTHORIZED)
		c.a.MQSC("SET AUTHREC PROFILE(%s) OBJTYPE(QUEUE) PRINCIPAL('nobody') AUTHADD(PUT)", profile)
		must(t, conn.Put1(t.Context(), "Q", mq.NewText("yes"), mq.PutOptions{}))
		c.a.MQSC("DELETE AUTHREC PROFILE(%s) OBJTYPE(QUEUE) PRINCIPAL('nobody')", profile)
	}
	if m := c.b.Get("Q"); m.Persistence != mq.Persistent {
		t.Error("the instance's DEFPSIST was not applied")
	}
}
