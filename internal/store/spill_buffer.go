package store

import (
	"errors"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// While a large spill file grows, short messages are collected and written together. Their disk space is allocated before the first
// is accepted, so they count as spilled. They are read from the buffer until its write has succeeded, so a failed write loses nothing.
// One range is written in the background while the next one fills.

const (
	spillBufferSize = 128 << 10
	minBuffered     = 8 // a buffer holds at least this many messages
)

// spillBuffer holds the ranges of the spill file that may not have been written yet. It is guarded by volatile's lock.
type spillBuffer struct {
	size int64 // of each range
	from int64 // the size of the file beyond which ranges are buffered

	filling bufferedRange
	full    bufferedRange    // the one before, whose data no longer changes
	write   *backgroundWrite // of full; nil if that is empty
	busy    bool             // the ranges are being replaced, without the lock
}

type bufferedRange struct {
	at    byteRange // empty if there is none
	data  []byte    // the start of that range
	freed []extent  // in that range. They are not reused before it is written
}

// backgroundWrite takes no lock, so it can be awaited under any.
type backgroundWrite struct {
	done      sync.WaitGroup
	err       error
	succeeded atomic.Bool
}

func startWrite(file vfs.File, data []byte, off int64) *backgroundWrite {
	w := &backgroundWrite{}
	w.done.Go(func() {
		_, w.err = file.WriteAt(data, off)
		w.succeeded.Store(w.err == nil)
	})
	return w
}

// wait may be called again, and on nil.
func (w *backgroundWrite) wait() error {
	if w == nil {
		return nil
	}
	w.done.Wait()
	return w.err
}

var errBufferBusy = errors.New("the spill buffer is being written")

// rangeOf returns nil if an offset is not buffered.
func (b *spillBuffer) rangeOf(off int64) *bufferedRange {
	for _, r := range [...]*bufferedRange{&b.filling, &b.full} {
		if r.at.off <= off && off < r.at.end() {
			return r
		}
	}
	return nil
}

func (b *spillBuffer) fits(room int64) bool {
	return int64(len(b.filling.data))+room <= b.filling.at.size
}

// prepareBuffer reports whether the buffer can take a message of some size. v.mu is held, but may be released meanwhile.
func (v *volatile) prepareBuffer(size int) bool {
	s, b := v.spill, &v.spill.buffer
	class, room := spillClass(size)
	if room > b.size/minBuffered || b.busy || s.end <= b.from || len(s.gaps[class])+len(s.holes[class]) > 0 {
		return false
	}
	if !b.fits(room) && !s.stopped() {
		v.replaceBuffer()
	}
	return b.fits(room) && !s.stopped()
}

// replaceBuffer starts to write the filled range, and allocates the next. After a failure, messages are written singly and report
// the cause.
func (v *volatile) replaceBuffer() {
	s, b, file := v.spill, &v.spill.buffer, v.spill.f
	s.live++ // the file stays
	b.busy = true
	defer func() {
		b.busy = false
		s.release()
	}()
	err := v.completeWrite()
	if err != nil || s.stopped() {
		return
	}
	s.writeFilled()
	next := byteRange{s.end, b.size}
	s.end = next.end()
	err = v.unlocked(func() error {
		cost := space.Cost{Files: next.size}
		if _, err := v.disk.admit(nil, cost); err != nil {
			return err
		}
		defer v.disk.settle(cost)
		return file.Allocate(next.off, next.size)
	})
	if err != nil {
		s.returnUnused(next)
		return
	}
	b.filling.at, b.filling.data = next, slices.Grow(b.filling.data, int(next.size))
}

func (v *volatile) unlocked(do func() error) error {
	v.mu.Unlock()
	defer v.mu.Lock()
	return do()
}

// completeWrite waits for the write of the full range, and repeats one that has failed. It releases v.mu while it waits.
func (v *volatile) completeWrite() error {
	s, b := v.spill, &v.spill.buffer
	if b.write == nil {
		return nil
	}
	err := v.unlocked(b.write.wait)
	if err != nil && !s.stopped() {
		b.write = startWrite(s.f, b.full.data, b.full.at.off)
		err = v.unlocked(b.write.wait)
	}
	if err == nil {
		s.retireFull()
	}
	return err
}

// retireIfWritten is completeWrite for a caller that must not wait.
func (s *spill) retireIfWritten() {
	if b := &s.buffer; !b.busy && b.write != nil && b.write.succeeded.Load() {
		s.retireFull()
	}
}

// retireFull makes the full range, which has been written, an ordinary part of the file.
func (s *spill) retireFull() {
	b := &s.buffer
	s.ahead.forget(b.full.at)
	for _, e := range b.full.freed {
		s.addGap(e)
	}
	b.full, b.write = bufferedRange{data: b.full.data[:0]}, nil
}

// writeFilled makes the filling range the full one, which must be empty.
func (s *spill) writeFilled() {
	b := &s.buffer
	used := int64(len(b.filling.data))
	s.returnUnused(byteRange{b.filling.at.off + used, b.filling.at.size - used})
	b.filling.at.size = used
	if used > 0 {
		b.filling, b.full = b.full, b.filling
		b.write = startWrite(s.f, b.full.data, b.full.at.off)
	}
}

// returnUnused takes back a range without extents, if it is still the end of the file.
func (s *spill) returnUnused(r byteRange) {
	if r.end() == s.end {
		s.end = r.off
	}
}

// addToBuffer is reserve and fill, after prepareBuffer has returned true.
func (s *spill) addToBuffer(head, body []byte) extent {
	b := &s.buffer.filling
	e := extent{b.at.off + int64(len(b.data)), uint32(len(head)), uint32(len(body)),
		crc32.Checksum(head, castagnoli), crc32.Checksum(body, castagnoli)}
	_, room := spillClass(int(e.size()))
	b.data = append(append(append(b.data, head...), body...), make([]byte, room-e.size())...)
	s.live++
	s.used += e.size()
	return e
}

// writeAt changes a part of a message.
func (s *spill) writeAt(p []byte, off int64) error {
	s.retireIfWritten()
	switch b := s.buffer.rangeOf(off); b {
	case nil:
		s.ahead.forget(byteRange{off, int64(len(p))})
		_, err := s.f.WriteAt(p, off)
		return err
	case &s.buffer.full:
		return errBufferBusy
	default:
		copy(b.data[off-b.at.off:], p)
		return nil
	}
}

// readAt reads a part of a queued message. volatile's lock is held, at least for reading.
func (s *spill) readAt(p []byte, off int64) error {
	if b := s.buffer.rangeOf(off); b != nil {
		copy(p, b.data[off-b.at.off:])
		return nil
	}
	return s.ahead.readAt(s.f, p, off)
}
