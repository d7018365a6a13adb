package index

import (
	"cmp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/store"
)

// SelectorScan remembers, by priority, how far a handle's selector has examined the queue, so that no get rereads a
// rejected message.
type SelectorScan [Priorities]scannedList

// scannedList says that every message up to seq has been rejected, except those in open.
type scannedList struct {
	seq    store.Seq
	open   []Ref // hidden when they were passed, or accepted; in order
	anchor Ref   // a message at or before seq, from which the walk resumes
}

// Reject records a rejected message.
func (sc *SelectorScan) Reject(p Place, slot uint32) { sc.reject(p, slot) }

// reject also returns the position in open of the next message.
func (sc *SelectorScan) reject(p Place, slot uint32) int {
	l := &sc[p.prio]
	i, found := slices.BinarySearchFunc(l.open, p.seq, func(r Ref, seq store.Seq) int { return cmp.Compare(r.Seq, seq) })
	if found {
		l.open = slices.Delete(l.open, i, i+1)
	}
	if p.seq == l.seq {
		l.anchor = Ref{slot, p.seq}
	}
	return i
}

// Next is Index.Find without the rejected messages and without hash tables. s.After, if set, was just rejected.
func (sc *SelectorScan) Next(x *Index, s *Search) uint32 {
	for p := s.top(); p >= 0; p-- {
		l, from := &sc[p], 0
		if s.After.set && p == int(s.After.prio) {
			from = sc.reject(s.After, s.From)
		} else {
			l.open = slices.DeleteFunc(l.open, func(r Ref) bool { return !x.slab.valid(r.Slot, r.Seq) })
		}
		for _, r := range l.open[from:] {
			if len(s.Expired) < ExpireBatch && x.slab.valid(r.Slot, r.Seq) && x.fits(s, r.Slot) {
				return r.Slot
			}
		}
		if slot := l.advance(x, s, l.resume(x, &x.lists[p])); slot != 0 {
			return slot
		}
	}
	return 0
}

// resume returns the slot from which the walk continues. If another getter has taken the anchor, the last examined
// message is sought from both ends of the list, so that a backlog on one side of it is not walked.
func (l *scannedList) resume(x *Index, in *list) uint32 {
	if x.slab.valid(l.anchor.Slot, l.anchor.Seq) {
		return l.anchor.Slot
	}
	examined := func(slot uint32) bool { return slot != 0 && x.slab.at(slot).Seq <= l.seq }
	front, back := in.head, in.tail
	if !examined(front) {
		return front
	}
	for !examined(back) && examined(x.slab.at(front).next) {
		front, back = x.slab.at(front).next, x.slab.at(back).prev
	}
	if examined(back) {
		front = back
	}
	l.anchor = Ref{front, x.slab.at(front).Seq}
	return front
}

// advance walks the messages that have not been examined, up to the first candidate.
func (l *scannedList) advance(x *Index, s *Search, slot uint32) uint32 {
	for ; slot != 0 && len(s.Expired) < ExpireBatch; slot = x.slab.at(slot).next {
		e := x.slab.at(slot)
		ref := Ref{slot, e.Seq}
		if e.Seq <= l.seq || s.After.set && e.Seq == s.After.seq {
			if l.seq = max(l.seq, e.Seq); e.flags&hidden == 0 {
				l.anchor = ref
			}
			continue
		}
		l.seq, l.open = e.Seq, append(l.open, ref)
		if s.After.before(e) && x.fits(s, slot) {
			return slot
		}
	}
	return 0
}
