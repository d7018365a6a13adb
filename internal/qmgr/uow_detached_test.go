package qmgr

import (
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/store"
)

// detachGets gets each message in a unit of its own.
func (r *rig) detachGets(h Handle, texts ...string) (units []*Detached) {
	r.t.Helper()
	for _, text := range texts {
		r.put(r.c, h, text, 0, persistent)
		r.wantGet(h, mqi.MQGMO_SYNCPOINT, text)
		d, err := r.c.Detach()
		wantRC(r.t, err, 0)
		units = append(units, d)
	}
	return units
}

func TestDetachedGetsAreSettledInAnyOrder(t *testing.T) {
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	h := r.openQ(r.c, "Q", inOut)
	d := r.detachGets(h, "a", "b", "c", "d", "e")
	wantRC(t, r.c.Backout(bg), 0) // does not touch them
	if inUnit, _ := r.c.Ties(); !inUnit || r.c.unitID() == "0.0" {
		t.Error("the connection shows no unit of work")
	}
	before := r.st.Stats().Syncs
	wantRC(t, r.c.CommitDetached(d[3], d[0], d[3]), 0)
	if syncs := r.st.Stats().Syncs - before; syncs != 1 {
		t.Errorf("%d syncs for two units", syncs)
	}
	wantRC(t, r.c.CommitDetached(d[1], d[0]), mqi.MQRC_UOW_NOT_AVAILABLE)
	wantRC(t, r.connect().CommitDetached(d[1]), mqi.MQRC_UOW_NOT_AVAILABLE)
	wantRC(t, r.c.WithdrawDetached(d[2]), 0)
	wantRC(t, r.c.BackoutDetached(d[1]), 0)
	wantRC(t, r.c.Disconnect(bg), 0) // backs out e
	r.restart(store.Preempt)
	h = r.openQ(r.c, "Q", inOut)
	for _, want := range []string{"b/1", "c/0", "e/1"} {
		if text, md := r.get(r.c, h, 0); fmt.Sprint(text, "/", md.BackoutCount) != want {
			t.Fatalf("got %s with backout count %d, want %s", text, md.BackoutCount, want)
		}
	}
	r.wantGet(h, 0, "")
}

func TestDetachedGetsCountAgainstTheLimit(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q")
	r.alter(ClassQmgr, objdef.QmgrName, "MAXUMSGS", "2")
	h := r.openQ(r.c, "Q", inOut)
	_, err := r.c.Detach()
	wantRC(t, err, mqi.MQRC_UOW_NOT_AVAILABLE)
	d := r.detachGets(h, "a", "b")
	r.put(r.c, h, "c", 0)
	_, _, err = tryGet(r.c, h, mqi.MQGMO_SYNCPOINT)
	wantRC(t, err, mqi.MQRC_SYNCPOINT_LIMIT_REACHED)
	wantRC(t, r.c.CommitDetached(d[1]), 0)
	r.wantGet(h, mqi.MQGMO_SYNCPOINT, "c")
}

func TestRefusedCommitReturnsDetachedGets(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q")
	h := r.openQ(r.c, "Q", inOut)
	d := r.detachGets(h, "a", "b")
	r.fault.fail = func(*store.Tx) error { return store.ErrFull }
	wantRC(t, r.c.CommitDetached(d...), mqi.MQRC_BACKED_OUT)
	r.fault.fail = nil
	r.wantGet(h, 0, "a")
	r.wantGet(h, 0, "b")
}

// The owner's goroutine may be using its handles meanwhile.
func TestBackingOutAnAttachedGetLeavesItsOwnersHandleAlone(t *testing.T) {
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	h := r.openQ(r.c, "Q", inOut)
	d, other := r.detachGets(h, "a"), r.connect()
	position := &r.c.handles[h].getGroup
	before := *position
	wantRC(t, other.Attach(d[0]), 0)
	wantRC(t, other.Backout(bg), 0)
	if *position != before {
		t.Errorf("the position changed from %+v to %+v", before, *position)
	}
}
