package recovery

import "time"

// The events of WaitingForRoom and Draining.

// enqueueTime is how long a publication that has found no room may take to appear on the publication queue.
const enqueueTime = time.Second

// NoRoom is a publication that has had the verdict CheckRoom, and waits. Publishers judge by a state that may be outdated, so this
// can happen in any phase. The publication then waits all the same, and later ones must not overtake it.
type NoRoom struct {
	Copy *BlockedCopy
	Now  time.Time
}

func (e NoRoom) apply(s *step) {
	if !s.Holds() {
		s.Phase, s.Blocked, s.DrainBy = WaitingForRoom, e.Copy, e.Now.Add(MaxHold)
	}
}

// RoomChecked is a new look at the transmission queue of the blocked copy.
type RoomChecked struct {
	Refusal    Refusal // its Reason is 0 if it has room
	QueueEmpty bool    // the publication queue is
	Now        time.Time
}

func (e RoomChecked) apply(s *step) {
	if s.Phase != WaitingForRoom {
		return
	}
	s.DrainBy = e.Now.Add(MaxHold)
	gone := e.QueueEmpty && e.Now.Sub(s.Blocked.Since) > enqueueTime // the publication was refused or backed out, or has expired
	if e.Refusal.Reason == 0 || gone || !s.WaitsForRoom(s.Blocked.Peer) {
		s.Phase, s.Blocked = Draining, nil
		return
	}
	s.Blocked = new(*s.Blocked)
	s.Blocked.Refusal = e.Refusal
	if s.logged.refusal != e.Refusal {
		s.logged.refusal = e.Refusal
		s.note(Note{Kind: NoteNoRoom, Refusal: e.Refusal})
	}
}

// QueueChecked is a look at the publication queue.
type QueueChecked struct {
	Empty bool
	Now   time.Time
}

func (e QueueChecked) apply(s *step) {
	if s.Phase != Draining || !e.Empty && !e.Now.After(s.DrainBy) {
		return
	}
	s.endBacklog()
	// During a wait for the disk, publishers would add to the queue, and later publications would overtake those.
	s.effects = Effects{Store: StoreLast, Repair: true}
}

// endBacklog goes to Overdue or Idle.
func (s *step) endBacklog() {
	s.Phase, s.Blocked, s.DrainBy, s.Expired, s.logged = Idle, nil, time.Time{}, false, logged{}
	if s.Recovering {
		s.Phase = Overdue
	}
}
