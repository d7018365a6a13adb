package store

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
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
	at, _ := s.vol.queues[2].file.get(2)
	if _, err := s.spill.f.WriteAt([]byte{0}, at.off+500); err != nil {
		t.Fatal(err)
	}
	saved := 0
	err = s.saveMessages(func(QID) bool { return true }, func(tx *Tx) error { saved += tx.Len(); return nil })
	if lost, ok := errors.AsType[*KeepError](err); !ok || !slices.Equal(lost.Queues, []QID{2}) || saved != 8 {
		t.Errorf("%d of 8 intact messages were saved: %v", saved, err)
	}
}

func TestBriefShortageDiscardsNoSavedMessage(t *testing.T) {
	h, disk := smallDisk(t)
	h.saveHigh(40, 100_000)
	h.ok(h.convert())
	s := h.activateWith(ampleReplicaSpace())
	isSpill := func(name string) bool { return strings.Contains(name, spillName) }
	disk.Set(&errfs.Rule{Kind: errfs.Write, N: 15, Err: syscall.ENOSPC, Match: isSpill})
	h.ok(h.RestoreSaved(t.Context()))
	if disk.Hits() != 1 {
		t.Fatalf("%d writes have failed", disk.Hits())
	}
	for i := range 40 {
		_, err := s.Read(QID(1+i%2), Seq(i+1))
		h.ok(err)
	}
}
