package routing

import (
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// throughCluster adds the copies for cluster members. t and viaHost are from topicroute.Table.Find.
func (r *route) throughCluster(t *directory.Topic, viaHost bool, interested []pubsub.Peer) {
	hostedHere := t != nil && t.TopicHost && !viaHost
	switch relay := r.p.Header.Relay; {
	case relay && hostedHere && t.Cluster == r.p.From.Cluster:
		r.asHost(t, r.p.Members, interested)
	case relay: // the sender relies on this former host, which no longer knows the subscribers
		r.toAllMembers(r.p.From.Cluster, r.p.Members)
	case t == nil:
	case r.p.From.Cluster != "": // the sender serves the other members itself
	case viaHost:
		r.toHost(t)
	case hostedHere:
		r.asHost(t, r.live.Members(t.Cluster), interested)
	default:
		r.toInterestedMembers(t.Cluster, interested)
	}
}

func (r *route) toHost(t *directory.Topic) {
	host, ok := r.live.ChooseHost(*t, r.p.DryRun)
	if !ok { // if this one cannot be reached either, the put fails and the delivery rules apply
		host = t.Hosts[0]
	}
	if host == r.Self { // it has become a host since the view was made, and knows no subscribers yet
		r.toAllMembers(t.Cluster, r.live.Members(t.Cluster))
		return
	}
	r.add(pubsub.Peer{QMgr: host, Cluster: t.Cluster}, proxysub.Publication{Relay: true})
}

// asHost serves the interested members, and those that have not told this host their subscriptions.
func (r *route) asHost(t *directory.Topic, members []directory.Member, interested []pubsub.Peer) {
	r.toInterestedMembers(t.Cluster, interested)
	r.toInterestedMembers(t.Cluster, r.live.InterestedPeers(r.p.Topic)) // the view may cover proxies that are newer than the caller's match
	digest := proxysub.Digest(t.TopicString)
	for _, m := range members {
		if r.Coverage.Awaits(m, t.Cluster, digest) && m.Name != r.p.From.QMgr {
			r.notes = append(r.notes, Note{Kind: Uncovered, QMgr: m.Name, Topic: t.TopicString})
			r.add(pubsub.Peer{QMgr: m.Name, Cluster: t.Cluster}, proxysub.Publication{})
		}
	}
}

func (r *route) toAllMembers(cluster string, members []directory.Member) {
	for _, m := range members {
		if m.PubSub != directory.PubSubOff {
			r.add(pubsub.Peer{QMgr: m.Name, Cluster: cluster}, proxysub.Publication{})
		}
	}
}

// toInterestedMembers includes each member that has removed a proxy subscription in a later epoch. It may have had that
// subscription for a child that has moved, and that it still serves in the publication's epoch.
func (r *route) toInterestedMembers(cluster string, interested []pubsub.Peer) {
	for _, peer := range interested {
		if peer.Cluster == cluster {
			r.add(peer, proxysub.Publication{})
		}
	}
	for peer, removedIn := range r.Epochs {
		if peer.Cluster == cluster && r.p.Header.RouteEpoch() < removedIn {
			r.add(peer, proxysub.Publication{})
		}
	}
}
