package store

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// On a full disk, compaction gets the space for its copy from the state file itself, by deallocating free pages.

// probeBytes are deallocated first. If that yields no usable space, for example because root has overdrawn the disk, the
// remaining free pages are kept for checkpoints.
const probeBytes = 128 << 10

// makeSpace makes need bytes available on the disk. Unless the file is then replaced, the caller must call undo, also
// after an error. The caller excludes other writers, and has verified the pages.
func (s *state) makeSpace(need int64, quit <-chan struct{}) (undo func(), err error) {
	var released []byteRange
	undo = func() { s.reallocate(released) }
	available := func() int64 {
		n, _ := s.fs.Free(s.dir) // zero if unknown
		return int64(n)
	}
	before := available()
	if before >= need {
		return undo, nil
	}
	shortage := fmt.Errorf("%w: a copy of %s needs %d bytes, and %d are free", ErrFull, s.path, need, before)
	if before+int64(s.spare()) < need {
		return undo, shortage
	}
	if err := s.awaitReaders(quit); err != nil {
		return undo, err
	}
	free, err := s.freeRanges()
	if err != nil {
		return undo, err
	}
	for _, size := range []int64{probeBytes, need - before + probeBytes} {
		released = firstBytes(free, size)
		if err := s.deallocate(released); err != nil || available() <= before {
			return undo, errors.Join(shortage, err)
		}
	}
	return undo, nil
}

const readerWait = 2 * time.Second

// awaitReaders waits until no read transaction can still use a free page.
func (s *state) awaitReaders(quit <-chan struct{}) error {
	var limit <-chan time.Time
	for s.db.Load().Stats().PendingPageN > 0 {
		if limit == nil {
			limit = s.clk.After(readerWait)
		}
		select {
		case <-quit:
			return ErrClosed
		case <-limit:
			return fmt.Errorf("the free pages of %s are still being read", s.path)
		case <-s.readEnded:
		}
		if _, err := s.releasePages(); err != nil {
			return err
		}
	}
	return nil
}

// freeRanges lists the pages that the last commit does not use.
func (s *state) freeRanges() (free []byteRange, err error) {
	var damage error
	w, root, err := newPageWalk(s.nat, s.path, everyPage, func(p Problem) bool {
		damage = &corruption{p}
		return false
	})
	if err != nil {
		return nil, err
	}
	defer w.f.Close()
	if root != 0 {
		w.tree(root, true, nil, nil, 0)
		w.freelist()
	}
	if damage != nil {
		return nil, damage
	}
	if committed := s.txid.Load(); int64(w.txid) < committed {
		return nil, corrupt(s.path, "offset 0", "the newer meta page is damaged")
	}
	for id := range w.high {
		off, last := int64(id)*w.page, len(free)-1
		switch {
		case w.seen[id/64]&(1<<(id%64)) != 0:
		case last >= 0 && free[last].off+free[last].size == off:
			free[last].size += w.page
		default:
			free = append(free, byteRange{off, w.page})
		}
	}
	return free, nil
}

// firstBytes shortens a list of ranges to n bytes in total.
func firstBytes(list []byteRange, n int64) (out []byteRange) {
	for i := 0; i < len(list) && n > 0; i++ {
		out = append(out, byteRange{list[i].off, min(list[i].size, n)})
		n -= list[i].size
	}
	return out
}

func (s *state) deallocate(list []byteRange) error {
	f, err := s.fs.OpenFile(s.path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	for _, e := range list {
		if err := vfs.Deallocate(f, e.off, e.size); err != nil {
			return err
		}
	}
	return f.Sync() // a journaling file system reuses the blocks only afterwards
}

// reallocate undoes deallocate as far as the space is still there.
func (s *state) reallocate(list []byteRange) {
	if len(list) == 0 {
		return
	}
	f, err := s.fs.OpenFile(s.path, os.O_RDWR, 0)
	if err != nil {
		return
	}
	defer f.Close()
	for _, e := range list {
		if f.Allocate(e.off, e.size) != nil {
			return
		}
	}
}
