package store

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// A bbolt file never shrinks, so one that is at least half free is replaced by a copy: at start, and between
// checkpoints while running. Commits go to the log meanwhile, and readers use the old file until the copy is in place.
// Under a memory limit, commits wait for the copy once the delta is full (delta_bound.go).

// compactMin is the least free space that is worth a copy; tests lower it.
var compactMin = int64(16 << 20)

// maxCompactAtStart is the most that a start copies. A larger file is left to the background.
const maxCompactAtStart = 64 << 20

// compactEvery keeps a queue that fills and drains quickly from causing a copy each time.
const compactEvery = 20 * time.Second

// reclaimDue reports whether to try again after the attempt at last. A full disk does not wait, unless a copy has failed.
func (s *logStore) reclaimDue(last time.Time) bool {
	s.ck.run.Lock()
	defer s.ck.run.Unlock()
	return s.clk.Now().Sub(last) >= compactEvery || s.refusing.Load() && !s.compactSkipped
}

// reclaim returns the state file's free space to the file system.
func (s *logStore) reclaim() error {
	s.ck.run.Lock()
	defer s.ck.run.Unlock()
	if err := s.refuse(); err != nil {
		return err
	}
	var quit <-chan struct{} = s.ck.quit
	if s.rep != nil {
		quit = s.rep.interruption()
	}
	err := s.compact(s.worthReclaiming(), quit)
	if errors.Is(err, ErrCorrupt) && s.rep == nil { // undamaged messages can still be served; a replicated store is rebuilt
		s.compactSkipped = true
		s.notice(Housekeeping, fmt.Sprintf("disk space cannot be reclaimed: %v", err))
		return err
	}
	if err == nil {
		err = s.keepSpare()
	}
	if err != nil {
		return s.fail(err)
	}
	return nil
}

// worthReclaiming is compactMin, or less if the disk has less than that: the log cannot use the state file's free pages.
func (s *logStore) worthReclaiming() int64 {
	return min(compactMin, max(s.disk.refresh().Available(space.Producer), 3*sparePages*int64(s.state.page)))
}

// wasteful reports whether a copy of the file would be smaller by half and by least bytes, and its size.
func (s *state) wasteful(least int64) (used int64, yes bool) {
	size, err := s.releasePages()
	if err != nil {
		return 0, false
	}
	free := int64(s.spare())
	used = max(size-free, 0)
	return used, free >= least && free >= used
}

// releasePages makes bbolt free the pages that no reader needs, and count them. It returns the size of the file.
func (s *state) releasePages() (size int64, err error) {
	s.repairMetaPages()
	rollBack := errors.New("nothing to commit")
	err = s.transact(s.db.Load(), writeTx, func(tx *bolt.Tx) error {
		size = tx.Size()
		return rollBack
	})
	if err != rollBack {
		return 0, err
	}
	return size, nil
}

// compact replaces the state file by a copy if that frees least bytes. If the copy fails, or quit is closed, the file stays
// as it is. The caller excludes other writers.
func (s *logStore) compact(least int64, quit <-chan struct{}) error {
	tmp := s.state.path + ".new"
	if left, err := exists(s.state.fs, tmp); err != nil || left && s.state.fs.Remove(tmp) != nil { // left by a crash
		return nil
	}
	used, yes := s.state.wasteful(least)
	if !yes {
		return nil
	}
	l := s.disk.refresh()
	promised, cost := l.Disk().Free-l.Available(space.Producer), space.Cost{Files: used}
	db, info, err := s.state.openCopy(tmp, 2*used+copySlack+promised, quit, func() (done func()) {
		s.disk.charge(cost)
		return func() { s.disk.settle(cost) }
	})
	switch {
	case err == nil:
		s.compactSkipped = false
		return s.state.replaceWith(tmp, db, info)
	case errors.Is(err, ErrCorrupt):
		return err
	case !errors.Is(err, ErrClosed) && !s.compactSkipped:
		s.compactSkipped = true
		s.notice(Housekeeping, fmt.Sprintf("disk space cannot be reclaimed now, and this is retried after each checkpoint: %v", err))
	}
	return nil
}

// copySlack covers the pages that even an empty copy needs.
const copySlack = 128 << 10

// openCopy writes and opens a copy of the file, once need bytes are free. It calls claim to keep other writers from that space.
// It leaves nothing behind if it fails.
func (s *state) openCopy(path string, need int64, quit <-chan struct{}, claim func() (done func())) (db *bolt.DB, info fs.FileInfo, err error) {
	// A damaged page could hide records from the copy.
	if err := verifyPages(s.nat, s.path, everyPage, nil); err != nil {
		return nil, nil, err
	}
	undo, err := s.makeSpace(need, quit)
	if err == nil {
		defer claim()()
		err = s.nat.Durable(path, func() error { return s.copyTo(path, quit) })
	}
	if err == nil {
		db, info, err = s.open(path, false)
	}
	if err != nil {
		_ = s.fs.Remove(path) // otherwise the next attempt removes it
		undo()
	}
	return db, info, err
}

// replaceWith puts the open copy in the file's place. After an error the store cannot go on.
func (s *state) replaceWith(path string, db *bolt.DB, info fs.FileInfo) error {
	old := s.db.Load()
	s.identity.Store(nil)
	replaced := s.changeMetaPages()
	if err := s.fs.Rename(path, s.path); err != nil {
		replaced()
		return errors.Join(fmt.Errorf("store: compact %s: %w", s.path, err), db.Close())
	}
	s.use(db, info)
	replaced()
	s.renamed = true
	s.forget()
	closeErr := old.Close() // waits for its readers
	if err := s.syncRename(); err != nil && !isFull(err) {
		return fmt.Errorf("store: compact %s: %w", s.path, err)
	}
	return closeErr
}

// syncRename makes a replacement durable. Both files hold the same records until the next commit, so without a free
// descriptor this can wait until then.
func (s *state) syncRename() error {
	if !s.renamed {
		return nil
	}
	err := s.fs.SyncDir(s.dir)
	s.renamed = err != nil
	return err
}

// copyTo writes every record to a new file. Unlike bbolt's Compact, it can be interrupted and bounds mapped memory.
func (s *state) copyTo(path string, quit <-chan struct{}) error {
	to, err := bolt.Open(path, 0o600, boltOptions(s.nat, false))
	if err != nil {
		return err
	}
	to.NoSync = true
	unsynced := 0
	copied := func(size int) error {
		if unsynced += size; unsynced < ckptBytes {
			return nil
		}
		unsynced = 0
		return to.Sync()
	}
	err = s.view(func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error { return s.copyBucket(to, name, b, quit, copied) })
	})
	if err == nil {
		err = to.Sync()
	}
	return errors.Join(err, to.Close())
}

func (s *state) copyBucket(to *bolt.DB, name []byte, from *bolt.Bucket, quit <-chan struct{}, copied func(int) error) error {
	c := from.Cursor()
	for key, rec := c.First(); key != nil; {
		select {
		case <-quit:
			return ErrClosed
		default:
		}
		size := 0
		err := s.transact(to, writeTx, func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists(name)
			if err != nil {
				return err
			}
			b.FillPercent = 1
			for ; key != nil && size < ckptBytes && err == nil; key, rec = c.Next() {
				size += len(rec)
				err = b.Put(key, rec)
			}
			_ = dontNeed(to.Info().Data, tx.Size()) // advice only
			return err
		})
		if err != nil {
			return err
		}
		s.touched(from.Tx(), size)
		if err := copied(size); err != nil {
			return err
		}
	}
	return nil
}
