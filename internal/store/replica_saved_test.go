package store

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

func TestSavingToTheTableSkipsOnlyADamagedMessage(t *testing.T) {
	opened, err := Open(Options{Dir: t.TempDir(), MemoryLimit: 1})
	if err != nil {
		t.Fatal(err)
	}
	s, tx := opened.(*logStore), &Tx{}
	defer s.Close(Preempt, nil)
	for i := range 9 {
		tx.Put(QID(1+i/3), Seq(1+i%3), Rec{Head: []byte("head"), Body: bytes.Repeat([]byte{1}, 100_000)})
	}
	if err := s.Commit(t.Context(), tx); err != nil {
		t.Fatal(err)
	}
	if _, err := s.spill.f.WriteAt([]byte{0}, s.vol.queues[2].file[2].off+500); err != nil {
		t.Fatal(err)
	}
	saved := 0
	err = s.saveMessages(func(QID) bool { return true }, func(tx *Tx) error { saved += tx.Len(); return nil })
	if lost, ok := errors.AsType[*KeepError](err); !ok || !slices.Equal(lost.Queues, []QID{2}) || saved != 8 {
		t.Errorf("%d of 8 intact messages were saved: %v", saved, err)
	}
}
