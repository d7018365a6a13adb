package store

import (
	"os"

	"github.com/qmgrd/qmgrd/internal/invariants"
	"github.com/qmgrd/qmgrd/internal/vfs"
)

// Opening a pinned file costs more than reading a short body from it, so gets keep a few of them open.
const (
	maxOpenPinned  = 4
	maxReadViaOpen = 16 << 10
)

type openPinned struct {
	mu     invariants.RankedRW[invariants.Leaf] // held for reading while a file is read
	files  map[fileID]vfs.File
	closed bool
}

// readForGet is readPinnedPiece, but may leave the file open. Checks do not use it, because they must notice a missing file.
func (s *state) readForGet(b []byte, piece ref, skip uint32) (name string, err error) {
	open := &s.openPinned
	for try := 0; try < 2 && piece.n < maxReadViaOpen; try++ {
		open.mu.RLock()
		f := open.files[piece.file()]
		if f != nil {
			defer open.mu.RUnlock()
			return f.Name(), readErr(f.Name(), readFull(pinnedReader{f}, b, piece.at()+int64(skip)))
		}
		open.mu.RUnlock()
		s.keepOpen(piece.file())
	}
	return s.readPinnedPiece(b, piece, skip)
}

// keepOpen opens the file under the lock, so that a file that is being deleted cannot stay open.
func (s *state) keepOpen(id fileID) {
	open := &s.openPinned
	open.mu.Lock()
	defer open.mu.Unlock()
	if open.closed || open.files[id] != nil {
		return
	}
	if open.files == nil {
		open.files = map[fileID]vfs.File{}
	}
	for other, f := range open.files {
		if len(open.files) >= maxOpenPinned {
			f.Close()
			delete(open.files, other)
		}
	}
	if f, err := s.fs.OpenFile(s.names.nameOf(id), os.O_RDONLY, 0); err == nil { // otherwise readPinnedPiece reports the error
		open.files[id] = f
	}
}

// drop follows the deletion of a file, whose space returns only when it is closed.
func (o *openPinned) drop(id fileID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if f := o.files[id]; f != nil {
		f.Close()
		delete(o.files, id)
	}
}

func (o *openPinned) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range o.files {
		f.Close()
	}
	o.files, o.closed = nil, true
}
