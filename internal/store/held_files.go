package store

import "github.com/qmgrd/qmgrd/internal/base/vfs"

// maxHeldFiles limits the descriptors of one check. A check goes queue by queue, so it returns to each file that several queues share.
const maxHeldFiles = 256

// heldFiles keeps pinned files open for one check of the store, during which no checkpoint deletes any.
type heldFiles struct {
	s     *state
	files map[fileID]vfs.File
}

func newHeldFiles(s *state) *heldFiles { return &heldFiles{s: s, files: map[fileID]vfs.File{}} }

// read is an extentReader.
func (h *heldFiles) read(b []byte, piece ref, skip uint32) (name string, err error) {
	id := piece.file()
	f := h.files[id]
	if f == nil {
		f, err = h.open(id)
		if err != nil {
			return h.s.names.nameOf(id), err
		}
	}
	return readPiece(f, b, piece, skip)
}

func (h *heldFiles) open(id fileID) (vfs.File, error) {
	if len(h.files) == maxHeldFiles {
		h.close()
	}
	f, err := h.s.openPinnedFile(id)
	if isFull(err) && len(h.files) > 0 { // no descriptor is free
		h.close()
		f, err = h.s.openPinnedFile(id)
	}
	if err == nil {
		h.files[id] = f
	}
	return f, err
}

func (h *heldFiles) close() {
	for _, f := range h.files {
		f.Close()
	}
	clear(h.files)
}
