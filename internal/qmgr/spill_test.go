package qmgr

import (
	"runtime/debug"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestRetainedPublicationsInAUnitAreBounded(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	r, body := newRig(t, started), strings.Repeat("x", 4<<20)
	for range 8 {
		r.pub("a", body, syncPut|mqi.MQPMO_RETAIN)
	}
	wantRC(t, tryPub(r.c, "a", body, syncPut|mqi.MQPMO_RETAIN), mqi.MQRC_STORAGE_NOT_AVAILABLE)
	wantRC(t, r.c.Commit(bg), 0)
	r.pub("a", body, syncPut|mqi.MQPMO_RETAIN)
}
