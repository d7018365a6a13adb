package store

import "maps"

// A replicated store has no big files. A value that spans entries is a list of extents in the log. Its ref looks like that of a
// big file, with a number from firstExtentList on.

const firstExtentList = 1 << 62

func (r ref) hasExtents() bool { return r.seg == segBig && r.off >= firstExtentList }

// addExtents registers a list and returns its number.
func (l *files) addExtents(pieces []ref) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.extents == nil {
		l.extents = map[uint64][]ref{}
	}
	l.extentLists++
	l.extents[firstExtentList+l.extentLists] = pieces
	return firstExtentList + l.extentLists
}

// dropExtents forgets the lists that start before a segment.
func (l *files) dropExtents(seg uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.extents, func(_ uint64, pieces []ref) bool { return pieces[0].seg < seg })
}

// extentsOf returns the pieces of any value.
func (l *files) extentsOf(r ref) (extents, error) {
	if !r.hasExtents() {
		return extents{r}, nil
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	if pieces := l.extents[r.off]; pieces != nil {
		return pieces, nil
	}
	return nil, errMoved
}

// readExtents fills b from the start of the value r. It returns the name of the last file that it read.
func (l *files) readExtents(b []byte, r ref) (name string, err error) {
	pieces, err := l.extentsOf(r)
	if err != nil {
		return l.dir, err
	}
	return pieces.readAt(l.readExtent, b, 0)
}

// readExtent is the extentReader for the segments of the log.
func (l *files) readExtent(b []byte, piece ref, skip uint32) (name string, err error) {
	return l.readInto(b, ref{seg: piece.seg, off: piece.off + uint64(skip)})
}
