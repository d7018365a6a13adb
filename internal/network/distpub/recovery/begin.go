package recovery

import (
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
)

// The events that begin or resume a recovery.

// maxPredecessors limits State.Predecessors.
const maxPredecessors = 16

// Started is the first event of an ordinary start.
type Started struct {
	Stored   Record
	Original proxysub.Incarnation
	Now      time.Time
}

func (e Started) apply(s *step) {
	e.Stored.Backlog = e.Stored.Backlog || e.Stored.Resumable // a wait for room is not stored, so there may have been one
	s.State = e.Stored.state(e.Original, e.Now)
	s.effects.BeginHold = s.Holds()
}

// Restore says how data was restored.
type Restore int

const (
	HoldOn  Restore = iota // the backup may lack neighbors
	HoldOff                // the operator says that it does not
	Move                   // the backup is the last state of the queue manager
)

// Restored is the first event of the first start after a restore. It begins a new incarnation. Without recorded neighbors, nothing is
// held until one makes contact, because most such queue managers never had any.
type Restored struct {
	Stored       Record // in the backup
	Original     proxysub.Incarnation
	How          Restore
	SharesTopics bool // a cluster with other members has a topic
	Facts
}

func (e Restored) apply(s *step) {
	backup := e.Stored.state(e.Original, e.Now)
	s.State = backup
	s.Self, s.RestoredAt = proxysub.IncarnationOf(fmt.Sprint(backup.Self, e.Now.UnixNano())), e.Now
	s.Trusted, s.Resumable, s.HoldIsOff = false, false, e.How != HoldOn
	if !backup.Holds() {
		s.Remembers = e.Hierarchy.Epoch
	}
	trusted := s.HoldIsOff
	if e.How == Move && backup.Holds() { // the move does not remove the cause of that hold
		s.HoldIsOff, trusted = !backup.HoldsForAll(), backup.Trusted
	}
	if e.Parent != "" || len(e.Hierarchy.Neighbors()) > 0 || e.SharesTopics {
		s.hold(backup.Self)
		s.Trusted = trusted
	} else {
		s.Predecessors = nil // or a Loss would take an earlier recovery for this one
	}
	s.effects.Store, s.effects.BeginHold = StoreFirst, s.Holds()
}

// ShowsLoss reports whether a message shows that data was lost, so that a Loss is due.
func (s State) ShowsLoss(m *proxysub.Message, h *hierarchy.State) bool {
	return s.isNewPredecessor(m.To) || s.Trusted && s.showsChange(m, h)
}

// isNewPredecessor reports whether a message's addressee is an earlier incarnation for which no recovery has been started.
func (s State) isNewPredecessor(to proxysub.Incarnation) bool {
	return to != 0 && to != s.Self && !slices.Contains(s.Predecessors, to)
}

// showsChange reports whether a message shows a relation or an epoch that the predecessor knew, and this queue manager does not.
func (s State) showsChange(m *proxysub.Message, h *hierarchy.State) bool {
	toPredecessor := m.To != 0 && m.To != s.Self
	laterEpoch := m.Epoch() > h.Epoch && (toPredecessor || s.Awaits(m.From))
	unknownRelation := toPredecessor && m.Cluster == "" && !h.Knows(m.From)
	return laterEpoch || unknownRelation
}

// Loss is the arrival of a message that ShowsLoss. It begins a hold, or widens the one that is running.
type Loss struct {
	Message *proxysub.Message
	Facts
}

func (e Loss) apply(s *step) {
	m, before := e.Message, s.State
	showsChange := before.showsChange(m, &e.Hierarchy)
	knowsNoHierarchy := !before.Recovering && e.Hierarchy.Epoch == 0
	// Once this queue manager has recovered, an unknown addressee comes from the sender's own backup. That is no reason to guess.
	senderIsOutdated := !before.Recovering && len(before.Predecessors) > 0 && !showsChange && e.linked(m.Sender())

	s.hold(m.To)
	s.HoldIsOff = s.HoldIsOff || senderIsOutdated
	s.Trusted = (s.Trusted || knowsNoHierarchy || senderIsOutdated) && !showsChange && !s.HoldsForAll()
	if !before.Holds() && e.Hierarchy.Serving().Active {
		s.Remembers = e.Hierarchy.Epoch // this parent may have delivered publications, so a forgotten one is left instead of resumed
	}
	if m.Cluster == "" {
		s.State = s.withProgress(m.From, unasked) // it is asked even if it is no partner, or has answered before
	}
	s.State = s.survey(e.Facts)
	s.effects = Effects{Store: StoreFirst, BeginHold: !before.Holds(), TickSoon: true}
}

// hold enters Holding to recover what a predecessor knew. A new hold has its own time limit.
func (s *step) hold(predecessor proxysub.Incarnation) {
	if s.isNewPredecessor(predecessor) {
		s.Predecessors = append(slices.Clone(s.Predecessors[max(0, len(s.Predecessors)-maxPredecessors):]), predecessor)
	}
	if s.Holds() {
		return
	}
	s.endBacklog()
	s.Phase, s.Recovering, s.Resumable, s.Deadline, s.heard = Holding, true, false, time.Time{}, false
}
