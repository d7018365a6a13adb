package recovery

import (
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Event is something that happens to a recovery. An event that does not concern the current phase changes nothing.
type Event interface{ apply(*step) }

// Storing says when the new state is stored.
type Storing uint8

const (
	// StoreNothing means that a restart can do without the change.
	StoreNothing Storing = iota
	// StoreFirst means that the change takes effect only once it is stored. After a failure the old state remains.
	StoreFirst
	// StoreLast means that the change must not wait for the disk.
	StoreLast
)

// Effects is what the caller of Step must do.
type Effects struct {
	Notes []Note // for the log
	Store Storing

	BeginHold bool     // exchange snapshots with all peers
	EndHold   bool     // send snapshots to all peers, and then let the publication queue be read
	Repair    bool     // exchange the retained publications with all peers, because replays have waited
	TickSoon  bool     // do not wait for the timer
	Ask       []string // ask these partners whether they are a parent or child
	StopAsks  []string // send these partners no more reminders, unless they are a parent or child
}

// Note is a change that an operator should know of.
type Note struct {
	Kind    NoteKind
	Peers   []pubsub.Peer
	Refusal Refusal // with NoteNoRoom
	Queue   string  // with NoteMisnamed
	QMgr    string  // likewise
}

// NoteKind says what a Note is about.
type NoteKind uint8

const (
	NoteHolding    NoteKind = iota // publications are held for Peers
	NoteMisnamed                   // the transmission queue Queue leads to QMgr, so no queue manager with the queue's name is awaited
	NoteReleased                   // the hold is no longer needed, and Peers get spare copies
	NoteUnreported                 // the hold has ended, although the neighbors Peers have not reported
	NoteUnknown                    // the hold has ended, although Peers may be forgotten neighbors
	NoteNoRoom                     // publications wait because of Refusal
	NoteRecovered                  // no queue manager is awaited any longer
)

// step is a State while an event changes it. Its slices and maps are shared with the old state, so they are replaced, not changed.
type step struct {
	State
	effects Effects
}

// Step returns the state that follows an event, and what the caller must do.
func (s State) Step(e Event) (State, Effects) {
	next := step{State: s}
	e.apply(&next)
	return next.State, next.effects
}

func (s *step) note(n Note) { s.effects.Notes = append(s.effects.Notes, n) }

// LimitStarted is the first publication, or the first change of PARENT, since the hold began. The time limit runs only from then,
// because a hold that delays nothing does no harm.
type LimitStarted struct{ At time.Time }

func (e LimitStarted) apply(s *step) {
	if deadline := e.At.Add(MaxHold); s.mayWait() && (s.Deadline.IsZero() || deadline.Before(s.Deadline)) {
		s.Deadline = deadline
	}
}

// Dismissed is RESET QMGR for an awaited queue manager or cluster.
type Dismissed struct{ Name string }

func (e Dismissed) apply(s *step) {
	if s.Awaits(e.Name) {
		s.Dismissed, s.effects.Store = append(slices.Clip(s.Dismissed), e.Name), StoreFirst
	}
}

// Surveyed finds out who is still awaited. It is the part of a Tick that needs no disk.
type Surveyed struct{ Facts }

func (e Surveyed) apply(s *step) {
	s.State = s.survey(e.Facts)
	onlyPartnersRemain := len(e.Links) > 0 && len(e.unknown(s.Awaited)) == len(s.Awaited) // they may never answer
	if s.Holds() && onlyPartnersRemain {
		LimitStarted{e.Now}.apply(s)
	}
}

// Tick finds out who is still awaited, and ends the hold, the waits for room or the recovery when that is due.
type Tick struct{ Facts }

func (e Tick) apply(s *step) {
	if !s.Recovering {
		return
	}
	Surveyed(e).apply(s)
	timeUp := !s.Deadline.IsZero() && !e.Now.Before(s.Deadline)
	switch {
	case len(s.Awaited) == 0:
		s.finish(e.Facts)
	case timeUp || s.awaitsOnlyDeadParent(e.Facts): // only a hold has Holders, and only it or a resumable state has a Deadline
		if s.Holds() {
			s.noteEndOfHold(e.Facts)
			s.endHold(e.Facts)
		}
		s.endWaits()
	case s.Holds() && len(s.Holders) == 0:
		s.noteEndOfHold(e.Facts)
		s.endHold(e.Facts)
		s.Resumable = true
	case s.Holds():
		s.noteHold(e.Facts)
	}
}

// awaitsOnlyDeadParent reports whether a change of PARENT waits only for the backup's parent, which cannot be reached. All other
// partners have then answered, so none is a forgotten neighbor, and the hold can end without a loss.
func (s State) awaitsOnlyDeadParent(f Facts) bool {
	p := f.Hierarchy.Parent
	leaving := p.Active && !f.Hierarchy.Moving() && p.Since <= s.Remembers && p.Name != f.Parent
	return leaving && slices.Equal(s.Holders, []pubsub.Peer{{QMgr: p.Name}}) && f.ParentDown
}

// finish ends the recovery. A backlog still has to leave.
func (s *step) finish(f Facts) {
	s.note(Note{Kind: NoteRecovered})
	switch s.Phase {
	case Holding:
		s.endHold(f)
	case Overdue:
		s.Phase = Idle
	}
	s.endWaits()
	s.Recovering, s.Dismissed, s.Remembers = false, nil, f.Hierarchy.Epoch
}

// endHold goes from Holding to Draining.
func (s *step) endHold(f Facts) {
	s.effects.Store, s.effects.EndHold, s.effects.TickSoon = StoreFirst, true, true
	s.effects.StopAsks = slices.Collect(s.inquired())
	s.Expired = len(f.unknown(s.Holders)) > 0 || len(f.unknown(s.dismissedUnanswered(f))) > 0
	s.Phase, s.DrainBy, s.inquiries = Draining, f.Now.Add(MaxHold), nil
	s.State = s.survey(f)
}

// endWaits makes sure that no later publication waits for room.
func (s *step) endWaits() {
	s.Resumable, s.Deadline, s.effects.Store = false, time.Time{}, StoreFirst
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

// noteHold logs a hold once, and once more when it first waits for a queue manager that may be a forgotten neighbor.
func (s *step) noteHold(f Facts) {
	unknown := len(f.unknown(s.Holders)) > 0
	if !s.logged.hold || unknown && !s.logged.unknownHolders {
		s.logged.hold, s.logged.unknownHolders = true, unknown
		s.note(Note{Kind: NoteHolding, Peers: s.Holders})
	}
}

func (s *step) noteEndOfHold(f Facts) {
	switch unknown := f.unknown(s.Holders); {
	case len(unknown) > 0:
		s.note(Note{Kind: NoteUnknown, Peers: unknown})
	case len(s.Holders) > 0:
		s.note(Note{Kind: NoteUnreported, Peers: s.Holders})
	default:
		s.note(Note{Kind: NoteReleased, Peers: s.Awaited})
	}
}
