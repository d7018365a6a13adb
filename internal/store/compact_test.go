package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

func longBody(seq store.Seq) []byte { return bytes.Repeat([]byte{byte(seq), 1, 2}, 7000) }

// backlog commits 60 long messages, checkpoints, and removes all but the first two. A third is only in the log.
func backlog(t *testing.T, s store.Store) {
	t.Helper()
	var puts, rest store.Tx
	for seq := store.Seq(1); seq <= 60; seq++ {
		rec := store.Rec{Head: []byte("h"), Body: longBody(seq), Persistent: true}
		switch {
		case seq < 3:
			puts.Put(1, seq, rec)
		case seq == 3:
			rest.Put(1, seq, rec)
		default:
			puts.Put(1, seq, rec)
			rest.Remove(1, seq, true)
		}
	}
	ctx := t.Context()
	err := errors.Join(puts.SpillBodies(s), s.Submit(&puts).Wait(ctx), s.Checkpoint(ctx), s.Submit(&rest).Wait(ctx))
	if err != nil {
		t.Fatal(err)
	}
}

func remainder(s store.Store) error {
	for seq := store.Seq(1); seq <= 3; seq++ {
		if r, err := s.Read(1, seq); err != nil || !bytes.Equal(r.Body, longBody(seq)) {
			return fmt.Errorf("message %d: %d bytes, %v", seq, len(r.Body), err)
		}
	}
	if _, err := s.Read(1, 4); !errors.Is(err, store.ErrNotFound) {
		return fmt.Errorf("removed message: %v", err)
	}
	return nil
}

// The bodies go to the state file; pins_test.go covers those that do not.
func openWithoutAutoCheckpoint(t *testing.T, o store.Options) store.Store {
	t.Helper()
	o.CheckpointBytes, o.CopyBodies = 1<<40, true
	s, err := store.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSpaceIsReclaimedWithinAMinute(t *testing.T) {
	defer store.SetSmallFiles()()
	synctest.Test(t, func(t *testing.T) {
		o := opts(vfs.OS(), scratch(t))
		o.Clock = clock.Real()
		s := openWithoutAutoCheckpoint(t, o)
		defer s.Close(store.Preempt, nil)
		size := func() int64 {
			info, err := os.Stat(filepath.Join(o.Dir, "state.db"))
			if err != nil {
				t.Fatal(err)
			}
			return info.Size()
		}
		backlog(t, s)
		before := size()
		time.Sleep(time.Minute)
		synctest.Wait()
		if err := remainder(s); err != nil || size() > before/2 {
			t.Fatalf("%d bytes before, %d after: %v", before, size(), err)
		}
	})
}

func TestReadsContinueDuringReclamation(t *testing.T) {
	defer store.SetSmallFiles()()
	s := openWithoutAutoCheckpoint(t, opts(vfs.OS(), scratch(t)))
	defer s.Close(store.Preempt, nil)
	backlog(t, s)
	done := make(chan error, 1)
	go func() {
		err := s.Checkpoint(t.Context())
		for range 50 {
			err = errors.Join(err, store.Reclaim(s))
		}
		done <- err
	}()
	for len(done) == 0 {
		if err := remainder(s); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// The power fails at every change made while chunks are written and the state file is replaced.
func TestCrashDuringReclamation(t *testing.T) {
	testtier.Long(t)
	defer store.SetSmallFiles()()
	defer store.SetCheckpointBatch(16 << 10)()
	for n, crashed := 1, true; crashed; n = nextPoint(n) {
		for _, keep := range []crashfs.Keep{crashfs.None, crashfs.All, crashfs.Random} {
			disk := crashfs.New(scratchSub(t))
			s := openWithoutAutoCheckpoint(t, opts(disk, "/d/QM"))
			restore := store.SetCheckpointBatch(4 << 20)
			backlog(t, s)
			restore()
			disk.CrashAt(n)
			err := errors.Join(s.Checkpoint(t.Context()), store.Reclaim(s))
			if crashed = disk.Dead(); !crashed && (err != nil || n < 10) {
				t.Fatalf("%d crash points: %v", n, err)
			}
			_ = s.Close(store.Preempt, nil)
			if disk, err = disk.Crash(keep, uint64(n), scratchSub(t)); err != nil {
				t.Fatal(err)
			}
			s = openWithoutAutoCheckpoint(t, opts(disk, "/d/QM"))
			if err := errors.Join(remainder(s), s.Checkpoint(t.Context()), remainder(s), s.Close(store.Immediate, nil)); err != nil {
				t.Fatalf("crash before change %d, keep %d: %v", n, keep, err)
			}
			wipe(t)
		}
	}
}

func TestUnfinishedCopyIsRemovedAtStart(t *testing.T) {
	o := opts(vfs.OS(), scratch(t))
	left := filepath.Join(o.Dir, "state.db.new")
	if err := errors.Join(openWithoutAutoCheckpoint(t, o).Close(store.Immediate, nil), os.WriteFile(left, longBody(1), 0o600)); err != nil {
		t.Fatal(err)
	}
	defer openWithoutAutoCheckpoint(t, o).Close(store.Preempt, nil)
	if _, err := os.Stat(left); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the copy remains: %v", err)
	}
}

func TestSpilledCopiesOfAPublicationAreLoggedOnce(t *testing.T) {
	o := opts(vfs.OS(), scratch(t))
	s := openWithoutAutoCheckpoint(t, o)
	bodies := [][]byte{longBody(1)[:3000], longBody(2)[:9000], longBody(3), longBody(4)[:3000]}
	var tx store.Tx
	for i, body := range bodies {
		for q := range store.QID(30) {
			tx.Put(q+1, store.Seq(i+1), store.Rec{Head: []byte("h"), Body: body, Persistent: true})
		}
	}
	if err := errors.Join(tx.SpillBodies(s), s.Submit(&tx).Wait(t.Context())); err != nil {
		t.Fatal(err)
	}
	if n := s.Stats().LogNeeded; n == 0 || n > 60_000 {
		t.Errorf("%d bytes of log for 36,000 bytes of bodies", n)
	}
	_ = s.Close(store.Preempt, nil)
	s = openWithoutAutoCheckpoint(t, o)
	defer s.Close(store.Preempt, nil)
	for i, body := range bodies {
		for q := range store.QID(30) {
			if r, err := s.Read(q+1, store.Seq(i+1)); err != nil || !bytes.Equal(r.Body, body) {
				t.Fatalf("body %d on queue %d: %d bytes, %v", i, q+1, len(r.Body), err)
			}
		}
	}
}
