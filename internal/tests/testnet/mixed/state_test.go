package mixed_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// eachEnd runs a test for each release since first, and for each way in which its queue managers can end before the upgrade.
func eachEnd(t *testing.T, first string, test func(t *testing.T, o testnet.Options, end func(*node))) {
	for _, release := range testnet.ReleasesSince(first) {
		for how, end := range testnet.Ends {
			t.Run(release+" "+how, func(t *testing.T) {
				t.Parallel()
				test(t, testnet.Options{Release: release}, end)
			})
		}
	}
}

func TestHierarchyDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	eachEnd(t, testnet.SixthRelease, func(t *testing.T, o testnet.Options, end func(*node)) {
		a, b := testnet.Start(t, "A", o), testnet.Start(t, "B", o)
		for _, n := range []*node{a, b} {
			n.MQSC("DEFINE QLOCAL(IN)\nDEFINE QLOCAL(LATER)\nALTER QMGR MAXMSGL(9000000)")
		}
		hierarchy(a, b)
		retain(t, a, "valve/1", "copied")
		b.MQSC("DEFINE SUB(R) TOPICSTR('valve/#') DEST(IN) PSPROP(NONE)")
		expect(t, b, "IN", "copied")
		retain(t, a, "valve/2", "replaced")
		expect(t, b, "IN", "replaced")
		end(b)
		retain(t, a, "valve/2", "in transit")
		end(a)

		b.Upgrade()
		b.MQSC("DEFINE SUB(FIRST) TOPICSTR('valve/1') DEST(LATER) PSPROP(NONE)")
		expect(t, b, "LATER", "copied")
		a.Upgrade()
		expect(t, b, "IN", "in transit")
		for _, n := range []*node{a, b} {
			n.MQSC("DEFINE SUB(SECOND) TOPICSTR('valve/2') DEST(LATER) PSPROP(NONE)")
			expect(t, n, "LATER", "in transit")
		}
		retain(t, a, "valve/1", "new")
		expect(t, b, "IN", "new")
		expect(t, b, "DLQ")
	})
}

// The hub A has forgotten its child C, whose transmission queue has no channel yet. It must still hold for C after the upgrade.
func TestRecoveryDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	eachEnd(t, testnet.SeventhRelease, func(t *testing.T, o testnet.Options, end func(*node)) {
		a, b, c := startAt(t, "A", "A", o.Release), startAt(t, "B", "B", o.Release), startAt(t, "C", "C", o.Release)
		hierarchy(a, b)
		link(a, c)
		sender := "DEFINE CHANNEL(A.C) CHLTYPE(SDR) XMITQ(C) SHORTTMR(1) CONNAME('" + c.ConnName() + "')"
		a.MQSC("DELETE CHANNEL(A.C)")
		restore := a.BackUpOnline()
		a.MQSC("%s", sender)
		c.MQSC("DEFINE SUB(S) TOPICSTR('NEWS/B') DEST(IN) PSPROP(NONE)\nALTER QMGR PARENT(A)")
		awaitParent(c, a)
		a.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR WHERE(DESTQMGR EQ C)", "NEWS/B")
		c.Stop()
		b.Stop()
		restore()
		a.Put("NEWS", "held")
		a.WaitLog("AMQ5830W")
		end(a)

		a.Upgrade()
		a.WaitTop("awaits B, C;", "publications wait")
		a.Put("NEWS", "later")
		a.MQSC("%s", sender)
		for _, child := range []*node{b, c} {
			child.Start()
			testnet.ResetChannels(a, child)
		}
		expect(t, b, "IN", "held", "later")
		expect(t, c, "IN", "held", "later")
		expect(t, a, "DLQ")
	})
}

// A keeps only the versions of two publications whose older copies B still has. Without them, those copies would return.
func TestRetainedVersionDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	eachEnd(t, testnet.SeventhRelease, func(t *testing.T, o testnet.Options, end func(*node)) {
		a, b := startAt(t, "A", "A", o.Release), startAt(t, "B", "B", o.Release)
		hierarchy(a, b)
		b.MQSC("DEFINE SUB(S) TOPICSTR('t/#') DEST(IN) PSPROP(NONE)")
		for _, topic := range []string{"t/local", "t/global"} {
			retain(t, a, topic, "old")
			expect(t, b, "IN", "old")
		}
		b.MQSC("DELETE SUB(S)")
		a.WaitFor("DISPLAY TPSTATUS('t/local') SUBCOUNT", "SUBCOUNT(0)")
		retain(t, b, "t/marker", "marker")
		end(b)
		retain(t, a, "t/local", "new")
		a.MQSC("CLEAR TOPICSTR('t/local') CLRTYPE(RETAINED)\nCLEAR TOPICSTR('t/global') CLRTYPE(RETAINED) SCOPE(GLOBAL)")
		end(a)

		b.Upgrade()
		a.Upgrade()
		a.MQSC("DEFINE SUB(S) TOPICSTR('t/#') DEST(IN) PSPROP(NONE)")
		expect(t, a, "IN", "marker")
		retain(t, b, "t/marker", "after the replay")
		expect(t, a, "IN", "after the replay")
	})
}

// aggregationFlows send each message on IN to the legs L and R, and put their joined replies on DONE.
const aggregationFlows = `DEFINE ESQL(JOIN) SOURCE('CREATE COMPUTE MODULE Joined CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN +
  SET OutputRoot.MQMD.Version = 2; +
  SET OutputRoot.BLOB.BLOB = InputRoot.ComIbmAggregateReplyBody.L.BLOB.BLOB || InputRoot.ComIbmAggregateReplyBody.R.BLOB.BLOB; +
  RETURN TRUE; END; END MODULE;')
DEFINE FLOW(F) ESQL(JOIN)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(CONTROL) FLOW(F) NTYPE(AGGRCTL) AGGRNAME(PAIR) TIMEOUT(3600)
DEFINE FNODE(REPLIES) FLOW(F) NTYPE(MQINPUT) QNAME(REPLIES)
DEFINE FNODE(COLLECT) FLOW(F) NTYPE(AGGREPLY) AGGRNAME(PAIR)
DEFINE FNODE(JOIN) FLOW(F) NTYPE(COMPUTE) MODULE('Joined')
DEFINE FNODE(DONE) FLOW(F) NTYPE(MQOUTPUT) QNAME(DONE)
DEFINE FWIRE(F) FROM(IN) TO(CONTROL)
DEFINE FWIRE(F) FROM(REPLIES) TO(COLLECT)
DEFINE FWIRE(F) FROM(COLLECT) TO(JOIN)
DEFINE FWIRE(F) FROM(JOIN) TO(DONE)`

const aggregationLeg = `DEFINE FNODE(%[1]s) FLOW(F) NTYPE(MQOUTPUT) QNAME(%[1]s) REQUEST(YES) REPLYQ(REPLIES)
DEFINE FNODE(%[1]s.SENT) FLOW(F) NTYPE(AGGRREQ) FOLDER('%[1]s')
DEFINE FWIRE(F) FROM(CONTROL) TO(%[1]s)
DEFINE FWIRE(F) FROM(%[1]s) TO(%[1]s.SENT)`

func TestAggregationDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	eachEnd(t, testnet.SixthRelease, func(t *testing.T, o testnet.Options, end func(*node)) {
		n := testnet.Start(t, "A", o)
		for queue := range strings.FieldsSeq("IN L R REPLIES DONE") {
			n.MQSC("DEFINE QLOCAL(%s) DEFPSIST(YES)", queue)
		}
		n.MQSC("%s\n%s\n%s\nSTART FLOW(F)", aggregationFlows, fmt.Sprintf(aggregationLeg, "L"), fmt.Sprintf(aggregationLeg, "R"))
		answer := func(legs ...string) {
			for _, leg := range legs {
				request := n.Get(leg)
				reply := mq.NewText(leg + string(request.Body))
				reply.CorrelID = request.MsgID
				n.PutMessage("REPLIES", reply)
			}
			n.WaitDepth("REPLIES", 0)
		}
		n.Put("IN", "1", "2", "3")
		n.WaitDepth("R", 3)
		answer("L", "L")
		end(n)
		n.Upgrade()
		answer("R", "R", "R", "L")
		expect(t, n, "DONE", "L1R1", "L2R2", "L3R3")
	})
}
