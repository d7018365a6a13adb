package index

import (
	"sort"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// GroupPosition is how far a handle has come in logical order. The zero value is outside any group or logical message.
type GroupPosition struct {
	ID      mqi.ID
	Seq     int32 // of the last message
	Offset  int32 // of the next segment
	InGroup bool  // the group's last message is still to come
	InMsg   bool  // the logical message's last segment is still to come
}

// Inside reports whether a group or logical message is unfinished.
func (g *GroupPosition) Inside() bool { return g.InGroup || g.InMsg }

// next reports whether p continues the unfinished group or logical message, or else can start one.
func (g *GroupPosition) next(p *Part) bool {
	switch {
	case g.InMsg:
		return p.Group == g.ID && p.Seq == g.Seq && p.Offset == g.Offset && p.Segment()
	case g.InGroup:
		return p.Group == g.ID && p.Seq == g.Seq+1 && p.Offset == 0 && p.InGroup()
	}
	return (!p.InGroup() || p.Seq == 1) && (!p.Segment() || p.Offset == 0)
}

type member struct {
	slot uint32
	p    Part
}

// members lists the available messages of p's group in logical order. If one is set, it lists only p's logical message.
func (x *Index) members(s *Search, p *Part, one bool) []member {
	var all []member
	for slot, other := range x.parts.membersOf(p.Group) {
		if (!one || other.Seq == p.Seq) && x.Available(s, slot) {
			all = append(all, member{slot, other})
		}
	}
	sort.Slice(all, func(i, j int) bool {
		a, b := &all[i].p, &all[j].p
		switch {
		case a.Seq != b.Seq:
			return a.Seq < b.Seq
		case a.Offset != b.Offset:
			return a.Offset < b.Offset
		}
		return x.slab.at(all[i].slot).Seq < x.slab.at(all[j].slot).Seq // put twice: the older one
	})
	return all
}

// Segments lists the available segments of p's logical message by offset, up to the first gap. whole says that the
// list includes the last segment.
func (x *Index) Segments(s *Search, p *Part) (slots []uint32, whole bool) {
	next := int32(0)
	for _, m := range x.members(s, p, true) {
		if !m.p.Segment() || m.p.Offset != next {
			continue
		}
		slots = append(slots, m.slot)
		if m.p.LastSegment() {
			return slots, true
		}
		next += m.p.Size
	}
	return slots, false
}

// wholeGroup reports whether all messages and segments of p's group are available.
func (x *Index) wholeGroup(s *Search, p *Part) bool {
	seq, off := int32(1), int32(0) // of what must come next
	for _, m := range x.members(s, p, false) {
		if !m.p.InGroup() || m.p.Seq < seq || m.p.Seq == seq && m.p.Offset < off {
			continue // put twice
		}
		if m.p.Seq != seq || m.p.Offset != off {
			return false // a gap
		}
		if off += m.p.Size; m.p.Segment() && !m.p.LastSegment() {
			continue
		}
		if m.p.LastInGroup() {
			return true
		}
		seq, off = seq+1, 0
	}
	return false
}

// partKey names a logical message, or a whole group if seq is 0.
type partKey struct {
	group mqi.ID
	seq   int32
}

// once caches the result of ask for the rest of the search.
func (s *Search) once(k partKey, ask func() bool) bool {
	whole, known := s.whole[k]
	if !known {
		if whole = ask(); s.whole == nil {
			s.whole = map[partKey]bool{}
		}
		s.whole[k] = whole
	}
	return whole
}

// PartFits reports whether a message meets the search's conditions on groups and segments.
func (x *Index) PartFits(s *Search, slot uint32) bool {
	t := s.Match
	if !t.UsesParts() {
		return true
	}
	part := x.parts.of(slot)
	p := &part
	switch {
	case t.ByGroup && t.GroupID != p.Group, t.BySeq && t.SeqNumber != p.Seq, t.ByOffset && t.Offset != p.Offset,
		t.Logical != nil && !t.Logical.next(p):
		return false
	case t.Complete && p.Segment() && p.Offset != 0 && (t.Logical == nil || !t.Logical.InMsg):
		return false
	}
	if (t.Complete || t.WholeMsg) && p.Segment() && !(t.Logical != nil && t.Logical.InMsg) {
		if x.parts.groups[p.Group].lastSegs == 0 || !s.once(partKey{p.Group, p.Seq}, func() bool {
			_, whole := x.Segments(s, p)
			return whole
		}) {
			return false
		}
	}
	if t.WholeGroup && p.InGroup() && !(t.Logical != nil && t.Logical.Inside()) {
		return x.parts.groups[p.Group].lastMsgs > 0 && s.once(partKey{p.Group, 0}, func() bool { return x.wholeGroup(s, p) })
	}
	return true
}

// manyMembers is the group size above which walking the queue is faster than examining every member.
const manyMembers = 64

// nextInGroup searches only the members of an unfinished group. If known is false, the caller must search the queue.
func (x *Index) nextInGroup(s *Search) (slot uint32, known bool) {
	l := s.Match.Logical
	if l == nil || !l.Inside() {
		return 0, false
	}
	if x.parts.groups[l.ID].members > manyMembers {
		return 0, false
	}
	var best Place
	for candidate := range x.parts.membersOf(l.ID) {
		e := x.slab.at(candidate)
		if s.After.before(e) && x.fits(s, candidate) && (slot == 0 || !best.before(e)) {
			slot, best = candidate, e.Place()
		}
	}
	return slot, true
}
