package store

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

const (
	maxReadAhead = 128 << 10
	maxSkip      = 4 << 10 // between two reads that count as sequential
)

// aheadReader serves sequential reads of a file with few system calls. It reads no further ahead than the sequence has come, so
// scattered reads cost little more than without it. The zero value is ready for use.
type aheadReader struct {
	mu        invariants.Mutex
	off       int64 // of data
	data      []byte
	from, end int64 // of the current sequence
}

// readAt fills p. A concurrent reader does not wait, but reads the file.
func (r *aheadReader) readAt(f vfs.File, p []byte, off int64) error {
	if len(p) > maxReadAhead/4 || !r.mu.TryLock() {
		return readFull(f, p, off)
	}
	defer r.mu.Unlock()
	if off < r.end || off > r.end+maxSkip {
		r.from = off
	}
	r.end = off + int64(len(p))
	has := func() bool { return r.off <= off && r.end <= r.off+int64(len(r.data)) }
	if size := int(min(r.end-r.from, maxReadAhead)); !has() && size >= 4*len(p) {
		r.data = slices.Grow(r.data[:0], size)[:size]
		n, _ := f.ReadAt(r.data, off) // the file may end, or be damaged after the part that is wanted
		r.off, r.data = off, r.data[:n]
	}
	if !has() {
		return readFull(f, p, off)
	}
	copy(p, r.data[off-r.off:])
	return nil
}

// forget must be called after a range has changed, and before it is read. No read may be in progress. It also ends the sequence: in a
// standing backlog each put reuses the space of the last get, and each get would read a whole window again.
func (r *aheadReader) forget(changed byteRange) {
	if changed.off < r.off+int64(len(r.data)) && r.off < changed.end() {
		r.data, r.from = r.data[:0], r.end
	}
}
