package distpub

import (
	"iter"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// interestTable says who subscribes to what. It is safe for concurrent use.
type interestTable struct {
	mu       invariants.Ranked[invariants.Leaf]
	counts   proxysub.Interest
	passedOn map[pubsub.Pattern]bool // new interest that is not an application's, until it has been fanned out
	asking   map[pubsub.Pattern]bool // the probes that a root answers
}

func newInterestTable() interestTable {
	return interestTable{passedOn: map[pubsub.Pattern]bool{}, asking: map[pubsub.Pattern]bool{}}
}

func (t *interestTable) add(s qmgr.Subscription) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Add(s.Peer, s.Pattern)
	if hierarchy.AnswerTo(s.Pattern.Topic) != "" {
		t.asking[s.Pattern] = true
	}
}

// remove reports whether the subscription was its source's last with that pattern.
func (t *interestTable) remove(s qmgr.Subscription) (last bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	last = t.counts.Remove(s.Peer, s.Pattern)
	if !t.counts.Has(s.Pattern) {
		delete(t.passedOn, s.Pattern)
		delete(t.asking, s.Pattern)
	}
	return last
}

func (t *interestTable) addReplacement(p pubsub.Pattern) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.passedOn[p] = true
}

// replacements is proxysub.Needs.Replacements.
func (t *interestTable) replacements() []pubsub.Pattern {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.passedOn))
}

func (t *interestTable) forgetReplacements() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.passedOn = map[pubsub.Pattern]bool{}
}

// collect adds to a set those candidates that proxysub.Interest.Needs at a peer. nil stands for all patterns.
func (t *interestTable) collect(set map[pubsub.Pattern]bool, to pubsub.Peer, candidates iter.Seq[pubsub.Pattern], except string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if candidates == nil {
		candidates = t.counts.Patterns()
	}
	for p := range candidates {
		if t.counts.Needs(to, p, except) {
			set[p] = true
		}
	}
}

func (t *interestTable) proxyOwners() []pubsub.Peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts.Peers()
}

func (t *interestTable) proxiesOf(peer pubsub.Peer) []pubsub.Pattern {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(t.counts.Of(peer))
}

// subscribes reports whether a probe has arrived from a parent.
func (t *interestTable) subscribes(parent, probe string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Contains(t.counts.Sources(probePattern(probe)), pubsub.Peer{QMgr: parent})
}

// askingProbes lists the probes from this hierarchy that its root answers.
func (t *interestTable) askingProbes() []pubsub.Pattern {
	t.mu.Lock()
	defer t.mu.Unlock()
	fromCluster := func(p pubsub.Pattern) bool { return !t.counts.Needs(unknownMembers, p, "") }
	return slices.DeleteFunc(slices.Collect(maps.Keys(t.asking)), fromCluster)
}
