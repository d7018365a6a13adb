// Package recovery decides whom a restored or re-created queue manager awaits, and how long it holds publications. It does no I/O.
//
// Such a queue manager sends spare copies to the recorded neighbors that have not told it their subscriptions. It holds publications
// only while it may have forgotten a neighbor, or has no room for a persistent copy (rule 3 of docs/internals/distributed-pubsub.md).
//
// The stored part of the state changes in three moves: AfterRestore, Hold or Step proposes a proxysub.Recovery, the caller stores it,
// and Enter adopts it.
package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// MaxHold is the longest that a publication waits for a neighbor to report.
const MaxHold = 5 * time.Minute

// State is the progress of a recovery. Its methods return changed copies, so it can be shared.
type State struct {
	proxysub.Recovery
	Original proxysub.Incarnation // with which the queue manager was created

	Awaited []pubsub.Peer // one without a name stands for the unknown members of its cluster
	Holders []pubsub.Peer // those of them for which publications are held
	// DrainBy is set when the hold ends. New publications follow the held ones through the queue until it is empty, or until then.
	DrainBy time.Time
	Expired bool // the hold was ended by MaxHold or RESET QMGR, and a neighbor may still be unknown

	heard     bool               // a neighbor's message has arrived during the hold
	inquiries map[string]inquiry // by partner, during the hold
}

// Facts is what the queue manager knows of its surroundings at one time.
type Facts struct {
	Now       time.Time
	Deadline  time.Time // when all waiting ends; zero unless that time is running
	Queued    bool      // publications are held, or are still leaving
	Hierarchy hierarchy.State
	Parent    string // the attribute PARENT
	Links     map[pubsub.Peer]Link

	// These are needed only during the hold.
	Partners   []Partner
	Clusters   []Cluster // those to which it belongs
	ParentDown bool      // the recorded parent cannot be reached; needed only if Parent names another
}

// Link is what is known of a peer with which proxy subscriptions are exchanged.
type Link struct {
	Reported bool            // its complete snapshot has arrived
	Since    hierarchy.Epoch // of the relation to a serving parent or a child
	Off      bool            // it is a cluster member that takes no part in publish/subscribe
	Members  int             // how many others a cluster member knows
}

// Partner is a queue manager to which there is a route by name, and which may therefore be a forgotten neighbor.
type Partner struct {
	Name     string
	Unserved bool // that route is a transmission queue without a channel
}

// Cluster is the state of the directory for one cluster. directory.Directory explains the flags.
type Cluster struct {
	Name                                 string
	Compared, AwaitsRepository, Complete bool
	Members                              int
	HostsTopics                          bool // this queue manager is one of its topic hosts
}

func (f Facts) linked(peer pubsub.Peer) bool {
	_, ok := f.Links[peer]
	return ok
}

// Unknown returns the peers to whose queue managers there is no link, in the hierarchy or in a cluster.
func (f Facts) Unknown(peers []pubsub.Peer) []pubsub.Peer {
	linked := map[string]bool{}
	for peer := range f.Links {
		linked[peer.QMgr] = true
	}
	return slices.DeleteFunc(slices.Clone(peers), func(p pubsub.Peer) bool { return linked[p.QMgr] })
}

func (s State) wasRestored() bool { return s.Self != s.Original }

// HoldsForAll reports whether the data was restored with the hold on, so that every neighbor and partner must answer.
func (s State) HoldsForAll() bool { return s.wasRestored() && !s.Moved }

// KnowsAllFor reports whether all the subscriptions are known that are passed on to a peer. Otherwise it must remove none.
func (s State) KnowsAllFor(peer pubsub.Peer) bool {
	return !slices.ContainsFunc(s.Awaited, func(source pubsub.Peer) bool { return proxysub.Passes(source, peer) })
}

// Awaits reports whether a queue manager, or the unknown members of a cluster, are awaited.
func (s State) Awaits(name string) bool {
	return slices.ContainsFunc(s.Awaited, func(p pubsub.Peer) bool { return cmp.Or(p.QMgr, p.Cluster) == name })
}

// IsDismissed reports whether RESET QMGR has ended the hold for a peer. If that has a link, it still gets spare copies until it reports.
func (s State) IsDismissed(p pubsub.Peer) bool {
	return slices.Contains(s.Dismissed, cmp.Or(p.QMgr, p.Cluster))
}

// WaitsForRoom reports whether a peer's transmission queue can resume the hold. With the hold on, RESET QMGR ends that too. With
// the hold off it is meant for a guess, which may have the name of a cluster member.
func (s State) WaitsForRoom(peer pubsub.Peer) bool {
	dismissed := s.IsDismissed(peer) && s.HoldsForAll()
	return s.Resumable && slices.Contains(s.Awaited, peer) && !dismissed
}
