package index

// Add appends an uncommitted put of the connection owner, and returns its slot.
func (x *Index) Add(e Entry, t Traits, owner uint32) uint32 {
	e.flags, e.owner = t.flags()|fUncommitted, owner
	slot := x.link(&e, t.Part)
	x.uncom++
	return slot
}

// Load appends a committed message, and returns its slot.
func (x *Index) Load(e Entry, t Traits) uint32 {
	e.flags, e.owner = t.flags(), 0
	slot := x.link(&e, t.Part)
	x.noteVisible(slot)
	return slot
}

// Uncommit turns a message that was just loaded into an uncommitted put.
func (x *Index) Uncommit(slot uint32) {
	x.slab.at(slot).flags |= fUncommitted
	x.uncom++
}

// Commit makes an uncommitted put visible.
func (x *Index) Commit(slot uint32) {
	x.slab.at(slot).owner = 0
	x.clearFlags(slot, fUncommitted)
	x.uncom--
}

// Drop removes an uncommitted put.
func (x *Index) Drop(slot uint32) {
	x.uncom--
	x.unlink(slot)
}

// Claimable reports whether r can claim a message that a search returned earlier as seen. An uncommitted message
// qualifies if it was found so, because a search finds only the puts of its own unit of work.
func (x *Index) Claimable(r *Reader, slot uint32, seen Entry) bool {
	if !x.Holds(slot, seen.Seq) {
		return false
	}
	e := x.slab.at(slot)
	return e.flags&hidden&^(seen.flags&fUncommitted) == 0 && (e.flags&fLocked == 0 || e.owner == r.ID)
}

// Claim hides a message while a get reads it.
func (x *Index) Claim(slot uint32) { x.slab.at(slot).flags |= fClaimed }

// Unclaim undoes Claim.
func (x *Index) Unclaim(slot uint32) { x.clearFlags(slot, fClaimed) }

// Take records an uncommitted get by the connection owner. It ends the message's claim, browse lock and marks.
func (x *Index) Take(slot uint32, owner uint32) {
	e := x.slab.at(slot)
	e.flags = e.flags&^(fClaimed|fLocked) | fGot
	e.owner = owner
	x.endMarks(slot, e)
	x.lists[e.Priority].n--
	x.got++
	x.uncom++
}

// Restore backs out a get. The message keeps its position.
func (x *Index) Restore(slot uint32) {
	e := x.slab.at(slot)
	e.owner = 0
	x.clearFlags(slot, fGot)
	x.noteArrival()
	x.lists[e.Priority].n++
	x.got--
	x.uncom--
}

// Remove commits a get.
func (x *Index) Remove(slot uint32) {
	x.removed++
	x.got--
	x.uncom--
	x.unlink(slot)
}

// Removed counts the committed gets, and the messages that other members have taken from a shared queue.
func (x *Index) Removed() uint64 { return x.removed }

// Delete removes a message that belongs to no unit of work.
func (x *Index) Delete(slot uint32) { x.unlink(slot) }

// SetDamaged makes searches skip a message. It still counts in the depth.
func (x *Index) SetDamaged(slot uint32) { x.slab.at(slot).flags |= fDamaged }

// SetRepaired undoes SetDamaged.
func (x *Index) SetRepaired(slot uint32) { x.clearFlags(slot, fDamaged) }
