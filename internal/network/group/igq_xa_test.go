package group_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// xaApp is an application whose work under syncpoint belongs to an XA branch.
type xaApp struct {
	*qmgr.Conn
	t   testing.TB
	xid qmgr.XID
}

func (m *member) beginXA(t testing.TB) *xaApp {
	t.Helper()
	c, err := m.service.Manager().Connect(t.Context(), auth.System("test"), qmgr.ConnectOptions{})
	check(t, err)
	t.Cleanup(c.Break)
	x := &xaApp{c, t, qmgr.XID{Global: "transaction"}}
	equal(t, c.XAOpen(t.Context(), ""), qmgr.XAOK)
	equal(t, c.XAStart(t.Context(), x.xid, qmgr.TMNoFlags), qmgr.XAOK)
	return x
}

func queueOD(name string) mqi.OD { return mqi.OD{Version: 4, ObjectType: mqi.MQOT_Q, ObjectName: name} }

func topicOD(topic string) mqi.OD {
	return mqi.OD{Version: 4, ObjectType: mqi.MQOT_TOPIC, ObjectString: topic}
}

// put sends a small persistent message, whose reports go to LQ1 on QMG2.
func (x *xaApp) put(od mqi.OD, report, options int32) error {
	md := mqi.DefaultMD()
	md.Persistence, md.Report, md.ReplyToQ, md.ReplyToQMgr = mqi.MQPER_PERSISTENT, report, "LQ1", "QMG2"
	return x.Put1(x.t.Context(), &od, &md, &mqi.PMO{Version: 2, Options: options}, []byte("xa"))
}

func (x *xaApp) prepare() qmgr.XARet {
	equal(x.t, x.XAEnd(x.t.Context(), x.xid, qmgr.TMSuccess), qmgr.XAOK)
	return x.XAPrepare(x.t.Context(), x.xid)
}

func (x *xaApp) commit() {
	x.t.Helper()
	equal(x.t, x.prepare(), qmgr.XAOK)
	equal(x.t, x.XACommit(x.t.Context(), x.xid, qmgr.TMNoFlags), qmgr.XAOK)
}

func (x *xaApp) commitInOnePhase() {
	x.t.Helper()
	equal(x.t, x.XAEnd(x.t.Context(), x.xid, qmgr.TMSuccess), qmgr.XAOK)
	equal(x.t, x.XACommit(x.t.Context(), x.xid, qmgr.TMOnePhase), qmgr.XAOK)
}

func TestXACommitsWithAndWithoutIGQ(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	a.share(sharedXmitQ, "USAGE(XMITQ)")
	testnet.Channel(a.Node, b.Node, "")
	testnet.Channel(b.Node, a.Node, "")
	const clusterChannel = "DEFINE CHANNEL(C.%s) CHLTYPE(%s) CLUSTER(C) CONNAME('%s') SHORTTMR(1)\n"
	a.MQSC(clusterChannel+`ALTER QMGR REPOS(C) DEADQ(RQ1)
DEFINE QREMOTE(RQ1) RNAME(LQ1) RQMNAME(QMG2)
DEFINE QALIAS(ALIAS) TARGET(RQ1)
DEFINE QLOCAL(LOCAL)
DEFINE QLOCAL(STREAMED) STREAMQ(RQ1) STRMQOS(MUSTDUP)
DEFINE QLOCAL(FULL) MAXDEPTH(0)
DEFINE SUB(REMOTE) TOPICSTR('remote') DEST(LQ1) DESTQMGR(QMG2)
DEFINE SUB(FULL) TOPICSTR('full') DEST(FULL)
DEFINE TOPIC(CLUSTERED) TOPICSTR('clustered') CLUSTER(C)`, a.Name, "CLUSRCVR", a.ConnName())
	b.MQSC(clusterChannel+clusterChannel+`DEFINE QLOCAL(LQ1)
DEFINE QALIAS(WORK) TARGET(LQ1) CLUSTER(C)
DEFINE SUB(CHILD) TOPICSTR('hierarchy') DEST(LQ1)`, b.Name, "CLUSRCVR", b.ConnName(), a.Name, "CLUSSDR", a.ConnName())
	a.WaitFor("DISPLAY QCLUSTER(WORK) CLUSQMGR", b.Name)
	a.MQSC("DEFINE SUB(TO.CLUSTER) TOPICSTR('to/cluster') DEST(WORK)")
	b.WaitFor("DISPLAY TCLUSTER(CLUSTERED)", "CLUSTERED")
	b.MQSC("DEFINE SUB(CLUSTERED) TOPICSTR('clustered') DEST(LQ1)")
	a.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(clustered)")

	put := func(od mqi.OD, report int32) func(*xaApp) {
		return func(x *xaApp) { check(x.t, x.put(od, report, mqi.MQPMO_SYNCPOINT)) }
	}
	qualified := queueOD("LQ1")
	qualified.ObjectQMgrName = b.Name
	list := mqi.OD{Version: 2, ObjectType: mqi.MQOT_Q, RecsPresent: 2, ObjectRecords: []mqi.OR{{ObjectName: "LOCAL"}, {ObjectName: "RQ1"}}}
	type route struct {
		name string
		work func(*xaApp)
	}
	run := func(routes ...route) {
		for _, igq := range []string{"DISABLED", "ENABLED"} {
			a.MQSC("ALTER QMGR IGQ(%s)", igq)
			for _, r := range routes {
				t.Run(igq+"/"+r.name, func(t *testing.T) {
					for _, commit := range []func(*xaApp){(*xaApp).commit, (*xaApp).commitInOnePhase} {
						x := a.beginXA(t)
						r.work(x)
						commit(x)
						b.Get("LQ1")
						a.Drain("LOCAL")
					}
				})
			}
		}
	}
	run(route{"remote queue", put(queueOD("RQ1"), 0)},
		route{"alias", put(queueOD("ALIAS"), 0)},
		route{"qualified name", put(qualified, 0)},
		route{"distribution list", put(list, 0)},
		route{"cluster queue", put(queueOD("WORK"), 0)},
		route{"streaming copy", put(queueOD("STREAMED"), 0)},
		route{"remote destination", put(topicOD("remote"), 0)},
		route{"cluster destination", put(topicOD("to/cluster"), 0)},
		route{"clustered topic", put(topicOD("clustered"), 0)},
		route{"dead-lettered copy", put(topicOD("full"), 0)},
		route{"COA report", put(queueOD("LOCAL"), mqi.MQRO_COA)},
		route{"COD report", func(x *xaApp) {
			check(x.t, x.put(queueOD("LOCAL"), mqi.MQRO_COD, mqi.MQPMO_NO_SYNCPOINT))
			od, md := queueOD("LOCAL"), mqi.DefaultMD()
			h, err := x.Open(x.t.Context(), &od, mqi.MQOO_INPUT_SHARED)
			check(x.t, err)
			_, _, err = x.Get(x.t.Context(), h, &md, &mqi.GMO{Version: 1, Options: mqi.MQGMO_SYNCPOINT}, 10)
			check(x.t, err)
		}})

	b.MQSC("ALTER QMGR PARENT(QMG1)")
	a.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(hierarchy)")
	run(route{"hierarchy", put(topicOD("hierarchy"), 0)},
		route{"retained in a hierarchy", func(x *xaApp) {
			check(x.t, x.put(topicOD("hierarchy"), 0, mqi.MQPMO_SYNCPOINT|mqi.MQPMO_RETAIN))
		}})
	equal(t, b.Depth("LQ1"), 0)
}

func TestXALeavesOtherWorkOnIGQ(t *testing.T) {
	runPaths(t, node.Config{}, map[string]func(*paths){
		"only the branch's messages take the channel": func(p *paths) {
			x := p.a.beginXA(p)
			check(p, x.put(queueOD("RQ1"), 0, mqi.MQPMO_SYNCPOINT))
			check(p, x.put(queueOD("RQ1"), 0, mqi.MQPMO_NO_SYNCPOINT))
			x.commit()
			p.waiting(1, 1)
			check(p, x.put(queueOD("RQ1"), 0, mqi.MQPMO_SYNCPOINT)) // a local unit of work
			check(p, x.Commit(p.Context()))
			p.waiting(2, 1)
		},
		"a commit in one phase needs no channel": func(p *paths) {
			p.a.MQSC("DEFINE SUB(ONE) TOPICSTR('one') DEST(RQ1) PSPROP(NONE) REPLACE")
			x := p.a.beginXA(p)
			check(p, x.put(topicOD("one"), 0, mqi.MQPMO_SYNCPOINT))
			check(p, x.put(queueOD("RQ1"), 0, mqi.MQPMO_SYNCPOINT))
			x.commitInOnePhase()
			p.waiting(2, 0)
			p.runAgent()
			wantTexts(p, p.received(2), "xa", "xa")
		},
		"the late copy of a commit in one phase needs no channel": func(p *paths) {
			x := p.a.beginXA(p)
			check(p, x.put(topicOD("later"), 0, mqi.MQPMO_SYNCPOINT|mqi.MQPMO_RETAIN))
			p.a.MQSC("DEFINE SUB(LATER) TOPICSTR('later') DEST(RQ1)")
			x.commitInOnePhase()
			p.waiting(1, 0)
		},
		"what the shared queue refuses at that commit takes the channel": func(p *paths) {
			x := p.a.beginXA(p)
			for range 3 {
				check(p, x.put(queueOD("RQ1"), 0, mqi.MQPMO_SYNCPOINT))
			}
			p.a.MQSC("ALTER QLOCAL(%s) QSGDISP(SHARED) MAXDEPTH(2)", sharedXmitQ)
			x.commitInOnePhase()
			p.waiting(2, 1)
		},
		"a copy for a subscription that follows the prepare takes the channel": func(p *paths) {
			x := p.a.beginXA(p)
			check(p, x.put(topicOD("late"), 0, mqi.MQPMO_SYNCPOINT|mqi.MQPMO_RETAIN))
			equal(p, x.prepare(), qmgr.XAOK)
			p.a.MQSC("DEFINE SUB(LATE) TOPICSTR('late') DEST(RQ1)")
			equal(p, x.XACommit(p.Context(), x.xid, qmgr.TMNoFlags), qmgr.XAOK)
			p.waiting(0, 1)
		},
		"without a channel a branch cannot send": func(p *paths) {
			p.a.MQSC("ALTER QREMOTE(RQ1) XMITQ(' ') FORCE\nDEFINE SUB(S) TOPICSTR('t') DEST(RQ1) REPLACE")
			x := p.a.beginXA(p)
			_, rc := mqi.Reason(x.put(queueOD("RQ1"), 0, mqi.MQPMO_SYNCPOINT))
			equal(p, rc, mqi.MQRC_UOW_MIX_NOT_SUPPORTED)
			check(p, x.put(topicOD("t"), 0, mqi.MQPMO_SYNCPOINT))
			equal(p, x.prepare(), qmgr.XARBRollback)
			p.a.WaitLog("an XA transaction was rolled back", `"queue":"`+sharedXmitQ)
			p.waiting(0, 0)
		},
	})
}
