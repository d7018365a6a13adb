// Package recovery decides which queue managers a restored or re-created one awaits, and how long it holds publications. It does no I/O.
//
// Such a queue manager sends spare copies to the recorded neighbors that have not told it their subscriptions. It holds publications
// only while it may have forgotten a neighbor, or has no room for a persistent copy (rule 3 of docs/internals/distributed-pubsub.md).
//
// State.Step makes every change, and State.Gate says what the state means for a publication.
//
//	Idle ─Restored, Loss→ Holding ─Tick→ Draining ─QueueChecked→ Overdue ─Tick→ Idle
//	                                      ↑     │                   │
//	                            RoomChecked     NoRoom            NoRoom
//	                                      │     ↓                   │
//	                                   WaitingForRoom ←─────────────┘
//
// A Loss leads to Holding from every phase, and NoRoom to WaitingForRoom from every phase but Holding. Started resumes the stored phase.
// Draining leads straight to Idle if the recovery has ended meanwhile.
package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// MaxHold is the longest that a publication waits for a neighbor to report.
const MaxHold = 5 * time.Minute

// Phase says what happens to the publications for other queue managers.
type Phase uint8

const (
	// Idle is normal operation.
	Idle Phase = iota
	// Holding means that a neighbor may have been forgotten. Publications wait on the publication queue, except nonpersistent local
	// ones, and the partners are asked whether they are neighbors.
	Holding
	// WaitingForRoom means that the transmission queue of an awaited neighbor cannot take a persistent copy. That publication waits
	// on the publication queue, and later ones wait behind it.
	WaitingForRoom
	// Draining means that the publications that have waited are being sent. Persistent local ones follow them through the queue.
	Draining
	// Overdue means that nothing waits, but some neighbors have not reported. They get a spare copy of each publication.
	Overdue
)

// State is the progress of a recovery. It is never changed in place, so goroutines can share it.
//
// Invariants:
//   - Recovering is true in Holding and Overdue, and false in Idle. Awaited is empty unless it is true.
//   - Holders is a subset of Awaited. It and inquiries are empty outside Holding.
//   - Resumable implies Recovering, and is false in Holding.
//   - Deadline is zero unless the phase is Holding or Resumable is true.
//   - Blocked is set exactly in WaitingForRoom.
//   - DrainBy is set exactly in WaitingForRoom and Draining. Expired is false in the other phases.
type State struct {
	Phase      Phase
	Recovering bool // the recovery has begun, and no Tick has found yet that all neighbors have reported

	Original     proxysub.Incarnation   // with which the queue manager was created
	Self         proxysub.Incarnation   // differs from Original after a restore
	Predecessors []proxysub.Incarnation // for which a recovery has been started
	RestoredAt   time.Time              // the first start after the last restore
	Remembers    hierarchy.Epoch        // later relations may have been forgotten
	Trusted      bool                   // no message has shown a change of the hierarchy that the data lacks
	HoldIsOff    bool                   // the data was restored with the hold off, or that restore's hold is over
	Dismissed    []string               // by RESET QMGR

	Awaited []pubsub.Peer // their subscriptions are unknown; one without a name stands for the unknown members of its cluster
	Holders []pubsub.Peer // those of them for which publications are held

	Resumable bool         // the hold has ended before its deadline, so publications can still wait for room
	Deadline  time.Time    // when the hold and the waits for room end; zero until the time limit starts
	Blocked   *BlockedCopy // for which publications wait
	DrainBy   time.Time    // when Draining ends even if the publication queue is not empty
	Expired   bool         // the hold was ended by its deadline or by RESET QMGR, and a neighbor may still be unknown

	heard     bool               // a neighbor's message has arrived during the hold
	inquiries map[string]inquiry // by partner
	logged    logged
}

// logged is what the log has been told since publications began to wait.
type logged struct {
	hold, unknownHolders bool
	refusal              Refusal
}

// Refusal says why a peer's transmission queue cannot take a copy.
type Refusal struct {
	QMgr   string
	Queue  string // blank if the name leads to no usable one
	Reason mqi.RC
}

// BlockedCopy is a persistent copy that has no room.
type BlockedCopy struct {
	Refusal
	Peer   pubsub.Peer
	Length int
	Since  time.Time
}

// Holds reports whether publications are held because a neighbor may have been forgotten.
func (s State) Holds() bool { return s.Phase == Holding }

// HasBacklog reports whether publications may be waiting on the publication queue, which later ones must not overtake.
func (s State) HasBacklog() bool { return s.Phase != Idle && s.Phase != Overdue }

// IsEnding reports whether the backlog is leaving, or is about to. No message announces its end, so the caller must poll.
func (s State) IsEnding() bool {
	return s.Phase == Draining || s.Phase == WaitingForRoom && !s.Resumable
}

// RoutesLike reports whether two states choose the same destinations for the same Awaited.
func (s State) RoutesLike(other State) bool {
	return s.Recovering == other.Recovering && s.Holds() == other.Holds()
}

func (s State) mayWait() bool { return s.Holds() || s.Resumable }

func (s State) wasRestored() bool { return s.Self != s.Original }

// HoldsForAll reports whether the data was restored with the hold on, so that every neighbor and partner must answer.
func (s State) HoldsForAll() bool { return s.wasRestored() && !s.HoldIsOff }

// KnowsAllFor reports whether all the subscriptions are known that are passed on to a peer. Otherwise it must remove none.
func (s State) KnowsAllFor(peer pubsub.Peer) bool {
	return !slices.ContainsFunc(s.Awaited, func(source pubsub.Peer) bool { return proxysub.Passes(source, peer) })
}

// PassesProbesTo reports whether the probes of a move go on to a peer. During the hold they must not overtake awaited subscriptions.
func (s State) PassesProbesTo(peer pubsub.Peer) bool { return !s.Holds() || s.KnowsAllFor(peer) }

// Awaits reports whether a queue manager, or the unknown members of a cluster, are awaited.
func (s State) Awaits(name string) bool {
	return slices.ContainsFunc(s.Awaited, func(p pubsub.Peer) bool { return cmp.Or(p.QMgr, p.Cluster) == name })
}

// IsDismissed reports whether RESET QMGR has ended the hold for a peer. If that has a link, it still gets spare copies until it reports.
func (s State) IsDismissed(p pubsub.Peer) bool {
	return slices.Contains(s.Dismissed, cmp.Or(p.QMgr, p.Cluster))
}

// WaitsForRoom reports whether publications wait if a peer's transmission queue has no room. With the hold on, RESET QMGR ends that
// too. With the hold off, that command is meant for a partner that was only guessed, which may have the name of a cluster member.
func (s State) WaitsForRoom(peer pubsub.Peer) bool {
	dismissed := s.IsDismissed(peer) && s.HoldsForAll()
	return s.Resumable && slices.Contains(s.Awaited, peer) && !dismissed
}
