package crashtest

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A compacted state file has too few adjacent free pages to rewrite a leaf of long bodies.
func TestSpaceReturnsFromACompactStateFile(t *testing.T) {
	testtier.Long(t)
	for _, size := range []int{15_000, 200_000, 700_000, 1 << 20} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { drainCompactStateFile(t, size) })
		})
	}
}

func drainCompactStateFile(t *testing.T, size int) {
	fs, dir, kind := smallFS(t)
	if kind != "tmpfs" {
		t.Skip("only a mounted disk can refuse bbolt's writes; make test-root runs this test")
	}
	o := store.Options{Dir: dir, FS: fs, SegmentSize: smallSegment, CopyBodies: true}
	s, err := store.Start(o)
	must(t, err)
	defer s.Close(store.Preempt, nil)
	body := func(seq store.Seq) []byte { return bytes.Repeat([]byte{byte(seq)}, size) }
	put := func(seq store.Seq) error {
		tx := &store.Tx{}
		tx.Put(1, seq, store.Rec{Head: []byte("h"), Body: body(seq), Persistent: true})
		err := s.Commit(bg, tx)
		return err
	}
	first, last := store.Seq(1), store.Seq(32<<20/size)
	consumeUntil := func(left store.Seq) {
		tx := &store.Tx{}
		for ; first <= last-left; first++ {
			tx.Remove(1, first, true)
		}
		err := s.Commit(bg, tx)
		must(t, err)
		time.Sleep(time.Minute)
	}
	for seq := first; seq <= last; seq++ {
		must(t, put(seq))
	}
	must(t, s.Checkpoint(bg))
	consumeUntil(last * 2 / 5)         // the file is compacted
	for seq := range store.Seq(2000) { // short messages use up its free pages
		tx := &store.Tx{}
		tx.Put(2, seq+1, store.Rec{Head: []byte("h"), Body: make([]byte, 1000), Persistent: true})
		err := s.Commit(bg, tx)
		must(t, err)
	}
	must(t, s.Checkpoint(bg))
	(&fullDisk{fs: fs, dir: dir}).crowd(t)
	time.Sleep(time.Minute)
	if err := put(last + 1); !errors.Is(err, store.ErrFull) {
		t.Fatalf("a put on the full disk: %v", err)
	}
	consumeUntil(last - first)
	consumeUntil(1)
	must(t, put(last+1))
	for seq := first; seq <= last+1; seq++ {
		if got, err := s.Read(1, seq); err != nil || !bytes.Equal(got.Body, body(seq)) {
			t.Fatalf("message %d differs: %v", seq, err)
		}
	}
}
