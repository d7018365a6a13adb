package distpub

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Whom a recovering queue manager awaits: its known neighbors, and the partners that may be forgotten ones.

// inquiry is the progress of asking a partner whether it is a parent or child.
type inquiry int

const (
	unasked inquiry = iota
	asked
	unrelated
	misnamed // taken for unrelated, until it sends a message
)

func (i inquiry) ended() bool { return i == unrelated || i == misnamed }

// trustsRelations reports whether nothing suggests that a parent or child was forgotten.
func (e *Engine) trustsRelations() bool {
	p, configured := e.relations.state.Serving(), e.configuredParent()
	return e.recovery.Trusted && p.Name == configured && (p.Active || configured == "")
}

// partners lists the queue managers that may be forgotten neighbors: those to which there is a route by name.
func (e *Engine) partners() (names []string) {
	if e.trustsRelations() {
		return nil
	}
	all := e.holdsForAll(e.recovery.Recovery)
	served := map[string]bool{}
	for _, d := range e.m.Definitions("*", qmgr.ClassChannel) {
		served[d.Get("XMITQ")] = true
	}
	decorated := map[string]bool{} // transmission queues such as TO.B, which is for queue manager B
	for _, d := range e.m.Definitions("*", qmgr.ClassQueue) {
		if d.Kind == "QREMOTE" && decorates(d.Get("XMITQ"), d.Get("RQMNAME")) {
			decorated[d.Get("XMITQ")] = true
		}
		switch {
		case strings.HasPrefix(d.Name, "SYSTEM."):
		case d.Kind == "QLOCAL" && d.Get("USAGE") == "XMITQ" && objdef.Blank(d.Get("CLCHNAME")) && (all || served[d.Name]):
			names = append(names, d.Name)
		case d.Kind == "QREMOTE" && objdef.Blank(d.Get("RNAME")) && d.Get("RQMNAME") == d.Name:
			names = append(names, d.Name)
		}
	}
	if parent := e.configuredParent(); parent != "" {
		names = append(names, parent)
	}
	for _, cluster := range e.clusters.table.Clusters() {
		for _, m := range e.directory.Members(cluster) {
			if m.PubSub != directory.PubSubOff {
				names = append(names, m.Name)
			}
		}
	}
	if group := e.m.Group(); group != nil && e.m.QmgrDef().Get("IGQ") == "ENABLED" {
		names = append(names, group.Peers()...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == e.m.Name() || decorated[name] })
}

// dropMisnamedGuesses ends the wait for each transmission queue whose channel has reached a queue manager with another name.
// Its inquiry has been sent all the same, so a child behind a gateway joins again.
func (e *Engine) dropMisnamedGuesses() {
	if e.trustsRelations() || e.holdsForAll(e.recovery.Recovery) {
		return
	}
	for _, d := range e.m.Definitions("*", qmgr.ClassChannel) {
		queue, partner := d.Get("XMITQ"), e.ChannelPartner(d.Name)
		exists := e.recovery.hold.senders[queue] || queue == e.configuredParent() || e.relations.state.Related(queue)
		if e.inquiries[queue] == asked && partner != "" && partner != queue && !exists {
			e.inquiries[queue] = misnamed
			e.log.eventf(zerolog.WarnLevel, msgRecovering, "%s is not awaited, because its transmission queue leads to %s. If it is a child "+
				"behind that queue manager, it misses publications until it has answered", queue, partner)
		}
	}
}

// decorates reports whether a queue's name is that of a queue manager with qualifiers before or after it.
func decorates(queue, manager string) bool {
	qualified := func(name string) string { return "." + strings.ReplaceAll(name, "_", ".") + "." }
	return len(queue) > len(manager) && strings.Contains(qualified(queue), qualified(manager))
}

// inquire asks each partner. A parent or child answers by announcing its relation, and any other with a bare receipt.
func (e *Engine) inquire(ctx context.Context) error {
	if e.recovery.Phase != proxysub.Holding {
		return nil
	}
	for _, name := range e.partners() {
		e.inquiries[name] = max(e.inquiries[name], unasked)
	}
	var events []hierarchy.Event
	for name, progress := range e.inquiries {
		switch {
		case progress.ended():
		case !e.relations.enabled:
			e.inquiries[name] = unasked
		case progress == unasked:
			e.inquiries[name], events = asked, append(events, hierarchy.Repeat(name))
		}
	}
	e.dropMisnamedGuesses()
	return e.step(ctx, events...)
}

// endInquiries stops the reminders to partners that have not answered.
func (e *Engine) endInquiries() {
	for name := range e.inquiries {
		if x := e.exchanges.find(pubsub.Peer{QMgr: name}); x != nil && !e.relations.state.Knows(name) {
			x.relation.Reminder = hierarchy.Reminder{}
		}
	}
	e.inquiries = nil
}

// findAwaited lists the peers whose subscriptions are unknown.
func (e *Engine) findAwaited() (awaited []pubsub.Peer) {
	if e.recovery.Phase == "" {
		return nil
	}
	for peer, l := range e.links {
		if !l.reported && !e.clusters.members[peer].off {
			awaited = append(awaited, peer)
		}
	}
	if e.recovery.Phase == proxysub.Holding {
		awaited = append(awaited, slices.DeleteFunc(e.possiblePeers(), e.recovery.isDismissed)...)
	}
	slices.SortFunc(awaited, func(a, b pubsub.Peer) int {
		return cmp.Or(cmp.Compare(a.QMgr, b.QMgr), cmp.Compare(a.Cluster, b.Cluster))
	})
	return slices.Compact(awaited)
}

// isDismissed reports whether RESET QMGR has ended the hold for a peer. If that has a link, it still gets spare copies until it reports.
func (r *recovery) isDismissed(p pubsub.Peer) bool {
	return slices.Contains(r.Dismissed, cmp.Or(p.QMgr, p.Cluster))
}

// findHolders leaves out the recorded neighbors, once any one of them has had the chance to show that the record is outdated.
// Both parents of a recorded move remain, because that move may have ended since.
func (e *Engine) findHolders(awaited []pubsub.Peer) []pubsub.Peer {
	r, v := &e.recovery, e.view.Load()
	if r.Phase != proxysub.Holding {
		return nil
	}
	holders := slices.DeleteFunc(slices.Clone(awaited), r.isDismissed)
	if e.holdsForAll(r.Recovery) || !r.heard && e.trustsRelations() {
		return holders
	}
	return slices.DeleteFunc(holders, func(p pubsub.Peer) bool {
		moving := v.State.Moving() && (p.QMgr == v.State.Parent.Name || p.QMgr == v.State.Old.Name)
		return v.Linked[p] && (p.Cluster != "" || v.Neighbors[p.QMgr] <= r.Remembers && !moving)
	})
}

// possiblePeers lists those that may yet get a link.
func (e *Engine) possiblePeers() (peers []pubsub.Peer) {
	names := slices.AppendSeq(e.partners(), maps.Keys(e.inquiries))
	names = slices.DeleteFunc(names, func(name string) bool { return e.inquiries[name].ended() || e.relations.state.IsGone(name) })
	if p := e.relations.state.Parent; p.Name == e.configuredParent() && p.Since != 0 {
		names = append(names, p.Name)
	}
	for _, name := range names {
		if peer := (pubsub.Peer{QMgr: name}); e.links[peer] == nil {
			peers = append(peers, peer)
		}
	}
	for _, cluster := range e.ReceiverClusters() {
		if !e.knowsMembers(cluster) {
			peers = append(peers, pubsub.Peer{Cluster: cluster})
		}
	}
	return peers
}

// knowsMembers reports whether the directory has all members of a cluster. A re-created full repository learns of them one by one,
// so it needs the records of another full repository. If there is none, it relies on the count in a member's snapshot.
func (e *Engine) knowsMembers(cluster string) bool {
	expected, reported := 1, false
	for peer, l := range e.links {
		if peer.Cluster == cluster {
			expected, reported = max(expected, l.members), reported || l.reported
		}
	}
	informed := e.directory.Compared(cluster) || reported && !e.directory.AwaitsRepository(cluster)
	switch {
	case e.holdsForAll(e.recovery.Recovery): // every member holds until it has sent its count
		informed = true
	case e.wasRestored(e.recovery.Recovery): // a topic host passes on what has waited, so it needs a member's count
		informed = reported || len(e.hostedBy(pubsub.Peer{QMgr: e.m.Name(), Cluster: cluster})) == 0
	}
	return informed && e.directory.Complete(cluster) && len(e.directory.Members(cluster)) >= expected
}

// knowsAllFor reports whether all the subscriptions are known that are passed on to a peer. Otherwise it must remove none.
func (r *recovery) knowsAllFor(peer pubsub.Peer) bool {
	return !slices.ContainsFunc(r.awaited, func(source pubsub.Peer) bool { return proxysub.Passes(source, peer) })
}

func (r *recovery) awaits(name string) bool {
	return slices.ContainsFunc(r.awaited, func(p pubsub.Peer) bool { return cmp.Or(p.QMgr, p.Cluster) == name })
}

// hasLink reports whether there is a link to a queue manager, in the hierarchy or in a cluster.
func (v *view) hasLink(name string) bool {
	return slices.ContainsFunc(v.Peers, func(p pubsub.Peer) bool { return p.QMgr == name })
}

// unknown returns the peers to whose queue managers there is no link.
func (e *Engine) unknown(peers []pubsub.Peer) []pubsub.Peer {
	v := e.view.Load()
	return slices.DeleteFunc(slices.Clone(peers), func(p pubsub.Peer) bool { return v.hasLink(p.QMgr) })
}

// isUnanswered reports whether a partner was asked, and may still be a forgotten neighbor.
func (e *Engine) isUnanswered(name string) bool {
	return e.inquiries[name] == asked && !e.view.Load().hasLink(name) && !e.relations.state.IsGone(name)
}
