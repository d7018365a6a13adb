package distpub

import (
	"cmp"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
)

// rematchTime is how long after a change of routes the proxy subscriptions are matched again. The caller matches them before the
// view is read, and may have missed those of the new route.
const rematchTime = 10 * time.Second

// oldRouting decides where one publication goes: at most one copy to each queue manager, and none to the sender.
type oldRouting struct {
	e         *frozen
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
func (r oldRouting) route(topic string, interested []pubsub.Peer) []pubsub.Forward {
	r.v = r.e.v
	if !r.keepsEpoch() {
		r.in.Epoch = r.v.State.Epoch
	}
	if r.replay {
		r.in.At, r.in.Entry = 0, hierarchy.Entry{}
	}
	if r.e.time.Sub(r.v.Rerouted) < rematchTime {
		interested = append(r.e.InterestedPeers(topic), interested...)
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
func (r *oldRouting) keepsEpoch() bool {
	switch {
	case r.from == proxysub.Local, r.replay:
		return false
	case r.from.Cluster == "":
		return true
	}
	fromNewMember := r.in.Relay && r.in.Epoch == 0
	return r.in.At == 0 && !r.v.OlderMembers && !fromNewMember
}

// add adds a copy with the flags of p.
func (r *oldRouting) add(to pubsub.Peer, p proxysub.Publication) {
	if to.QMgr != r.from.QMgr && !slices.ContainsFunc(r.copies, func(f pubsub.Forward) bool { return f.QMgr == to.QMgr }) {
		p.Path, p.Epoch, p.At = r.in.Path, r.in.Epoch, r.in.At
		p.Down = to.Cluster == "" && !r.v.Provisional && to.QMgr != r.v.State.Owner(p.RouteEpoch())
		if to.Cluster == "" {
			p.Entry = r.in.Entry
		}
		kind := pubsub.Required
		if p.Spare {
			kind = pubsub.Spare
		}
		p.Spare = p.Spare || to.Cluster == "" && slices.Contains(r.v.recovery.awaited, to) // the relation may not exist there
		m := proxysub.Message{From: r.e.v.Self, Cluster: to.Cluster, To: r.e.Incarnation(to), Publication: &p}
		r.copies = append(r.copies, pubsub.Forward{Peer: to, Header: m.Encode(), Kind: kind})
	}
}

func (r *oldRouting) throughCluster(topic string, interested []pubsub.Peer) {
	t, viaHost := r.v.Topics.Find(topic)
	if t != nil && r.in.At == 0 && r.v.OlderMembers {
		r.in.At = max(r.in.Epoch, cmp.Or(r.published, r.e.epoch())-1) // before a change in the same millisecond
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
		r.asHost(t, topic, r.e.Members(t.Cluster), interested)
	default:
		r.toInterested(t.Cluster, interested)
	}
}

func (r *oldRouting) toHost(t *directory.Topic) {
	host, ok := r.e.ChooseHost(*t, r.dry)
	if !ok { // if this one cannot be reached either, the put fails and the delivery rules apply
		host = t.Hosts[0]
	}
	if host == r.e.v.Self { // it has just become a host
		r.toAll(t.Cluster, r.e.Members(t.Cluster))
		return
	}
	r.add(pubsub.Peer{QMgr: host, Cluster: t.Cluster}, proxysub.Publication{Relay: true})
}

func (r *oldRouting) asHost(t *directory.Topic, topic string, members []directory.Member, interested []pubsub.Peer) {
	r.toInterested(t.Cluster, interested)
	r.toInterested(t.Cluster, r.e.InterestedPeers(topic)) // the view may cover proxies that are newer than the caller's match
	digest := proxysub.Digest(t.TopicString)
	for _, m := range members {
		if r.v.Coverage.Awaits(m, t.Cluster, digest) && m.Name != r.from.QMgr {
			if !r.dry {
				r.e.logAwaited(r.v, m.Name, t.TopicString)
			}
			r.add(pubsub.Peer{QMgr: m.Name, Cluster: t.Cluster}, proxysub.Publication{})
		}
	}
}

func (r *oldRouting) toAll(cluster string, members []directory.Member) {
	for _, m := range members {
		if m.PubSub != directory.PubSubOff {
			r.add(pubsub.Peer{QMgr: m.Name, Cluster: cluster}, proxysub.Publication{})
		}
	}
}

func (r *oldRouting) toInterested(cluster string, interested []pubsub.Peer) {
	for peer, epoch := range r.v.Epochs {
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

func (r *oldRouting) throughHierarchy(interested []pubsub.Peer) {
	epoch := r.in.RouteEpoch()
	for _, peer := range interested {
		since, related := r.v.Neighbors[peer.QMgr]
		if related && peer.Cluster == "" && r.v.State.Carries(peer.QMgr, epoch) {
			// An older release would dead-letter a copy from before the relation, but counts and discards a spare one.
			r.add(peer, proxysub.Publication{Spare: max(epoch, r.in.Epoch) < since && r.e.Level(peer) < hierarchy.Level})
		} else if related && peer.Cluster == "" && peer != r.from && r.v.State.Owner(epoch) == "" && !r.dry {
			r.e.logUnowned(peer.QMgr)
		}
	}
	if epoch >= r.v.State.Epoch {
		return
	}
	// The hierarchy has changed since this was published, and the proxy subscriptions of that time may be gone.
	for _, name := range r.v.State.NeighborsIn(epoch) {
		if !slices.Contains(r.in.Path, name) {
			r.add(pubsub.Peer{QMgr: name}, proxysub.Publication{Spare: true})
		}
	}
}

// Spare copies use at most one of so many parts of a transmission queue.
const (
	persistentShare    = 2
	nonpersistentShare = 10
)

// toAwaited adds copies for the neighbors whose subscriptions are unknown. They must not fail a publisher or a known
// subscriber, so they are required only for a received persistent publication that has no other destination.
func (r *oldRouting) toAwaited(topic string) {
	e, known := r.e, len(r.copies)
	awaited := slices.DeleteFunc(slices.Clone(r.v.recovery.awaited), func(p pubsub.Peer) bool { return !r.v.Linked[p] })
	if t, viaHost := r.v.Topics.Find(topic); t != nil && !viaHost && (r.in.Relay || r.from.Cluster == "") {
		r.toInterested(t.Cluster, awaited)
	}
	r.throughHierarchy(awaited)
	hasOther := slices.ContainsFunc(r.copies[:known], isDestination)
	if r.persistent && r.from != proxysub.Local && !hasOther && !r.in.Spare && !e.HasLocalSubscriber(topic) {
		return
	}
	for i := known; i < len(r.copies); i++ {
		r.copies[i].Kind, r.copies[i].Share = pubsub.Offered, r.shareOf(r.copies[i].Peer)
	}
}

// shareOf returns the pubsub.Forward.Share of a spare copy.
func (r *oldRouting) shareOf(peer pubsub.Peer) int {
	switch {
	case !r.persistent:
		return nonpersistentShare
	case !r.unheld && r.e.e.waitsForRoom(&r.v.recovery, peer):
		return 1 // checkRoom has checked the share, and copies put since then must not displace this one
	}
	return persistentShare
}

// isDestination reports whether an entry of a route is neither a spare copy nor only a note that a replay is owed.
func isDestination(f pubsub.Forward) bool {
	return f.Kind == pubsub.Required || f.Kind == pubsub.Offered
}

// stranded reports whether a persistent publication that was held until the time was up has no destination.
func (r oldRouting) stranded(topic string) bool {
	if !r.e.v.recovery.expired || !r.persistent || r.in.Spare || r.replay {
		return false
	}
	r.dry = true
	return !r.e.HasLocalSubscriber(topic) && !slices.ContainsFunc(r.route(topic, r.e.InterestedPeers(topic)), isDestination)
}

// Reach implements qmgr.Distributor. replayNetwork.Header leaves out the members that the topic's oldRouting does not use.
func (e *frozen) Reach(topic string) []pubsub.Peer {
	v := e.v
	t, _ := v.Topics.Find(topic)
	inOtherCluster := func(p pubsub.Peer) bool { return p.Cluster != "" && (t == nil || t.Cluster != p.Cluster) }
	return slices.DeleteFunc(slices.Clone(v.Peers), inOtherCluster)
}

// routeClear passes a global clear on, whether or not the peers subscribe.
func (r oldRouting) routeClear(topic string, _ []pubsub.Peer) (owed []pubsub.Forward) {
	for _, to := range r.e.Reach(topic) {
		if proxysub.Passes(r.from, to) || r.in.Relay && to != r.from {
			owed = append(owed, pubsub.Forward{Peer: to, Kind: pubsub.Owed})
		}
	}
	return owed
}

// passClear returns the copies that replays would send for routeClear. No record here would end a loop, so they keep their path.
func (r oldRouting) passClear(topic string) (copies []pubsub.Forward) {
	cleared := &record.Record{Version: record.Version{Cleared: true}}
	for _, f := range r.routeClear(topic, nil) {
		if slices.Contains(r.in.Path, f.QMgr) {
			continue
		}
		f.Kind, f.Header = pubsub.Required, oldNetwork{r.e}.headerAfter(r.in.Path, f.Peer, topic, cleared, false, r.in.Repair)
		if f.Header != nil {
			copies = append(copies, f)
		}
	}
	return copies
}

// oweWithheld adds a replay for each interested neighbor that cannot take the publication because of its epoch.
func (r *oldRouting) oweWithheld(interested []pubsub.Peer) {
	epoch := r.in.RouteEpoch()
	for _, peer := range interested {
		since, related := r.v.Neighbors[peer.QMgr]
		if r.dry || !related || peer.Cluster != "" || peer == r.from {
			continue
		}
		if r.v.InGap(peer, epoch) || max(epoch, r.in.Epoch) < since && r.e.Level(peer) < hierarchy.Level {
			r.copies = append(r.copies, pubsub.Forward{Peer: peer, Kind: pubsub.Owed})
		}
	}
}

// headerAfter returns the Header of a replay that has come along a path.
func (n oldNetwork) headerAfter(path []string, to pubsub.Peer, topic string, held *record.Record, subscribed, repair bool) []byte {
	r := oldRouting{e: n.e, v: n.e.v}
	r.in.Path, r.in.Epoch = path, r.v.State.Epoch
	t, viaHost := r.v.Topics.Find(topic)
	if t != nil {
		r.in.At = max(r.in.Epoch, n.e.epoch()-1)
	}
	inCluster := t != nil && t.Cluster == to.Cluster
	switch {
	case inCluster && viaHost && slices.Contains(t.Hosts, to.QMgr):
		r.add(to, proxysub.Publication{Repair: repair, Relay: true})
	case (subscribed || held.Cleared) && (to.Cluster == "" || inCluster && !viaHost):
		r.add(to, proxysub.Publication{Repair: repair})
	default:
		return nil
	}
	if held.Body || n.e.Level(to) >= hierarchy.Level {
		return r.copies[0].Header
	}
	if held.Cleared {
		n.e.notes = append(n.e.notes, routing.Note{Kind: routing.ClearWithheld, QMgr: to.QMgr, Topic: topic})
	}
	return nil
}
