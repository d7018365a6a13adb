package index

import "github.com/qmgrd/qmgrd/internal/store"

// Reader is the browse state of one handle on one Index. Before discarding it, call Unlock and Forget.
type Reader struct {
	ID         uint32 // unique among the readers of the Index
	Cooperates bool   // MQOO_CO_OP

	cur   cursor
	locks []Ref // one message, or its segments
	marks map[uint32]store.Seq
}

// cursor is a browse cursor. Once its message is gone, slot is the previous message of that priority, or 0.
type cursor struct {
	at   Place
	slot uint32
	gone bool
}

// Cursor returns Search.After and Search.From for MQGMO_BROWSE_NEXT.
func (r *Reader) Cursor() (after Place, from uint32) { return r.cur.at, r.cur.slot }

// MoveCursor puts the cursor on a message.
func (x *Index) MoveCursor(r *Reader, slot uint32) {
	e := x.slab.at(slot)
	x.setCursor(r, cursor{at: e.Place(), slot: slot})
}

// ResetCursor puts the cursor before the first message.
func (x *Index) ResetCursor(r *Reader) { x.setCursor(r, cursor{}) }

// Forget drops the reader's cursor and its own marks.
func (x *Index) Forget(r *Reader) {
	x.ResetCursor(r)
	r.marks = nil
	delete(x.markers, r)
}

// UnderCursor returns the message under the cursor, or 0 if it is gone or unavailable.
func (x *Index) UnderCursor(r *Reader, now int64) uint32 {
	c := &r.cur
	if !c.at.set || c.gone || c.slot == 0 {
		return 0
	}
	e := x.slab.at(c.slot)
	if e.flags&unserved != 0 || e.Expire != 0 && e.Expire <= now || e.flags&fLocked != 0 && e.owner != r.ID {
		return 0
	}
	return c.slot
}

// setCursor also updates x.cursors, which lists the readers to adjust when a message is removed.
func (x *Index) setCursor(r *Reader, c cursor) {
	if old := r.cur.slot; old != 0 {
		list := x.cursors[old]
		for i, other := range list {
			if other == r {
				list[i] = list[len(list)-1]
				list = list[:len(list)-1]
				break
			}
		}
		if len(list) == 0 {
			delete(x.cursors, old)
			x.slab.at(old).flags &^= fCursor
		} else {
			x.cursors[old] = list
		}
	}
	r.cur = c
	if c.slot == 0 {
		return
	}
	if x.cursors == nil {
		x.cursors = map[uint32][]*Reader{}
	}
	x.cursors[c.slot] = append(x.cursors[c.slot], r)
	x.slab.at(c.slot).flags |= fCursor
}

// moveCursors moves the cursors from a message that is being removed to the one before it.
func (x *Index) moveCursors(slot, before uint32) {
	list := x.cursors[slot]
	delete(x.cursors, slot)
	x.slab.at(slot).flags &^= fCursor
	for _, r := range list {
		r.cur.slot, r.cur.gone = before, true
	}
	if before != 0 && len(list) > 0 {
		x.cursors[before] = append(x.cursors[before], list...)
		x.slab.at(before).flags |= fCursor
	}
}

// Lock hides a message from other readers, in addition to those that r has locked already.
func (x *Index) Lock(r *Reader, slot uint32) {
	e := x.slab.at(slot)
	e.flags |= fLocked
	e.owner = r.ID
	r.locks = append(r.locks, Ref{slot, e.Seq})
}

// Unlock releases all locks of r, and reports whether it still held any. It returns the messages that r had locked,
// including those that have since been taken or removed.
func (x *Index) Unlock(r *Reader) (locks []Ref, held bool) {
	locks, r.locks = r.locks, nil
	for _, l := range locks {
		if x.Holds(l.Slot, l.Seq) && x.At(l.Slot).LockedBy(r) {
			e := x.slab.at(l.Slot)
			e.flags &^= fLocked
			e.owner, held = 0, true
		}
	}
	return locks, held
}
