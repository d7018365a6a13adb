package qmgr

import (
	"testing"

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
