// Package owed delivers the retained publications that the subscriptions of a switch are owed, after the pause of all puts.
//
// A switch stores a Record of the subscriptions that it removes and creates. Its size depends only on their number. From it follows, also
// after a restart, which retained publications each destination has not had. The Ledger sends those page by page, as the queues have space.
// docs/internals/retained.md has the timeline.
package owed

import (
	"iter"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
)

// maxChain bounds how many earlier switches a Record consults. Beyond it, a destination can get a value again.
const maxChain = 16

// Recipient identifies who gets the copies of a subscription.
type Recipient struct {
	Queue, QMgr string
	Correl      mqi.ID
	// Generated says that the queue manager has chosen the DESTCORL. That of a Predecessor then ends with it, and Correl is zero.
	Generated bool
}

// keys returns the recipients of the predecessors that a new subscription with this recipient succeeds.
func (to Recipient) keys() []Recipient {
	keys := []Recipient{{Queue: to.Queue, QMgr: to.QMgr, Correl: to.Correl}, {Queue: to.Queue, QMgr: to.QMgr, Generated: true}}
	if !to.Generated {
		return keys[:1]
	}
	return keys
}

// Predecessor is a subscription that a switch has removed.
type Predecessor struct {
	To        Recipient
	Topic     string
	Scheme    pubsub.Scheme
	Selector  *selector.Selector // nil selects everything
	LocalOnly bool               // SUBSCOPE(QMGR)

	// These two are not stored.
	Born   uint64 // its place in the order of creation
	Behind bool   // it may have lacked a retained value; see package catchup

	filter *pubsub.Filter
	// If it was still owed values itself, these name the switch that created it, and its recipient at that time.
	earlierID uint64
	earlierTo Recipient
	earlier   *Record // nil if that record is gone
}

// Record describes one switch.
type Record struct {
	id           uint64
	upTo         uint64 // the number of the last retained publication before the switch
	youngest     uint64 // the place of its last subscription in the order of creation
	restoredUpTo uint64 // the last number at the start, if the record comes from the store
	chain        int    // the longest path through Predecessor.earlier

	blocks       map[string]bool // the topics that had WILDCARD(BLOCK)
	predecessors []*Predecessor
	byLead       map[lead][]*Predecessor

	debts   []*Debt // one for each subscription that it creates, in the order of the stored form
	encoded []byte  // from Describe until Store
}

// lead is a recipient, and the levels with which the topics of a filter begin.
type lead struct {
	to    Recipient
	topic string
	found bool
}

// NewRecord begins the record of a switch. id must differ from that of every other one.
func NewRecord(id uint64, blocks []string) *Record {
	r := &Record{id: id, blocks: map[string]bool{}, byLead: map[lead][]*Predecessor{}}
	for _, topic := range blocks {
		r.blocks[topic] = true
	}
	return r
}

// AddPredecessor describes a subscription that the switch removes. debt is nil unless an earlier switch still owes it values.
func (r *Record) AddPredecessor(old *Predecessor, filter *pubsub.Filter, debt *Debt) {
	if debt != nil {
		if debt.record.chain >= maxChain {
			return
		}
		old.earlierID, old.earlierTo, old.earlier = debt.record.id, debt.to, debt.record
		r.chain = max(r.chain, debt.record.chain+1)
	}
	old.filter = filter
	topic, found := filter.Lead()
	key := lead{old.To, topic, found}
	r.predecessors, r.byLead[key] = append(r.predecessors, old), append(r.byLead[key], old)
}

// above yields the predecessors of a recipient whose filters begin with some of a topic's levels, unless WILDCARD(BLOCK) was in between.
func (r *Record) above(to Recipient, topic string, found bool) iter.Seq[*Predecessor] {
	return func(yield func(*Predecessor) bool) {
		for {
			for _, key := range to.keys() {
				for _, old := range r.byLead[lead{key, topic, found}] {
					if !yield(old) {
						return
					}
				}
			}
			if !found || r.blocks[topic] {
				return
			}
			end := strings.LastIndexByte(topic, '/')
			topic, found = topic[:max(end, 0)], end >= 0
		}
	}
}

// AnyMatched reports whether a predecessor of a recipient has matched a topic and passes a test.
func (r *Record) AnyMatched(to Recipient, topic string, test func(*Predecessor) bool) bool {
	for old := range r.above(to, topic, topic != "") {
		if old.filter.Match(topic) && test(old) {
			return true
		}
	}
	return false
}

// precedes reports whether a retained publication may be older than the switch. A restart gives nonpersistent ones new numbers.
func (r *Record) precedes(ref pubsub.RetainedRef) bool {
	number := retain.Number(ref)
	return number <= r.upTo || !retain.Persistent(ref) && number <= r.restoredUpTo
}

// Had reports whether a recipient has had a retained publication through a predecessor. takes applies the selector and the scope.
func (r *Record) Had(to Recipient, at pubsub.RetainedAt, takes func(*Predecessor) bool) bool {
	var asked []earlierDebt // many predecessors can have the same one
	return r.AnyMatched(to, at.Topic, func(old *Predecessor) bool {
		debt := earlierDebt{old.earlier, old.earlierTo}
		switch {
		case !takes(old):
			return false
		case old.earlierID == 0:
			return true
		case old.earlier == nil, slices.Contains(asked, debt):
			return false
		}
		asked = append(asked, debt)
		return !old.earlier.precedes(at.Ref) || old.earlier.Had(old.earlierTo, at, takes)
	})
}

type earlierDebt struct {
	record *Record
	to     Recipient
}

// takesAllOf reports whether the predecessor's selector and scope are known to exclude nothing that those of a subscription accept.
func (old *Predecessor) takesAllOf(s *pubsub.Sub) bool {
	sameSelector := old.Selector == nil || s.Selector != nil && s.Selector.String() == old.Selector.String()
	return sameSelector && (!old.LocalOnly || s.Scope == "QMGR")
}

// covers reports whether one predecessor is known to have had everything that a new subscription matches.
func (r *Record) covers(to Recipient, s *pubsub.Sub) bool {
	const maxTried = 16                         // it only saves work
	if s.Filter().Wild() && len(r.blocks) > 0 { // the switch may have removed one
		return false
	}
	topic, found := s.Filter().Lead()
	tried := 0
	for old := range r.above(to, topic, found) {
		if old.earlierID == 0 && old.takesAllOf(s) && old.filter.Covers(s.Filter()) {
			return true
		}
		if tried++; tried == maxTried {
			break
		}
	}
	return false
}

// FirstMissed has, by their recipients, the lowest number of a retained publication that predecessors may have missed.
type FirstMissed map[Recipient]uint64

// Add records the number of one predecessor.
func (f FirstMissed) Add(old *Predecessor, number uint64) {
	if first, found := f[old.To]; !found || number < first {
		f[old.To] = number
	}
}

// Of returns the number for a new subscription.
func (f FirstMissed) Of(to Recipient) (first uint64, found bool) {
	for _, key := range to.keys() {
		if number, missed := f[key]; missed && (!found || number < first) {
			first, found = number, true
		}
	}
	return first, found
}
