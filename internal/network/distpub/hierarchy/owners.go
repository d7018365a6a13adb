package hierarchy

import "slices"

// Each epoch has one parent, and the child decides which. A parent serves a child in every epoch before the relation's end.

// Owner is the parent of the epochs from From up to those of the next Owner. A blank name is a gap without a parent.
type Owner struct {
	From      Epoch  `json:"from"`
	Name      string `json:"name,omitempty"`
	Confirmed bool   `json:"confirmed,omitempty"` // its route was known to work when it took over
}

func (s State) ownerIndex(epoch Epoch) int {
	i := len(s.Owners) - 1
	for i >= 0 && s.Owners[i].From > epoch {
		i--
	}
	return i
}

// Owner returns the parent through which the publications of an epoch travel, or "".
func (s State) Owner(epoch Epoch) string {
	if i := s.ownerIndex(epoch); i >= 0 {
		return s.Owners[i].Name
	}
	return ""
}

// assign gives an owner all epochs from its first.
func (s *State) assign(o Owner) {
	earlier := s.Owners[:s.ownerIndex(o.From-1)+1]
	s.Owners = append(slices.Clone(earlier[max(0, len(earlier)-maxFormer):]), o)
}

// fillGap gives a new parent the epochs since the last one was left, but none before earliest.
func (s *State) fillGap(name string, earliest Epoch) {
	if len(s.Owners) > 0 {
		earliest = max(earliest, s.Owners[len(s.Owners)-1].From)
	}
	s.assign(Owner{From: earliest, Name: name})
}

// WithOwners completes a state that a release up to 0.6.0 has stored.
func (s State) WithOwners() State {
	if len(s.Owners) > 0 {
		return s
	}
	for _, f := range s.Former {
		if f.Parent {
			s.fillGap(f.Name, 0)
			s.assign(Owner{From: f.Until})
			s.Departed = f.Until
		}
	}
	if s.Parent.Active {
		s.fillGap(s.Parent.Name, 0)
	}
	return s
}

// NeighborsIn lists the owner of an epoch and the children that may have chosen this parent for it, unless they are gone for good.
func (s State) NeighborsIn(epoch Epoch) (names []string) {
	owner := s.Owner(epoch)
	if owner != "" && s.isParent(owner) {
		names = append(names, owner)
	}
	for _, c := range s.Children {
		if !c.Pending {
			names = append(names, c.Name)
		}
	}
	for _, f := range s.Former {
		if epoch < f.Until && !f.Gone && (!f.Parent || f.Name == owner) {
			names = append(names, f.Name)
		}
	}
	return names
}

// Carries reports whether a current neighbor is sent the publications of an epoch that it subscribes to.
func (s State) Carries(neighbor string, epoch Epoch) bool {
	return !s.isParent(neighbor) || s.Owner(epoch) == neighbor
}

// OwnerIsInDoubt reports whether a parent has taken over since an epoch without a confirmed route. The publications of that epoch may
// then never cross the relation to its owner.
func (s State) OwnerIsInDoubt(epoch Epoch) bool {
	return slices.ContainsFunc(s.Owners[s.ownerIndex(epoch)+1:], func(o Owner) bool { return !o.Confirmed })
}

// Admission says what to do with a received publication.
type Admission int

const (
	Admitted   Admission = iota
	Redundant            // another parent owns its epoch, and delivers it
	Superseded           // published after the relation ended: it may or may not arrive over a new route
	Unrelated            // no relation to the sender is known for its epoch
)

// Admit judges a publication by its sender and epoch. down says that the sender acts as the parent, which releases up to 0.6.0
// never say.
func (s State) Admit(sender string, epoch Epoch, down bool) Admission {
	wasChild := func(f Former) bool { return f.Name == sender && !f.Parent }
	served := func(f Former) bool { return wasChild(f) && epoch < f.Until }
	switch owner := s.Owner(epoch); {
	case owner == sender, !down && (s.childIndex(sender) >= 0 || slices.ContainsFunc(s.Former, served)):
		return Admitted
	case !s.Knows(sender):
		return Unrelated
	case s.isParent(sender):
		return Redundant
	case owner == "", s.leftUnconfirmed(sender, epoch), !down && slices.ContainsFunc(s.Former, wasChild):
		return Superseded
	}
	return Redundant
}

// leftUnconfirmed reports whether a parent was last left at the start of an epoch's range, without proof that a new route worked.
func (s State) leftUnconfirmed(parent string, epoch Epoch) bool {
	i := s.ownerIndex(epoch)
	returned := func(f Former) bool { return f.Name == parent && f.Since > s.Owners[i].From }
	return i > 0 && !s.Owners[i].Confirmed && s.Owners[i-1].Name == parent && !slices.ContainsFunc(s.Former, returned)
}

// Knows reports whether a queue manager is or was a parent or child.
func (s State) Knows(name string) bool {
	return s.isParent(name) || s.childIndex(name) >= 0 || slices.ContainsFunc(s.Former, func(f Former) bool { return f.Name == name })
}
