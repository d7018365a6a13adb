package hierarchy

import (
	"slices"
	"time"
)

// A re-created child can join a parent before it hears from the one that it has forgotten. That join then turns out to have been an
// unconfirmed switch. It dates from the join, or from the earliest epoch received since, so that no publication is delivered twice.

// Use reports the epoch by which a received publication is routed.
type Use Epoch

// Changes reports whether the event has an effect.
func (u Use) Changes(s State) bool { return max(Epoch(u), unused) < s.FirstUsed }

func (u Use) apply(s *step) { s.FirstUsed = min(s.FirstUsed, max(Epoch(u), unused)) }

// hasReplaced reports whether an acceptance comes from a forgotten parent whose place another has taken.
func (s *step) hasReplaced(r Receive) bool {
	requested := r.From == s.Parent.Name && r.Message.Since == s.Parent.Since
	return s.self.Recovering && r.ToPredecessor && s.FirstUsed != 0 && len(s.Owners) > 0 && !requested && !s.Knows(r.From)
}

// leaveReplaced ends the relation to a forgotten parent, which gets the epochs before the switch.
func (s *step) leaveReplaced(parent string, since Epoch) {
	until := s.FirstUsed
	s.Owners = slices.Concat([]Owner{{Name: parent}}, s.Owners[max(0, s.ownerIndex(until)):])
	next := &s.Owners[1]
	next.From, next.Confirmed = max(next.From, until), false
	s.FirstUsed, s.Departed = 0, max(s.Departed, until)
	f := Former{Name: parent, Since: since, Until: until, Parent: true, Leaving: true}
	s.remember(f)
	s.sendLeave(f)
	s.sendJoin(parent) // if PARENT names it again
	s.warn("parent %s is left for %s before the new route is confirmed, because this queue manager's data had no record of it. "+
		"Publications may be missing or dead-lettered since %s",
		parent, next.Name, time.UnixMilli(int64(until)).UTC().Format(time.RFC3339Nano))
}
