package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestAReplayCountsABatchThatMayBeBackedOut(t *testing.T) {
	r := newRig(t)
	q := r.define("QLOCAL", "Q", "MAXDEPTH", "4").Queue
	h := r.openQ(r.c, "Q", inOut)
	for range 2 {
		r.put(r.c, h, "publication", 0)
		r.get(r.c, h, mqi.MQGMO_SYNCPOINT)
	}
	if q.takesReplay() {
		t.Error("a replay may use the half of the queue that is for applications")
	}
	wantRC(t, r.c.Commit(bg), 0)
	if !q.takesReplay() {
		t.Error("a replay may not use an empty queue")
	}
}
