// Package pacing decides when a producer that gets no replies waits for its consumers. A message that is queued costs several times
// one that is handed to a waiting getter, and all later ones must queue behind it. So a short wait can raise everyone's rate.
// The package does no I/O and reads no clock. ADR 0005 has the reasons.
package pacing

import "time"

const (
	// MaxWait limits one wait.
	MaxWait = 2 * time.Millisecond

	// The messages between two waits for a taker. A wait in vain doubles their number, so that a slow taker delays nobody.
	minRun = 32
	maxRun = 1 << 16

	// nearDepth is the depth above which a queue has a backlog.
	nearDepth = 4096
)

// Counts describes the producer's queue. Put and Got count the messages of all its users. It is zero if the queue is unknown.
type Counts struct {
	Put, Got uint64
	Depth    int
}

// Wait is what a producer waits for.
type Wait uint8

const (
	NoWait     Wait = iota
	ForTaker        // until the taker waits for a message again, or for MaxWait
	ForBacklog      // for MaxWait
)

// Rule is the state of one producer on one queue. Its taker is the getter that was last handed a message. The zero value is ready.
type Rule struct {
	passed int    // messages since the last wait for the taker
	run    int    // to let pass before the next; 0 if there is no taker
	last   Counts // at the end of that wait

	backlog backlog
}

// Handed notes messages that went directly to a getter.
func (r *Rule) Handed(n int, newTaker bool) {
	if newTaker || r.backlog.draining() {
		r.passed, r.run = 0, minRun
	}
	r.passed, r.run = r.passed+n, max(minRun, r.run/2) // it has caught up by itself
	r.backlog.drained()
}

// Queued notes messages that no getter was waiting for. It reports whether to call Check.
func (r *Rule) Queued(n int) bool {
	r.passed += n
	r.backlog.passed += n
	return r.takerIsDue() || r.backlog.isDue()
}

func (r *Rule) takerIsDue() bool { return r.run > 0 && r.passed >= r.run && !r.backlog.draining() }

// Check decides whether the producer waits now. Waited must follow a wait.
func (r *Rule) Check(now time.Time, c Counts) Wait {
	if r.backlog.isDue() {
		r.backlog.look(now, c)
		if r.backlog.draining() {
			return ForBacklog
		}
	}
	if !r.takerIsDue() {
		return NoWait
	}
	r.passed = 0
	return ForTaker
}

// Waited ends a wait. caughtUp says that the taker has ended it.
func (r *Rule) Waited(now time.Time, c Counts, caughtUp bool) {
	if r.backlog.draining() {
		r.backlog.waited(now, c)
		return
	}
	near := c.Put > 0 && 2*(c.Got-r.last.Got) >= c.Put-r.last.Put && c.Depth <= nearDepth
	r.last = c
	switch {
	case caughtUp:
		r.run = minRun
	case near: // the next message waits too, until the queue is empty
		r.passed, r.run = minRun, minRun
	default:
		r.run = min(2*r.run, maxRun)
	}
}
