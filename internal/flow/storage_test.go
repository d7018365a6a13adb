package flow_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestStorageQueues(t *testing.T) {
	scenario(t, "are re-created, and waited for while inhibited", func(r *rig) {
		r.pair(0, 0)
		r.rejects("DELETE QLOCAL(SYSTEM.BROKER.AGGR.REPLY)")
		r.mqsc("STOP FLOW(FI); STOP FLOW(FO); DELETE QLOCAL(SYSTEM.BROKER.AGGR.REPLY); START FLOW(FI); START FLOW(FO)")
		r.mqsc("ALTER QLOCAL(SYSTEM.BROKER.AGGR.CONTROL) PUT(DISABLED)")
		r.start()
		r.pass(20)
		r.logged("2051")
		r.equal("requests", r.depth("R.*"), 0)
		r.mqsc("ALTER QLOCAL(SYSTEM.BROKER.AGGR.CONTROL) PUT(ENABLED)")
		r.pass(60)
		r.reply("ABC")
		r.want("O.OUT", "A=a B=b C=c")
		r.finished()
	})
	scenario(t, "take a prefix", func(r *rig) {
		for _, prefix := range []string{".SET1", "SET1.", "NINECHARS"} {
			r.rejects("DEFINE AGGRPOL(T) QPREFIX("+prefix+")", "QPREFIX")
		}
		r.mqsc("DEFINE AGGRPOL(T) QPREFIX(SET.1)")
		r.pair(0, 0)
		r.completes()
		r.start()
		r.equal("records", r.depth("SYSTEM.BROKER.AGGR.SET.1.*"), 4)
	})
	scenario(t, "are followed when an operator empties them", func(r *rig) {
		r.pair(0, 0)
		r.start()
		r.reply("A", nonpersistent)
		r.drain("SYSTEM.BROKER.AGGR.REPLY")
		r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)", "LOST(1)")
		r.mqsc("STOP FLOW(FI); STOP FLOW(FO); DELETE FLOW(FI); CLEAR QLOCAL(SYSTEM.BROKER.AGGR.CONTROL)")
		r.mqsc("DISPLAY AGGRSTATUS(T); DISPLAY AGGRSTATUS(T) TYPE(OPEN)", "FLOW(NONE)", "STATE(CTLWAIT)")
		r.rejects("RESOLVE AGGR(*) AGGRNAME(T) ACTION(TIMEOUT)", "needs a running AGGREPLY")
		r.mqsc("RESOLVE AGGR(*) AGGRNAME(T) ACTION(DISCARD) OLDER(10)", "FORCED(0)")
		r.mqsc("RESOLVE AGGR(*) AGGRNAME(T) ACTION(DISCARD)", "FORCED(1) SKIPPED(0)")
		r.finished()
	})
	scenario(t, "with records of a later version are left alone", func(r *rig) {
		r.pair(0, 0)
		r.put("SYSTEM.BROKER.AGGR.CONTROL", "\x02", func(md *mqi.MD) { md.Format = "QMGDAGGR" })
		r.restart()
		r.rejects("START FLOW(FI)", "SYSTEM.BROKER.AGGR.CONTROL", "version 2")
		r.equal("records", r.depth(stateQueues), 1)
	})
}

func TestRestart(t *testing.T) {
	testtier.Long(t)
	restartMidway := func(r *rig, class string) {
		r.useDisk()
		r.pair(0, 0)
		r.mqsc("ALTER QLOCAL(SYSTEM.BROKER.AGGR.REPLY) NPMCLASS(" + class + ")")
		r.start()
		r.reply("A", nonpersistent)
		r.reply("B")
		r.restart()
		r.reply("C")
	}
	scenario(t, "a lost nonpersistent reply stalls its aggregation", func(r *rig) {
		restartMidway(r, "NORMAL")
		r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)", "RECVD(2)", "LOST(1)", "STATE(STALLED)")
		r.mqsc("RESOLVE AGGR(*) AGGRNAME(T) ACTION(TIMEOUT)", "FORCED(1)")
		r.want("O.TMO", "B=b C=c")
		r.finished()
	})
	scenario(t, "NPMCLASS(HIGH) keeps it", func(r *rig) {
		restartMidway(r, "HIGH")
		r.want("O.OUT", "A=a B=b C=c")
	})
	scenario(t, "a stored reply takes the class of its input queue", func(r *rig) {
		r.useDisk()
		r.mqsc("ALTER QLOCAL(F.REPLY) NPMCLASS(HIGH)")
		r.pair(0, 600, "OTHER MQINPUT QNAME(F.CTL) DOMAIN(XMLNSC); OTHER > STEP")
		r.start()
		r.reply("AB", nonpersistent)
		r.put("F.REPLY", "<High/>", correlated(mqi.ID{1}), nonpersistent)
		r.put("F.CTL", "<Normal/>", correlated(mqi.ID{2}), nonpersistent)
		r.restart()
		r.restart()
		r.reply("C")
		r.want("O.OUT", "A=a B=b C=c")
		r.pass(600)
		r.want("O.UNK", "<High/>")
	})
	scenario(t, "NPMCLASS(HIGH) warns where it has no effect", func(r *rig) {
		for _, object := range []string{"QLOCAL(SYSTEM.DURABLE.SUBSCRIBER.QUEUE)", "QMODEL(SYSTEM.DEFAULT.MODEL.QUEUE)"} {
			r.mqsc("ALTER "+object+" NPMCLASS(HIGH)", "AMQ7497W")
		}
		out := r.mqsc("ALTER QMODEL(SYSTEM.DEFAULT.MODEL.QUEUE) DEFTYPE(PERMDYN) NPMCLASS(HIGH); ALTER QLOCAL(BO) NPMCLASS(HIGH)")
		out += r.mqsc("ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) NPMCLASS(HIGH)")
		r.equal("warns", strings.Contains(out, "AMQ7497W"), false)
	})
	scenario(t, "any of many open aggregations completes", func(r *rig) {
		const open, answered = 500, 50
		r.useDisk()
		r.pair(3600, 0)
		r.startMany(open)
		r.restart()
		r.equal("open", r.sum("DISPLAY AGGRSTATUS(T)", "OPEN"), open)
		chosen := testnet.Rand(r.T).Perm(open)[:answered]
		for _, leg := range []string{"A", "B", "C"} {
			requests := r.drain("R." + leg)
			for _, i := range chosen {
				r.put("F.REPLY", replyBody(leg), correlated(requests[i].MsgID))
			}
		}
		r.equal("replies", r.endedOnce(answered), 3*answered)
		r.equal("open", r.sum("DISPLAY AGGRSTATUS(T)", "OPEN"), open-answered)
	})
	scenario(t, "overdue timers fire once", func(r *rig) {
		r.pair(60, 30)
		r.start()
		stray := r.stray()
		r.close()
		r.pass(3600)
		r.open()
		r.logged("passed while the flow was stopped")
		r.want("O.TMO", "")
		r.want("O.UNK", stray.body)
		r.finished()
	})
}
