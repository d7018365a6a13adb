package proxysub

import (
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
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
	Holding Phase = "holding" // publications wait, because a neighbor may have been forgotten
	Overdue Phase = "overdue" // the wait has ended, and neighbors that have not reported get spare copies
)

// Recovery is what a queue manager stores about being restored or re-created. Its methods return changed copies.
type Recovery struct {
	Self         Incarnation     `json:"self"`
	Predecessors []Incarnation   `json:"predecessors,omitempty"` // for which a recovery has been started
	Remembers    hierarchy.Epoch `json:"remembers,omitempty"`    // later relations may have been forgotten
	Phase        Phase           `json:"phase,omitempty"`
	Backlog      bool            `json:"backlog,omitempty"`   // held publications may still be on their queue
	Trusted      bool            `json:"trusted,omitempty"`   // no message has shown a change of the hierarchy that the data lacks
	Moved        bool            `json:"moved,omitempty"`     // it was restored with the hold off, or that hold is over
	RestoredAt   time.Time       `json:"restoredAt,omitzero"` // the first start of this incarnation
	Resumable    bool            `json:"resumable,omitempty"` // the hold has ended before its time was up, and can resume
	Bypassed     bool            `json:"bypassed,omitempty"`  // a forgotten neighbor may have missed publications before the hold
	Dismissed    []string        `json:"dismissed,omitempty"` // by RESET QMGR
}

// Restored begins a new incarnation, whose backup was taken in an epoch.
func (r Recovery) Restored(epoch hierarchy.Epoch, now time.Time) Recovery {
	r.Self, r.RestoredAt = IncarnationOf(fmt.Sprint(r.Self, now.UnixNano())), now
	r.Trusted, r.Resumable = false, false
	if r.Phase != Holding {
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
	if r.IsNews(predecessor) {
		r.Predecessors = append(slices.Clone(r.Predecessors[max(0, len(r.Predecessors)-maxPredecessors):]), predecessor)
	}
	r.Phase, r.Backlog, r.Resumable = Holding, true, false
	return r
}

// Advance returns the phase that follows from the numbers of awaited queue managers and of those among them that hold
// publications, and from whether the time is up.
func (r Recovery) Advance(awaited, holders int, expired bool, epoch hierarchy.Epoch) Recovery {
	switch {
	case awaited == 0:
		r.Phase, r.Dismissed, r.Remembers = "", nil, epoch
		r.Resumable = false
	case expired:
		r.Phase, r.Resumable = Overdue, false
	case holders == 0 && r.Phase == Holding:
		r.Phase, r.Resumable = Overdue, true
	}
	return r
}
