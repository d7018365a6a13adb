package index

import (
	"iter"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Part is a message's position in its group and logical message. The index keeps it so that a get in logical order
// reads only the messages that it takes.
type Part struct {
	Group  mqi.ID
	Seq    int32
	Offset int32
	Flags  int32 // MQMF_*
	Size   int32
}

// InGroup reports whether the message belongs to a group.
func (p Part) InGroup() bool { return p.Flags&mqi.MQMF_MSG_IN_GROUP != 0 || p.LastInGroup() }

// LastInGroup reports whether the message ends its group.
func (p Part) LastInGroup() bool { return p.Flags&mqi.MQMF_LAST_MSG_IN_GROUP != 0 }

// Segment reports whether the message is a segment.
func (p Part) Segment() bool { return p.Flags&mqi.MQMF_SEGMENT != 0 || p.LastSegment() }

// LastSegment reports whether the message ends its logical message.
func (p Part) LastSegment() bool { return p.Flags&mqi.MQMF_LAST_SEGMENT != 0 }

// PartAt returns the Part of a message, with the MQMD's defaults if it was added without one.
func (x *Index) PartAt(slot uint32) Part { return x.parts.of(slot) }

// parts finds the Part of a slot, and the messages with one GroupId. Its tables have no pointers, so the garbage collector does not read
// them. That counts near a memory limit, where it runs often.
type parts struct {
	bySlot map[uint32]linkedPart
	groups map[mqi.ID]groupSet
}

// linkedPart also has the slots of its neighbors in its groupSet, or 0.
type linkedPart struct {
	Part
	prev, next uint32
}

// HasParts reports whether any message is in a group or is a segment.
func (x *Index) HasParts() bool { return len(x.parts.bySlot) > 0 }

// groupSet holds the messages with one GroupId, and counts those that end the group or a logical message. The zero value is empty.
type groupSet struct {
	first                       uint32
	members, lastMsgs, lastSegs int32
}

func (g *groupSet) count(p Part, n int32) {
	g.members += n
	if p.LastInGroup() {
		g.lastMsgs += n
	}
	if p.LastSegment() {
		g.lastSegs += n
	}
}

func (p Part) hasGroupSet() bool { return p.InGroup() || p.Segment() }

func (ps *parts) add(slot uint32, p Part) {
	if ps.bySlot == nil {
		ps.bySlot, ps.groups = map[uint32]linkedPart{}, map[mqi.ID]groupSet{}
	}
	if !p.hasGroupSet() {
		ps.bySlot[slot] = linkedPart{Part: p}
		return
	}
	g := ps.groups[p.Group]
	ps.bySlot[slot] = linkedPart{Part: p, next: g.first}
	ps.setPrev(g.first, slot)
	g.first = slot
	g.count(p, 1)
	ps.groups[p.Group] = g
}

func (ps *parts) remove(slot uint32) {
	p, found := ps.bySlot[slot]
	if !found {
		return
	}
	delete(ps.bySlot, slot)
	if len(ps.bySlot) == 0 {
		*ps = parts{}
		return
	}
	if !p.hasGroupSet() {
		return
	}
	g := ps.groups[p.Group]
	if g.members == 1 {
		delete(ps.groups, p.Group)
		return
	}
	ps.setNext(p.prev, p.next)
	ps.setPrev(p.next, p.prev)
	if g.first == slot {
		g.first = p.next
	}
	g.count(p.Part, -1)
	ps.groups[p.Group] = g
}

func (ps *parts) setPrev(slot, prev uint32) {
	if slot != 0 {
		p := ps.bySlot[slot]
		p.prev = prev
		ps.bySlot[slot] = p
	}
}

func (ps *parts) setNext(slot, next uint32) {
	if slot != 0 {
		p := ps.bySlot[slot]
		p.next = next
		ps.bySlot[slot] = p
	}
}

// membersOf yields the slots and parts of the messages with a GroupId, in no particular order.
func (ps *parts) membersOf(group mqi.ID) iter.Seq2[uint32, Part] {
	return func(yield func(uint32, Part) bool) {
		for slot := ps.groups[group].first; slot != 0; {
			p := ps.bySlot[slot]
			if !yield(slot, p.Part) {
				return
			}
			slot = p.next
		}
	}
}

func (ps *parts) has(slot uint32) bool {
	_, found := ps.bySlot[slot]
	return found
}

func (ps *parts) of(slot uint32) Part {
	if p, found := ps.bySlot[slot]; found {
		return p.Part
	}
	return Part{Seq: 1}
}
