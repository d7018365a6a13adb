package store

import (
	"errors"
	"hash/crc32"
	"slices"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// While a large spill file grows, short messages are collected and written together. Their disk space is allocated before the first
// is accepted, so they count as spilled. They are read from the buffer until its write has succeeded, so a failed write loses nothing.

const (
	spillBufferSize = 128 << 10
	minBuffered     = 8 // a buffer holds at least this many messages
)

// spillBuffer is a range of the spill file that has not been written yet. It is guarded by volatile's lock.
type spillBuffer struct {
	size int64 // of each range
	from int64 // the size of the file beyond which ranges are buffered

	at    byteRange // empty if there is none
	data  []byte    // the start of that range
	freed []extent  // in that range. They are not reused before it is written
	busy  bool      // it is being written or replaced, without the lock
}

var errBufferBusy = errors.New("the spill buffer is being written")

func (b *spillBuffer) holds(off int64) bool { return b.at.off <= off && off < b.at.end() }
func (b *spillBuffer) fits(room int64) bool { return int64(len(b.data))+room <= b.at.size }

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

// replaceBuffer writes the buffer, and gives it the next range. After a failure, messages are written singly and report the cause.
func (v *volatile) replaceBuffer() {
	s, b, file := v.spill, &v.spill.buffer, v.spill.f
	s.live++ // the file stays
	b.busy = true
	defer func() {
		b.busy = false
		s.release()
	}()
	if data, off := b.data, b.at.off; len(data) > 0 {
		if v.unlocked(func() error { _, err := file.WriteAt(data, off); return err }) != nil {
			return
		}
	}
	s.bufferWritten()
	if s.stopped() {
		return
	}
	next := byteRange{s.end, b.size}
	s.end = next.end()
	err := v.unlocked(func() error {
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
	b.at, b.data = next, slices.Grow(b.data, int(next.size))
}

func (v *volatile) unlocked(do func() error) error {
	v.mu.Unlock()
	defer v.mu.Lock()
	return do()
}

// bufferWritten makes the buffer's range an ordinary part of the file.
func (s *spill) bufferWritten() {
	b := &s.buffer
	used := int64(len(b.data))
	s.ahead.forget(b.at)
	s.returnUnused(byteRange{b.at.off + used, b.at.size - used})
	for _, e := range b.freed {
		s.addGap(e)
	}
	b.at, b.data, b.freed = byteRange{}, b.data[:0], nil
}

// returnUnused takes back a range without extents, if it is still the end of the file.
func (s *spill) returnUnused(r byteRange) {
	if r.end() == s.end {
		s.end = r.off
	}
}

// addToBuffer is reserve and fill, after prepareBuffer has returned true.
func (s *spill) addToBuffer(head, body []byte) extent {
	b := &s.buffer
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
	switch b := &s.buffer; {
	case !b.holds(off):
		s.ahead.forget(byteRange{off, int64(len(p))})
		_, err := s.f.WriteAt(p, off)
		return err
	case b.busy:
		return errBufferBusy
	default:
		copy(b.data[off-b.at.off:], p)
		return nil
	}
}

// readAt reads a part of a queued message. volatile's lock is held, at least for reading.
func (s *spill) readAt(p []byte, off int64) error {
	if b := &s.buffer; b.holds(off) {
		copy(p, b.data[off-b.at.off:])
		return nil
	}
	return s.ahead.readAt(s.f, p, off)
}
