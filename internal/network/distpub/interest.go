package distpub

import (
	"iter"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Subscribed implements qmgr.Distributor.
func (e *Engine) Subscribed(s qmgr.Subscription, put func(queue string, body []byte) mqi.RC) mqi.RC {
	if isReserved(s) {
		e.log.errorf(msgProxyFailed, "reserved topics", "a subscription to %.200q can have no proxy subscriptions, because that branch "+
			"is reserved for moves in a hierarchy. Use another topic string, or SUBSCOPE(QMGR) on the subscription", s.Pattern.Topic)
		if put == nil { // it exists already
			return 0
		}
		return mqi.MQRC_TOPIC_STRING_ERROR
	}
	e.interest.add(s)
	if s.Peer.QMgr != "" {
		e.counters.proxies.Add(1)
	}
	if !e.propagates(s) {
		return 0
	}
	if put == nil {
		e.interest.addReplacement(s.Pattern)
		e.requestLater(s.Pattern)
		return 0
	}
	rc := put(requestQueue, e.request([]pubsub.Pattern{s.Pattern}))
	if rc != 0 {
		e.log.errorf(msgProxyFailed, requestQueue, "a subscription to %.200q is refused, because its proxy subscription cannot be "+
			"requested on %s: %s. %s", s.Pattern.Topic, requestQueue, describe(rc), objdef.Repair(requestQueue, rc))
	}
	return rc
}

// isReserved reports whether other queue managers would take a local subscription for a probe, which passes every SUBSCOPE.
func isReserved(s qmgr.Subscription) bool {
	return s.Peer == proxysub.Local && hierarchy.IsProbe(s.Pattern.Topic)
}

// Unsubscribed implements qmgr.Distributor.
func (e *Engine) Unsubscribed(s qmgr.Subscription) {
	if isReserved(s) {
		return
	}
	last := e.interest.remove(s)
	if s.Peer.QMgr != "" {
		e.counters.proxies.Add(-1)
	}
	if last && e.propagates(s) {
		e.requestLater(s.Pattern)
	}
}

// propagates reports whether any peer is affected by a subscription.
func (e *Engine) propagates(s qmgr.Subscription) bool {
	v := e.view.Load()
	return slices.ContainsFunc(v.Peers, func(to pubsub.Peer) bool { return proxysub.Passes(s.Peer, to) && e.inScope(v, to, s.Pattern) })
}

func (e *Engine) inScope(v *view, to pubsub.Peer, p pubsub.Pattern) bool {
	if hierarchy.IsProbe(p.Topic) {
		return v.passesProbe(to, p.Topic)
	}
	return (to.Cluster == "" || v.Topics.Concerns(to, p)) && e.m.Topics().Resolve(p.UTF8(), pubsub.SUBSCOPE) != "QMGR"
}

// needed returns those candidates for which a peer should hold a proxy subscription. nil stands for all patterns.
func (e *Engine) needed(to pubsub.Peer, candidates iter.Seq[pubsub.Pattern]) map[pubsub.Pattern]bool {
	needed, v, otherParent := map[pubsub.Pattern]bool{}, e.view.Load(), ""
	if to.Cluster == "" {
		otherParent = v.State.OtherParent(to.QMgr)
		if probe := e.move.probes[to.QMgr]; probe != "" {
			needed[probePattern(probe)] = true
		}
	}
	e.interest.collect(needed, to, candidates, otherParent)
	maps.DeleteFunc(needed, func(p pubsub.Pattern, _ bool) bool {
		branch, forced := e.branches.forcedAbove(p)
		return !e.inScope(v, to, p) || forced && !hierarchy.IsProbe(p.Topic) && e.inScope(v, to, branch)
	})
	return needed
}
