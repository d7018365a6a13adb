package history

import "slices"

// A live group that is resumed from a snapshot of its memory writes other entries with the same era and indexes. So a source commits a
// random stamp after its entries and before it sends them, and the copy stores the stamp in its position. A source that has that
// stamp also has those entries.

// maxUnconfirmed limits the stamps of one connection that the copy has not reached.
const maxUnconfirmed = 16

// Stamps are those that a group has committed and its copy may have.
type Stamps struct {
	IDs       []uint64 `json:"ids,omitempty"`       // oldest first; never changed in place
	Confirmed uint64   `json:"confirmed,omitempty"` // the copy has reached this entry, so a restored one may have an earlier stamp
}

func (s Stamps) has(p Position) bool { return slices.Contains(s.IDs, p.Stamp) }

// Add forgets the stamps before the copy's reported position, and adds one. issued counts the earlier ones of this connection.
// ok is false if the copy has to catch up first.
func (s Stamps) Add(id uint64, reported Position, issued int) (next Stamps, ok bool) {
	if i := slices.Index(s.IDs, reported.Stamp); i >= 0 {
		s = Stamps{s.IDs[i:], max(s.Confirmed, reported.Index)}
	}
	if min(issued, len(s.IDs)) >= maxUnconfirmed {
		return s, false
	}
	s.IDs = append(slices.Clone(s.IDs), id)
	if len(s.IDs) > 2*maxUnconfirmed { // the second is from a connection that ended before the copy reached it
		s.IDs = slices.Delete(s.IDs, 1, 2)
	}
	return s, true
}

// Stamped returns the position that a copy stores. A handover needs no stamp, because its Sum is random.
func (p Position) Stamped(id uint64) Position {
	if p.Index != End {
		p.Stamp = id
	}
	return p
}

// disowns reports whether a copy in era i has entries from a run that this group has abandoned.
func (s State) disowns(p Position, i int) bool {
	otherTookOver := slices.ContainsFunc(s.Eras[i:], func(e Era) bool { return e.Group != s.Last().Group })
	return p.Stamp != 0 && !otherTookOver && !s.Stamps.has(p) && p.Index > s.Stamps.Confirmed
}

// baseIsIn reports whether the data of peer derives from that at Base, and not only from the same indexes.
func (s State) baseIsIn(peer State) bool {
	i := peer.find(s.Base.Era)
	if !peer.Contains(s.Base) || i == len(peer.Eras)-1 {
		return false
	}
	next := peer.Eras[i+1]
	return s.find(next.ID) >= 0 || s.Stamps.has(next.From)
}
