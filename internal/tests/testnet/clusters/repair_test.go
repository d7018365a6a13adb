package clusters_test

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// twoMembers starts the only full repository F of cluster C, and member P.
func twoMembers(t *testing.T) (f, p *node) {
	f = found(start(t, "F"), "C")
	p = join(start(t, "P"), f, "C")
	exchange(t, f, p, "Q")
	return f, p
}

// exchange checks that a queue defined on one member can be reached from another.
func exchange(t *testing.T, from, to *node, queue string) {
	t.Helper()
	to.MQSC("DEFINE QLOCAL(%s) CLUSTER(C)", queue)
	waitRows(t, from, "DISPLAY QCLUSTER("+queue+")", 1)
	from.Put(queue, "arrives")
	to.Get(queue)
}

func alterChannel(n, to *node, attrs string) {
	typ := "CLUSSDR"
	if n == to {
		typ = "CLUSRCVR"
	}
	n.MQSC("ALTER CHANNEL(C.%s) CHLTYPE(%s) %s", to.Name, typ, attrs)
}

func TestClusterRecoversWhenAllAddressesChange(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		for _, n := range c.all() {
			c.alterReceiver(n, "SHORTTMR(3600)")
		}
		for _, n := range c.all() {
			n.Stop()
			n.Addr = testnet.FreeAddr(t)
		}
		for _, n := range c.all() {
			n.Start()
		}
		c.a.WaitLog("AMQ9202E", "from the cluster-receiver of F1")
		for n, repository := range map[*node]*node{c.f1: c.f2, c.f2: c.f1, c.a: c.f1, c.b: c.f2} {
			alterChannel(n, n, "CONNAME('"+n.ConnName()+"')")
			alterChannel(n, repository, "CONNAME('"+repository.ConnName()+"')")
		}
		exchange(t, c.a, c.b, "THERE")
		exchange(t, c.b, c.a, "BACK")
	})
}

func TestClusterRecoversWhenTLSChangesWhileItsChannelsAreDown(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f, p := twoMembers(t)
	f.UseCertificate("one")
	p.UseCertificate("two")
	for queue, cipher := range []string{"SSLCIPH(ANY_TLS13)", "SSLCIPH(' ')"} {
		stopChannel(f, "C.P")
		stopChannel(p, "C.F")
		alterChannel(f, f, cipher)
		alterChannel(p, p, cipher)
		alterChannel(p, f, cipher)
		f.MQSC("START CHANNEL(C.P)")
		p.MQSC("START CHANNEL(C.F)")
		exchange(t, f, p, fmt.Sprint("THERE", queue))
		exchange(t, p, f, fmt.Sprint("BACK", queue))
	}
}

func TestOldManualSenderDropsTLSOnlyAfterARefresh(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f, p := twoMembers(t)
	f.UseCertificate("one")
	p.UseCertificate("two")
	time.Sleep(time.Second) // the resolution of ALTTIME
	alterChannel(f, f, "SSLCIPH(ANY_TLS13)")
	p.WaitFor("DISPLAY CLUSQMGR(F) SSLCIPH", "ANY_TLS13")
	stopChannel(f, "C.P")
	stopChannel(p, "C.F")
	alterChannel(f, f, "SSLCIPH(' ')")
	p.MQSC("START CHANNEL(C.F)")
	p.WaitFor("DISPLAY CHSTATUS(C.F)", "STATUS(RETRYING)")
	p.MQSC("REFRESH CLUSTER(C) REPOS(YES)")
	p.WaitLog("AMQ9202W", "manual definition")
}

func TestRebuiltMemberJoinsDespiteRepositoryMessagesInDoubt(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		f, p := twoMembers(t)
		f.MQSC("DEFINE TOPIC(T) TOPICSTR('t') CLUSTER(C)")
		link := testnet.NewLink(t, p.Addr)
		alterChannel(p, p, "CONNAME('"+link.ConnName()+"')")
		f.WaitFor("DISPLAY CLUSQMGR(P) CONNAME", link.ConnName())
		stopChannel(f, "C.P")
		f.MQSC("START CHANNEL(C.P)")
		f.WaitFor("DISPLAY CHSTATUS(C.P)", "STATUS(RUNNING)")
		f.WaitDepth(sctq, 0)
		link.Mute(true, true)
		f.MQSC("DEFINE QLOCAL(NEW) CLUSTER(C)\nDEFINE SUB(S) TOPICSTR('t') DEST(NEW)")
		f.WaitFor("DISPLAY CHSTATUS(C.P) INDOUBT", "INDOUBT(YES)")
		p.Stop()
		link.Cut()
		time.Sleep(time.Second) // the resolution of the time in a QMID
		exchange(t, join(start(t, "P"), f, "C"), f, "AFTER")
	})
}

func TestRestoredMemberIsToldHowToDisplaceItsStandIn(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		f, p := twoMembers(t)
		f.WaitDepth(sctq, 0)
		p.Stop()
		time.Sleep(time.Second) // the resolution of the time in a QMID
		standIn := join(start(t, "P"), f, "C")
		exchange(t, f, standIn, "OTHER")
		f.WaitDepth(sctq, 0)
		reset := "RESET CLUSTER('C') ACTION(FORCEREMOVE) QMID('" + standIn.Attr("DISPLAY QMGR QMID", "QMID") + "') QUEUES(YES)"
		standIn.Stop()
		p.Start()
		p.WaitLog(reset)
		f.WaitLog(reset)
		f.MQSC("%s", reset)
		exchange(t, f, p, "RESTORED")
	})
}

func TestRepositoryMessagesPassARefusedMessage(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		f, p := twoMembers(t)
		p.MQSC("ALTER QMGR DEADQ(' ')")
		alterChannel(p, p, "SHORTTMR(3600)")
		f.WaitFor("DISPLAY CLUSQMGR(P) SHORTTMR", "SHORTTMR(3600)")
		must(t, open(t, f, "MISSING", "P", 0).Put(t.Context(), &mq.Message{Persistence: mq.Persistent, Priority: 9}, mq.PutOptions{}))
		f.WaitLog("AMQ9506", "2085")
		exchange(t, p, f, "NEW")
		exchange(t, p, f, "NEWER")
		testnet.Eventually(t, "the channel to wait for SHORTTMR", func() bool {
			starts := strings.Count(f.Log(), "AMQ9002I")
			time.Sleep(time.Second)
			return strings.Count(f.Log(), "AMQ9002I") == starts
		})
		p.MQSC("DEFINE QLOCAL(MISSING)")
		f.MQSC("START CHANNEL(C.P)")
		p.Get("MISSING")
		testnet.Eventually(t, "a digest to follow the message", func() bool {
			count, _ := strconv.Atoi(p.Attr("DISPLAY CHSTATUS(C.P) MSGS", "MSGS"))
			return count > 1
		})
	})
}

// The channel has failed before, so that no immediate retry follows the refusal of the batch that holds both.
func TestRepositoryMessageLeavesTheBatchOfARefusedMessage(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		f, p := twoMembers(t)
		f.MQSC("ALTER QMGR DEADQ(' ')")
		alterChannel(f, f, "SHORTTMR(3600)")
		p.WaitFor("DISPLAY CLUSQMGR(F) SHORTTMR", "SHORTTMR(3600)")
		f.WaitDepth(sctq, 0)
		stopChannel(f, "C.P") // a message from F would end the retry wait
		stopChannel(f, "C.F")
		must(t, open(t, p, "MISSING", "F", 0).Put(t.Context(), &mq.Message{Persistence: mq.Persistent}, mq.PutOptions{}))
		p.MQSC("DEFINE QLOCAL(NEW) CLUSTER(C)")
		waitRows(t, p, "DISPLAY QCLUSTER(NEW)", 1)
		p.WaitLog("C.F", "the channel is stopped")
		p.WaitFor("DISPLAY CHSTATUS(C.F)", "STATUS(RETRYING)")
		f.MQSC("START CHANNEL(C.F)")
		alterChannel(p, f, fmt.Sprintf("CONNAME('%s,%[1]s')", f.ConnName())) // ends the wait, but keeps the count of failures
		waitRows(t, f, "DISPLAY QCLUSTER(NEW)", 1)
	})
}

func TestMalformedCommandIsKeptUntilItCanBeDeadLettered(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		f, p := twoMembers(t)
		f.MQSC("ALTER QMGR DEADQ(' ')\nDELETE QLOCAL(SYSTEM.DEAD.LETTER.QUEUE)")
		f.PutMessage("SYSTEM.CLUSTER.COMMAND.QUEUE", &mq.Message{Persistence: mq.Persistent, Priority: 9, Body: []byte("stray")})
		f.WaitLog("stays on SYSTEM.CLUSTER.COMMAND.QUEUE")
		exchange(t, f, p, "NEW")
		f.MQSC("ALTER QMGR DEADQ(DLQ)\nREFRESH CLUSTER(C)")
		wantDeadLetter(t, f, 280, "stray")
	})
}

func TestAuthoritiesInTheGuideSuffice(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		guide, err := os.ReadFile("../../../../docs/clusters.md")
		must(t, err)
		script := strings.Join(regexp.MustCompile(`(?m)^(SET AUTHREC|ALTER CHANNEL.*MCAUSER).*$`).FindAllString(string(guide), -1), "\n")
		f, p := found(start(t, "F"), "C"), start(t, "P")
		defineReceiver(p, "C")
		for _, n := range []*node{f, p} {
			n.MQSC("%s", strings.ReplaceAll(script, "SALES.PARIS", "C."+n.Name))
		}
		defineSender(p, f, "C")
		f.MQSC("DEFINE TOPIC(T) TOPICSTR('t') CLUSTER(C)\nDEFINE QALIAS(T) TARGTYPE(TOPIC) TARGET(T)")
		p.MQSC("DEFINE QLOCAL(NEWS)\nDEFINE SUB(S) TOPICSTR('t') DEST(NEWS)")
		f.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) DESTQMGR", "DESTQMGR(P)")
		f.Put("T", "published")
		p.Get("NEWS")
		exchange(t, f, p, "ORDERS")
		put(t, open(t, f, "NEWS", "P", 0), "forbidden")
		wantDeadLetter(t, p, 2035, "forbidden")
	})
}

func TestChangesOfRoleAndRemovalsAreLoggedWithTheirOrigin(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		c := newCluster(t)
		c.a.MQSC("ALTER QMGR REPOS(C)\nRESET CLUSTER(C) ACTION(FORCEREMOVE) QMNAME(B)")
		for _, n := range []*node{c.f1, c.f2, c.a} {
			n.WaitLog("AMQ9465I", "A (QMID", "made itself a full repository")
			n.WaitLog("AMQ9465I", "B (QMID", "removed by RESET CLUSTER on A")
		}
	})
}

func TestRemoteQueueReachesTheClusterThroughAnAlias(t *testing.T) {
	t.Parallel()
	f, p := twoMembers(t)
	for _, target := range []string{" ", "P"} {
		f.MQSC("DEFINE QREMOTE(ANY) RQMNAME('%s') REPLACE\nDEFINE QREMOTE(R) RNAME(Q) RQMNAME(ANY) REPLACE", target)
		f.Put("R", "aliased")
		wantEqual(t, receive(t, p, 1), "aliased")
	}
	p.MQSC("DEFINE QREMOTE(ANY)\nDEFINE QREMOTE(R) RNAME(Q) RQMNAME(ANY)")
	p.Put("R", "local")
	wantEqual(t, receive(t, p, 1), "local")
}
