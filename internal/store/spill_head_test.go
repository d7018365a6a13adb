package store

import (
	"runtime"
	"testing"
	"weak"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// A unit of work keeps the head of every message that it has got.
func TestHeadOfASpilledMessageDoesNotHoldItsBody(t *testing.T) {
	sp, err := newSpill(vfs.OS(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer sp.close()
	staged, err := newVolatile(1, sp).take(nil, 1, []byte("head"), make([]byte, 1<<20))
	if err != nil {
		t.Fatal(err)
	}
	head, body, err := sp.read(staged.at, nil)
	if err != nil {
		t.Fatal(err)
	}
	held := weak.Make(&body[0])
	if runtime.GC(); held.Value() != nil || string(head) != "head" {
		t.Errorf("the body is still in memory, or the head is %q", head)
	}
}
