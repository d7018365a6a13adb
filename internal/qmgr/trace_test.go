package qmgr

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

func TestTraceFollowsHandoffAndRepeatedPuts(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q")
	reader, _ := r.m.opt.Trace.Open(trace.Filter{}, time.Now)
	defer reader.Close()
	getter, h := r.keeps("Q"), r.openQ(r.c, "Q", mqi.MQOO_OUTPUT)
	wantRC(t, r.lends(h, "first"), 0)
	if !r.putAgain([]byte("second")) || len(getter.mds) != 2 {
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

// startTrace returns a function that checks the events since its last call.
func (r *rig) startTrace(query url.Values) (expect func(want string)) {
	filter, err := trace.ParseFilter(query)
	if err != nil {
		r.t.Fatal(err)
	}
	reader, _ := r.m.opt.Trace.Open(filter, time.Now)
	r.t.Cleanup(reader.Close)
	return func(want string) {
		r.t.Helper()
		var events []string
		for !reader.Idle() {
			e := reader.Next(bg, nil)
			events = append(events, strings.Join(strings.Fields(fmt.Sprintln(e.Op, e.Of, e.Queue, e.Opened)), " "))
		}
		if got := strings.Join(events, ", "); got != want {
			r.t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTraceOfAnIDShowsBrowsesAndAMissingQueue(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q")
	expect := r.startTrace(url.Values{"correlid": {"07"}})
	for queue, rc := range map[string]mqi.RC{"Q": 0, "NONE": mqi.MQRC_UNKNOWN_OBJECT_NAME} {
		od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
		od.ObjectName, md.CorrelID = queue, mqi.ID{7}
		wantRC(t, r.c.Put1(bg, &od, &md, &pmo, nil), rc)
		expect(map[string]string{"Q": "put Q", "NONE": "refuse MQPUT1 NONE"}[queue])
	}
	h := r.openQ(r.c, "Q", inOut)
	r.get(r.c, h, mqi.MQGMO_BROWSE_FIRST)
	r.get(r.c, h, mqi.MQGMO_MSG_UNDER_CURSOR)
	expect("browse Q, get Q")
}

func TestTraceFollowsXA(t *testing.T) {
	for flags, prepared := range map[int32]bool{TMOnePhase: false, TMNoFlags: true} {
		r := newXARig(t)
		expect, c := r.startTrace(nil), r.xaConnect()
		for _, outcome := range []string{"backout", "commit"} {
			x := xid(outcome)
			r.branchWork(c, x)
			if prepared {
				wantXA(t, c.XAPrepare(bg, x), XAOK)
			}
			expect("get A, put B, put B")
			if outcome == "commit" {
				wantXA(t, c.XACommit(bg, x, flags), XAOK)
			} else {
				wantXA(t, c.XARollback(bg, x), XAOK)
			}
			expect(fmt.Sprintf("%s get A, %[1]s put B, %[1]s put B", outcome))
		}
	}
}
