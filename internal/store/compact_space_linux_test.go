package store_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestConsumingMessagesRelievesAFullDisk(t *testing.T) {
	testtier.Long(t)
	for _, consumed := range []store.Seq{12, 10} {
		s := storeOnAFullDisk(t, store.Options{})
		for seq := store.Seq(1); seq <= consumed; seq++ {
			noError(t, takeOne(s, seq))
		}
		if err := putOne(s, 13, 100); !errors.Is(err, store.ErrFull) {
			t.Fatalf("a put on the full disk: %v", err)
		}
		noError(t, s.Checkpoint(t.Context()), store.Reclaim(s), putOne(s, 13, 100))
		for seq := consumed + 1; seq <= 13; seq++ {
			_, err := s.Read(1, seq)
			noError(t, err)
		}
		noError(t, s.Close(store.Immediate, nil))
	}
}

func TestPutsResumeSoonAfterAFullDiskIsDrained(t *testing.T) {
	testtier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		s := storeOnAFullDisk(t, store.Options{})
		defer s.Close(store.Preempt, nil)
		if err := putOne(s, 13, 6<<20); !errors.Is(err, store.ErrFull) {
			t.Fatalf("a put on the full disk: %v", err)
		}
		for seq := store.Seq(1); seq <= 12; seq++ {
			synctest.Wait()
			noError(t, takeOne(s, seq))
		}
		time.Sleep(3 * time.Second)
		noError(t, putOne(s, 13, 100))
	})
}

func TestCompactionOnAFullDiskWaitsForAReader(t *testing.T) {
	testtier.Long(t)
	s := storeOnAFullDisk(t, store.Options{})
	defer s.Close(store.Preempt, nil)
	reading, checkpointed := make(chan struct{}), make(chan struct{})
	go store.WhileReading(s, func() {
		close(reading)
		<-checkpointed
		time.Sleep(300 * time.Millisecond)
	})
	<-reading
	tx := &store.Tx{}
	tx.DropQueue(1)
	err := s.Commit(t.Context(), tx)
	err = errors.Join(err, s.Checkpoint(t.Context()))
	close(checkpointed)
	noError(t, err, store.Reclaim(s), putOne(s, 13, 100))
}

// storeOnAFullDisk has 12 long messages in its state file.
func storeOnAFullDisk(t *testing.T, o store.Options) store.Store {
	disk := errfs.New(vfs.OS())
	o.Dir, o.FS = t.TempDir(), disk
	s := openWithoutAutoCheckpoint(t, o)
	for seq := store.Seq(1); seq <= 12; seq++ {
		noError(t, putOne(s, seq, 6<<20))
	}
	noError(t, s.Close(store.Immediate, nil))
	s = openWithoutAutoCheckpoint(t, o)
	disk.SetRoom(0)
	disk.SetInside(true)
	return s
}
