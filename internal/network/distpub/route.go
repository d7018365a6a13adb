package distpub

import (
	"cmp"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// rematchTime is how long after a change of routes the proxy subscriptions are matched again. The caller matches them before the
// view is read, and may have missed those of the new route.
const rematchTime = 10 * time.Second

// routing decides where one publication goes: at most one copy to each queue manager, and none to the sender.
type routing struct {
	e         *Engine
	from      pubsub.Peer
	in        proxysub.Publication // its path includes the sender
	members   []directory.Member   // of the sender's cluster, when the publication was admitted
	published hierarchy.Epoch      // 0 for now
	replay    bool                 // it was sent from the retained publications, and takes the current routes
	dry       bool                 // nothing is sent, so nothing may change

	persistent bool
	unheld     bool // it should have waited, but the publication queue has refused it

	v      *view
	copies []pubsub.Forward
}

// route is a qmgr.ForwardFunc.
func (r routing) route(topic string, interested []pubsub.Peer) []pubsub.Forward {
	r.v = r.e.view.Load()
	if !r.keepsEpoch() {
		r.in.Epoch = r.v.state.Epoch
	}
	if r.replay {
		r.in.At, r.in.Entry = 0, hierarchy.Entry{}
	} else if !r.dry && (r.from == proxysub.Local || r.from.Cluster != "") {
		r.in.Entry = hierarchy.Entry{Run: r.e.runID, Number: r.e.entries.Add(1)}
	}
	if r.e.m.Clock().Now().Sub(r.v.rerouted) < rematchTime {
		interested = append(r.e.m.Subscriptions().InterestedPeers(topic), interested...)
	}
	r.throughCluster(topic, interested)
	r.throughHierarchy(interested)
	r.oweWithheld(interested)
	if r.v.recovery.Phase != "" && !pubsub.IsAdminTopic(topic) {
		r.toAwaited(topic)
	}
	return r.copies
}

// keepsEpoch reports whether the publication has arrived with an epoch that is valid here.
func (r *routing) keepsEpoch() bool {
	switch {
	case r.from == proxysub.Local, r.replay:
		return false
	case r.from.Cluster == "":
		return true
	}
	fromNewMember := r.in.Relay && r.in.Epoch == 0
	return r.in.At == 0 && !r.v.olderMembers && !fromNewMember
}

// Preview implements qmgr.Distributor.
func (e *Engine) Preview(topic string, interested []pubsub.Peer, persistent bool, arrived []byte) []pubsub.Forward {
	r := routing{e: e, dry: true, persistent: persistent}
	if arrived != nil {
		m, _, err := proxysub.Decode(arrived)
		if err != nil || m.Publication == nil || slices.Contains(m.Publication.Path, e.m.Name()) {
			return nil
		}
		r.from, r.in = m.Sender(), *m.Publication
		r.in.Path = append(r.in.Path, m.From)
		if m.Cluster != "" && e.directory != nil {
			r.members = e.directory.Members(m.Cluster)
		}
	}
	return r.route(topic, interested)
}

// add adds a copy with the flags of p.
func (r *routing) add(to pubsub.Peer, p proxysub.Publication) {
	if to.QMgr != r.from.QMgr && !slices.ContainsFunc(r.copies, func(f pubsub.Forward) bool { return f.QMgr == to.QMgr }) {
		p.Path, p.Epoch, p.At = r.in.Path, r.in.Epoch, r.in.At
		p.Down = to.Cluster == "" && !r.v.provisional && to.QMgr != r.v.state.Owner(p.RouteEpoch())
		if to.Cluster == "" {
			p.Entry = r.in.Entry
		}
		kind := pubsub.Required
		if p.Spare {
			kind = pubsub.Spare
		}
		p.Spare = p.Spare || to.Cluster == "" && slices.Contains(r.v.recovery.awaited, to) // the relation may not exist there
		m := proxysub.Message{From: r.e.m.Name(), Cluster: to.Cluster, To: r.e.incarnationOf(to), Publication: &p}
		r.copies = append(r.copies, pubsub.Forward{Peer: to, Header: m.Encode(), Kind: kind})
	}
}

func (r *routing) throughCluster(topic string, interested []pubsub.Peer) {
	t, viaHost := r.v.topics.Find(topic)
	if t != nil && r.in.At == 0 && r.v.olderMembers {
		r.in.At = max(r.in.Epoch, cmp.Or(r.published, r.e.now())-1) // before a change in the same millisecond
	}
	switch {
	case r.in.Relay && (t == nil || viaHost || !t.TopicHost || t.Cluster != r.from.Cluster):
		r.toAll(r.from.Cluster, r.members) // a former host no longer knows the subscribers
	case r.in.Relay:
		r.asHost(t, topic, r.members, interested)
	case t == nil || r.from.Cluster != "":
	case viaHost:
		r.toHost(t)
	case t.TopicHost:
		r.asHost(t, topic, r.e.directory.Members(t.Cluster), interested)
	default:
		r.toInterested(t.Cluster, interested)
	}
}

func (r *routing) toHost(t *directory.Topic) {
	host, ok := r.e.directory.ChooseHost(*t, r.dry)
	if !ok { // if this one cannot be reached either, the put fails and the delivery rules apply
		host = t.Hosts[0]
	}
	if host == r.e.m.Name() { // it has just become a host
		r.toAll(t.Cluster, r.e.directory.Members(t.Cluster))
		return
	}
	r.add(pubsub.Peer{QMgr: host, Cluster: t.Cluster}, proxysub.Publication{Relay: true})
}

func (r *routing) asHost(t *directory.Topic, topic string, members []directory.Member, interested []pubsub.Peer) {
	r.toInterested(t.Cluster, interested)
	r.toInterested(t.Cluster, r.e.m.Subscriptions().InterestedPeers(topic)) // the view may cover proxies that are newer than the caller's match
	digest := proxysub.Digest(t.TopicString)
	for _, m := range members {
		if r.v.coverage.awaits(m, t.Cluster, digest) && m.Name != r.from.QMgr {
			if !r.dry {
				r.e.logAwaited(r.v, m.Name, t.TopicString)
			}
			r.add(pubsub.Peer{QMgr: m.Name, Cluster: t.Cluster}, proxysub.Publication{})
		}
	}
}

func (r *routing) toAll(cluster string, members []directory.Member) {
	for _, m := range members {
		if m.PubSub != directory.PubSubOff {
			r.add(pubsub.Peer{QMgr: m.Name, Cluster: cluster}, proxysub.Publication{})
		}
	}
}

func (r *routing) toInterested(cluster string, interested []pubsub.Peer) {
	for peer, epoch := range r.v.epochs {
		if r.in.RouteEpoch() < epoch {
			interested = append(slices.Clip(interested), peer)
		}
	}
	for _, peer := range interested {
		if peer.Cluster == cluster {
			r.add(peer, proxysub.Publication{})
		}
	}
}

func (r *routing) throughHierarchy(interested []pubsub.Peer) {
	epoch := r.in.RouteEpoch()
	for _, peer := range interested {
		since, related := r.v.neighbors[peer.QMgr]
		if related && peer.Cluster == "" && r.v.state.Carries(peer.QMgr, epoch) {
			// An older release would dead-letter a copy from before the relation, but counts and discards a spare one.
			r.add(peer, proxysub.Publication{Spare: max(epoch, r.in.Epoch) < since && r.e.levelOf(peer) < hierarchy.Level})
		} else if related && peer.Cluster == "" && peer != r.from && r.v.state.Owner(epoch) == "" && !r.dry {
			r.e.logUnowned(peer.QMgr)
		}
	}
	if epoch >= r.v.state.Epoch {
		return
	}
	// The hierarchy has changed since this was published, and the proxy subscriptions of that time may be gone.
	for _, name := range r.v.state.NeighborsIn(epoch) {
		if !slices.Contains(r.in.Path, name) {
			r.add(pubsub.Peer{QMgr: name}, proxysub.Publication{Spare: true})
		}
	}
}
