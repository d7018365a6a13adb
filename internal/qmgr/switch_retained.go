package qmgr

import (
	"cmp"
	"math"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// A switch sends a destination only the retained publications that its old subscriptions did not match. If those were behind, the new
// ones catch up in their place.

// predecessors describes the subscriptions that a switch has removed. It is kept until the next switch, for the retained publications
// that were put before the switch and are committed after it.
type predecessors struct {
	subs        *Subscriptions
	tree        *pubsub.Tree // has a *predecessor for each, and the topic objects with WILDCARD(BLOCK) of that time
	after, upTo uint64       // the range of subState.born among the new subscriptions

	unchecked []*predecessor
	behind    map[queueName][]*predecessor
}

type queueName struct{ queue, qmgr string }

type predecessor struct {
	to        queueName
	correl    mqi.ID
	anyCorrel bool // its DESTCORL was generated, and ends with it, so a successor has another
	localOnly bool
	born      uint64

	state       *subState // nil after findBehind
	firstMissed uint64    // 0 unless it was behind
}

func (subs *Subscriptions) queueOf(s *pubsub.Sub) queueName {
	cfg := cfgOf(s)
	return queueName{cfg.dest, cmp.Or(cfg.destQMgr, subs.m.opt.Name)}
}

func hasGeneratedCorrel(s *pubsub.Sub) bool { return cfgOf(s).correl == s.ID }

// predecessorsOf describes the subscriptions that are about to leave. It must be called before the topic objects change.
func (subs *Subscriptions) predecessorsOf(leaving []*Replacement) *predecessors {
	before := &predecessors{subs: subs, tree: pubsub.New(pubsub.Options{Clock: subs.m.opt.Clock}), behind: map[queueName][]*predecessor{}}
	var blocks []pubsub.Topic
	for _, topic := range subs.tree.TopicsWith(pubsub.WILDCARD, "BLOCK") {
		blocks = append(blocks, pubsub.Topic{Name: topic, TopicStr: topic, Attrs: pubsub.Attrs{pubsub.WILDCARD: "BLOCK"}})
	}
	before.tree.ReplaceTopics(nil, blocks)
	for _, r := range leaving {
		s := r.Object.sub.Load()
		if s == nil || !getsRetained(s) {
			continue
		}
		state := s.Owner.(*subState)
		old := &predecessor{to: subs.queueOf(s), correl: cfgOf(s).correl, anyCorrel: r.Def == nil && hasGeneratedCorrel(s),
			localOnly: s.Scope == "QMGR", born: state.born, state: state}
		before.unchecked = append(before.unchecked, old)
		// It cannot fail: the topic string is valid, and this tree has no limits.
		_ = before.tree.Subscribe(&pubsub.Sub{Topic: s.Topic, Scheme: s.Scheme, Selector: s.Selector, Owner: old})
	}
	return before
}

// findBehind records which predecessors may lack a retained value. It needs the pause, so that none falls behind afterwards.
func (before *predecessors) findBehind() {
	for _, old := range before.unchecked {
		if b := old.state.behind.Load(); b != nil {
			first, _ := b.First()
			old.firstMissed = max(1, min(first, before.subs.retain.Last()+1))
			before.behind[old.to] = append(before.behind[old.to], old)
		}
		old.state = nil
	}
	before.unchecked = nil
}

// isSucceededBy reports whether a new subscription has the same recipient.
func (old *predecessor) isSucceededBy(s *pubsub.Sub, to queueName) bool {
	return old.to == to && (old.correl == cfgOf(s).correl || old.anyCorrel && hasGeneratedCorrel(s))
}

// passOnMissed puts a new subscription behind if one of its predecessors was.
func (before *predecessors) passOnMissed(s *pubsub.Sub) {
	subs, first := before.subs, uint64(math.MaxUint64)
	to := subs.queueOf(s)
	for _, old := range before.behind[to] {
		if old.isSucceededBy(s, to) {
			first = min(first, old.firstMissed)
		}
	}
	if first != math.MaxUint64 && getsRetained(s) {
		subs.catchUp.PutBehindFrom(s, first)
	}
}

// inherited reports whether a subscription needs no copy of a retained publication, because a switch has created it in place of one
// that matched. uncommitted is the publication's change if it is still to be committed, and otherwise nil.
func (subs *Subscriptions) inherited(s *pubsub.Sub, p *publication, uncommitted *retain.Change) bool {
	before, born := subs.lastSwitch.Load(), s.Owner.(*subState).born
	if before == nil || born <= before.after || born > before.upTo {
		return false
	}
	to, fromPeer := subs.queueOf(s), p.arrival != nil || p.head.Deliver&retain.FromPeer != 0
	return slices.ContainsFunc(before.tree.Candidates(nil, p.topic, p.selectable), func(match *pubsub.Sub) bool {
		old := match.Owner.(*predecessor)
		if uncommitted != nil && (old.born > uncommitted.Seen || old.firstMissed != 0) { // its copy was not made, or may have been refused
			return false
		}
		return old.isSucceededBy(s, to) && !(old.localOnly && fromPeer) && p.selected(match.Selector)
	})
}
