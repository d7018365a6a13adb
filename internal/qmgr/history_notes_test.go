package qmgr

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/store"
)

// startHistory gives the rig a history, which outlasts a restart. It returns a function that checks the events since its last call.
func (r *rig) startHistory(s history.Settings) (expect func(want string)) {
	h := history.New(history.Options{Settings: s, Dir: r.t.TempDir(), FS: vfs.OS(), Clock: r.clk, Memory: 1 << 30,
		MemoryShort: func() bool { return false }, Report: func(err error) { r.t.Error(err) }})
	h.Start(history.Source{Topics: func() int { return 0 }, EachQueue: func(bool, func(history.Activity)) {}})
	r.t.Cleanup(func() { _ = h.Close() })
	r.opt.History = h
	r.restart(store.Immediate)
	return func(want string) {
		r.t.Helper()
		answer, err := h.Reader(bg).Events(bg, history.Query{Since: r.clk.Now()})
		r.check(err)
		var got []string
		for _, e := range answer.Events {
			if e.Queue == "SYSTEM.ADMIN.QMGR.EVENT" { // the rig lacks it, so a stop discards its event
				continue
			}
			got = append(got, strings.TrimSpace(e.Op+" "+e.Queue+" "+string(e.Outcome)))
			if e.MsgID == "" {
				r.t.Errorf("no MsgId: %+v", e)
			}
		}
		if strings.Join(got, ", ") != want {
			r.t.Errorf("got %q, want %s", got, want)
		}
		r.clk.Advance(time.Millisecond)
	}
}

func TestHistoryHasTheOutcomeOfWorkThatWasPreparedBeforeARestart(t *testing.T) {
	r := newXARig(t)
	expect := r.startHistory(history.Settings{})
	for _, outcome := range []string{"backout", "commit"} {
		c, x := r.xaConnect(), xid(outcome)
		r.branchWork(c, x)
		wantXA(t, c.XAPrepare(bg, x), XAOK)
		expect("")
		r.restart(store.Immediate)
		if c = r.xaConnect(); outcome == "commit" {
			wantXA(t, c.XACommit(bg, x, TMNoFlags), XAOK)
		} else {
			wantXA(t, c.XARollback(bg, x), XAOK)
		}
		expect(strings.ReplaceAll("get A X, put B X", "X", outcome)) // the other put is nonpersistent
	}
}

func TestHistoryFollowsTheFastPathsOfChosenQueuesOnly(t *testing.T) {
	for chosen, want := range map[string]string{"Q": "put Q, get Q, put Q, get Q", "OTHER": ""} {
		r := newRig(t, onDisk)
		r.define("QLOCAL", "Q")
		expect := r.startHistory(history.Settings{Queues: []string{chosen}})
		getter, h := r.keeps("Q"), r.openQ(r.c, "Q", mqi.MQOO_OUTPUT)
		wantRC(t, r.lends(h, "first"), 0)
		if !r.putAgain([]byte("second")) || len(getter.mds) != 2 {
			t.Fatal("the history has turned a fast path off")
		}
		expect(want)
	}
}

func TestHistoryHasAMessageThatItsUnitGetsBack(t *testing.T) {
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	expect := r.startHistory(history.Settings{})
	h := r.openQ(r.c, "Q", mqi.MQOO_OUTPUT|mqi.MQOO_INPUT_SHARED)
	r.put(r.c, h, "own", mqi.MQPMO_SYNCPOINT, persistent)
	r.clk.Advance(time.Millisecond)
	r.wantGet(h, mqi.MQGMO_SYNCPOINT, "own")
	r.check(r.c.Commit(bg))
	expect("put Q commit, get Q commit")
}

// wantHistory checks the events since the last call, each as its kind, queue, count and a P if it is persistent.
func (r *rig) wantHistory(want string) {
	r.t.Helper()
	answer, err := r.opt.History.Reader(bg).Events(bg, history.Query{Since: r.clk.Now()})
	r.check(err)
	var got []string
	for _, e := range answer.Events {
		if e.Queue != "SYSTEM.ADMIN.QMGR.EVENT" {
			got = append(got, fmt.Sprintf("%s %s*%d%s", e.Op, e.Queue, e.Count, map[bool]string{true: "P"}[e.Persistent]))
		}
	}
	if strings.Join(got, ", ") != want {
		r.t.Errorf("got %q, want %s", got, want)
	}
	r.clk.Advance(time.Millisecond)
}

func TestHistoryCountsTheMessagesOfADeletedOrResetQueue(t *testing.T) {
	r := newRig(t, onDisk)
	r.startHistory(history.Settings{})
	fill := func(change ...func(*mqi.MD)) Handle {
		h := r.openQ(r.c, "Q", mqi.MQOO_OUTPUT|mqi.MQOO_INPUT_SHARED)
		r.put(r.c, h, "a", 0, change...)
		r.put(r.c, h, "b", 0)
		r.put(r.c, h, "c", 0)
		r.clk.Advance(time.Millisecond)
		return h
	}
	for want, change := range map[string][]func(*mqi.MD){"discard Q*3": nil, "discard Q*3P": {persistent}} {
		r.define("QLOCAL", "Q")
		r.close(r.c, fill(change...), 0)
		r.ok("DELETE QLOCAL(Q) PURGE")
		r.wantHistory(want)
	}
	r.define("QLOCAL", "Q")
	h := fill()
	r.wantGet(h, mqi.MQGMO_SYNCPOINT, "a")
	r.check(Reset(r.m))
	r.wantHistory("clear Q*2")
	r.check(r.c.Backout(bg))
	r.wantHistory("clear Q*1")
}

func TestHistoryHasTheCopiesOfAStreamingQueue(t *testing.T) {
	r := newRig(t, onDisk)
	r.ok("DEFINE TOPIC(T) TOPICSTR('t')")
	r.ok("DEFINE QALIAS(A) TARGTYPE(TOPIC) TARGET(T)")
	r.ok("DEFINE QLOCAL(FULL) MAXDEPTH(0)")
	r.ok("DEFINE QLOCAL(Q1) STREAMQ(A)")
	r.ok("DEFINE QLOCAL(Q2) STREAMQ(FULL)")
	r.startHistory(history.Settings{})
	r.clk.Advance(time.Millisecond)
	r.put(r.c, r.openQ(r.c, "Q1", mqi.MQOO_OUTPUT), "a", 0, persistent)
	r.wantHistory("publish *0P, put Q1*0P")
	r.put(r.c, r.openQ(r.c, "Q2", mqi.MQOO_OUTPUT), "a", 0, persistent)
	r.wantHistory("put Q2*0P, refuse FULL*0P, discard FULL*1P")
}

func TestHistoryDoesNotTakeAFlowOrAChannelForAQueue(t *testing.T) {
	r := newRig(t, onDisk)
	r.startHistory(history.Settings{})
	for _, reason := range []discard.Reason{discard.FastInTransit, discard.FastUndeliverable, discard.RepositoryMessage,
		discard.FlowFailed, discard.FlowClientGone, discard.FlowNoOutput, discard.FlowUnwired, discard.FlowResolved} {
		r.clk.Advance(time.Millisecond)
		r.m.Discarded(DiscardOf(reason, "NAME", &mqi.MD{Persistence: mqi.MQPER_PERSISTENT}))
		r.wantHistory("discard *1P")
	}
}

func TestHistoryKeepsARareLossThroughAFlood(t *testing.T) {
	r := newRig(t, onDisk)
	r.startHistory(history.Settings{Size: 1 << 20})
	lose := func(queue string, n int) {
		md := mqi.MD{Persistence: mqi.MQPER_PERSISTENT}
		copy(md.MsgID[:], fmt.Sprint(n))
		r.m.Discarded(DiscardOf(discard.StreamCopy, queue, &md))
	}
	lose("RARE", 0)
	for i := range 50_000 {
		if lose("BUSY", i); i%1000 == 0 {
			r.opt.History.Reader(bg) // waits for the writer
		}
	}
	answer, err := r.opt.History.Reader(bg).Events(bg, history.Query{Queue: "RARE"})
	if r.check(err); len(answer.Events) != 1 {
		t.Errorf("got %+v, want the loss on RARE", answer.Events)
	}
}

func TestHistoryFindsAnExpiredNonpersistentMessageWithoutReadingIt(t *testing.T) {
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	r.startHistory(history.Settings{})
	h := r.openQ(r.c, "Q", mqi.MQOO_OUTPUT|mqi.MQOO_INPUT_SHARED)
	md := r.put(r.c, h, "brief", 0, func(md *mqi.MD) { md.Expiry = 1 })
	r.clk.Advance(time.Second)
	r.all(r.c, h)
	find := func(q history.Query) []history.Event {
		answer, err := r.opt.History.Reader(bg).Events(bg, q)
		r.check(err)
		return answer.Events
	}
	r.eventually("the expiry is found by its MsgId", func() bool { return len(find(history.Query{MsgIDs: []mqi.ID{md.MsgID}})) == 1 })
	if list := find(history.Query{Queue: "Q"}); len(list) != 1 || list[0].MsgID != "" {
		t.Errorf("got %+v, want one event of a message that was not read", list)
	}
}
