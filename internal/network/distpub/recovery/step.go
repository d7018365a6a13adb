package recovery

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Restore says how data was restored.
type Restore int

const (
	HoldOn  Restore = iota // the backup may lack neighbors
	HoldOff                // the operator says that it does not
	Move                   // the backup is the last state of the queue manager
)

// AfterRestore proposes the recovery with which restored data starts. s is the state in the backup. Without recorded neighbors it
// holds nothing until one makes contact, because most such queue managers never had any.
func (s State) AfterRestore(how Restore, sharesTopics bool, f Facts) proxysub.Recovery {
	next := s.Restored(f.Hierarchy.Epoch, f.Now)
	next.Moved = how != HoldOn
	trusted := next.Moved
	if how == Move && s.Phase == proxysub.Holding { // the move does not remove the cause of that hold
		next.Moved, trusted = !s.HoldsForAll(), s.Trusted
	}
	if f.Parent != "" || len(f.Hierarchy.Neighbors()) > 0 || sharesTopics {
		next = next.Begin(s.Self)
		next.Trusted = trusted
	} else {
		next.Predecessors = nil // or Hold would take an earlier recovery for this one
	}
	return next
}

// ShowsLoss reports whether a message shows that data was lost, so that the caller must begin a Hold.
func (s State) ShowsLoss(m *proxysub.Message, h *hierarchy.State) bool {
	return s.IsNews(m.To) || s.Trusted && s.showsChange(m, h)
}

// showsChange reports whether a message shows a relation or an epoch that the predecessor knew, and this queue manager does not.
func (s State) showsChange(m *proxysub.Message, h *hierarchy.State) bool {
	toPredecessor := m.To != 0 && m.To != s.Self
	laterEpoch := m.Epoch() > h.Epoch && (toPredecessor || s.Awaits(m.From))
	unknownRelation := toPredecessor && m.Cluster == "" && !h.Knows(m.From)
	return laterEpoch || unknownRelation
}

// Hold proposes the recovery that follows a message that ShowsLoss.
func (s State) Hold(m *proxysub.Message, f Facts) proxysub.Recovery {
	next, showsChange := s, s.showsChange(m, &f.Hierarchy)
	next.Recovery = s.Begin(m.To)
	knowsNoHierarchy := s.Phase == "" && f.Hierarchy.Epoch == 0
	// Once this queue manager has recovered, an unknown addressee comes from the sender's own backup. That is no reason to guess.
	senderIsOutdated := s.Phase == "" && len(s.Predecessors) > 0 && !showsChange && f.linked(m.Sender())
	next.Moved = next.Moved || senderIsOutdated
	next.Trusted = (next.Trusted || knowsNoHierarchy || senderIsOutdated) && !showsChange && !next.HoldsForAll()
	if s.Phase != proxysub.Holding && f.Hierarchy.Serving().Active {
		next.Remembers = f.Hierarchy.Epoch // this parent may have delivered publications, so a forgotten one is left instead of resumed
	}
	return next.Recovery
}

// Outcome is what follows from a Step.
type Outcome struct {
	Next       proxysub.Recovery
	Changed    bool // Next is to be stored and entered
	StartLimit bool // MaxHold is to run from now, unless it is running
}

// Step finds out who is still awaited, and proposes the next phase.
func (s State) Step(f Facts) (State, Outcome) {
	s = s.Survey(f)
	timeUp := !f.Deadline.IsZero() && !f.Now.Before(f.Deadline)
	next := s.Advance(len(s.Awaited), len(s.Holders), timeUp || s.awaitsOnlyDeadParent(f), f.Hierarchy.Epoch)
	onlyPartnersRemain := len(f.Links) > 0 && len(f.Unknown(s.Awaited)) == len(s.Awaited) // they may never answer
	return s, Outcome{
		Next:       next,
		Changed:    next.Phase != s.Phase || next.Resumable != s.Resumable,
		StartLimit: s.Phase == proxysub.Holding && onlyPartnersRemain,
	}
}

// awaitsOnlyDeadParent reports whether a change of PARENT waits only for the backup's parent, which cannot be reached. All other
// partners have then answered, so none is a forgotten neighbor, and the hold can end without a loss.
func (s State) awaitsOnlyDeadParent(f Facts) bool {
	p := f.Hierarchy.Parent
	leaving := p.Active && !f.Hierarchy.Moving() && p.Since <= s.Remembers && p.Name != f.Parent
	return leaving && slices.Equal(s.Holders, []pubsub.Peer{{QMgr: p.Name}}) && f.ParentDown
}

// Effect is what the caller must do after Enter.
type Effect int

const (
	NoEffect     Effect = iota
	BeginHold           // hold publications, and exchange snapshots with all peers
	EndHold             // end the inquiries, send snapshots, and then release the publications
	DrainBacklog        // let the publications that were held before a restart leave first
)

// Enter adopts a recovery that has been stored.
func (s State) Enter(next proxysub.Recovery, f Facts) (State, Effect) {
	held, holds := s.Phase == proxysub.Holding, next.Phase == proxysub.Holding
	switch {
	case holds && !held:
		return State{Recovery: next, Original: s.Original}, BeginHold
	case held && !holds:
		s.Expired = len(f.Unknown(s.Holders)) > 0 || len(f.Unknown(s.dismissedUnanswered(f))) > 0
		s.Recovery, s.DrainBy, s.inquiries = next, f.Now.Add(MaxHold), nil
		return s.Survey(f), EndHold
	case next.Backlog && !f.Queued:
		return State{Recovery: next, Original: s.Original, DrainBy: f.Now.Add(MaxHold)}, DrainBacklog
	}
	s.Recovery = next
	return s, NoEffect
}

// dismissedUnanswered lists the partners that RESET QMGR has dismissed before they said whether they are neighbors.
func (s State) dismissedUnanswered(f Facts) (partners []pubsub.Peer) {
	for _, name := range s.Dismissed {
		if s.AwaitsAnswer(name) && !f.Hierarchy.IsGone(name) {
			partners = append(partners, pubsub.Peer{QMgr: name})
		}
	}
	return partners
}
