package qmgr

import (
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/store"
)

// startHistory gives the rig a history, which outlasts a restart. It returns a function that checks the events since its last call.
func (r *rig) startHistory(s history.Settings) (expect func(want string)) {
	h := history.New(history.Options{Settings: s, Dir: r.t.TempDir(), FS: vfs.OS(), Clock: r.clk, Memory: 1 << 30,
		MemoryShort: func() bool { return false }, Report: func(err error) { r.t.Error(err) }})
	h.Start(history.Source{Topics: func() int { return 0 }, EachQueue: func(func(history.Activity)) {}})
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
