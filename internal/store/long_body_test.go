package store_test

import (
	"bytes"
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

func TestLongBodiesAreReplayedFromTheLog(t *testing.T) {
	o, data := store.Options{Dir: t.TempDir()}, bytes.Repeat([]byte("seven b"), 1<<20)
	sizes := []int{1<<20 + 1, 4 << 20, 4<<20 + 1}
	s, err := store.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	var tx store.Tx
	for _, n := range sizes {
		tx.Put(1, store.Seq(n), store.Rec{Head: []byte("head"), Body: data[:n], Persistent: true})
	}
	if err := s.Commit(t.Context(), &tx); err != nil {
		t.Fatal(err)
	}
	s.Close(store.Preempt, nil)
	if s, err = store.Start(o); err != nil {
		t.Fatal(err)
	}
	defer s.Close(store.Preempt, nil)
	for _, n := range sizes {
		if r, err := s.Read(1, store.Seq(n)); err != nil || !bytes.Equal(r.Body, data[:n]) {
			t.Errorf("the body of %d bytes has changed: %v", n, err)
		}
	}
}
