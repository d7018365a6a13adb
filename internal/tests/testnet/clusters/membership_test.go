package clusters_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMembersFindEachOtherWithoutStart(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.a.WaitFor("DISPLAY CLUSQMGR(A)", "DEFTYPE(CLUSRCVR)", "QMTYPE(NORMAL)", "STATUS(RUNNING)")
	c.a.WaitFor("DISPLAY CLUSQMGR(F1)", "DEFTYPE(CLUSSDRB)", "QMTYPE(REPOS)", "STATUS(RUNNING)")
	c.a.WaitFor("DISPLAY CLUSQMGR(F2)", "DEFTYPE(CLUSSDRA)", "QMTYPE(REPOS)")
	c.a.WaitFor("DISPLAY CLUSQMGR(B)", "DEFTYPE(CLUSSDRA)", "STATUS(INACTIVE)", "CONNAME("+c.b.ConnName()+")")
	waitRows(t, c.a, "DISPLAY CHANNEL(C.*)", 2)
	waitRows(t, c.a, "DISPLAY QUEUE(Q) TYPE(QCLUSTER)", 2)
	waitRows(t, c.b, "DISPLAY QUEUE(Q) CLUSINFO", 3)
}

func TestNewMemberJoinsOnceItsRepositoryStarts(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		f1 := found(start(t, "F1"), "C")
		f1.MQSC("DEFINE QLOCAL(Q) CLUSTER(C)")
		f1.Stop()
		a := join(start(t, "A"), f1, "C")
		a.WaitFor("DISPLAY CLUSQMGR(SYSTEM.TEMPQMGR.*) DEFTYPE", "DEFTYPE(CLUSSDR)", f1.ConnName())
		a.WaitLog("C.F1", "connection refused")
		wantOpenFails(t, a, "Q", "", mq.Output, mqi.MQRC_CLUSTER_RESOLUTION_ERROR)
		f1.Start()
		waitRows(t, a, "DISPLAY CLUSQMGR(SYSTEM*)", 0)
		a.Put("Q", "joined")
		receive(t, f1, 1)
	})
}

func TestSenderNameTakesTheRepositoryName(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		f1, a := found(start(t, "F1"), "C"), start(t, "A")
		a.MQSC("DEFINE CHANNEL('C.+QMNAME+') CHLTYPE(CLUSSDR) CLUSTER(C) CONNAME('%s')", f1.ConnName())
		a.MQSC("DEFINE CHANNEL('C.+QMNAME+') CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%s')", a.ConnName())
		a.WaitFor("DISPLAY CLUSQMGR(F1)", "CHANNEL(C.F1)", "DEFTYPE(CLUSSDRB)", "STATUS(RUNNING)")
		f1.WaitFor("DISPLAY CLUSQMGR(A)", "CHANNEL(C.A)")
		a.MQSC("DELETE CHANNEL('C.+QMNAME+')")
		a.WaitFor("DISPLAY CLUSQMGR(F1)", "DEFTYPE(CLUSSDRA)")
	})
}

func TestRestartedMemberWorksWithoutFullRepositories(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.f1.Stop()
		c.f2.Stop()
		c.a.Restart()
		c.a.Put("Q", numbers(0, 10)...)
		receive(t, c.b, 10)
		wantOpenFails(t, c.a, "NOWHERE", "", mq.Output, mqi.MQRC_UNKNOWN_OBJECT_NAME)
	})
}

func TestDeletedQueueDoesNotReturnWithAStaleRepository(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.f1.Stop()
		c.b.MQSC("DELETE QLOCAL(Q)")
		c.everywhere("DISPLAY QCLUSTER(Q)", 1)
		c.f1.Start()
		c.f1.MQSC("DEFINE QLOCAL(BACK) CLUSTER(C)")
		c.everywhere("DISPLAY QCLUSTER(BACK)", 1)
		c.a.Restart()
		c.everywhere("DISPLAY QCLUSTER(Q)", 1)
	})
}

func TestRefreshDisturbsNoApplication(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		q := open(t, c.a, "Q", "", 0)
		for _, n := range c.all() {
			n.MQSC("REFRESH CLUSTER(*)")
			c.a.MQSC("REFRESH CLUSTER(C) REPOS(YES)")
			for range 5 {
				put(t, q, "open handle")
				c.a.Put("Q", "new handle")
			}
		}
		receive(t, c.f2, 20)
		receive(t, c.b, 20)
		wantRefused(t, c.f1, "REFRESH CLUSTER(C) REPOS(YES)", "full repository")
		wantRefused(t, c.a, "REFRESH CLUSTER(OTHER)", "no cluster-receiver")
	})
}

func TestResetRemovesAMemberUntilItRefreshes(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		const reset = "RESET CLUSTER(C) ACTION(FORCEREMOVE) QMNAME(B) QUEUES(YES)"
		c := newCluster(t)
		c.alterQueue(c.b, "CLWLRANK(1)")
		c.b.Stop()
		c.a.Put("Q", "free")
		put(t, open(t, c.a, "Q", "B", 0), "bound")
		wantRefused(t, c.a, reset, "full repository")
		c.f1.MQSC(reset)
		c.everywhere("DISPLAY CLUSQMGR(B)", 0)
		c.everywhere("DISPLAY QCLUSTER(Q)", 1)
		wantEqual(t, receive(t, c.f2, 1), "free")
		wantDeadLetter(t, c.a, mqi.MQFB_BIND_OPEN_CLUSRCVR_DEL, "bound")

		c.b.Start()
		c.b.WaitLog("removed from the cluster", "REFRESH CLUSTER(C)")
		c.everywhere("DISPLAY CLUSQMGR(B)", 0)
		c.b.MQSC("REFRESH CLUSTER(C)")
		c.everywhere("DISPLAY QCLUSTER(Q)", 2)
		c.wantShares(0, 2)

		c.f1.MQSC("RESET CLUSTER(C) ACTION(FORCEREMOVE) QMNAME(A)")
		c.a.WaitLog("removed from the cluster")
	})
}

func TestRestoredOrRecreatedMemberReplacesItsObjects(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		backup := t.TempDir()
		c.b.Stop()
		must(t, os.CopyFS(backup, os.DirFS(c.b.Dir())))
		c.b.Start()
		c.b.MQSC("DELETE QLOCAL(Q)\nDEFINE QLOCAL(LATER) CLUSTER(C)")
		c.everywhere("DISPLAY QCLUSTER(LATER)", 1)
		c.a.Put("LATER", "advances the sequence number")
		c.b.Get("LATER")
		c.a.WaitDepth(sctq, 0)
		c.b.Stop()
		must(t, os.RemoveAll(c.b.Dir()))
		must(t, os.CopyFS(c.b.Dir(), os.DirFS(backup)))
		c.b.Start()
		c.everywhere("DISPLAY QCLUSTER(LATER)", 0)
		c.everywhere("DISPLAY QCLUSTER(Q)", 2)
		put(t, open(t, c.a, "Q", "B", 0), "restored")
		receive(t, c.b, 1)

		c.b.Stop()
		c.b = join(start(t, "B"), c.f2, "C")
		c.b.MQSC("DEFINE QLOCAL(NEW) CLUSTER(C)")
		c.everywhere("DISPLAY QCLUSTER(NEW)", 1)
		c.everywhere("DISPLAY QCLUSTER(Q)", 1)
		c.a.Put("NEW", "re-created")
		c.b.Get("NEW")
	})
}

func TestLeavingMemberStillDeliversItsMessages(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.b.Stop()
		put(t, open(t, c.a, "Q", "B", 0), "last")
		c.a.MQSC("ALTER CHANNEL(C.A) CHLTYPE(CLUSRCVR) CLUSTER(' ')")
		c.everywhere("DISPLAY CLUSQMGR(A)", 0)
		wantOpenFails(t, c.a, "Q", "", mq.Output, mqi.MQRC_UNKNOWN_OBJECT_NAME)
		waitRows(t, c.a, "DISPLAY CHSTATUS(C.F2) WHERE(STATUS EQ RUNNING)", 0)
		c.a.Restart()
		c.b.Start()
		receive(t, c.b, 1)
	})
}

func TestWrongDefinitionsAreExplainedInTheLog(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		wrong := func(name, receiverCluster, sender, senderCluster string, to *node) *node {
			n := start(t, name)
			defineReceiver(n, receiverCluster)
			n.MQSC("DEFINE CHANNEL(%s) CHLTYPE(CLUSSDR) CLUSTER(%s) CONNAME('%s')", sender, senderCluster, to.ConnName())
			return n
		}
		bothMisspelt, oneMisspelt := wrong("W1", "TYPO", "C.F1", "TYPO", c.f1), wrong("W2", "C", "C.F1", "TYPO", c.f1)
		wrong("W3", "C", "C.TYPO", "C", c.f1).WaitLog("C.TYPO", "AMQ9520")
		wrong("W4", "C", "C.A", "C", c.a).WaitLog("C.A leads to A, which is not a full repository")
		c.f1.WaitLog("from W1 for cluster TYPO", "check CLUSTER")
		bothMisspelt.WaitLog("no reply over cluster-sender C.F1", "CLUSTER(TYPO)")
		oneMisspelt.WaitLog("C.F1 names cluster TYPO, but no local cluster-receiver does")
		c.everywhere("DISPLAY CLUSQMGR(W*)", 0)

		c.a.MQSC("ALTER QMGR REPOS(C)") // definitions may come in any order
		c.everywhere("DISPLAY CLUSQMGR(W*)", 1)
	})
}

func TestMalformedRepositoryMessageIsDeadLettered(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		for _, text := range []string{"garbage", "QCLR\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01{}"} {
			put(t, open(t, c.a, "SYSTEM.CLUSTER.COMMAND.QUEUE", "F1", 0), text)
			wantDeadLetter(t, c.f1, mqi.MQFB_NOT_A_REPOSITORY_MSG, text)
		}
		c.f1.WaitLog("malformed", "dead-lettered")
		c.f1.MQSC("ALTER QMGR DEADQ(' ')")
		c.f1.Put("SYSTEM.CLUSTER.COMMAND.QUEUE", "garbage")
		c.f1.WaitDepth("SYSTEM.DEAD.LETTER.QUEUE", 1)
		c.a.MQSC("DEFINE QLOCAL(AFTER) CLUSTER(C)")
		c.everywhere("DISPLAY QCLUSTER(AFTER)", 1)
	})
}

func TestUpdateIsRepeatedAfterTheTransmissionQueueIsRepaired(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.a.MQSC("ALTER QLOCAL(%s) PUT(DISABLED)\nDEFINE QLOCAL(LATE) CLUSTER(C)", sctq)
		c.a.WaitLog("could not be put", "2051")
		wantReason(t, tryPut(t, open(t, c.a, "Q", "", 0), "refused"), mqi.MQRC_PUT_INHIBITED)
		c.a.MQSC("ALTER QLOCAL(%s) PUT(ENABLED)", sctq)
		c.everywhere("DISPLAY QCLUSTER(LATE)", 1)
	})
}

func TestReceiverWorksWithARestrictedUser(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		f1 := found(start(t, "F1"), "C")
		f1.MQSC(`DEFINE QLOCAL(Q) CLUSTER(C)
ALTER CHANNEL(C.F1) CHLTYPE(CLUSRCVR) MCAUSER('nobody')
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('nobody') AUTHADD(CONNECT,SETALL)
SET AUTHREC PROFILE(Q) OBJTYPE(QUEUE) PRINCIPAL('nobody') AUTHADD(PUT,SETALL)
SET AUTHREC PROFILE(SYSTEM.CLUSTER.COMMAND.QUEUE) OBJTYPE(QUEUE) PRINCIPAL('nobody') AUTHADD(PUT,SETALL)`)
		a := join(start(t, "A"), f1, "C")
		waitRows(t, a, "DISPLAY QCLUSTER(Q)", 1)
		a.Put("Q", "allowed")
		receive(t, f1, 1)
	})
}

func TestInquireShowsWhatARemoteInstanceAdvertises(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		f1 := found(start(t, "F1"), "C")
		f1.MQSC("DEFINE QLOCAL(Q) CLUSTER(C) DEFPRTY(7)")
		a := join(start(t, "A"), f1, "C")
		waitRows(t, a, "DISPLAY QCLUSTER(Q)", 1)
		for _, qmgr := range []string{"", "F1"} {
			got, err := open(t, a, "Q", qmgr, mq.InquireMode).Inquire(t.Context(), mqi.MQIA_Q_TYPE, mqi.MQIA_DEF_PRIORITY)
			if err != nil || got.Int(mqi.MQIA_Q_TYPE) != mqi.MQQT_CLUSTER || got.Int(mqi.MQIA_DEF_PRIORITY) != 7 {
				t.Errorf("queue manager %q: got %v, %v", qmgr, got, err)
			}
		}
	})
}

func TestMembersThatBothDeleteThePreferredReceiverStayInTouch(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1 := found(start(t, "F1"), "C")
		members := []*node{f1, join(start(t, "A"), f1, "C")}
		onBoth := func(command string) {
			for _, n := range members {
				n.MQSC("%s", strings.ReplaceAll(command, "SELF", n.Name))
			}
			time.Sleep(5 * time.Second)
		}
		onBoth("DEFINE CHANNEL(FAST.SELF) CHLTYPE(CLUSRCVR) LIKE(C.SELF) NETPRTY(1)")
		onBoth("REFRESH CLUSTER(C)") // this starts the new channels
		onBoth("ALTER QLOCAL(SYSTEM.CLUSTER.COMMAND.QUEUE) GET(DISABLED)")
		onBoth("DELETE CHANNEL(FAST.SELF)")
		onBoth("ALTER QLOCAL(SYSTEM.CLUSTER.COMMAND.QUEUE) GET(ENABLED)")
		for _, n := range members {
			waitRows(t, n, "DISPLAY CLUSQMGR(*)", 2)
		}
	})
}
