package proxysub

import (
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/distpub/hierarchy"
)

// maxPredecessors limits Recovery.Predecessors.
const maxPredecessors = 16

// Incarnation identifies a queue manager's data from its creation or restore onwards. It is 0 if unknown.
type Incarnation uint32

// IncarnationOf returns the incarnation of a queue manager that has never been restored.
func IncarnationOf(qmid string) Incarnation { return Incarnation(Digest(qmid)) | 1<<31 }

// Phase is the progress of a recovery. It is blank outside one.
type Phase string

const (
	Holding Phase = "holding" // publications wait until the neighbors have reported their subscriptions
	Overdue Phase = "overdue" // the wait has ended, and neighbors that have not reported get every publication
)

// Recovery is what a queue manager stores about being restored or re-created. Its methods return changed copies.
type Recovery struct {
	Self         Incarnation     `json:"self"`
	Predecessors []Incarnation   `json:"predecessors,omitempty"` // for which a recovery has been started
	Remembers    hierarchy.Epoch `json:"remembers,omitempty"`    // later relations may have been forgotten
	Phase        Phase           `json:"phase,omitempty"`
	Backlog      bool            `json:"backlog,omitempty"`   // held publications may still be on their queue
	Dismissed    []string        `json:"dismissed,omitempty"` // by RESET QMGR
}

// Restored begins a new incarnation, whose backup was taken in an epoch.
func (r Recovery) Restored(epoch hierarchy.Epoch, now time.Time) Recovery {
	r.Self = IncarnationOf(fmt.Sprint(r.Self, now.UnixNano()))
	if r.Phase == "" {
		r.Remembers = epoch
	}
	return r
}

// IsNews reports whether the addressee of a message shows that this queue manager has replaced another.
func (r Recovery) IsNews(to Incarnation) bool {
	return to != 0 && to != r.Self && !slices.Contains(r.Predecessors, to)
}

// Begin starts to recover what a predecessor knew.
func (r Recovery) Begin(predecessor Incarnation) Recovery {
	r.Predecessors = append(slices.Clone(r.Predecessors[max(0, len(r.Predecessors)-maxPredecessors):]), predecessor)
	r.Phase, r.Backlog = Holding, true
	return r
}

// Advance returns the phase that follows from the number of awaited queue managers, and from whether the time is up.
func (r Recovery) Advance(awaited int, expired bool, epoch hierarchy.Epoch) Recovery {
	switch {
	case awaited == 0:
		r.Phase, r.Dismissed, r.Remembers = "", nil, epoch
	case expired:
		r.Phase = Overdue
	}
	return r
}
