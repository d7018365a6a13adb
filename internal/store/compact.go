package store

import (
	"errors"
	"fmt"
	"time"

	bolt "go.etcd.io/bbolt"
)

// A bbolt file never shrinks, so one that is at least half free is replaced by a copy: at start, and between
// checkpoints while running. Commits go to the log meanwhile, and readers use the old file until the copy is in place.

// compactMin is the least free space that is worth a copy; tests lower it.
var compactMin = int64(16 << 20)

// compactEvery keeps a queue that fills and drains quickly from causing a copy each time.
const compactEvery = 20 * time.Second

// reclaim returns the state file's free space to the file system.
func (s *logStore) reclaim() error {
	s.ck.run.Lock()
	defer s.ck.run.Unlock()
	if err := s.refuse(); err != nil {
		return err
	}
	err := s.state.compact(s.ck.quit)
	if errors.Is(err, ErrCorrupt) { // undamaged messages can still be served
		s.notice(fmt.Sprintf("disk space cannot be reclaimed: %v", err))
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

// wasteful reports whether a copy of the file would be much smaller, and its size.
func (s *state) wasteful() (used int64, yes bool) {
	tx, err := s.db.Load().Begin(true) // ending it counts the free pages
	if err != nil {
		return 0, false
	}
	size := tx.Size()
	_ = tx.Rollback()
	free := int64(s.spare())
	used = max(size-free, 0)
	return used, free >= compactMin && free >= used
}

// compact replaces the file by a copy if that is worthwhile. If the copy fails, or quit is closed, the file stays as it
// is. The caller excludes other writers.
func (s *state) compact(quit <-chan struct{}) error {
	tmp := s.path + ".new"
	if left, err := exists(s.fs, tmp); err != nil || left && s.fs.Remove(tmp) != nil { // left by a crash
		return nil
	}
	used, yes := s.wasteful()
	if !yes {
		return nil
	}
	if free, err := s.fs.Free(s.dir); err != nil || int64(free) < 2*used {
		return nil
	}
	// A damaged page could hide records from the copy.
	if err := verifyPages(s.nat, s.path, everyPage); isFull(err) {
		return nil
	} else if err != nil {
		return err
	}
	err := s.nat.Durable(tmp, func() error { return s.copyTo(tmp, quit) })
	if err == nil {
		return s.replaceWith(tmp)
	}
	_ = s.fs.Remove(tmp)
	if errors.Is(err, ErrCorrupt) {
		return err
	}
	return nil
}

func (s *state) replaceWith(path string) error {
	old := s.db.Load()
	s.identity.Store(nil)
	err := s.fs.Rename(path, s.path)
	if err == nil {
		err = s.fs.SyncDir(s.dir)
	}
	if err == nil {
		err = s.open(false)
	}
	if err != nil {
		return fmt.Errorf("store: compact %s: %v", s.path, err) // not wrapped: whatever the cause, the store cannot go on
	}
	s.forget()
	return old.Close() // waits for its readers
}

// copyTo writes every record to a new file. Unlike bbolt's Compact, it can be interrupted and bounds mapped memory.
func (s *state) copyTo(path string, quit <-chan struct{}) error {
	to, err := bolt.Open(path, 0o600, boltOptions(s.nat, false))
	if err != nil {
		return err
	}
	to.NoSync = true
	err = s.view(func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error { return s.copyBucket(to, name, b, quit) })
	})
	if err == nil {
		err = to.Sync()
	}
	return errors.Join(err, to.Close())
}

func (s *state) copyBucket(to *bolt.DB, name []byte, from *bolt.Bucket, quit <-chan struct{}) error {
	c := from.Cursor()
	for key, rec := c.First(); key != nil; {
		select {
		case <-quit:
			return ErrClosed
		default:
		}
		size := 0
		err := to.Update(func(tx *bolt.Tx) error {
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
	}
	return nil
}
