package recovery

import (
	"cmp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// survey brings Awaited and Holders up to date.
func (s State) survey(f Facts) State {
	s.Awaited = s.FindAwaited(f)
	s.Holders = s.findHolders(f)
	return s
}

// FindAwaited lists the peers whose subscriptions are unknown now. Awaited is its result at the last survey.
func (s State) FindAwaited(f Facts) (awaited []pubsub.Peer) {
	if !s.Recovering {
		return nil
	}
	for peer, l := range f.Links {
		if !l.Reported && !l.Off {
			awaited = append(awaited, peer)
		}
	}
	if s.Holds() {
		awaited = append(awaited, slices.DeleteFunc(s.possiblePeers(f), s.IsDismissed)...)
	}
	slices.SortFunc(awaited, func(a, b pubsub.Peer) int {
		return cmp.Or(cmp.Compare(a.QMgr, b.QMgr), cmp.Compare(a.Cluster, b.Cluster))
	})
	return slices.Compact(awaited)
}

// findHolders leaves out the recorded neighbors, once any one of them has had the chance to show that the record is outdated.
// Both parents of a recorded move remain, because that move may have ended since.
func (s State) findHolders(f Facts) []pubsub.Peer {
	if !s.Holds() {
		return nil
	}
	holders := slices.DeleteFunc(slices.Clone(s.Awaited), s.IsDismissed)
	if s.HoldsForAll() || !s.heard && s.trustsRelations(f) {
		return holders
	}
	return slices.DeleteFunc(holders, func(p pubsub.Peer) bool {
		moving := f.Hierarchy.Moving() && (p.QMgr == f.Hierarchy.Parent.Name || p.QMgr == f.Hierarchy.Old.Name)
		return f.linked(p) && (p.Cluster != "" || f.Links[p].Since <= s.Remembers && !moving)
	})
}

// possiblePeers lists those that may yet get a link.
func (s State) possiblePeers(f Facts) (peers []pubsub.Peer) {
	names := slices.AppendSeq(s.partners(f), s.inquired())
	names = slices.DeleteFunc(names, func(name string) bool { return s.inquiries[name].ended() || f.Hierarchy.IsGone(name) })
	if p := f.Hierarchy.Parent; p.Name == f.Parent && p.Since != 0 { // it has been asked to be the parent, and has not refused
		names = append(names, p.Name)
	}
	for _, name := range names {
		if peer := (pubsub.Peer{QMgr: name}); !f.linked(peer) {
			peers = append(peers, peer)
		}
	}
	for _, c := range f.Clusters {
		if !s.knowsMembers(c, f) {
			peers = append(peers, pubsub.Peer{Cluster: c.Name})
		}
	}
	return peers
}

// knowsMembers reports whether the directory has all members of a cluster. A re-created full repository learns of them one by one,
// so it needs the records of another full repository. If there is none, it relies on the count in a member's snapshot.
func (s State) knowsMembers(c Cluster, f Facts) bool {
	expected, reported := 1, false
	for peer, l := range f.Links {
		if peer.Cluster == c.Name {
			expected, reported = max(expected, l.Members), reported || l.Reported
		}
	}
	informed := c.Compared || reported && !c.AwaitsRepository
	switch {
	case s.HoldsForAll(): // every member holds until it has sent its count
		informed = true
	case s.wasRestored(): // a topic host passes on what has waited, so it needs a member's count
		informed = reported || !c.HostsTopics
	}
	return informed && c.Complete && c.Members >= expected
}
