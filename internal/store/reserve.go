package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// The reserve is room that is allocated already, in the file log/reserve: when the disk is full, the log goes on in it, so that
// messages can still be taken away. It is renamed to a segment, and a segment that is not needed any more is renamed to it, so that no
// room is given to the file system in between that others could take. Nothing is accepted without it.

// minReserve is enough for work to go on; tests make it small.
var minReserve int64 = 256 << 10

const (
	perGet    = 96       // bytes of log that taking one message away needs, in a unit of its own
	smallest  = 256      // bytes of a message in the state file
	leastGive = 16 << 10 // a reserve that is too short for work to go on with it, but enough to take messages away

	directoryGrowth = 384 << 10 // XFS needs this much free space to extend a directory
)

func (s *logStore) reserveName() string { return filepath.Join(s.files.dir, "reserve") }

// fullReserve is the size of a busy store's reserve. Only reserveNeeded can make it longer.
func (s *logStore) fullReserve() int64 { return max(s.opt.SegmentSize/4, minReserve) }

// reserveWanted is the size of the reserve on a disk with ample space: a quarter of the segment that is being allocated, and
// enough to remove every message in the state file. It rises in steps, because each change costs a sync.
func (s *logStore) reserveWanted(segment int64) int64 {
	used, _ := s.state.usage()
	size := max(segment, firstAllocation)/4 + used/smallest*perGet
	return min(max(size/minReserve, 1)*minReserve, s.fullReserve())
}

// reserveNeeded is the least size of the reserve, also after more bytes of log have been written.
func (s *logStore) reserveNeeded(more int64) int64 {
	return align8(max(minReserve, s.delta.pending(true).removals+minReserve/2+more/8))
}

// shrinkReserve returns what the reserve has grown by. Unless now is set, a busy store keeps up to two segments more than it needs,
// so that the file does not change with each checkpoint.
func (s *logStore) shrinkReserve(now bool) {
	s.reserveMu.Lock()
	defer s.reserveMu.Unlock()
	size, slack := max(s.fullReserve(), s.reserveNeeded(s.opt.SegmentSize)), 2*s.opt.SegmentSize
	if now || s.uncheckpointed() == 0 {
		slack = 0
	}
	if s.reserveHas() > size+slack {
		s.truncateReserve(size)
	}
}

// trimReserve follows a clean shutdown, which has trimmed the log. On a nearly full disk, other programs might take the space.
func (s *logStore) trimReserve() {
	s.reserveMu.Lock()
	defer s.reserveMu.Unlock()
	if size := max(s.reserveWanted(0), s.reserveNeeded(0)); s.reserveHas() > size && !s.shortOfSpace() {
		s.truncateReserve(size)
	}
}

func (s *logStore) truncateReserve(size int64) {
	if f, err := s.opt.FS.OpenFile(s.reserveName(), os.O_RDWR, 0); err == nil {
		_ = errors.Join(f.Truncate(size), f.Close()) // the next checkpoint tries again
	}
}

func (s *logStore) reserveHas() int64 {
	st, err := s.opt.FS.Stat(s.reserveName())
	if err != nil {
		return 0
	}
	return st.Size()
}

// makeReserve sees to it that there is a reserve that is long enough, also when more bytes of log are written. One that is too short,
// because its making was cut short or there was no room for more, is made longer.
func (s *logStore) makeReserve(more int64) {
	made := s.allocateReserve(more)
	if made == nil {
		return
	}
	s.syncReserve(made)
	// After a power cut it is still there. That it is not is no failure.
	_ = errors.Join(made.Close(), s.opt.FS.SyncDir(s.files.dir))
}

// syncReserve fails the store if a write has failed, because the log must not reuse that page; see forgetFailedWrites.
// A file server's client keeps no such page, and may report a full disk only here.
func (s *logStore) syncReserve(f vfs.File) {
	s.reserveSync.Lock()
	defer s.reserveSync.Unlock()
	if err := f.Sync(); err != nil && vfs.IsLocal(s.files.dir) {
		_ = s.fail(err)
	}
}

// allocateReserve returns the file when there was something to do.
func (s *logStore) allocateReserve(more int64) vfs.File {
	s.reserveMu.Lock()
	defer s.reserveMu.Unlock()
	has, least, size := s.reserveHas(), s.reserveNeeded(more), s.reserveWanted(more)
	if has < size {
		size = min(size, s.disk.refresh().Spare(space.Consumer)/16)
	}
	size = max(size, least)
	if has >= size {
		s.noReserve.Store(false)
		return nil
	}
	f, err := s.opt.FS.OpenFile(s.reserveName(), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) { // the open segment can still grow
			least = s.reserveNeeded(0)
		}
		s.noReserve.Store(has < least)
		return nil // without it the store works; it is tried again after the next checkpoint
	}
	if err = f.Allocate(has, size-has); err == nil {
		s.noReserve.Store(false)
		return f
	}
	s.noReserve.Store(has < least)
	if has > 0 {
		_ = f.Truncate(has)
	} else {
		_ = s.opt.FS.Remove(s.reserveName())
	}
	f.Close()
	return nil
}

// needReserve refuses what takes room while there is no reserve.
func (s *logStore) needReserve(more int64) error {
	if s.makeReserve(more); !s.noReserve.Load() && !s.noSpare.Load() {
		return nil
	}
	s.ck.ask()
	if s.noSpare.Load() {
		return fmt.Errorf("%w: no space for %d more bytes of %s, which is required to keep getting messages", ErrFull,
			sparePages*s.state.page, s.state.path)
	}
	return fmt.Errorf("%w: no space for %s, which is required to keep getting messages", ErrFull,
		s.reserveName())
}

// keepSpare sees to it that the state file has free pages for the commits that give pages back.
func (s *logStore) keepSpare() error {
	err := s.state.keepSpare()
	if err != nil && !isFull(err) {
		return err // the caller fails the store; until then puts must not be told that the disk is full
	}
	s.noSpare.Store(err != nil) // puts are refused, and it is tried again
	return nil
}

// useReserve makes segment no from the reserve, when that has room for least bytes. It returns nil when it has not.
func (s *logStore) useReserve(no uint32, least int64, first, synced uint64) (*segment, error) {
	s.reserveSync.Lock()
	defer s.reserveSync.Unlock()
	if cause := s.failure(); cause != nil {
		return nil, *cause
	}
	s.reserveMu.Lock()
	defer s.reserveMu.Unlock()
	size := s.reserveHas() &^ 7
	if size < least || size < leastGive {
		return nil, nil
	}
	f, err := s.opt.FS.OpenFile(s.reserveName(), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	s.noReserve.Store(true)
	s.ck.ask() // it brings room back, and the reserve with it
	seg := &segment{no: no, name: s.files.segName(no), f: f, size: size}
	// The header first: a segment that has its name is one.
	if _, err = f.WriteAt(segHeader(no, first, synced), 0); err == nil {
		err = s.opt.FS.Rename(s.reserveName(), seg.name)
		if isFull(err) && size > least+2*directoryGrowth && f.Truncate(size-directoryGrowth) == nil {
			seg.size -= directoryGrowth
			err = s.opt.FS.Rename(s.reserveName(), seg.name)
		}
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	s.files.add(seg)
	return seg, nil
}

// dropBelow gives up the segments before no. Those that are pinned stay on disk.
func (s *logStore) dropBelow(no uint32) error {
	var errs []error
	for _, seg := range s.files.below(no) {
		if s.files.forget(seg); s.state.pins.holds(fileID{seg: seg.no}) {
			errs = append(errs, seg.f.Close())
			continue
		}
		errs = append(errs, s.retireSegment(seg, s.removeLogFile))
	}
	return errors.Join(errs...)
}

// spareSegment deletes a segment, or makes the reserve of it when there is none or a shorter one.
func (s *logStore) spareSegment(seg *segment) error { return s.retireSegment(seg, s.opt.FS.Remove) }

// retireSegment is spareSegment with the function that deletes the file.
func (s *logStore) retireSegment(seg *segment, remove func(name string) error) error {
	s.files.forget(seg) // who still has a place in it reads zeros otherwise
	if s.recycle(seg.name, seg.f) {
		return seg.f.Close()
	}
	return errors.Join(seg.f.Close(), remove(seg.name))
}

// recycle makes the reserve of a segment that nothing needs. What is in it must not be found again when it is a segment once more.
func (s *logStore) recycle(name string, f vfs.File) bool {
	s.reserveMu.Lock()
	defer s.reserveMu.Unlock()
	has, least := s.reserveHas(), s.reserveNeeded(0)
	size, err := f.Size()
	if err != nil || has >= least || size <= has || size < leastGive {
		return false
	}
	if most := max(s.fullReserve(), align8(least)); size > most {
		if size = most; f.Truncate(size) != nil {
			return false
		}
	}
	if blank(f, 0, size) != nil || s.opt.FS.Rename(name, s.reserveName()) != nil {
		return false
	}
	s.noReserve.Store(size < least)
	return true
}

// blankFrom makes a segment end at off. Its room is kept, or given up where the file system has no room to write zeros.
func (l *files) blankFrom(s *segment, off int64) error {
	err := blank(s.f, off, s.size)
	if !isFull(err) {
		return err
	}
	if err = s.f.Truncate(off); err == nil {
		l.resize(s, off)
	}
	return err
}

// blank overwrites what is not zero from off to size with zeros, so that the room stays allocated.
func blank(f vfs.File, off, size int64) error {
	w := &window{f: f, size: size}
	for off < size {
		n := min(int64(len(zeros)), size-off)
		b, err := w.bytes(off, n)
		if err != nil {
			return err
		}
		if !isZero(b) {
			if _, err := f.WriteAt(zeros[:n], off); err != nil {
				return err
			}
		}
		off += n
	}
	return nil
}
