// Package history decides the roles of a live group and its recovery group. It has no lock, clock or I/O.
//
// A State is a value, and each rule returns the next one. The caller commits that before it acts on it or reports it. It also ends
// the connection after a change of role, so that an earlier report is never combined with the new role.
//
//	Recovery ──handed the role, or forced──► Live ──HandOver──► PendingRecovery
//	    ▲                                     │                       │
//	    └─────────── hears of a later takeover ◄──────────────────────┘
//
// GiveBack is a HandOver by a group that was handed the role and could not start.
package history

import (
	"cmp"
	"errors"
	"math"
	"slices"
)

// Role is what a group does, as dspmq prints it.
type Role string

// The roles. PendingLive is only shown: it is stored as State.WantsLive.
const (
	Live            Role = "Live"
	Recovery        Role = "Recovery"
	PendingLive     Role = "Pending live"
	PendingRecovery Role = "Pending recovery"
)

// MaxEras limits a history. A copy whose era has been forgotten counts as diverged.
const MaxEras = 1000

// End is the index of the position that closes an era. Its Sum is a random number.
const End = math.MaxUint64

// Position identifies the data after an entry in the log of an era's group.
type Position struct {
	Era   uint64 `json:"era"`
	Index uint64 `json:"index"`
	Sum   uint32 `json:"sum,omitempty"` // of the entry; 0 if it is unknown
	// Resume is the last entry up to Index after which no batch was unfinished.
	Resume uint64 `json:"resume,omitempty"`
	Stamp  uint64 `json:"stamp,omitempty"` // only in a copy; see Stamps
}

// within reports whether p is not after limit, which has the same era.
func (p Position) within(limit Position) bool {
	return p.Index < limit.Index || p.Index == limit.Index && (p.Sum == limit.Sum || p.Sum == 0 || limit.Sum == 0)
}

// Era is the time in which one leader of a live group wrote the log.
type Era struct {
	ID     uint64   `json:"id"` // random
	Number uint64   `json:"n"`
	Group  string   `json:"group"`
	Term   uint64   `json:"term"`
	Start  uint64   `json:"start"` // its entries follow this one
	From   Position `json:"from,omitzero"`
	Began  int64    `json:"began,omitempty"` // Unix milliseconds; 0 if it is unknown

	// The next era inherits these.
	Root      uint64 `json:"root"`             // the ID of the first era
	Forced    int64  `json:"forced,omitempty"` // Unix milliseconds of the last forced takeover
	Takeovers uint64 `json:"takeovers"`
}

// State is what a group stores about itself.
type State struct {
	Role       Role `json:"role"`
	Configured Role `json:"configured"` // the last GroupRole of a majority
	WantsLive  bool `json:"wantsLive,omitempty"`

	// Position is that of the data. A live group does not store its Index; see At.
	Position Position `json:"position,omitzero"`
	// Base is an earlier position with the same data. It is set from a restart until the group serves.
	Base Position `json:"base,omitzero"`

	Loading bool `json:"loading,omitempty"` // the data is being replaced by the copy at Position
	Discard bool `json:"discard,omitempty"` // the operator has exported the data, and it may be replaced

	// OnTrial is set from a planned takeover until the group admits applications.
	OnTrial bool `json:"onTrial,omitempty"`
	// GaveBack is why the group could not start after its last takeover. It did not serve, and has handed over again.
	GaveBack string `json:"gaveBack,omitempty"`

	Eras   []Era  `json:"eras,omitempty"` // oldest first; never changed in place
	Stamps Stamps `json:"stamps,omitzero"`
}

// Moment is what a rule needs from the leader that applies it.
type Moment struct {
	Group       string
	Random      uint64 // not 0
	Term, Index uint64 // of the last applied entry
	Millis      int64
}

// New returns the first state of a group.
func New(configured Role, hasData bool, m Moment) State {
	s := State{Role: Recovery, Configured: configured, WantsLive: configured == Live}
	if !hasData {
		return s
	}
	s = s.takeOver(m, 0)
	if configured != Live {
		return s.Diverge(m)
	}
	return s
}

// Empty reports whether the group has never had data.
func (s State) Empty() bool { return len(s.Eras) == 0 }

// IsSource reports whether the other group may copy from this one.
func (s State) IsSource() bool { return s.Role != Recovery }

// Shown is the role for a status.
func (s State) Shown() Role {
	if s.WantsLive {
		return PendingLive
	}
	return s.Role
}

// Last returns the current era, which is zero for an empty group.
func (s State) Last() Era {
	if s.Empty() {
		return Era{}
	}
	return s.Eras[len(s.Eras)-1]
}

// Valid reports whether the rules can be applied to a state that was read or received.
func (s State) Valid() bool {
	return (s.Role == Recovery || (s.Role == Live || s.Role == PendingRecovery) && !s.Empty()) &&
		len(s.Eras) <= MaxEras && s.Position.Era == s.Last().ID
}

// At completes the position of a live group with an index of its own log.
func (s State) At(index uint64) State {
	if s.Role == Live {
		s.Position = Position{Era: s.Position.Era, Index: index}
	}
	return s
}

func (s State) find(era uint64) int {
	return slices.IndexFunc(s.Eras, func(e Era) bool { return e.ID == era })
}

// Contains reports whether the group's data derives from the data at p.
func (s State) Contains(p Position) bool {
	switch i := s.find(p.Era); {
	case i < 0, s.disowns(p, i):
		return false
	case i == len(s.Eras)-1:
		return p.within(s.Position)
	default:
		return p.within(s.Eras[i+1].From)
	}
}

// Departure returns the first era that peer does not know, if peer has had all the data with which it began. forced says whether
// it began with a forced takeover.
func (s State) Departure(peer State) (era Era, forced, found bool) {
	for i := len(s.Eras) - 1; i > 0 && peer.find(s.Eras[i].ID) < 0; i-- {
		if era = s.Eras[i]; peer.find(era.From.Era) >= 0 {
			return era, era.Forced != s.Eras[i-1].Forced, peer.Contains(era.From)
		}
	}
	return Era{}, false, false
}

// WasForcedAt reports whether the last forced takeover began with the data at p.
func (s State) WasForcedAt(p Position) bool {
	for i := len(s.Eras) - 1; i > 0; i-- {
		if era := s.Eras[i]; era.Forced != s.Eras[i-1].Forced {
			return era.From.Era == p.Era && era.From.Index == p.Index
		}
	}
	return false
}

// Enter adds an era.
func (s State) Enter(e Era) State {
	s.Eras = append(slices.Clone(s.Eras[max(len(s.Eras)+1-MaxEras, 0):]), e)
	s.Position = Position{Era: e.ID}
	return s
}

func (s State) nextEra(m Moment) Era {
	e := s.Last()
	e.ID, e.Number, e.Group, e.Term, e.Start, e.From = m.Random, e.Number+1, m.Group, m.Term, m.Index, s.Position
	e.Root, e.From.Resume, e.Began = cmp.Or(e.Root, e.ID), 0, m.Millis
	return e
}

func (s State) takeOver(m Moment, forced int64) State {
	e := s.nextEra(m)
	e.Takeovers, e.Forced = e.Takeovers+1, max(e.Forced, forced)
	return State{Role: Live, Configured: s.Configured, Eras: s.Eras, Stamps: s.Stamps}.Enter(e)
}

// Lead is the first step of a new leader. end is the last entry that has the term of the last era.
func (s State) Lead(end uint64, m Moment) State {
	if s.Role != Live {
		return s
	}
	s = s.At(end)
	s.Base = cmp.Or(s.Base, s.Position)
	return s.Enter(s.nextEra(m))
}

// Serve returns the state without its Base. A leader calls it before its first change to the data.
func (s State) Serve() State {
	s.Base = Position{}
	return s
}

// Admit ends the trial, so that the group keeps the role even if a later start fails. Call it before the first application connects.
func (s State) Admit() State {
	s.OnTrial = false
	return s
}

// GiveBack is HandOver for a group that is OnTrial.
func (s State) GiveBack(reason string, m Moment) State {
	s = s.HandOver(m)
	s.GaveBack = reason
	return s
}

// HandOver closes the era of a live group, which must have stopped serving.
func (s State) HandOver(m Moment) State {
	s.Role, s.Position = PendingRecovery, Position{Era: s.Position.Era, Index: End, Sum: uint32(m.Random) | 1}
	s.OnTrial = false
	return s
}

// Diverge gives the data a position that no history contains, so that only Rejoin lets it be replaced.
func (s State) Diverge(m Moment) State {
	s = s.HandOver(m)
	s.Role = Recovery
	return s
}

// Configure applies the GroupRole of a majority. Only a change has an effect.
func (s State) Configure(role Role, m Moment) State {
	if role == s.Configured {
		return s
	}
	s.Configured, s.WantsLive = role, role == Live && s.Role != Live
	if role == Recovery && s.Role == Live {
		return s.HandOver(m)
	}
	return s
}

// Force makes the group live without the other's consent. heard is the other's last report, or zero.
func (s State) Force(heard State, m Moment) (State, error) {
	switch {
	case s.Role == Live:
		return s, errors.New("this group is already live")
	case s.Loading:
		return s, errors.New("this group has loaded only a part of a new copy; it needs the live group, or the instance that received the copy must lead and finish")
	case s.Empty():
		return s, errors.New("this group has never received the data")
	}
	return s.takeOver(m, max(m.Millis, s.Last().Forced+1, heard.Last().Forced+1)), nil
}

// Alone is the rule for a group whose link is disabled: Pending live becomes Live.
func (s State) Alone(m Moment) State {
	if s.WantsLive && s.Empty() {
		return s.takeOver(m, 0)
	}
	if next, err := s.Force(State{}, m); s.WantsLive && err == nil {
		return next
	}
	return s
}

// supersedes reports whether s knows a later takeover than other. A forced one counts before any planned one.
func (s State) supersedes(other State) bool {
	a, b := s.Last(), other.Last()
	return a.Root == b.Root && !s.Discard &&
		cmp.Or(cmp.Compare(a.Forced, b.Forced), cmp.Compare(a.Takeovers, b.Takeovers), cmp.Compare(a.Group, b.Group)) > 0
}

// Hear applies a report of the other group.
func (s State) Hear(peer State, m Moment) State {
	switch {
	case s.IsSource() && peer.supersedes(s):
		return s.yield(peer, m)
	case s.IsSource(), s.Loading:
	case s.Empty() && s.WantsLive && peer.Empty() && !peer.WantsLive:
		return s.takeOver(m, 0)
	case s.Empty() && peer.Role == Live:
		s.WantsLive = false
	case peer.Role == PendingRecovery && peer.Position == s.Position:
		s = s.takeOver(m, 0)
		s.OnTrial = peer.GaveBack == "" // or two groups that cannot start would pass the role to and fro
	}
	return s
}

func (s State) yield(peer State, m Moment) State {
	if s.Role == Live { // this also protects whatever is still being committed
		s = s.Diverge(m)
	}
	if i := s.find(s.Base.Era); i >= 0 && !peer.Contains(s.Position) && s.baseIsIn(peer) {
		s.Eras, s.Position = s.Eras[:i+1], s.Base
	}
	s.Role, s.Base = Recovery, Position{}
	return s
}

// Follows reports whether the group may take the data of source.
func (s State) Follows(source State) bool {
	return !s.IsSource() && source.IsSource() && (s.Empty() || s.Discard || source.Contains(s.Position))
}

// Partitioned reports whether two groups have data that only an operator may choose between.
func Partitioned(a, b State) bool {
	behind := func(a, b State) bool {
		return a.Empty() || a.Discard || (!a.IsSource() || a.Role == PendingRecovery && b.supersedes(a)) && b.Contains(a.Position)
	}
	return !behind(a, b) && !behind(b, a)
}

// Stream returns the entry of its log after which a source continues for a group that Follows it. ok is false if that group needs a
// rebase. The caller compares a Sum that is not 0 with its log.
func (s State) Stream(follower State) (from Position, ok bool) {
	p, i := follower.Position, s.find(follower.Position.Era)
	inOwnLog := func(i int) bool { return s.Eras[i].Takeovers == s.Last().Takeovers }
	switch {
	case i < 0, follower.Loading, follower.Discard, p.Stamp != 0 && !s.Stamps.has(p):
		return Position{}, false
	case inOwnLog(i):
		p.Resume = cmp.Or(p.Resume, p.Index)
		return p, true
	case inOwnLog(i+1) && p.Index == s.Eras[i+1].From.Index:
		return Position{Index: s.Eras[i+1].Start, Resume: s.Eras[i+1].Start}, true
	}
	return Position{}, false
}

// Load marks the start of a rebase. copied is the state within the copy, which the group Follows.
func (s State) Load(copied State) State {
	s.Loading, s.Discard, s.Eras, s.Position = true, false, copied.Eras, copied.Position
	return s
}

// Rejoin gives up the data of a partitioned group, once a copy of the other's has arrived.
func (s State) Rejoin(peer State) (State, error) {
	switch {
	case s.Role == Live:
		return s, errors.New("this group is live; run rejoin on the other one, or first change GroupRole to Recovery here")
	case !peer.IsSource():
		return s, errors.New("the other group is not live; first run qmgrd recovery failover on the group whose data is to stay")
	}
	s.Role, s.Discard, s.WantsLive, s.Base = Recovery, true, false, Position{}
	return s, nil
}
