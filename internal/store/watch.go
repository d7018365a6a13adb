package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"
)

// Watcher is a store on real files.
type Watcher interface {
	// Watch fails the store, and returns the cause, when one of its files is removed, replaced or unusable. Writes to such a
	// file would succeed and be lost. It returns nil when ctx ends or the store is closed.
	Watch(ctx context.Context, interval time.Duration) error
}

// Watch implements Watcher.
func (s *logStore) Watch(ctx context.Context, interval time.Duration) error {
	for suspect := ""; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-s.clk.After(interval):
		}
		lost := s.lostFile()
		if s.closed.Load() {
			return nil
		}
		if cause := s.state.broken.Load(); cause != nil {
			return s.fail(*cause)
		}
		if lost != "" && lost == suspect { // seen only once, it may be the store's own rename
			err := fmt.Errorf("%s was removed or replaced while the queue manager was running", lost)
			s.fail(err)
			return err
		}
		suspect = lost
	}
}

// lostFile returns the name of a file that is no longer the one the store has open, or "".
func (s *logStore) lostFile() string {
	for _, name := range []string{s.opt.Dir, formatPath(s.opt.Dir), s.files.dir, s.files.big} {
		if there, err := exists(s.opt.FS, name); !there && err == nil {
			return name
		}
	}
	if open := s.state.identity.Load(); open != nil && (s.replaced(s.state.path, *open) || s.state.overwritten()) {
		return s.state.path
	}
	s.files.mu.RLock()
	defer s.files.mu.RUnlock()
	for _, no := range slices.Sorted(maps.Keys(s.files.segs)) {
		seg := s.files.segs[no]
		if f, ok := seg.f.(interface{ Stat() (fs.FileInfo, error) }); ok {
			if open, err := f.Stat(); err == nil && s.replaced(seg.name, open) {
				return seg.name
			}
		}
	}
	return ""
}

func (s *logStore) replaced(name string, open fs.FileInfo) bool {
	now, err := s.opt.FS.Stat(name)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return !os.SameFile(open, now) || now.Size() == 0
}

// overwritten reports whether an older copy was written over the file in place.
func (s *state) overwritten() (older bool) {
	committed := s.txid.Load()
	err := s.view(func(tx *bolt.Tx) error {
		older = int64(tx.ID()) < committed
		return nil
	})
	return older || errors.Is(err, ErrCorrupt)
}
