package store

import (
	"math"
	"os"
)

// The segments before the checkpoint serve only to let another instance catch up. A start does not wait for them to be read, and if
// anything is wrong with them, they are not used.

// retained is the part of the log that a start found before the checkpoint.
type retained struct {
	first   uint32
	end     position
	applied Applied
	indexed chan struct{} // closed when the entries are in the index, or were given up; nil if they are not wanted
}

// openRetained returns the first segment to keep.
func (r *ReplicaLog) openRetained(start position) uint32 {
	l, first := r.s.files, start.seg
	most := retainedSegments * r.s.opt.SegmentSize
	if limit := r.s.opt.RemoteLogLimit; limit > 0 {
		most += 2 * min(limit, math.MaxInt64/4) // the limit does not count the frames' headers
		r.RetainForRemote(RemoteUnknown)
	}
	for ; first > 1 && most > 0; first-- {
		seg, err := l.openSeg(first-1, os.O_RDWR)
		if err != nil {
			break
		}
		l.add(seg)
		if r.s.opt.RemoteLogLimit > 0 { // segments shrink as the disk fills
			most -= max(seg.size, r.s.opt.SegmentSize/16)
		} else {
			most -= r.s.opt.SegmentSize
		}
	}
	r.retained = retained{first: first, end: start, applied: r.applied, indexed: make(chan struct{})}
	return first
}

// Indexed reports whether Bounds includes the retained entries. Until then a replica may seem to need a snapshot although it does not.
func (r *ReplicaLog) Indexed() bool { return isClosed(r.retained.indexed) }

// indexRetained runs beside appends and checkpoints, which may delete the segments.
func (r *ReplicaLog) indexRetained() {
	defer close(r.retained.indexed)
	end, applied := r.retained.end, r.retained.applied
	var x entryIndex
	var next uint64
	for no := r.retained.first; no < end.seg || no == end.seg && end.off > 0; no++ {
		if r.closed.Load() {
			return
		}
		seg, err := r.s.files.openSeg(no, os.O_RDONLY)
		if err != nil {
			return
		}
		var ok bool
		next, ok = indexSegment(&x, seg, next, end.lsn)
		if !ok && r.s.opt.RemoteLogLimit > 0 { // the earlier files may be only what is left of pinned segments
			x, ok = entryIndex{}, true
			next, _ = indexSegment(&x, seg, 0, end.lsn)
		}
		if seg.f.Close(); !ok {
			return
		}
	}
	if term, found := x.term(applied.Index); next != end.lsn || !found || term != applied.Term {
		return
	}
	x.slots = x.slots[:applied.Index-x.prev]
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	x.dropBefore(r.keptFrom)
	r.index.prepend(x)
}

// indexSegment adds the entries of a segment up to the frame stop. Its first frame must be lsn, unless that is 0. It returns the
// number of the next frame.
func indexSegment(x *entryIndex, seg *segment, lsn, stop uint64) (next uint64, ok bool) {
	w := &window{f: seg.f, size: seg.size}
	h, err := w.bytes(0, segHeaderLen)
	next, _, ok = parseSegHeader(h, seg.no)
	if err != nil || !ok || lsn != 0 && next != lsn {
		return 0, false
	}
	for off := int64(segHeaderLen); next < stop; next++ {
		f, n, ok, err := readFrame(w, off)
		if err != nil || !ok || f.lsn != next {
			break
		}
		if f.kind == kindEntry && !x.addOrRestart(f, position{lsn: next, seg: seg.no, off: off}) {
			return 0, false
		}
		off += n
	}
	return next, true
}

// addOrRestart adds the entry of a frame, or begins after it if it does not continue the index. It reports whether the frame has one.
func (x *entryIndex) addOrRestart(f frame, at position) bool {
	e, commit, err := parseEntry(f.payload)
	if err == nil && (x.prev == 0 || x.add(e, commit, at) != nil) {
		*x = entryIndex{prev: e.Index, prevTerm: e.Term} // the term of the entry before it is unknown
	}
	return err == nil
}
