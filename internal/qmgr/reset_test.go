package qmgr

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestResetEndsGlobalUnitsOfWork(t *testing.T) {
	for _, prepared := range []bool{true, false} {
		r := newXARig(t)
		c := r.xaConnect()
		r.branchWork(c, xid("1"))
		if prepared {
			wantXA(t, c.XAPrepare(bg, xid("1")), XAOK)
		}
		if err := Reset(r.m); err != nil {
			t.Fatal(err)
		}
		if prepared {
			wantXA(t, c.XACommit(bg, xid("1"), TMNoFlags), XANotA)
		} else {
			wantXA(t, c.XAPrepare(bg, xid("1")), XARBRollback)
		}
		r.wantQueues("", "")
		c.Break()
		r.restart(store.Immediate)
		if r.wantQueues("", ""); len(r.m.Transactions()) > 0 {
			t.Errorf("transactions: %v", r.m.Transactions())
		}
	}
}

func TestResetDiscardsDelayedMessages(t *testing.T) {
	r := newRig(t, started)
	r.ok("DEFINE QLOCAL(Q)")
	h := openFor(t, r.c, "Q", mqi.MQOO_OUTPUT|mqi.MQOO_INPUT_SHARED)
	_, err := tryDelayed(r.c, h, 1000, "old", 0)
	wantRC(t, err, 0)
	if err := Reset(r.m); err != nil {
		t.Fatal(err)
	}
	_, err = tryDelayed(r.c, h, 2000, "new", 0)
	wantRC(t, err, 0)
	r.advance(3 * time.Second)
	if text, _ := r.arrives(r.c, h); text != "new" {
		t.Errorf("the message %q has outlived the reset", text)
	}
}
