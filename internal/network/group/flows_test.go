package group_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestFlowWithoutSyncpointKeepsItsInputAfterAnUnknownOutcome(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for name, outputMode := range map[string]string{"put": "NO", "commit": "YES"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
			a.share("SHARED", "")
			a.MQSC(`DEFINE QLOCAL(BO)
DEFINE QLOCAL(IN) BOQNAME(BO)
DEFINE FLOW(F)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN) TRANMODE(NO)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQOUTPUT) QNAME(SHARED) TRANMODE(%s)
DEFINE FWIRE(F) FROM(IN) TO(OUT)
START FLOW(F)`, outputMode)
			a.faults.once("/m/SHARED/", func(*txn) (*clientv3.TxnResponse, error) {
				a.cutOff()
				return nil, errInjected
			})
			a.Put("IN", "kept")
			a.WaitLog("may also reach its destination", "2549")
			a.Restart()
			wantTexts(t, a.Drain("BO"), "kept")
		})
	}
}

func TestFlowWithoutSyncpointKeepsASharedMessageWhoseGetIsInDoubt(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("IN", "BOQNAME(BO)")
	a.Put("IN", "kept")
	etcd := a.faults.etcd(t)
	stored := func() bool {
		all, err := etcd.Get(t.Context(), "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		return err != nil || strings.Contains(fmt.Sprint(all.Kvs), "/m/IN/")
	}
	equal(t, stored(), true)
	loseReplyToDeletion := func(write *txn) (*clientv3.TxnResponse, error) {
		reply, err := write.apply()
		if stored() {
			return reply, err
		}
		a.faults.onWrite.Store(nil)
		a.cutOff()
		return nil, errInjected
	}
	a.faults.onWrite.Store(&loseReplyToDeletion)
	a.MQSC(`DEFINE QLOCAL(BO)
DEFINE QLOCAL(OUT)
DEFINE FLOW(F)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN) TRANMODE(NO)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT)
DEFINE FWIRE(F) FROM(IN) TO(OUT)
START FLOW(F)`)
	a.WaitLog("may also reach its destination", "2549")
	a.Restart()
	wantTexts(t, slices.Concat(a.Drain("BO"), a.Drain("DLQ"), a.Drain("OUT")), "kept")
}

func TestRescueWithAnUnknownOutcomeIsNotRepeated(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("BO", "")
	a.MQSC(`DEFINE QLOCAL(EMPTY)
DEFINE QLOCAL(IN) BOQNAME(BO)
DEFINE FLOW(F) AUTOSTART(NO)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN) TRANMODE(NO)
DEFINE FNODE(WAIT) FLOW(F) NTYPE(MQGET) QNAME(EMPTY) WAITINT(-1)
DEFINE FNODE(END) FLOW(F) NTYPE(TRACE)
DEFINE FWIRE(F) FROM(IN) TO(WAIT)
DEFINE FWIRE(F) FROM(WAIT) TO(END)
START FLOW(F)`)
	a.Put("IN", "once")
	a.WaitFor("DISPLAY QSTATUS(EMPTY) IPPROCS", "IPPROCS(1)")
	a.faults.once("/m/BO/", func(write *txn) (*clientv3.TxnResponse, error) {
		_, err := write.apply()
		a.cutOff()
		return nil, cmp.Or(err, errInjected)
	})
	a.MQSC("STOP FLOW(F) MODE(FORCE)")
	a.WaitLog("check whether it has reached BO", "2549")
	a.reconnect()
	a.Restart()
	wantTexts(t, slices.Concat(a.Drain("BO"), a.Drain("DLQ"), a.Drain("IN")), "once")
}

const aggregationFlow = `DEFINE FLOW(F) REPLACE
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(CONTROL) FLOW(F) NTYPE(AGGRCTL) AGGRNAME(A) TIMEOUT(600)
DEFINE FNODE(ASK) FLOW(F) NTYPE(MQOUTPUT) QNAME(REQUESTS) REQUEST(YES) REPLYQ(%[1]s)
DEFINE FNODE(ASKED) FLOW(F) NTYPE(AGGRREQ) FOLDER('Leg')
DEFINE FNODE(REPLIES) FLOW(F) NTYPE(MQINPUT) QNAME(%[1]s)
DEFINE FNODE(COLLECT) FLOW(F) NTYPE(AGGREPLY) AGGRNAME(A)
DEFINE FWIRE(F) FROM(IN) TO(CONTROL)
DEFINE FWIRE(F) FROM(CONTROL) TO(ASK)
DEFINE FWIRE(F) FROM(ASK) TO(ASKED)
DEFINE FNODE(END) FLOW(F) NTYPE(TRACE) TRDEST(NONE)
DEFINE FWIRE(F) FROM(COLLECT) TO(END)
DEFINE FWIRE(F) FROM(COLLECT) FTERM(UNKNOWN) TO(END)
DEFINE FWIRE(F) FROM(REPLIES) TO(COLLECT)
START FLOW(F)`

func TestAggregationInAGroupNeedsAReplyQueueForEachMember(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	a.share("COMMON", "")
	a.share("REQUESTS", "")
	for _, m := range []*member{a, b} {
		m.WaitFor("DISPLAY QLOCAL(REQUESTS) QSGDISP(SHARED)", "QUEUE(REQUESTS)")
		m.MQSC("ALTER QMGR IGQ(ENABLED)\nDEFINE QLOCAL(IN)\nDEFINE QLOCAL(OWN)")
		for _, queue := range []string{"COMMON", "OWN"} {
			m.MQSC("STOP FLOW(F) IGNSTATE(YES)")
			equal(t, strings.Contains(m.MQSC(aggregationFlow, queue), "its own reply queue"), queue == "COMMON")
		}
	}
	a.MQSC(`DEFINE QLOCAL(SYSTEM.QSG.TRANSMIT.QUEUE) QSGDISP(SHARED) CFSTRUCT(APP) USAGE(XMITQ) INDXTYPE(CORRELID) REPLACE
DEFINE FLOW(BACKEND)
DEFINE FNODE(IN) FLOW(BACKEND) NTYPE(MQINPUT) QNAME(REQUESTS)
DEFINE FNODE(REPLY) FLOW(BACKEND) NTYPE(MQREPLY)
DEFINE FWIRE(BACKEND) FROM(IN) TO(REPLY)
START FLOW(BACKEND)`)
	for _, m := range []*member{a, b} {
		m.Put("IN", slices.Repeat([]string{"booking"}, 5)...)
		m.WaitFor("DISPLAY AGGRSTATUS(A) COMPLETED", "COMPLETED(5)")
	}
	a.MQSC("STOP FLOW(BACKEND)")
	b.Put("IN", "unanswered")
	a.WaitFor("DISPLAY AGGRSTATUS(A) CMDSCOPE(*)", "OPEN(0)", "OPEN(1)", "QMNAME("+b.Name+")")
	a.WaitFor("DISPLAY AGGRSTATUS(A) TYPE(OPEN) CMDSCOPE("+b.Name+")", "AWAITED(Leg)")
	equal(t, len(a.flows.LeaveWarnings(t.Context())), 0)
	if got := b.flows.LeaveWarnings(t.Context()); len(got) != 1 || !strings.Contains(got[0], "1 open aggregations of AGGRNAME(A)") {
		t.Errorf("warnings: %q", got)
	}
	if err := b.service.Leave(t.Context(), false); err != nil {
		t.Errorf("leaving with an open aggregation: %v", err)
	}
}
