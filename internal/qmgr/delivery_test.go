package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestSmallBufferDoesNotReorderForOthers(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q")
	small, large := r.takes("Q", 2, 0), r.takes("Q", 100, 0)
	h := r.openQ(r.c, "Q", inOut)
	r.put(r.c, h, "first", syncPut)
	r.put(r.c, h, "second", syncPut)
	wantRC(t, r.c.Commit(bg), 0)
	if body, _, _, err := large.w.Resume(); string(body) != "first" {
		t.Errorf("got %q, %v", body, err)
	}
	_, _, _, err := small.w.Resume()
	wantRC(t, err, mqi.MQRC_TRUNCATED_MSG_FAILED)
}

// JMS listeners get with SYNCPOINT_IF_PERSISTENT and implement recover() as a backout.
func TestNondurableSubscriberCanBackOutAPersistentPublication(t *testing.T) {
	r := newRig(t, started)
	h, _ := r.managed(r.c, "news", 0)
	r.pub("news", "hello", 0, persistent)
	for backouts := range int32(2) {
		_, md, err := tryGet(r.c, h, mqi.MQGMO_SYNCPOINT_IF_PERSISTENT)
		wantRC(t, err, 0)
		if md.Persistence != mqi.MQPER_PERSISTENT || md.BackoutCount != backouts {
			t.Fatalf("persistence %d, backout count %d", md.Persistence, md.BackoutCount)
		}
		wantRC(t, r.c.Backout(bg), 0)
	}
}
