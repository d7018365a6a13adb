// Package record decides which retained publication of a topic stays when queue managers exchange them. It does no I/O.
// docs/internals/distributed-pubsub.md explains the rules.
package record

import (
	"math"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Record is what a queue manager knows of a topic's latest retained publication. It outlives the publication's body.
type Record struct {
	Version
	Put   Put
	Body  bool // the publication is retained here
	Local bool // its scope is this queue manager
	// Doubtful says that a crash or a restore may have lost a later record.
	Doubtful bool
	// Serial identifies the newest subscription that existed while the body was here. It is 0 if the body never was.
	Serial uint64
}

// Put identifies a publication even if an earlier release has dropped its version.
type Put struct {
	Nanos int64
	MsgID mqi.ID
}

// Supersedes reports whether r takes the place of the record that is held.
func (r *Record) Supersedes(held *Record) bool {
	switch {
	case r.Mark == held.Mark:
		return r.Body && !held.Body
	case r.Cleared || held.Cleared:
		return r.after(held.Mark)
	case r.Body && (held.Body || r.Origin == ""), r.follows(held.Mark), held.follows(r.Mark):
		return r.replaces(&held.Version)
	case !r.Body && held.Body && held.Origin == "":
		return r.after(held.Mark)
	}
	return r.Body // only clocks could order these two, and a slow clock must not cost the only value
}

// Successor returns the version of a publication or global clear that origin puts in the place of held, which may be nil.
// Its stamp is the lowest that is valid, and at least now.
func Successor(held *Record, origin string, now int64, cleared bool) Version {
	v := Version{Mark: Mark{origin, now}, Cleared: cleared}
	if held == nil {
		return v
	}
	v.follow(&held.Version)
	v.Stamp, v.Replayed = max(v.Stamp, held.stampOf(origin)+1), held.Replayed
	if cleared || held.Cleared { // marks alone order these
		v.Stamp = max(v.Stamp, held.Stamp+1)
		for _, m := range held.Earlier {
			v.Stamp = max(v.Stamp, m.Stamp+1)
		}
	}
	return v
}

// Arrival is a record from another queue manager.
type Arrival struct {
	Record
	Replay     bool
	Persistent bool
	Own        bool // the receiver is its origin
}

// AllSubscriptions is the Outcome.DeliveredUpTo of a publication that every subscription has had.
const AllSubscriptions = math.MaxUint64

// Outcome is what to do with an Arrival.
type Outcome struct {
	Next    *Record // the topic's new record, or nil to keep the one that is held
	Forward bool    // it continues to other queue managers and, unless Next has no body, to subscribers
	// DeliveredUpTo, if not 0, is the serial up to which subscriptions have had the publication.
	DeliveredUpTo uint64
	// AfterReplay says that they had it in a replay, which omits those that take only new publications.
	AfterReplay bool
	// Replaced says that it is passed on although the publication that is retained here is known to follow it.
	Replaced bool
	// Restores says that it follows its own replay, and brings back the body that has been lost since. Replaced publications may have
	// preceded it, and without the body their subscribers could not get the current value after them.
	Restores bool
}

// Receive compares an arrival with the topic's record, which may be nil.
func Receive(held *Record, in Arrival) Outcome {
	next := in.Record
	same := held != nil && (held.Mark == in.Mark || in.Body && held.Put == in.Put)
	if same {
		next.Version = held.Version
	}
	if in.mayBeReplaced(held, same) {
		next.Body, next.Doubtful = false, true
	}
	next.Replayed = nil
	if held != nil {
		next.Replayed = held.Replayed
	}
	if in.Replay && next.Body {
		next.noteReplay()
	}
	if held == nil {
		return Outcome{Next: &next, Forward: true}
	}

	replayed := held.wasReplayed(next.Mark)
	out := Outcome{Forward: !in.Replay, AfterReplay: replayed && !in.Replay}
	switch {
	case same && !held.Body:
		out.DeliveredUpTo = held.Serial
	case same, replayed, in.Replay && next.contradicts(&held.Version):
		out.DeliveredUpTo = AllSubscriptions
	}
	if !next.Supersedes(held) {
		out.Replaced = out.Forward && !same && held.Body && held.follows(next.Mark)
		return out
	}
	if next.Cleared || held.Cleared || next.replaces(&held.Version) { // otherwise it only fills the place of a removed body
		next.follow(&held.Version)
	}
	out.Next, out.Forward = &next, true
	out.Restores = out.AfterReplay && same && !held.Body && next.Body
	return out
}

// mayBeReplaced reports whether the receiver gets back a publication of its own that it may have replaced without a stored trace.
func (in Arrival) mayBeReplaced(held *Record, same bool) bool {
	switch {
	case !in.Own || !in.Replay || in.Body && in.Persistent:
		return false
	case held == nil || !in.Body:
		return true
	}
	return !held.Body && (held.Doubtful || !same)
}
