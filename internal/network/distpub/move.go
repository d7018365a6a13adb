package distpub

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// movePoll is how often a waiting move looks at the channel to the old parent.
const movePoll = 250 * time.Millisecond

// move is the progress of this queue manager's move, and its answers to the probes of others. The turn guards it.
type move struct {
	relation hierarchy.Epoch // to the new parent
	accepted time.Time
	probes   map[string]string // by parent
	answers  map[string]bool
}

func probePattern(topic string) pubsub.Pattern { return pubsub.Pattern{Topic: topic} }

// maintainMove sends the probes of a move, and switches when that is due.
func (e *Engine) maintainMove(ctx context.Context) error {
	m, state, now := &e.move, e.relations.state, e.m.Clock().Now()
	next := pubsub.Peer{QMgr: state.Candidate()}
	if next.QMgr == "" || !e.relations.enabled || e.recovery.Holds() {
		m.relation = 0
		e.setProbes(nil)
		return nil
	}
	if m.relation != state.Parent.Since {
		m.relation, m.accepted = state.Parent.Since, now
	}
	due, probes := e.node().Move(state, hierarchy.Progress{Subscribes: e.interest.subscribes, Waited: now.Sub(m.accepted),
		OldDown: e.isDown(state.Old.Name), NewDown: e.isDown(next.QMgr)})
	e.setProbes(probes)
	if due == nil {
		return nil
	}
	e.askForReplay(next, e.newRequest()) // stored first, so that a crash after the switch does not lose it
	return e.step(ctx, *due)
}

func (e *Engine) setProbes(probes map[string]string) {
	if maps.Equal(probes, e.move.probes) {
		return
	}
	for _, topic := range slices.AppendSeq(slices.Collect(maps.Values(probes)), maps.Values(e.move.probes)) {
		e.requestLater(probePattern(topic))
	}
	e.move.probes = probes
}

// isDown reports whether a parent cannot be reached, or has stopped answering.
func (e *Engine) isDown(parent string) bool {
	status := e.statuses.of(pubsub.Peer{QMgr: parent})
	silent := !status.silentSince.IsZero() && e.m.Clock().Now().Sub(status.silentSince) >= hierarchy.MaxSilence
	if status.unreachable == mqi.MQRC_UNKNOWN_REMOTE_Q_MGR || silent {
		return true
	}
	return e.SenderDown(e.transmissionQueueTo(parent))
}

func (e *Engine) transmissionQueueTo(manager string) string {
	route := e.m.TraceName(manager, controlQueue)
	if route.Last != nil && !objdef.Blank(route.Last.Get("XMITQ")) {
		return strings.TrimSpace(route.Last.Get("XMITQ"))
	}
	return route.QMgrName
}

// moveTimer fires while a move waits for its probes.
func (e *Engine) moveTimer() <-chan time.Time {
	e.turn.Lock()
	defer e.turn.Unlock()
	if e.move.relation == 0 {
		return nil
	}
	if e.m.Clock().Now().Sub(e.move.accepted) > hierarchy.MaxMove { // only the new parent is missing
		return e.m.Clock().After(hierarchy.MaxSilence)
	}
	return e.m.Clock().After(movePoll)
}

// passesProbe reports whether a probe goes on to a peer. It must not overtake the subscriptions that a recovery still awaits.
func (v *view) passesProbe(to pubsub.Peer, probe string) bool {
	return v.recovery.PassesProbesTo(to) && (to.Cluster == "" || hierarchy.AnswerTo(probe) != "" && !v.State.Serving().Active)
}

// noteConfirmedProbes is called when a peer has confirmed all updates.
func (e *Engine) noteConfirmedProbes(l *link) {
	l.probed = slices.DeleteFunc(e.interest.askingProbes(), func(p pubsub.Pattern) bool { return !l.Told(p) })
}

// answerProbes makes a root answer each probe that all its peers in clusters have confirmed.
func (e *Engine) answerProbes() {
	answers := map[string]bool{}
	for _, probe := range e.interest.askingProbes() {
		lacks := func(p pubsub.Peer) bool {
			return p.Cluster != "" && !e.clusters.members[p].off && !slices.Contains(e.links[p].probed, probe)
		}
		if !e.relations.state.Serving().Active && !slices.ContainsFunc(e.Peers(), lacks) {
			answers[hierarchy.AnswerTo(probe.Topic)] = true
		}
	}
	for topic := range answers {
		if !e.move.answers[topic] {
			e.Subscribed(qmgr.Subscription{Pattern: probePattern(topic), Peer: unknownMembers}, nil)
		}
	}
	for topic := range e.move.answers {
		if !answers[topic] {
			e.Unsubscribed(qmgr.Subscription{Pattern: probePattern(topic), Peer: unknownMembers})
		}
	}
	e.move.answers = answers
}
