package store

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// A checkpoint may leave a body where it was first synced, and store only a reference to it (body_refs.go). The reference pins
// the body's segment or big file, which then outlives the log (checkpoint_pins.go). The references are the only stored record of
// this: a start counts them again.

// fileID names a segment, or with seg == segBig a big file.
type fileID struct {
	seg uint32
	big uint64
}

func (r ref) file() fileID {
	if r.seg == segBig {
		return fileID{segBig, r.off}
	}
	return fileID{seg: r.seg}
}

func (l *files) nameOf(id fileID) string {
	if id.seg == segBig {
		return l.bigName(id.big)
	}
	return l.segName(id.seg)
}

// pinnedBody is a message and the place of its body.
type pinnedBody struct {
	q    QID
	s    Seq
	body extents
}

// piecesIn returns the pieces of some bodies that are in one file, ordered by offset.
func piecesIn(id fileID, bodies ...pinnedBody) (pieces extents) {
	for _, b := range bodies {
		for _, piece := range b.body {
			if piece.file() == id {
				pieces = append(pieces, piece)
			}
		}
	}
	slices.SortFunc(pieces, func(a, b ref) int { return cmp.Compare(a.off, b.off) })
	return pieces
}

// pinChange is one piece of a reference that was added or removed.
type pinChange struct {
	file   fileID
	off    uint64
	s      Seq
	q      QID
	length uint32
	added  bool
}

func appendPinChanges(changes []pinChange, b pinnedBody, added bool) []pinChange {
	for i := range b.body {
		changes = append(changes, pinChange{})
		c, piece := &changes[len(changes)-1], &b.body[i] // in place: a start does this for every message
		c.file, c.off, c.length = piece.file(), piece.off, piece.n
		c.q, c.s, c.added = b.q, b.s, added
	}
	return changes
}

type seqRange struct{ first, last Seq }

// pinnedFile summarizes the references to one file.
type pinnedFile struct {
	bytes   int64 // a body counts once for each message, as it would in the state file
	bodies  pinnedPieces
	stored  int64            // a body counts once
	queues  map[QID]seqRange // bounds the search for the references
	recent  bool             // a reference has changed since the last review
	holes   bool             // the ranges without a reference are deallocated
	held    bool             // see hold
	damaged bool             // its bodies could not be copied
}

// hasShortBodies reports whether the average body is shorter than limit.
func (f *pinnedFile) hasShortBodies(limit uint32) bool {
	return f.stored < int64(f.bodies.count)*int64(limit)
}

// pins keeps account of the committed references to pinned files.
type pins struct {
	mu     invariants.Ranked[invariants.Leaf]
	files  map[fileID]*pinnedFile
	stored int64 // in all files

	incomplete bool          // loadPins has skipped a damaged reference
	removals   atomic.Uint64 // rises before the space of a removed reference is freed
}

func (p *pins) apply(changes []pinChange) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(changes) > 0 {
		n := 1
		for n < len(changes) && changes[n].file == changes[0].file && changes[n].q == changes[0].q {
			n++
		}
		p.countLocked(changes[:n])
		changes = changes[n:]
	}
}

func (p *pins) fileLocked(id fileID) *pinnedFile {
	if p.files == nil {
		p.files = map[fileID]*pinnedFile{}
	}
	if p.files[id] == nil {
		p.files[id] = &pinnedFile{queues: map[QID]seqRange{}}
	}
	return p.files[id]
}

// hold keeps a file whole until the next start.
func (p *pins) hold(id fileID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fileLocked(id).held = true
}

// countLocked applies changes that all have the same file and queue.
func (p *pins) countLocked(changes []pinChange) {
	f, q := p.fileLocked(changes[0].file), changes[0].q
	f.recent = true
	seqs, known := f.queues[q]
	if !known {
		seqs.first = changes[0].s
	}
	for i := range changes {
		c := &changes[i]
		grown := f.bodies.change(c.off, c.length, c.added)
		p.stored += grown
		f.stored += grown
		f.holes = f.holes && grown >= 0
		if c.added {
			f.bytes += int64(c.length)
		} else {
			f.bytes -= int64(c.length)
			p.removals.Add(1)
		}
		seqs = seqRange{min(seqs.first, c.s), max(seqs.last, c.s)} // a removed message is in the range already
	}
	f.queues[q] = seqs
}

// pieces returns the merged ranges of a segment that hold bodies.
func (p *pins) pieces(id fileID) (used []byteRange) {
	p.mu.Lock()
	if f := p.files[id]; f != nil {
		used = f.bodies.ranges()
	}
	p.mu.Unlock()
	return mergeRanges(used)
}

// usedPages is pieces in whole pages.
func (p *pins) usedPages(id fileID) []byteRange {
	used := p.pieces(id)
	for i := range used {
		used[i] = used[i].outerPages()
	}
	return mergeRanges(used)
}

// holds reports whether a file is pinned, or is waiting for releasePinned to delete it.
func (p *pins) holds(id fileID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.files[id] != nil
}

// file returns a summary, which the caller may use while it excludes writers of the state file.
func (p *pins) file(id fileID) *pinnedFile {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.files[id]
}

// hasOneReference reports whether it is known that no other message shares a piece.
func (p *pins) hasOneReference(piece ref) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.files[piece.file()]
	return f != nil && f.bodies.references(piece.off) == 1
}

// bytes counts each pinned body once.
func (p *pins) bytes() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.stored
}

func (p *pins) forget(id fileID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.files, id)
}

// ids lists the segments in order, and then the big files.
func (p *pins) ids() []fileID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.SortedFunc(maps.Keys(p.files), func(a, b fileID) int {
		return cmp.Or(cmp.Compare(a.seg, b.seg), cmp.Compare(a.big, b.big))
	})
}
