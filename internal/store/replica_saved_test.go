package store

import (
	"bytes"
	"errors"
	"fmt"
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

// restoreAmongCheckpoints is restoreSaved with a checkpoint after each message. It fails the test if one is discarded.
func restoreAmongCheckpoints(t *testing.T, s *logStore, want int) {
	t.Helper()
	restored := 0
	err := s.Range(tableSaved, nil, nil, func(key, value []byte) error {
		q, seq, rec, _ := parseSaved(key, value)
		if err := s.restoreBatch(t.Context(), []savedMessage{{key, q, seq, rec}}, func(lost error) { t.Error(lost) }); err != nil {
			return err
		}
		_ = s.Checkpoint(t.Context()) // it may find no space
		restored++
		return nil
	})
	if err != nil || restored != want {
		t.Errorf("%d of %d messages were restored: %v", restored, want, err)
	}
}

// A checkpoint during the restore rewrites saved messages beside those that have left the table, which makes the state file grow.
// Each operation gets the least space with which it proceeds.
func TestSpaceToRestoreIncludesCheckpoints(t *testing.T) {
	for name, prepare := range map[string]func(*handLog, *errfs.FS) *logStore{
		"takeover": func(h *handLog, disk *errfs.FS) *logStore {
			disk.SetRoom(1e6)
			disk.SetRoom(1e6 + h.SpaceMissingToRestore(1<<30))
			return h.s
		},
		"conversion": func(h *handLog, disk *errfs.FS) *logStore {
			h.ok(errors.Join(h.Close(), writeFormat(h.opt.FS, h.opt.Dir, formatChunks)))
			s := h.openOrdinary()
			for room := int64(1e6); room < 64e6; room += 200_000 {
				disk.SetRoom(room)
				if s.checkSpaceForKeptFile() == nil {
					break
				}
			}
			return s
		},
	} {
		for _, c := range []struct{ count, size int }{{6, 300_000}, {2, 1e6}, {4, 1e6}, {6, 1e6}} {
			t.Run(fmt.Sprintf("%s of %d with %d bytes", name, c.count, c.size), func(t *testing.T) {
				h, disk := smallDisk(t)
				disk.SetRoom(1 << 30)
				h.saveHigh(c.count, c.size)
				h.ok(h.convert())
				h.activateWith(ampleReplicaSpace())
				h.ReleaseStopSpace()
				h.checkpoint()
				restoreAmongCheckpoints(t, prepare(h, disk), c.count)
			})
		}
	}
}
