package index

// GroupState is the state that a queue-sharing group reports for a message of a shared queue.
type GroupState uint8

// The group's states.
const (
	GroupFree     GroupState = iota
	GroupClaimed             // by any member; the message is hidden
	GroupReserved            // claimed ahead by another member; the message stays visible
)

// SetGroupState records the group's state of a message, and reports whether that made it visible.
func (x *Index) SetGroupState(slot uint32, state GroupState) (released bool) {
	e := x.slab.at(slot)
	wasClaimed := e.flags&fGroupClaim != 0
	e.flags &^= fGroupClaim | fReserved
	switch state {
	case GroupClaimed:
		e.flags |= fGroupClaim
		if !wasClaimed && e.flags&fLocked == 0 { // a get on another member ends marks as a local one does
			x.endMarks(slot, e)
		}
	case GroupReserved:
		e.flags |= fReserved
	}
	if wasClaimed && state != GroupClaimed {
		x.noteArrival()
	}
	x.noteVisible(slot)
	return wasClaimed && e.flags&hidden == 0
}

// DeletedInGroup removes a message that the group no longer has. If a local get holds the message, it stays until
// Remove or DeleteIfGone.
func (x *Index) DeletedInGroup(slot uint32) {
	if e := x.slab.at(slot); e.flags&(fClaimed|fGot) != 0 {
		e.flags |= fGone
	} else {
		x.removed++
		x.unlink(slot)
	}
}

// DeleteIfGone completes a deferred DeletedInGroup, and reports whether there was one. Call it after Unclaim and Restore.
// It leaves a message that a get still holds.
func (x *Index) DeleteIfGone(slot uint32) bool {
	gone := x.slab.at(slot).flags&(fGone|fClaimed|fGot) == fGone
	if gone {
		x.unlink(slot)
	}
	return gone
}
