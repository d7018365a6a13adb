package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// With segments of 256 KiB, bodies are short below 1 KiB, and 32 KiB of them are a backlog. shortCount of them fill more than a segment.
const shortSize, shortCount = 900, 400

func shortOptions(disk vfs.FS, dir string) store.Options {
	o := pinningOptions(disk, dir)
	o.SegmentSize, o.CacheBytes = 256<<10, 1
	return o
}

func shortBody(seq store.Seq, size int) []byte {
	return bytes.Repeat(fmt.Appendf(nil, "<%06d>", seq), size/8+1)[:size]
}

func putShort(t *testing.T, s store.Store, first, last store.Seq, size int) {
	t.Helper()
	var tx store.Tx
	for seq := first; seq <= last; seq++ {
		tx.Put(1, seq, store.Rec{Head: []byte("head"), Body: shortBody(seq, size), Persistent: true})
	}
	noError(t, s.Commit(t.Context(), &tx))
}

func keepShort(t *testing.T, s store.Store, every store.Seq) {
	t.Helper()
	var tx store.Tx
	for seq := store.Seq(1); seq <= shortCount; seq++ {
		if seq%every != 0 {
			tx.Remove(1, seq, true)
		}
	}
	noError(t, s.Commit(t.Context(), &tx))
}

func holdsShort(s store.Store, every store.Seq) error {
	for seq := store.Seq(1); seq <= shortCount; seq++ {
		r, err := s.Read(1, seq)
		if kept := seq%every == 0; kept && !bytes.Equal(r.Body, shortBody(seq, shortSize)) || !kept && !errors.Is(err, store.ErrNotFound) {
			return fmt.Errorf("message %d: %d bytes, %v", seq, len(r.Body), err)
		}
	}
	return nil
}

func TestWhichShortBodiesAreCopied(t *testing.T) {
	for name, c := range map[string]struct {
		checkpoints  []store.Seq // after these messages
		size, copied int
		free         int64
	}{
		"a backlog":          {[]store.Seq{100}, 512, 0, 1 << 30},
		"too short":          {[]store.Seq{100}, 511, 100, 1 << 30},
		"a few":              {[]store.Seq{10}, 512, 10, 1 << 30},
		"after a backlog":    {[]store.Seq{100, 110}, 512, 0, 1 << 30},
		"a nearly full disk": {[]store.Seq{100}, 512, 100, 8 << 20},
	} {
		disk := errfs.New(vfs.OS())
		disk.SetRoom(c.free)
		s, last := mustOpen(t, shortOptions(disk, scratch(t))), store.Seq(0)
		for _, next := range c.checkpoints {
			putShort(t, s, last+1, next, c.size)
			noError(t, s.Checkpoint(t.Context()))
			last = next
		}
		r, err := s.Read(1, last)
		if copied := store.BodyRecords(s, 1); copied != c.copied || !bytes.Equal(r.Body, shortBody(last, c.size)) {
			t.Errorf("%s: %d bodies are copied, want %d; read: %v", name, copied, c.copied, err)
		}
	}
}

func TestLongLivedShortMessagesHoldNoFiles(t *testing.T) {
	o := shortOptions(vfs.OS(), scratch(t))
	s := mustOpen(t, o)
	putShort(t, s, 1, shortCount, shortSize)
	noError(t, s.Checkpoint(t.Context()))
	if n := store.PinnedFiles(s); n != 2 {
		t.Fatalf("%d pinned files", n)
	}
	keepShort(t, s, 100)
	noError(t, s.Checkpoint(t.Context()), s.Checkpoint(t.Context()), holdsShort(s, 100))
	if left := bodyFiles(o.Dir); len(left) != 1 {
		t.Errorf("want only the current segment: %v", left)
	}
}

func TestGetsKeepFewPinnedFilesOpen(t *testing.T) {
	const count = 2000 // in seven segments
	s := mustOpen(t, shortOptions(vfs.OS(), scratch(t)))
	putShort(t, s, 1, count, shortSize)
	noError(t, s.Checkpoint(t.Context()))
	var readers sync.WaitGroup
	for first := range store.Seq(8) {
		readers.Go(func() {
			for i := range store.Seq(count) {
				seq := (first*250+i)%count + 1
				if r, err := s.Read(1, seq); !bytes.Equal(r.Body, shortBody(seq, shortSize)) {
					t.Errorf("message %d: %v", seq, err)
				}
			}
		})
	}
	readers.Wait()
	if n := store.OpenPinnedFiles(s); n != 4 {
		t.Errorf("%d files are open", n)
	}
	var tx store.Tx
	tx.DropQueue(1)
	noError(t, s.Commit(t.Context(), &tx), s.Checkpoint(t.Context()))
	if open, pinned := store.OpenPinnedFiles(s), store.PinnedFiles(s); open > pinned || pinned > 1 {
		t.Errorf("%d files are open, and %d pinned", open, pinned)
	}
}

func TestDamagedShortBodyCostsOneMessage(t *testing.T) {
	o := shortOptions(vfs.OS(), scratch(t))
	s := mustOpen(t, o)
	putShort(t, s, 1, shortCount, shortSize)
	noError(t, s.Close(store.Quiesce, nil))
	damage(t, o.Dir, shortBody(7, shortSize))
	s = mustOpen(t, o)
	for seq := store.Seq(1); seq <= shortCount; seq++ {
		r, err := s.Read(1, seq)
		if seq == 7 && !errors.Is(err, store.ErrCorrupt) || seq != 7 && !bytes.Equal(r.Body, shortBody(seq, shortSize)) {
			t.Errorf("message %d: %v", seq, err)
		}
	}
	if err := s.(store.Scrubber).Scrub(t.Context()); err == nil {
		t.Error("the scrub misses the damage")
	}
}

func TestConversionNeedsNoSpaceForShortBodies(t *testing.T) {
	disk := errfs.New(vfs.OS())
	o := defaultSizes(disk, scratch(t))
	s := mustOpen(t, o)
	putShort(t, s, 1, 5000, 2048)
	noError(t, s.Close(store.Quiesce, nil))
	disk.SetRoom(6 << 20)
	noError(t, store.Replicate(o, store.Applied{Index: 1, Term: 1}), intact(o), store.Unreplicate(o))
	if copied := store.BodyRecords(mustOpen(t, o), 1); copied > 0 {
		t.Errorf("%d bodies were copied", copied)
	}
}

// Checkpoints pin short bodies, and later copy those that remain. They meet a power loss at each change, or a failure of each sync.
func TestCrashWithPinnedShortBodies(t *testing.T) {
	testtier.Long(t)
	defer store.SetCheckpointBatch(4 << 10)()
	for _, every := range []store.Seq{1, 40} {
		for _, fault := range []any{crashfs.None, crashfs.All, crashfs.Random, errfs.Sync, errfs.SyncDir, errfs.DurableSync} {
			for n := 1; interruptShortCheckpoints(t, every, fault, n); n = nextPoint(n) {
				wipe(t)
			}
		}
	}
}

// interruptShortCheckpoints reports whether the checkpoints came as far as the nth fault.
func interruptShortCheckpoints(t *testing.T, every store.Seq, fault any, n int) (reached bool) {
	disk := crashfs.New(scratchSub(t))
	faults := errfs.New(disk)
	s := mustOpen(t, shortOptions(faults, "/d/QM"))
	putShort(t, s, 1, shortCount, shortSize)
	if every > 1 {
		noError(t, s.Checkpoint(t.Context()))
		keepShort(t, s, every)
	}
	keep, powerLoss := fault.(crashfs.Keep)
	if powerLoss {
		disk.CrashAt(n)
	} else {
		faults.Set(&errfs.Rule{Kind: fault.(errfs.Kind), N: n, Err: syscall.EIO})
	}
	_, _, _ = s.Checkpoint(t.Context()), s.Checkpoint(t.Context()), s.Close(store.Preempt, nil)
	reached = disk.Dead() || faults.Hits() > 0
	if !powerLoss { // a restart with the page cache intact, and then the power fails
		s = mustOpen(t, shortOptions(disk, "/d/QM"))
		noError(t, s.Checkpoint(t.Context()), s.Close(store.Preempt, nil))
		keep = crashfs.None
	}
	disk, err := disk.Crash(keep, uint64(n), scratchSub(t))
	noError(t, err)
	o := shortOptions(disk, "/d/QM")
	o.CopyBodies = n%2 == 0 // the repeated checkpoint may decide otherwise
	s = mustOpen(t, o)
	err = errors.Join(holdsShort(s, every), s.Checkpoint(t.Context()), s.Checkpoint(t.Context()), holdsShort(s, every),
		s.Close(store.Immediate, nil), intact(o))
	if err != nil {
		t.Fatalf("every %d kept, fault %T %[2]v at %d: %v", every, fault, n, err)
	}
	return reached
}
