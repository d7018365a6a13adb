package store

import (
	"os"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// Opening a pinned file costs more than reading a short body from it, so gets keep a few of them open. The store holds their
// descriptors from the start, so that consumers can drain a backlog after connections have taken all the others.
const (
	maxOpenPinned  = 4
	maxReadViaOpen = 16 << 10
)

type openPinned struct {
	mu     invariants.RankedRW[invariants.Leaf] // held for reading while a file is read
	files  map[fileID]vfs.File
	spare  []vfs.File // these only hold a descriptor each
	closed bool
}

// readForGet is readPinnedPiece, but may leave the file open. Checks do not use it, because they must notice a missing file.
func (s *state) readForGet(b []byte, piece ref, skip uint32) (name string, err error) {
	open := &s.openPinned
	for try := 0; try < 2 && piece.n < maxReadViaOpen; try++ {
		open.mu.RLock()
		if f := open.files[piece.file()]; f != nil {
			defer open.mu.RUnlock()
			return readPiece(f, b, piece, skip)
		}
		open.mu.RUnlock()
		open.mu.Lock()
		s.keepOpenLocked(piece.file())
		open.mu.Unlock()
	}
	name, err = s.readPinnedPiece(b, piece, skip)
	if !isFull(err) {
		return name, err
	}
	open.mu.Lock() // no descriptor is free, so no other get may close the file before it is read
	defer open.mu.Unlock()
	if f := s.keepOpenLocked(piece.file()); f != nil {
		return readPiece(f, b, piece, skip)
	}
	return name, err
}

// keepOpenLocked returns nil if the file cannot be opened. It opens the file under the lock, so that a file that is being deleted
// cannot stay open.
func (s *state) keepOpenLocked(id fileID) vfs.File {
	open := &s.openPinned
	if open.closed || open.files[id] != nil {
		return open.files[id]
	}
	if open.files == nil {
		open.files = map[fileID]vfs.File{}
	}
	for {
		if len(open.files)+len(open.spare) >= maxOpenPinned {
			open.closeOneLocked()
		}
		f, err := s.fs.OpenFile(s.names.nameOf(id), os.O_RDONLY, 0)
		if err == nil {
			open.files[id] = f
			return f
		}
		if !isFull(err) || !open.closeOneLocked() { // a new connection may take a descriptor as soon as it is free
			s.addSparesLocked()
			return nil
		}
	}
}

// closeOneLocked reports whether it has freed a descriptor.
func (o *openPinned) closeOneLocked() bool {
	if last := len(o.spare) - 1; last >= 0 {
		o.spare[last].Close()
		o.spare = o.spare[:last]
		return true
	}
	for id, f := range o.files {
		f.Close()
		delete(o.files, id)
		return true
	}
	return false
}

// addSpares takes the missing descriptors, if they are free.
func (s *state) addSpares() {
	s.openPinned.mu.Lock()
	defer s.openPinned.mu.Unlock()
	s.addSparesLocked()
}

func (s *state) addSparesLocked() {
	for open := &s.openPinned; !open.closed && len(open.files)+len(open.spare) < maxOpenPinned; {
		f, err := s.fs.OpenFile(s.dir, os.O_RDONLY, 0)
		if err != nil {
			return
		}
		open.spare = append(open.spare, f)
	}
}

// closePinned closes a pinned file if it is open. Call it after deleting the file, whose space returns only when it is closed.
func (s *state) closePinned(id fileID) {
	open := &s.openPinned
	open.mu.Lock()
	defer open.mu.Unlock()
	if f := open.files[id]; f != nil {
		f.Close()
		delete(open.files, id)
		s.addSparesLocked()
	}
}

// closeAllPinned makes the next read notice a file that an operator has deleted or replaced.
func (s *state) closeAllPinned() {
	open := &s.openPinned
	open.mu.Lock()
	defer open.mu.Unlock()
	for _, f := range open.files {
		f.Close()
	}
	clear(open.files)
	s.addSparesLocked()
}

func (o *openPinned) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.closeOneLocked() {
	}
	o.closed = true
}
