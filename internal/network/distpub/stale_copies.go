package distpub

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/network/distpub/freshness"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// The copy of another queue manager's retained publication is kept current only while a proxy subscription asks for its topic. A new
// subscription therefore waits for the replay that its own proxy subscription causes, and so does a hub's replay for a new proxy
// subscription. Nothing here takes the turn, which can be held for long.

const (
	// maxStale limits the copies that one wait follows, which are about as many as a replay can confirm within freshness.MaxWait.
	// maxOthers limits the retained publications that it reads and need not follow.
	maxStale, maxOthers = 10_000, 1000
	// linkCheckInterval is how long the state of a link is relied on, and the longest pause of a wait.
	linkCheckInterval = 50 * time.Millisecond
)

// staleCopy is a retained publication from another queue manager.
type staleCopy struct {
	topic, origin string
	patterns      []pubsub.Pattern // of the proxy subscriptions that could keep it current
	sources       []pubsub.Peer    // one of them leads to the origin
}

// replayWait is one wait for replays. It belongs to one goroutine.
type replayWait struct {
	e     *Engine
	began time.Time
	stale []staleCopy

	filters     []*pubsub.Filter // of the new subscriptions that can get a replay
	unchecked   bool             // they match more publications than are read
	lastRemoval time.Time        // of a copy that they match

	down        map[pubsub.Peer]bool
	downChecked time.Time
}

// StaleCopies implements qmgr.Distributor.
func (e *Engine) StaleCopies(p pubsub.Pattern) (await func(context.Context)) {
	w := e.newReplayWait(proxysub.Local, []pubsub.Pattern{p})
	if w.over() {
		return nil
	}
	return func(ctx context.Context) {
		for clock.Sleep(ctx, e.m.Clock(), w.pause()) && !w.over() {
		}
	}
}

// pause grows with the wait, so that a quick replay is noticed quickly.
func (w *replayWait) pause() time.Duration {
	waited := w.e.m.Clock().Now().Sub(w.began)
	if waited >= freshness.MaxWait {
		return linkCheckInterval
	}
	return min(max(waited/8, time.Millisecond), linkCheckInterval, freshness.MaxWait-waited)
}

// newReplayWait lists the copies that match the new subscriptions of an application or a peer.
func (e *Engine) newReplayWait(subscriber pubsub.Peer, patterns []pubsub.Pattern) *replayWait {
	w, v, checked := &replayWait{e: e, began: e.m.Clock().Now()}, e.view.Load(), 0
	if e.m.Topics().RetainedCount() == 0 {
		return w
	}
	for _, p := range patterns {
		asked := func(to pubsub.Peer) bool {
			return v.Linked[to] && proxysub.Passes(subscriber, to) && e.inScope(v, to, p)
		}
		isNew := func(to pubsub.Peer) bool { return asked(to) && w.status(v, to, p, "") != freshness.Established }
		filter, err := pubsub.ParseFilter(p.Topic, p.Scheme)
		if err != nil || !slices.ContainsFunc(v.Peers, isNew) {
			continue
		}
		w.filters = append(w.filters, filter)
		for at := range e.m.Topics().AllRetained(filter) {
			checked++
			if len(w.stale) == maxStale || checked-len(w.stale) > maxOthers {
				w.unchecked = true
				break
			}
			held, _, _ := e.m.Subscriptions().Retained().Held(at.Topic) // its delivery reports an unreadable one
			if held == nil || held.Origin == v.Self {
				continue
			}
			sources := slices.DeleteFunc(e.sourcesOf(v, at.Topic, held.Origin), func(from pubsub.Peer) bool { return !asked(from) })
			if len(sources) > 0 {
				w.stale = append(w.stale, staleCopy{at.Topic, held.Origin, e.patternsMatching(at.Topic, p), sources})
			}
		}
	}
	return w
}

// sourcesOf lists the peers through which an origin's publications on a topic may arrive, if they need a proxy subscription.
func (e *Engine) sourcesOf(v *view, topic, origin string) []pubsub.Peer {
	t, viaHost := v.Topics.Find(topic)
	hostedHere := t != nil && t.TopicHost && !viaHost // members send it everything
	carries := func(p pubsub.Peer) bool {
		return v.Linked[p] && (p.Cluster == "" || t != nil && t.Cluster == p.Cluster && (!t.TopicHost || slices.Contains(t.Hosts, p.QMgr)))
	}
	source, known := e.freshness.Direction(origin)
	if neighbor := (pubsub.Peer{QMgr: origin}); v.Linked[neighbor] {
		source, known = neighbor, true
	} else if t != nil && carries(pubsub.Peer{QMgr: origin, Cluster: t.Cluster}) {
		source, known = pubsub.Peer{QMgr: origin, Cluster: t.Cluster}, true
	}
	switch {
	case hostedHere && (!known || source.Cluster != ""), known && !carries(source):
		return nil
	case known:
		return []pubsub.Peer{source}
	}
	return slices.DeleteFunc(slices.Clone(v.Peers), func(p pubsub.Peer) bool { return !carries(p) })
}

// patternsMatching returns a new pattern, those of the topic's subscriptions, and the branches that PROXYSUB(FORCE) could ask for.
func (e *Engine) patternsMatching(topic string, added pubsub.Pattern) []pubsub.Pattern {
	patterns := []pubsub.Pattern{added, pubsub.Branch("")}
	for branch := topic; branch != ""; branch = branch[:max(0, strings.LastIndexByte(branch, '/'))] {
		patterns = append(patterns, pubsub.Branch(branch))
	}
	for _, s := range e.m.Topics().Match(nil, topic) {
		if p := qmgr.PatternOf(s); !slices.Contains(patterns, p) {
			patterns = append(patterns, p)
		}
	}
	return patterns
}

// over reports whether no replay is awaited any longer.
func (w *replayWait) over() bool {
	v := w.e.view.Load()
	for len(w.stale) > 0 && !w.awaits(v, w.stale[0]) {
		w.stale = w.stale[1:]
	}
	if len(w.stale) > 0 && w.e.m.Clock().Now().Sub(w.began).Abs() < freshness.MaxWait {
		return false
	}
	if w.removesOldCopies() {
		return false
	}
	for _, c := range w.stale {
		if w.awaits(v, c) {
			w.e.freshness.Unanswered(c.origin)
		}
	}
	return true
}

// removesOldCopies reports whether a replay that is too large to be awaited by topic is still removing matching copies.
func (w *replayWait) removesOldCopies() bool {
	now := w.e.m.Clock().Now()
	waited := now.Sub(w.began).Abs()
	if !w.unchecked && waited < freshness.MaxWait/2 || waited >= freshness.MaxWaitForRemovals {
		return false
	}
	last := w.e.freshness.LastRemoval()
	if slices.ContainsFunc(w.filters, func(f *pubsub.Filter) bool { return f.Match(last.Topic) }) {
		w.lastRemoval = last.At
	}
	return now.Sub(w.lastRemoval).Abs() < freshness.MaxWait
}

// awaits reports whether no source has confirmed a copy, and one still can.
func (w *replayWait) awaits(v *view, c staleCopy) (awaited bool) {
	for _, source := range c.sources {
		best := freshness.Awaited
		for _, p := range c.patterns {
			best = max(best, w.status(v, source, p, c.topic))
		}
		if best == freshness.Confirmed {
			return false
		}
		awaited = awaited || best == freshness.Awaited && v.Linked[source] && !w.isDown(source)
	}
	return awaited
}

func (w *replayWait) status(v *view, peer pubsub.Peer, p pubsub.Pattern, topic string) freshness.Status {
	if l := v.links[peer]; l == nil || !l.Told(p) {
		return freshness.Awaited
	}
	return w.e.freshness.Status(peer, p, topic, w.e.m.Clock().Now())
}

func (w *replayWait) isDown(peer pubsub.Peer) bool {
	now := w.e.m.Clock().Now()
	if now.Sub(w.downChecked).Abs() >= linkCheckInterval {
		w.down, w.downChecked = map[pubsub.Peer]bool{}, now
	}
	if _, checked := w.down[peer]; !checked {
		w.down[peer] = w.e.cannotReplay(peer, now)
	}
	return w.down[peer]
}

// cannotReplay reports whether the link to a peer is known to be down, or has not come up since the start.
func (e *Engine) cannotReplay(peer pubsub.Peer, now time.Time) bool {
	status := e.statuses.of(peer)
	if status.unreachable != 0 || !status.silentSince.IsZero() && now.Sub(status.silentSince) >= freshness.MaxWait || e.holding() {
		return true
	}
	running, down := e.SenderState(e.transmissionQueueTo(peer.QMgr), peer.QMgr)
	x := e.exchanges.find(peer)
	return !running && (down || x == nil || !x.inContact.Load())
}
