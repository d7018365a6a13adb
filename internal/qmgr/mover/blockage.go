package mover

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

const (
	drainTime    = 5 * time.Second  // for which a full queue counts as draining after a message has left it
	blockageTime = time.Minute      // after which a destination that has not failed again is forgotten
	retryTime    = 10 * time.Second // of a mover without retry settings; as long as a receiving channel retries by default
	maxBlockages = 10_000
)

// DrainInterval is how often to try a full queue that is draining.
const DrainInterval = 50 * time.Millisecond

// Verdict says what to do with a message whose put has failed.
type Verdict uint8

const (
	GiveUp Verdict = iota // dispose of it now
	Retry                 // try again; the attempt counts towards the mover's limit
	Wait                  // try again; the attempt does not count
)

// FailedPut describes a put that has failed.
type FailedPut struct {
	To     Destination
	Reason mqi.RC

	// These are set only if the queue is Full.
	Removed     uint64 // how many messages have ever left the queue
	CanDrain    bool   // gets can make space for the message
	Uncommitted int    // messages that the caller's unit of work has put on it
	UnitTooBig  bool   // those messages alone leave no space
	CopyWaits   bool   // the put was a publication, and the mover has already chosen to wait for the queue of one of its copies
}

// Blockages judges the failed puts of a mover with a limited number of retries. A full queue that is draining uses none
// of them. The zero value is ready to use.
type Blockages struct{ known map[Destination]*blockage }

type blockage struct {
	failed, drained time.Time
	stuck           time.Time // since when it has neither drained nor accepted a message
	removed         uint64
	givenUp         bool
}

// Judge decides about a failure. exhausted says that the message has had all its retries. Later messages for its
// destination then get none, so a channel, which owes each message MRRTY retries, asks only Draining.
func (b *Blockages) Judge(f FailedPut, exhausted bool, now time.Time) Verdict {
	switch {
	case Classify(f.Reason).MustWait(), f.CopyWaits:
		return Wait
	case f.Reason == mqi.MQRC_MSG_TOO_BIG_FOR_Q, f.Reason == mqi.MQRC_PERSISTENT_NOT_ALLOWED: // the destination takes other messages
		return GiveUp
	}
	draining := b.Draining(f, now)
	if draining {
		return Wait
	}
	k := b.known[f.To]
	k.givenUp = k.givenUp || exhausted
	if k.givenUp {
		return GiveUp
	}
	return Retry
}

// Draining records a failure, and reports whether its queue is full but has recently had a message removed.
func (b *Blockages) Draining(f FailedPut, now time.Time) bool {
	k := b.known[f.To]
	if k == nil || now.Sub(k.failed) > blockageTime {
		if b.known == nil || len(b.known) >= maxBlockages {
			b.known = map[Destination]*blockage{}
		}
		k = &blockage{removed: f.Removed}
		b.known[f.To] = k
	}
	k.failed = now
	if k.stuck.IsZero() {
		k.stuck = now
	}
	if !Full(f.Reason) {
		return false
	}
	if f.Removed != k.removed {
		k.removed, k.drained, k.stuck, k.givenUp = f.Removed, now, now, false
	}
	return now.Sub(k.drained) < drainTime
}

// Waits reports whether a mover without retry settings waits for a full queue. It does so while the queue drains, and
// otherwise for retryTime.
func (b *Blockages) Waits(f FailedPut, now time.Time) bool {
	if !f.CanDrain {
		return false
	}
	verdict := b.Judge(f, false, now)
	return verdict == Wait || verdict == Retry && now.Sub(b.known[f.To].stuck) < retryTime
}

// Accepted notes that a destination has taken a message, so that its next failure is retried.
func (b *Blockages) Accepted(to Destination) {
	if k := b.known[to]; k != nil {
		k.givenUp, k.stuck = false, time.Time{}
	}
}
