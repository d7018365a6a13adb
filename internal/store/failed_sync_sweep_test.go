package store_test

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/storetest"
)

// survivesPowerLoss restarts with the page cache intact, works on, and then cuts the power. What the restart found must remain.
func survivesPowerLoss(t *testing.T, k kind, disk *crashfs.FS, h, inFlight *storetest.History, checkpoint bool) error {
	s, err := k.open(disk, "/d/QM")
	if err != nil {
		return err
	}
	if inFlight != nil && h.ComparePersistent(s) != nil {
		h = inFlight
	}
	h.Restart(store.Preempt)
	u := h.Next()
	err = s.Commit(t.Context(), u.Tx())
	h.Apply(u)
	if checkpoint {
		err = errors.Join(err, s.Checkpoint(t.Context()))
	}
	if err := errors.Join(err, s.Close(store.Preempt, nil)); err != nil {
		return err
	}
	after, err := disk.Crash(crashfs.None, 0, scratchSub(t))
	if err != nil {
		return err
	}
	return verify(k, after, h, nil)
}

func keepAll(store.QID) bool { return true }

// A sync fails during a stop or the next start. A saved message that was then consumed must not return after a power loss.
func TestFailedSyncNeverRepeatsASavedMessage(t *testing.T) {
	for _, call := range []errfs.Kind{errfs.Sync, errfs.SyncDir, errfs.DurableSync} {
		for n, hits := 1, 1; hits > 0; n++ {
			t.Run(fmt.Sprint(call, n), func(t *testing.T) {
				hits = 0
				disk := crashfs.New(scratchSub(t))
				faults := errfs.New(disk)
				o := opts(faults, "/d/QM")
				s := mustOpen(t, o)
				var tx store.Tx
				tx.Put(2, 1, store.Rec{Body: []byte("saved")})
				noError(t, s.Submit(&tx).Wait(t.Context()), putOne(s, 1, 100))
				faults.Set(&errfs.Rule{Kind: call, N: n, Err: syscall.EIO})
				_ = s.Close(store.Immediate, keepAll)
				s, err := store.Start(o)
				hits = faults.Hits()
				faults.Set(nil)
				if err != nil {
					s = mustOpen(t, o)
				}
				noError(t, putOne(s, 2, 100), s.Close(store.Preempt, nil))
				o.FS, err = disk.Crash(crashfs.None, 0, scratchSub(t))
				noError(t, err)
				s = mustOpen(t, o)
				if _, err := s.Read(2, 1); !errors.Is(err, store.ErrNotFound) {
					t.Errorf("the saved message: %v", err)
				}
				for seq := range store.Seq(2) {
					_, err := s.Read(1, seq+1)
					noError(t, err)
				}
			})
		}
	}
}

// The last sync of a checkpoint fails. The next start sees the checkpoint and deletes the log, and the power fails at any point of that.
func TestCrashAfterAFailedSyncOfTheStateFile(t *testing.T) {
	for n, crashed := 1, true; crashed; n++ {
		disk := crashfs.New(scratchSub(t))
		faults := errfs.New(disk)
		o := pinningOptions(faults, "/d/QM")
		o.CopyBodies = true
		s := putBacklog(t, o)
		faults.Set(&errfs.Rule{Kind: errfs.DurableSync, N: 1, Err: syscall.EIO})
		if err := s.Checkpoint(t.Context()); !errors.Is(err, store.ErrFailed) {
			t.Fatal(err)
		}
		_ = s.Close(store.Preempt, nil)
		disk.CrashAt(n)
		s, err := store.Start(o)
		if err == nil {
			_ = s.Close(store.Preempt, nil)
		}
		crashed = disk.Dead()
		o.FS, err = disk.Crash(crashfs.None, 0, scratchSub(t))
		noError(t, err)
		noError(t, holdsEvery(mustOpen(t, o), 1))
	}
}
