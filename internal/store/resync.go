package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// A start can read data that is not on the disk. When a write fails, Linux keeps the pages readable and marks them clean, so a second
// sync succeeds without writing them. A start therefore writes again whatever the last run is not known to have synced.
//
// Big files, the kept file and the format file need no rewrite: nothing names them until their own sync has succeeded.

// forgetFailedWrites must precede all reads. It removes the pages that a second write would not bring to the disk either.
func (s *logStore) forgetFailedWrites() {
	if s.opt.ReadOnly {
		return
	}
	for _, path := range []string{statePath(s.opt.Dir), filepath.Join(s.opt.Dir, "meta"), filepath.Join(s.opt.Dir, "log")} {
		vfs.ForgetFailedWrites(s.opt.FS, path)
	}
}

// noteRead records a frame, or with offset 0 a segment header, that was written when the frames up to synced were durable.
func (sc *scanner) noteRead(at position, synced uint64) {
	for len(sc.unsynced) > 0 && sc.unsynced[0].lsn <= synced {
		sc.unsynced = sc.unsynced[1:]
	}
	if at.lsn > sc.vouched {
		sc.unsynced = append(sc.unsynced, at)
	}
}

// rewriteUnsynced writes the frames of a segment again that may be only in the page cache. The caller syncs the segment.
func (sc *scanner) rewriteUnsynced(seg *segment) error {
	w := &window{f: seg.f, size: seg.size}
	for _, at := range sc.unsynced {
		if at.seg != seg.no {
			continue
		}
		data, intact, err := rereadAt(w, at)
		if err != nil {
			return readErr(seg.name, err)
		}
		if !intact { // the system has dropped the page since the scan
			return fmt.Errorf("%s changed at offset %d during recovery; start again", seg.name, at.off)
		}
		if _, err := seg.f.WriteAt(data, at.off); err != nil {
			return err
		}
	}
	return nil
}

// rereadAt returns the bytes of a frame or a segment header.
func rereadAt(w *window, at position) (data []byte, intact bool, err error) {
	if at.off == 0 {
		data, err = w.bytes(0, segHeaderLen)
		_, _, intact = parseSegHeader(data, at.seg)
		return data, intact, err
	}
	f, _, ok, err := readFrame(w, at.off)
	if !ok || f.lsn != at.lsn {
		return nil, false, err
	}
	return appendFrame(nil, f), true, nil
}

// eraseFrom durably ends a segment at off. If the zeros cannot be written or synced, the next start might see them although the disk
// still has the old frames, so the segment is truncated too. That start syncs the truncation before it writes.
func (l *files) eraseFrom(seg *segment, off int64) error {
	err := l.blankFrom(seg, off)
	if err == nil {
		err = seg.f.Sync()
	}
	if err != nil {
		return errors.Join(err, seg.f.Truncate(off))
	}
	return nil
}

// rewriteMetaPages makes the last commit durable. bbolt writes a meta page only after it has synced the other pages of that commit.
func (s *state) rewriteMetaPages() error {
	return s.changeFile(func(f *os.File) error {
		pages := make([]byte, 2*s.page)
		if _, err := f.ReadAt(pages, 0); err != nil {
			return err
		}
		_, err := f.WriteAt(pages, 0)
		return err
	})
}

// resync makes the state file and the names of the files durable as this start found them. It must precede any change.
func (s *logStore) resync() error {
	if !s.state.wasClean { // "clean" is written only after a successful commit
		if err := s.state.rewriteMetaPages(); err != nil {
			return fmt.Errorf("store: sync %s: %w", s.state.path, err)
		}
	}
	for _, sub := range []string{".", "meta", "log"} {
		err := s.opt.FS.SyncDir(filepath.Join(s.opt.Dir, sub))
		if err != nil && !errors.Is(err, os.ErrNotExist) { // recovery reports a missing log
			return fmt.Errorf("store: %w", err)
		}
	}
	return nil
}
