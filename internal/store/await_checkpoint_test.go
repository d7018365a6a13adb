package store

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// pausedList stops each List, with which a checkpoint looks for obsolete files.
type pausedList struct {
	vfs.FS
	vfs.Native
	paused atomic.Bool
	resume chan struct{}
}

func (f *pausedList) List(dir string) ([]string, error) {
	if f.paused.Load() {
		<-f.resume
	}
	return f.FS.List(dir)
}

func TestCommitWaitsForTheCheckpointOfItsOwnGeneration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := &pausedList{FS: vfs.OS(), Native: vfs.OS().(vfs.Native), resume: make(chan struct{})}
		opened, err := Start(Options{Dir: t.TempDir(), FS: fs, SegmentSize: minSegmentSize})
		if err != nil {
			t.Fatal(err)
		}
		s := opened.(*logStore)
		defer s.Close(Preempt, nil)
		put := func(seq Seq) {
			tx := &Tx{}
			tx.Put(1, seq, Rec{Head: []byte("head"), Persistent: true})
			if err := s.Commit(t.Context(), tx); err != nil {
				t.Error(err)
			}
		}
		put(1)
		fs.paused.Store(true)
		s.ck.ask()
		synctest.Wait()
		put(2)
		var waitErr error
		wait := s.com.Between(func() { _, waitErr = s.awaitCheckpoint(false) })
		synctest.Wait()

		fs.resume <- struct{}{}
		synctest.Wait()
		select {
		case <-wait.Done():
			t.Error("the wait ended with the earlier checkpoint")
		default:
		}
		close(fs.resume)
		<-wait.Done()
		if err := errors.Join(wait.Err(), waitErr); err != nil || s.ck.count.Load() != 2 {
			t.Errorf("%d checkpoints: %v", s.ck.count.Load(), err)
		}
	})
}
