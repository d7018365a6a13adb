// Package proxysub holds what hierarchies and clustered topics share: the table of who is interested in which topics,
// and the messages on the SYSTEM.INTER.QMGR queues (docs/format/distributed-pubsub.md). It does no I/O.
package proxysub

import (
	"iter"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Local is the source of the interest of this queue manager's own subscriptions.
var Local pubsub.Peer

// Interest counts subscriptions by source and pattern. The zero value is empty. It is not safe for concurrent use.
type Interest struct {
	counts  map[pubsub.Peer]map[pubsub.Pattern]int
	sources map[pubsub.Pattern][]pubsub.Peer
}

// Add counts a subscription.
func (t *Interest) Add(source pubsub.Peer, p pubsub.Pattern) {
	if t.counts == nil {
		t.counts, t.sources = map[pubsub.Peer]map[pubsub.Pattern]int{}, map[pubsub.Pattern][]pubsub.Peer{}
	}
	if t.counts[source] == nil {
		t.counts[source] = map[pubsub.Pattern]int{}
	}
	if t.counts[source][p]++; t.counts[source][p] == 1 {
		t.sources[p] = append(t.sources[p], source)
	}
}

// Remove undoes an Add and reports whether the source has lost its interest in the pattern.
func (t *Interest) Remove(source pubsub.Peer, p pubsub.Pattern) bool {
	counts := t.counts[source]
	if counts[p] > 1 {
		counts[p]--
		return false
	}
	if delete(counts, p); len(counts) == 0 {
		delete(t.counts, source)
	}
	if left := slices.DeleteFunc(t.sources[p], func(s pubsub.Peer) bool { return s == source }); len(left) > 0 {
		t.sources[p] = left
	} else {
		delete(t.sources, p)
	}
	return true
}

// Passes reports whether the interest of a source is passed on to a peer. It never returns to where it came from, and
// never goes from one cluster member to another.
func Passes(source, to pubsub.Peer) bool {
	return source.QMgr != to.QMgr && (source.Cluster == "" || to.Cluster == "")
}

// Needs reports whether a peer should hold a proxy subscription for the pattern. The interest of the neighbor named except
// does not count.
func (t *Interest) Needs(to pubsub.Peer, p pubsub.Pattern, except string) bool {
	return slices.ContainsFunc(t.sources[p], func(source pubsub.Peer) bool {
		return Passes(source, to) && (except == "" || source != pubsub.Peer{QMgr: except})
	})
}

// Sources lists who is interested in a pattern. The list is valid until the next change.
func (t *Interest) Sources(p pubsub.Pattern) []pubsub.Peer { return t.sources[p] }

// Has reports whether any source is interested in a pattern.
func (t *Interest) Has(p pubsub.Pattern) bool { return len(t.sources[p]) > 0 }

// Patterns lists the patterns of all sources.
func (t *Interest) Patterns() iter.Seq[pubsub.Pattern] { return maps.Keys(t.sources) }

// Of lists the patterns of one source.
func (t *Interest) Of(source pubsub.Peer) iter.Seq[pubsub.Pattern] {
	return maps.Keys(t.counts[source])
}

// Peers lists the other queue managers that have proxy subscriptions here.
func (t *Interest) Peers() []pubsub.Peer {
	return slices.DeleteFunc(slices.Collect(maps.Keys(t.counts)), func(p pubsub.Peer) bool { return p.QMgr == "" })
}
