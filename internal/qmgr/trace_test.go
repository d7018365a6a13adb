package qmgr

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/trace"
)

func TestTraceFollowsHandoffAndRepeatedPuts(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q")
	reader, _ := r.m.opt.Trace.Open(trace.Filter{}, time.Now)
	defer reader.Close()
	getter, h := r.keeps("Q"), r.openQ(r.c, "Q", mqi.MQOO_OUTPUT)
	wantRC(t, r.lends(h, "first"), 0)
	if !r.c.PutAgain(r, []byte("second")) || len(getter.mds) != 2 {
		t.Fatal("the trace has turned a fast path off")
	}
	for _, md := range getter.mds {
		for _, op := range []trace.Op{trace.Put, trace.Get} {
			if reader.Idle() {
				t.Fatalf("no %s", op)
			}
			if e := reader.Next(bg, nil); e.Op != op || e.MsgID != hexOf(string(md.MsgID[:])) || (e.Party == r.c.party()) != (op == trace.Put) {
				t.Errorf("got %s, want the %s", e.Text(), op)
			}
		}
	}
}
