package index

import (
	"iter"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Index holds the messages of one queue. It must not be copied after its first use.
type Index struct {
	// OnRemove, if set, is called with the slot of each message that is removed. It must not call the Index.
	OnRemove func(slot uint32)
	// KeyQuota pays for key tables. Without it, searches ignore Match.Key.
	KeyQuota *membudget.Quota

	slab         slab
	lists        [Priorities]list
	got          int      // messages in the state got
	uncom        int      // messages in the states uncommitted and got
	byMsg, byCor *idIndex // nil until a search needs them
	byGroup      *idIndex
	keys         keys
	cursors      map[uint32][]*Reader
	coop         map[uint32]coopMark
	markers      map[*Reader]struct{} // the readers that have marks of their own
	parts        parts
	soonest      int64 // no message expires before this time; 0 if none expires
	scan         expiryScan
	removed      uint64
	lastArrival  Moment
	bytes        int64

	nonpersistent      int
	nonpersistentBytes int64
}

// Len counts the messages in all states.
func (x *Index) Len() int { return x.slab.used }

// Depth is CURDEPTH: it counts uncommitted puts, but not uncommitted gets.
func (x *Index) Depth() int { return x.slab.used - x.got }

// DepthFrom is Depth for the messages with at least the given priority.
func (x *Index) DepthFrom(priority uint8) (n int) {
	for p := int(priority); p < Priorities; p++ {
		n += x.lists[p].n
	}
	return n
}

// Uncommitted counts the uncommitted puts and gets.
func (x *Index) Uncommitted() int { return x.uncom }

// Got counts the uncommitted gets.
func (x *Index) Got() int { return x.got }

// Holds reports whether the slot still holds the message with this number. Any slot number is allowed.
func (x *Index) Holds(slot uint32, seq store.Seq) bool { return x.slab.valid(slot, seq) }

// At returns a copy of the entry in an occupied slot.
func (x *Index) At(slot uint32) Entry { return *x.slab.at(slot) }

// Next returns the next message of the same priority in any state, or 0.
func (x *Index) Next(slot uint32) uint32 { return x.slab.at(slot).next }

// Each visits all messages in delivery order until fn returns false. fn may remove the message that it is given.
func (x *Index) Each(fn func(slot uint32, e Entry) bool) {
	for p := len(x.lists) - 1; p >= 0; p-- {
		for s := x.lists[p].head; s != 0; {
			e := x.slab.at(s)
			next := e.next
			if !fn(s, *e) {
				return
			}
			s = next
		}
	}
}

// Before yields the messages with a number below seq, except for uncommitted puts and damaged messages.
func (x *Index) Before(seq store.Seq) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		for p := range x.lists {
			for s := x.lists[p].head; s != 0 && x.slab.at(s).Seq < seq; s = x.slab.at(s).next {
				if e := x.slab.at(s); e.flags&(fUncommitted|fDamaged) == 0 && !yield(e) {
					return
				}
			}
		}
	}
}

// Oldest returns the message with the lowest number, in any state.
func (x *Index) Oldest() (oldest Entry, found bool) {
	for p := range x.lists {
		if slot := x.lists[p].head; slot != 0 && (!found || x.slab.at(slot).Seq < oldest.Seq) {
			oldest, found = x.At(slot), true
		}
	}
	return oldest, found
}

// Trim frees the memory that a past backlog has left, and unused key tables. Messages keep their slots.
func (x *Index) Trim() {
	shrunk := x.slab.trim()
	if shrunk {
		x.byMsg, x.byCor, x.byGroup = nil, nil, nil
	}
	x.trimKeys(shrunk)
	if x.coop != nil && len(x.coop) == 0 {
		x.coop = nil
	}
}
