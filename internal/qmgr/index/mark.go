package index

import "github.com/qmgrd/qmgrd/internal/store"

// coopMark is a mark that all cooperating readers share.
type coopMark struct {
	seq   store.Seq
	until int64 // in the unit of Search.Ticks
}

// Mark marks a message as browsed by r.
func (x *Index) Mark(r *Reader, slot uint32) {
	if x.markers == nil {
		x.markers = map[*Reader]struct{}{}
	}
	if r.marks == nil {
		x.markers[r] = struct{}{}
		r.marks = map[uint32]store.Seq{}
	}
	e := x.slab.at(slot)
	e.flags |= fMarked
	r.marks[slot] = e.Seq
}

// Unmark undoes Mark.
func (x *Index) Unmark(r *Reader, slot uint32) { delete(r.marks, slot) }

// MarkCoop marks a message for all cooperating readers until the given time, or indefinitely if that is 0.
func (x *Index) MarkCoop(slot uint32, until int64) {
	if x.coop == nil {
		x.coop = map[uint32]coopMark{}
	}
	e := x.slab.at(slot)
	e.flags |= fCoop
	x.coop[slot] = coopMark{seq: e.Seq, until: until}
}

// UnmarkCoop undoes MarkCoop.
func (x *Index) UnmarkCoop(slot uint32) {
	delete(x.coop, slot)
	x.slab.at(slot).flags &^= fCoop
}

// UnmarkAllCoop removes every cooperative mark.
func (x *Index) UnmarkAllCoop() {
	for slot := range x.coop {
		x.UnmarkCoop(slot)
	}
}

// ExpireMarks removes the cooperative marks that have run out, and reports whether there were any.
func (x *Index) ExpireMarks(now int64) (expired bool) {
	for slot, m := range x.coop {
		if m.until != 0 && m.until <= now {
			x.UnmarkCoop(slot)
			expired = true
		}
	}
	return expired
}

// endMarks removes all marks from a message.
func (x *Index) endMarks(slot uint32, e *Entry) {
	if e.flags&fCoop != 0 {
		delete(x.coop, slot)
	}
	if e.flags&fMarked != 0 {
		for r := range x.markers {
			delete(r.marks, slot)
		}
	}
	e.flags &^= fCoop | fMarked
}

// Marked reports whether r has marked the message, or MarkedCoop applies.
func (x *Index) Marked(r *Reader, slot uint32, now int64) bool {
	return r.marks != nil && r.marks[slot] == x.slab.at(slot).Seq || x.MarkedCoop(r, slot, now)
}

// MarkedCoop reports whether r cooperates and the message has a cooperative mark. It removes a mark that has run out.
func (x *Index) MarkedCoop(r *Reader, slot uint32, now int64) bool {
	e := x.slab.at(slot)
	if !r.Cooperates || e.flags&fCoop == 0 {
		return false
	}
	if m := x.coop[slot]; m.seq == e.Seq && (m.until == 0 || m.until > now) {
		return true
	}
	x.UnmarkCoop(slot)
	return false
}

// NextUnmark returns when the first cooperative mark runs out, or 0 if none does.
func (x *Index) NextUnmark() (first int64) {
	for _, m := range x.coop {
		first = sooner(first, m.until)
	}
	return first
}
