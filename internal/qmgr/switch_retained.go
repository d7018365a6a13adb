package qmgr

import (
	"cmp"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/owed"
)

// A switch sends no retained publication itself. It stores a record from which package owed finds, after the pause, those that a
// destination's old subscriptions did not match. If the old ones were behind, the new ones catch up in their place.

// succession describes the subscriptions that a switch has removed. It is kept until the next switch, for the retained publications
// that were put before the switch and are committed after it.
type succession struct {
	subs        *Subscriptions
	record      *owed.Record
	after, upTo uint64 // the range of subState.born among the new subscriptions
}

// predecessor is a subscription that is about to leave.
type predecessor struct {
	*owed.Predecessor
	state *subState
}

func (subs *Subscriptions) recipientOf(s *pubsub.Sub) owed.Recipient {
	cfg := cfgOf(s)
	return owed.Recipient{Queue: cfg.dest, QMgr: cmp.Or(cfg.destQMgr, subs.m.opt.Name), Correl: cfg.correl, Generated: hasGeneratedCorrel(s)}
}

func hasGeneratedCorrel(s *pubsub.Sub) bool { return cfgOf(s).correl == s.ID }

// describeSuccession builds the record of a switch. It must be called before the topic objects change. A managed queue that the switch
// creates has no name yet, which changes nothing, because no predecessor had it.
func (subs *Subscriptions) describeSuccession(leaving []*Replacement, entries []*pubsub.Sub) (*succession, []predecessor) {
	record := owed.NewRecord(subs.serial.Add(1), subs.tree.TopicsWith(pubsub.WILDCARD, "BLOCK"))
	var list []predecessor
	for _, r := range leaving {
		s := r.Object.sub.Load()
		if s == nil || !getsRetained(s) {
			continue
		}
		state, to := s.Owner.(*subState), subs.recipientOf(s)
		if to.Generated = to.Generated && r.Def == nil; to.Generated { // otherwise its successor keeps the DESTCORL
			clear(to.Correl[:])
		}
		old := &owed.Predecessor{To: to, Topic: s.Topic, Scheme: s.Scheme, Selector: s.Selector, LocalOnly: s.Scope == "QMGR", Born: state.born}
		record.AddPredecessor(old, s.Filter(), state.debt.Load())
		list = append(list, predecessor{old, state})
	}
	for _, s := range entries {
		if getsRetained(s) {
			record.AddSuccessor(s, subs.recipientOf(s))
		}
	}
	record.Describe()
	return &succession{subs: subs, record: record}, list
}

// findBehind marks the predecessors that may lack a retained value. It needs the pause, so that none falls behind afterwards.
func (subs *Subscriptions) findBehind(list []predecessor) owed.FirstMissed {
	missed := owed.FirstMissed{}
	for _, old := range list {
		if b := old.state.behind.Load(); b != nil {
			first, _ := b.First()
			old.Behind = true
			missed.Add(old.Predecessor, max(1, min(first, subs.retain.Last()+1)))
		}
	}
	return missed
}

// passOnMissed puts a new subscription behind if one of its predecessors was.
func (subs *Subscriptions) passOnMissed(missed owed.FirstMissed, s *pubsub.Sub) {
	if len(missed) == 0 || !getsRetained(s) {
		return
	}
	if first, found := missed.Of(subs.recipientOf(s)); found {
		subs.catchUp.PutBehindFrom(s, first)
	}
}

// takenBy reports whether a predecessor's scope and selector accept the publication.
func (p *publication) takenBy(old *owed.Predecessor) bool {
	fromPeer := p.arrival != nil || p.head.Deliver&retain.FromPeer != 0
	return !(old.LocalOnly && fromPeer) && p.selected(old.Selector)
}

// inherited reports whether a subscription needs no late copy of a retained publication that is being committed, because a switch has
// created it in place of one that got a copy at the put.
func (subs *Subscriptions) inherited(s *pubsub.Sub, p *publication, c *retain.Change) bool {
	last, born := subs.lastSwitch.Load(), s.Owner.(*subState).born
	if last == nil || born <= last.after || born > last.upTo {
		return false
	}
	to := subs.recipientOf(s)
	gotCopy := last.record.AnyMatched(to, p.topic, func(old *owed.Predecessor) bool {
		return old.Born <= c.Seen && !old.Behind && p.takenBy(old) // otherwise its copy was not made, or may have been refused
	})
	return gotCopy && !last.mayHaveSentCurrent(s, to, p.topic)
}

// mayHaveSentCurrent reports whether the switch has owed a subscription the value that a topic still has. That copy would be after the
// predecessor's uncommitted one on the queue, and pass for the newer.
func (last *succession) mayHaveSentCurrent(s *pubsub.Sub, to owed.Recipient, topic string) bool {
	at, found := last.subs.tree.Retained(topic)
	if !found {
		return false
	}
	var value retain.Message
	err := last.subs.retain.ReadCurrent(&at, &value)
	if err != nil || !value.Found {
		return err != nil
	}
	p := last.subs.retainedValue(at, &value)
	return p.selected(s.Selector) && !last.record.Had(to, at, p.takenBy)
}
