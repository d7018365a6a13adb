package qmgr

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

type countedReads struct {
	store.Store
	reads  int
	onRead func()
}

func (c *countedReads) Read(q store.QID, s store.Seq) (store.Rec, error) {
	if c.reads++; c.onRead != nil {
		c.onRead()
	}
	return c.Store.Read(q, s)
}

// selectorRig has a queue, a plain handle, and a handle that selects the messages marked by wanted.
func selectorRig(t *testing.T) (r *rig, plain, selecting Handle, st *countedReads) {
	r = newRig(t)
	r.define("QLOCAL", "Q")
	st = &countedReads{Store: r.fault.Store}
	r.fault.Store = st
	selecting, err := openSelecting(r.c, "Q", "Root.MQMD.MsgType = 2", inOut)
	wantRC(t, err, 0)
	return r, r.openQ(r.c, "Q", inOut), selecting, st
}

func wanted(md *mqi.MD) { md.MsgType = mqi.MQMT_REPLY }

func TestSelectorReadsEachMessageOnce(t *testing.T) {
	for _, depth := range []int{300, 3000} {
		r, plain, selecting, st := selectorRig(t)
		for range depth {
			r.put(r.c, plain, "other", 0)
		}
		for range 10 {
			r.put(r.c, plain, "mine", 0, wanted)
			r.get(r.c, selecting, 0)
		}
		if st.reads != depth+10 {
			t.Errorf("%d reads for %d messages", st.reads, depth+10)
		}
	}
}

func TestSelectorScanStopsAtTheWaitInterval(t *testing.T) {
	r, plain, selecting, st := selectorRig(t)
	for range 15 {
		r.put(r.c, plain, "other", 0)
	}
	r.put(r.c, plain, "mine", 0, wanted)
	st.onRead = func() { r.clk.Advance(time.Second) }
	for _, want := range []mqi.RC{mqi.MQRC_NO_MSG_AVAILABLE, 0} {
		_, _, err := tryGet(r.c, selecting, mqi.MQGMO_WAIT, func(_ *mqi.MD, gmo *mqi.GMO) { gmo.WaitInterval = 10_000 })
		wantRC(t, err, want)
	}
}

// A handle that remembers finds what a new handle finds, whatever is committed and backed out meanwhile.
func TestSelectorScanAgreesWithAFreshHandle(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r, plain, selecting, _ := selectorRig(t)
		r.c.opt.Caller &^= seesOwnPuts // a browse, which judges the gets, cannot see them
		for i := range 150 {
			syncpoint := rapid.SampledFrom([]int32{0, syncGet}).Draw(rt, "syncpoint")
			switch step := rapid.IntRange(0, 9).Draw(rt, "step"); step {
			case 0:
				wantRC(rt, r.c.Commit(bg), 0)
			case 1:
				wantRC(rt, r.c.Backout(bg), 0)
			case 2:
				_, _, _ = tryGet(r.c, plain, syncpoint)
			case 3, 4:
				fresh, _ := openSelecting(r.c, "Q", "Root.MQMD.MsgType = 2", mqi.MQOO_BROWSE)
				want, _, _ := tryGet(r.c, fresh, mqi.MQGMO_BROWSE_NEXT)
				if got, _, _ := tryGet(r.c, selecting, syncpoint); got != want {
					rt.Fatalf("got %q, want %q", got, want)
				}
			default:
				r.put(r.c, plain, fmt.Sprint(i), syncpoint, func(md *mqi.MD) {
					if md.Priority = int32(i % 2); step > 7 {
						wanted(md)
					}
				})
			}
		}
	})
}

func TestSelectorScanDoesNotOvertakeAMessageThatItPassedUncommitted(t *testing.T) {
	r, plain, selecting, st := selectorRig(t)
	putter := r.connect()
	out := r.openQ(putter, "Q", inOut)
	r.put(putter, out, "first", mqi.MQPMO_SYNCPOINT, wanted)
	r.put(r.c, plain, "other", 0)
	r.put(putter, out, "second", mqi.MQPMO_SYNCPOINT, wanted)
	st.onRead = func() { wantRC(t, putter.Commit(bg), 0) }
	if got, _ := r.get(r.c, selecting, 0); got != "first" {
		t.Errorf("got %q", got)
	}
}
