package distpub

import (
	"errors"
	"slices"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// The copies that a publication gets only during a recovery.

// Spare copies use at most one of so many parts of a transmission queue.
const (
	persistentShare    = 2
	nonpersistentShare = 10
)

// heldCopy returns the copy with which a local publication waits on this queue manager's own publication queue.
func (e *Engine) heldCopy(topic string, interested []pubsub.Peer) []pubsub.Forward {
	m := proxysub.Message{From: e.m.Name(), Publication: &proxysub.Publication{Held: true}}
	instead := func() []pubsub.Forward {
		e.log.logf(zerolog.WarnLevel, msgRecoveryOverdue, qmgr.PublicationQueue, "a publication on %.200q cannot be held, because %s does "+
			"not accept it. It is sent to the known neighbors, and forgotten ones miss it", topic, qmgr.PublicationQueue)
		return routing{e: e, persistent: true, unheld: true}.route(topic, interested)
	}
	return []pubsub.Forward{{Peer: pubsub.Peer{QMgr: e.m.Name()}, Kind: pubsub.Offered, Header: m.Encode(), Instead: instead}}
}

// toAwaited adds copies for the neighbors whose subscriptions are unknown. They must not fail a publisher or a known
// subscriber, so they are required only for a received persistent publication that has no other destination.
func (r *routing) toAwaited(topic string) {
	e, dry, known := r.e, r.dry, len(r.copies)
	awaited := slices.DeleteFunc(slices.Clone(r.v.recovery.awaited), func(p pubsub.Peer) bool { return !r.v.linked[p] })
	if t, viaHost := r.v.topics.Find(topic); t != nil && !viaHost && (r.in.Relay || r.from.Cluster == "") {
		r.toInterested(t.Cluster, awaited)
	}
	r.throughHierarchy(awaited)
	hasOther := slices.ContainsFunc(r.copies[:known], isDestination)
	if r.persistent && r.from != proxysub.Local && !hasOther && !r.in.Spare && !e.hasLocalSubscriber(topic) {
		return
	}
	for i := known; i < len(r.copies); i++ {
		name := r.copies[i].QMgr
		r.copies[i].Kind, r.copies[i].Share = pubsub.Offered, r.shareOf(r.copies[i].Peer)
		r.copies[i].Instead = func() []pubsub.Forward {
			if !dry {
				e.log.logf(zerolog.WarnLevel, msgRecoveryOverdue, name, "%s has not reported its subscriptions, and its transmission queue "+
					"has no room for spare copies. It misses the publications for which it has no proxy subscription here", name)
			}
			return nil
		}
	}
}

// shareOf returns the pubsub.Forward.Share of a spare copy.
func (r *routing) shareOf(peer pubsub.Peer) int {
	switch {
	case !r.persistent:
		return nonpersistentShare
	case !r.unheld && r.e.waitsForRoom(&r.v.recovery, peer):
		return 1 // checkRoom has checked the share, and copies put since then must not displace this one
	}
	return persistentShare
}

// isDestination reports whether an entry of a route is neither a spare copy nor only a note that a replay is owed.
func isDestination(f pubsub.Forward) bool {
	return f.Kind == pubsub.Required || f.Kind == pubsub.Offered
}

func (e *Engine) hasLocalSubscriber(topic string) bool {
	return slices.ContainsFunc(e.m.Topics().Match(nil, topic), func(s *pubsub.Sub) bool { return s.Type != pubsub.SubProxy })
}

var errStranded = rejection{errors.New("its subscribers are still unknown after a recovery; retry it once all neighbors are ACTIVE"),
	mqi.MQRC_UNKNOWN_REMOTE_Q_MGR}

// stranded reports whether a persistent publication that was held until the time was up has no destination.
func (r routing) stranded(topic string) bool {
	if !r.e.view.Load().recovery.expired || !r.persistent || r.in.Spare || r.replay {
		return false
	}
	r.dry = true
	return !r.e.hasLocalSubscriber(topic) && !slices.ContainsFunc(r.route(topic, r.e.m.Subscriptions().InterestedPeers(topic)), isDestination)
}
