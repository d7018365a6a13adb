package group_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestToolsShowThePathOfEachMessage(t *testing.T) {
	t.Parallel()
	a, b := startPair(t, node.Config{})
	setDirect(t, direct.Off, a, b) // otherwise the second small message could go directly
	p := &paths{TB: t, a: a, b: b}
	p.reset()
	next := a.Trace("queue=RQ1")
	p.put(small, large, small)
	for _, want := range []string{"etcd", "channel", "etcd"} {
		equal(t, next().Path, want)
	}
	a.WaitFor("DISPLAY GROUP", "ETCDMSGS(2)", "CHLMSGS(1)")
	for path, want := range map[string]string{"/metrics": `member="QMG2",path="etcd",qmgr="QMG1",qsg="QSG1"} 2`,
		"/qmgrd/top": `"etcd":2,"channel":1`} {
		if !strings.Contains(string(a.Request("GET", path)), want) {
			t.Errorf("%s lacks %s", path, want)
		}
	}
}

func TestToolsNameTheMemberThatMessagesWaitFor(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	members := startGroup(t, 3, node.Config{}, testnet.Options{})
	a, b := members[0], members[1]
	p := &paths{TB: t, a: a, b: b}
	p.reset()
	p.runAgent()
	a.MQSC("DELETE CHANNEL(QMG1.QMG2)")
	for _, m := range members {
		m.MQSC("ALTER QMGR IGQ(ENABLED)")
	}
	a.WaitNetwork("QMG2: intra-group queuing ACTIVE", "QMG3  OK  (group ", "3 ok\n")

	b.MQSC("ALTER QMGR DEADQ(' ')\nALTER QLOCAL(LQ1) MAXDEPTH(0)")
	check(t, p.sender.send(persistent("held")))
	a.WaitTop("Held up", "1 wait for member QMG2, which does not respond or has a full queue")

	b.Stop()
	p.put(small)
	a.WaitTop("2 wait for member QMG2, which is not active")
	a.WaitNetwork("QMG2: intra-group queuing INACTIVE, 2 waiting", "QMG2  UNKNOWN")
	explains := func(query, want string) {
		t.Helper()
		if got := fmt.Sprint(a.Explain(query).Steps); !strings.Contains(got, want) {
			t.Error(got)
		}
	}
	explains("queue=RQ1", "member QMG2 is not active")
	p.alterShared("MAXDEPTH(2)")
	explains("queue=DLQ&qmgr=QMG3", "2 wait for member QMG2, which is not active")
}

func TestTopSaysWhyMessagesForARemovedMemberStay(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	members := startGroup(t, 3, node.Config{}, testnet.Options{})
	a, b, c := members[0], members[1], members[2]
	waitVoting(t, members...)
	a.share(sharedXmitQ, "USAGE(XMITQ)")
	a.MQSC("ALTER QMGR IGQ(ENABLED) DEADQ(' ')\nDEFINE QREMOTE(R) RNAME(ANY) RQMNAME(QMG3)")
	c.Stop()
	a.PutMessage("R", persistent("stranded"))
	_, err := node.Evict(t.Context(), a.config, c.Name)
	check(t, err)
	a.WaitTop("1 wait for the removed member QMG3: no dead-letter queue is set")
	a.WaitNetwork("1 wait for the removed member QMG3")
	if view := fmt.Sprint(a.Network()); strings.Contains(view, "does not respond") {
		t.Error("the inquiry's own messages count against a member:", view)
	}
	b.WaitTop("1 wait for the removed member QMG3: QMG1 must dead-letter them")
	a.WaitLog("AMQ8598E", "no dead-letter queue is set")
	a.MQSC("ALTER QMGR DEADQ(MISSING)")
	a.WaitTop("the dead-letter queue MISSING gives reason 2085")
	a.WaitLog("MISSING gives reason 2085")
	a.MQSC("ALTER QMGR DEADQ(DLQ)")
	a.WaitDepth("DLQ", 1)
}
