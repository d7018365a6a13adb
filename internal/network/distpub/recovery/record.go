package recovery

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
)

// The values of Record.Phase during a recovery.
const (
	storedHolding = "holding"
	storedOverdue = "overdue"
)

// Record is the stored form of a State; docs/format/distributed-pubsub.md describes it.
type Record struct {
	Self         proxysub.Incarnation   `json:"self"`
	Predecessors []proxysub.Incarnation `json:"predecessors,omitempty"`
	Remembers    hierarchy.Epoch        `json:"remembers,omitempty"`
	Phase        string                 `json:"phase,omitempty"`
	Backlog      bool                   `json:"backlog,omitempty"`
	Trusted      bool                   `json:"trusted,omitempty"`
	HoldIsOff    bool                   `json:"moved,omitempty"`
	RestoredAt   time.Time              `json:"restoredAt,omitzero"`
	Resumable    bool                   `json:"resumable,omitempty"`
	Bypassed     bool                   `json:"bypassed,omitempty"`
	Dismissed    []string               `json:"dismissed,omitempty"`
}

// Record returns what is stored of a state. bypassed says that a forgotten neighbor may have missed publications already.
func (s State) Record(bypassed bool) Record {
	r := Record{Self: s.Self, Predecessors: s.Predecessors, Remembers: s.Remembers, Backlog: s.HasBacklog(), Trusted: s.Trusted,
		HoldIsOff: s.HoldIsOff, RestoredAt: s.RestoredAt, Resumable: s.Resumable, Bypassed: bypassed, Dismissed: s.Dismissed}
	switch {
	case s.Holds():
		r.Phase = storedHolding
	case s.Recovering:
		r.Phase = storedOverdue
	}
	return r
}

// HeldEverything reports whether no publication has gone past a forgotten neighbor. Only the record of a hold can show that.
func (r Record) HeldEverything() bool { return r.Phase == storedHolding && !r.Bypassed }

// state is the inverse of State.Record. The time limit begins anew, and the next Tick finds out who is awaited.
func (r Record) state(original proxysub.Incarnation, now time.Time) State {
	s := State{Recovering: r.Phase != "", Original: original, Self: r.Self, Predecessors: r.Predecessors, RestoredAt: r.RestoredAt,
		Remembers: r.Remembers, Trusted: r.Trusted, HoldIsOff: r.HoldIsOff, Dismissed: r.Dismissed, Resumable: r.Resumable}
	switch {
	case r.Phase == storedHolding:
		s.Phase = Holding
	case r.Backlog:
		s.Phase, s.DrainBy = Draining, now.Add(MaxHold)
	case s.Recovering:
		s.Phase = Overdue
	}
	return s
}
