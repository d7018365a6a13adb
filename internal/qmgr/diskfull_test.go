package qmgr

import (
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/store"
)

func TestTheLogReportsSpaceOnlyWhenRefusalsHaveEnded(t *testing.T) {
	r := newRig(t)
	put := &store.Tx{}
	put.Put(1, 1, store.Rec{Head: []byte("head"), Body: []byte("small"), Persistent: true})
	want := func(full, free int) {
		t.Helper()
		if log := r.log.String(); strings.Count(log, "AMQ7463E") != full || strings.Count(log, "AMQ7474I") != free {
			t.Fatalf("want %d entries AMQ7463E and %d AMQ7474I:\n%s", full, free, log)
		}
	}
	r.m.noteStore(put, store.ErrFull)
	r.clk.Advance(time.Second)
	r.m.noteStore(put, nil)
	want(1, 0)
	r.clk.Advance(fullEvery)
	r.m.noteStore(put, nil)
	r.m.noteStore(put, nil)
	want(1, 1)
	r.m.noteStore(put, store.ErrFull)
	want(2, 1)
}
