// Package hierarchy is the protocol by which queue managers become parent and child, as a state machine without I/O.
//
// A child asks to join, and the parent accepts or refuses. Every message may be repeated, so a queue manager recovers
// from a crash by announcing its stored state again.
//
// Each change of parent starts a new epoch, and a publication keeps the epoch of its publisher. See
// docs/internals/distributed-pubsub.md for the rules.
package hierarchy

import "slices"

// Limits of a hierarchy.
const (
	MaxDepth    = 64   // ancestors of a queue manager
	MaxChildren = 1000 // children of a queue manager
	maxFormer   = 256  // ended relations whose publications are still recognized
)

// Epoch is a hybrid logical clock: Unix milliseconds, raised above every value seen before.
type Epoch int64

// Valid reports whether an epoch from another queue manager leaves room to count on.
func (e Epoch) Valid() bool { return e >= 0 && e < 1<<52 }

// Parent is the relation to the queue manager named in PARENT.
type Parent struct {
	Name      string   `json:"name"`
	Since     Epoch    `json:"since"` // identifies the request; 0 after a refusal
	Active    bool     `json:"active,omitempty"`
	Retry     bool     `json:"retry,omitempty"` // the request is to be repeated later
	Refusal   string   `json:"refusal,omitempty"`
	Ancestors []string `json:"ancestors,omitempty"` // the parent first
	Departed  Epoch    `json:"departed,omitempty"`  // when one of the ancestors last left a parent
	Clustered bool     `json:"clustered,omitempty"` // the root has clustered topics, and answers probes
}

// Child is the relation to an accepted child.
type Child struct {
	Name    string `json:"name"`
	QMID    string `json:"qmid"`
	Since   Epoch  `json:"since"`
	Pending bool   `json:"pending,omitempty"` // it has not shown that it got the acceptance
	First   Epoch  `json:"first,omitempty"`   // Since of an earlier relation that the child has replaced without leaving
	Ended   Epoch  `json:"ended,omitempty"`   // when the child had left this relation, before it was restored
}

// Former is a relation that was valid from Since until just before Until.
type Former struct {
	Name    string `json:"name"`
	Since   Epoch  `json:"since"`
	Until   Epoch  `json:"until"`
	Parent  bool   `json:"parent,omitempty"`
	Leaving bool   `json:"leaving,omitempty"` // a parent that has not confirmed the end
	Gone    bool   `json:"gone,omitempty"`    // removed by RESET QMGR
}

// State is what a queue manager stores about its relations. Step never modifies one, so it can be shared.
type State struct {
	Epoch     Epoch    `json:"epoch"`
	Parent    Parent   `json:"parent,omitzero"`
	Old       Parent   `json:"old,omitzero"`        // serves until the move to Parent is complete
	Clustered bool     `json:"clustered,omitempty"` // it has children and clustered topics
	Children  []Child  `json:"children,omitempty"`
	Former    []Former `json:"former,omitempty"`
	Owners    []Owner  `json:"owners,omitempty"`
	Departed  Epoch    `json:"departed,omitempty"`  // when it last left a parent
	FirstUsed Epoch    `json:"firstUsed,omitempty"` // a forgotten parent can own only earlier epochs; 0 if none
}

// Neighbors maps the serving parent and the children to the epoch that identifies the relation.
func (s State) Neighbors() map[string]Epoch {
	since := make(map[string]Epoch, len(s.Children)+1)
	if p := s.Serving(); p.Active {
		since[p.Name] = p.Since
	}
	for _, c := range s.Children {
		since[c.Name] = c.Since
	}
	return since
}

// isParent reports whether a queue manager has accepted this child, and has not been left.
func (s State) isParent(name string) bool {
	return s.Parent.Active && s.Parent.Name == name || s.Moving() && s.Old.Name == name
}

// Related reports whether a queue manager is a child, or has been asked to be the parent.
func (s State) Related(name string) bool {
	return s.childIndex(name) >= 0 || s.isParent(name) || s.Parent.Name == name && s.Parent.Since != 0
}

// IsGone reports whether a former relation was removed by RESET QMGR.
func (s State) IsGone(name string) bool {
	return slices.ContainsFunc(s.Former, func(f Former) bool { return f.Name == name && f.Gone })
}

// AwaitsReply reports whether a request to join or leave is unanswered.
func (s State) AwaitsReply() bool {
	return s.Parent.Since != 0 && !s.Parent.Active || slices.ContainsFunc(s.Former, func(f Former) bool { return f.Leaving })
}

func (s State) childIndex(name string) int {
	return slices.IndexFunc(s.Children, func(c Child) bool { return c.Name == name })
}

// Relation is one block of DISPLAY PUBSUB, in MQSC words.
type Relation struct{ Type, Name, Status string }

// Relations lists the parent, parents that are being left, and the children.
func (s State) Relations() []Relation {
	var list []Relation
	switch p := s.Parent; {
	case p.Active && !s.Moving():
		list = append(list, Relation{"PARENT", p.Name, "ACTIVE"})
	case p.Refusal != "":
		list = append(list, Relation{"PARENT", p.Name, "REFUSED"})
	case p.Name != "":
		list = append(list, Relation{"PARENT", p.Name, "STARTING"})
	}
	if s.Moving() {
		list = append(list, Relation{"PARENT", s.Old.Name, "STOPPING"})
	}
	for _, f := range s.Former {
		if f.Leaving && f.Name != s.Parent.Name && f.Name != s.Old.Name {
			list = append(list, Relation{"PARENT", f.Name, "STOPPING"})
		}
	}
	for _, c := range s.Children {
		list = append(list, Relation{"CHILD", c.Name, "ACTIVE"})
	}
	return list
}
