package distpub

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	publicationBatch = 100
	publicationUnit  = 4 * publicationBatch
)

// Distributing implements qmgr.Distributor.
func (e *Engine) Distributing() bool {
	v := e.view.Load()
	return len(v.peers) > 0 || v.recovery.hold != nil
}

// Route implements qmgr.Distributor.
func (e *Engine) Route(topic string, interested []pubsub.Peer, p qmgr.Outgoing) []pubsub.Forward {
	r := routing{e: e, persistent: p.Persistent()}
	if r.persistent && e.holding() && !pubsub.IsAdminTopic(topic) { // a nonpersistent one would be lost there at a stop
		return e.heldCopy(topic, interested)
	}
	if err := r.checkRoom(topic, p.Length); err != nil {
		return e.heldCopy(topic, interested)
	}
	return r.route(topic, interested)
}

// ForwardFailed implements qmgr.Distributor.
func (e *Engine) ForwardFailed(topic, manager string, rc mqi.RC) {
	e.counters.forwardFailures.Add(1)
	e.log.errorf(msgPublicationFailed, manager, "a publication on %.200q cannot be sent to queue manager %s: %s. It is handled as "+
		"PMSGDLV, NPMSGDLV and USEDLQ of the topic specify. Repair the transmission queue", topic, manager, describe(rc))
}

func (e *Engine) publicationReader() *reader {
	return &reader{Engine: e, queue: qmgr.PublicationQueue, batchSize: publicationBatch, unitSize: publicationUnit,
		handle: e.receivePublication, orderKey: topicOf, failureID: msgPublicationFailed,
		remedy: "Repair the subscriber's queue or the transmission queue, then retry the message with runmqdlq"}
}

// topicOf returns the topic string of a publication, or "" if it is malformed.
func topicOf(m *message) string {
	if _, payload, err := proxysub.Decode(m.Data); err == nil {
		if p, err := qmgr.DecodePublication(payload); err == nil {
			return p.Topic
		}
	}
	return ""
}

func (e *Engine) receivePublication(ctx context.Context, d delivery) error {
	if d.Publication == nil {
		return errWrongQueue
	}
	publication, err := qmgr.DecodePublication(d.payload)
	if err != nil {
		return malformed(err)
	}
	if err := e.checkHold(ctx, d.Message); err != nil {
		return err
	}
	if d.Publication.Held && d.From == e.m.Name() {
		return e.forwardHeld(d, publication)
	}
	if e.view.Load().inGap(d.Sender(), d.Publication.RouteEpoch()) {
		publication.TreatAsReplay()
	}
	r := routing{e: e, from: d.Sender(), in: *d.Publication, published: hierarchy.Epoch(publication.PutMillis())}
	r.persistent = d.md.Persistence == mqi.MQPER_PERSISTENT
	r.in.Path, r.replay = append(r.in.Path, d.From), publication.Replay()
	admitted, err := e.admit(ctx, d, &r)
	if admitted {
		err = r.deliver(d, publication)
	}
	if err != nil {
		return fmt.Errorf("the publication on %.200q from %s was not delivered: %w", publication.Topic, d.From, err)
	}
	return nil
}

// deliver passes an admitted publication to its subscribers and transmission queues.
func (r routing) deliver(d delivery, p *qmgr.RemotePublication) error {
	if r.in.Relay && r.e.optedOut(p.Topic) {
		cause := errors.New("this former topic host has PUBSCOPE(QMGR) or SUBSCOPE(QMGR), and cannot pass it on")
		return rejection{cause, mqi.MQRC_PUBLICATION_FAILURE}
	}
	if r.stranded(p.Topic) {
		return errStranded
	}
	if err := r.checkRoom(p.Topic, d.length); err != nil {
		return err
	}
	attempt := qmgr.Attempt{Route: r.routeFor(p), Expiry: d.md.Expiry, Blockages: d.blockages, Exhausted: d.exhausted,
		Origin: r.in.Path[0], Repair: r.in.Repair}
	if p.Version().Cleared {
		attempt.PassClear = r.passClear
	}
	if attempt.Repair {
		attempt.DeliveredUpTo = r.e.losses.deliveredUpTo(p, r.persistent)
	}
	result, err := d.conn.ReceivePublication(p, attempt)
	if err != nil {
		return judged{err, result.Verdict, result.Refuser}
	}
	if result.NotRetained {
		r.e.logNotRetained(p.Topic)
	}
	if result.DeadLettered != nil {
		r.e.log.errorf(msgDeadLettered, d.From, "a copy of the publication on %.200q from %s is put on the dead-letter queue: %v",
			p.Topic, d.From, result.DeadLettered)
	}
	return nil
}

// forwardHeld sends a local publication to other queue managers, as if it were published now.
func (e *Engine) forwardHeld(d delivery, p *qmgr.RemotePublication) error {
	r := routing{e: e, persistent: d.md.Persistence == mqi.MQPER_PERSISTENT}
	if r.stranded(p.Topic) {
		return fmt.Errorf("the held publication on %.200q was not sent: %w", p.Topic, errStranded)
	}
	if err := r.checkRoom(p.Topic, d.length); err != nil {
		return err
	}
	attempt := qmgr.Attempt{Route: r.route, Expiry: d.md.Expiry, Blockages: d.blockages, Exhausted: d.exhausted, Held: true}
	result, err := d.conn.ReceivePublication(p, attempt)
	if err != nil {
		return fmt.Errorf("the held publication on %.200q was not sent: %w", p.Topic, judged{err, result.Verdict, result.Refuser})
	}
	return nil
}

// optedOut reports whether this queue manager neither hosts a topic nor forwards its publications.
func (e *Engine) optedOut(topic string) bool {
	t, viaHost := e.view.Load().topics.Find(topic)
	return (t == nil || viaHost) && (e.m.Topics().Resolve(topic, pubsub.PUBSCOPE) == "QMGR" || e.m.Topics().Resolve(topic, pubsub.SUBSCOPE) == "QMGR")
}

// admit reports whether a received publication is to be delivered. Without an error, false means to discard it.
func (e *Engine) admit(ctx context.Context, d delivery, r *routing) (_ bool, err error) {
	if err := e.observe(ctx, d); err != nil {
		return false, err
	}
	if d.Cluster == "" {
		// This comes first: a publication that returns over an ended relation is no sign of a loop.
		if admitted, err := e.admitFromHierarchy(d, r.replay); !admitted {
			return false, err
		}
	} else if r.members, err = e.admitFromCluster(d); err != nil {
		return false, err
	}
	if slices.Contains(r.in.Path, e.m.Name()) {
		return false, rejection{fmt.Errorf("it has returned through %s; remove one of the hierarchy or cluster connections of this loop",
			strings.Join(r.in.Path, ", ")), mqi.MQRC_LOOPING_PUBLICATION}
	}
	if r.replay {
		return true, nil
	}
	other := e.arrivals.Record(d.From, r.in.Path[0], r.in.RouteEpoch(), r.in.Entry)
	if other != "" {
		d.conn.DiscardOnCommit(discard.Event{Reason: discard.NoSubscriber, Count: 1, Object: d.From})
		e.log.logf(zerolog.WarnLevel, msgUnconfirmed, d.From, "publications of %s arrive from both %s and %s, because overlapping changes "+
			"of PARENT have formed a temporary loop. The later copies are discarded, and publications may be missing", r.in.Path[0], other, d.From)
	}
	return other == "", nil
}

// admitFromCluster returns the members of the sender's cluster.
func (e *Engine) admitFromCluster(d delivery) (members []directory.Member, err error) {
	if e.directory != nil && e.m.QmgrDef().Get("PSCLUS") != "DISABLED" {
		complete := e.directory.Complete(d.Cluster)
		if members = e.directory.Members(d.Cluster); !complete && (d.Publication.Relay || len(members) == 0) {
			return nil, mqi.Wrap("join", d.Cluster, mqi.MQRC_CLUSTER_RESOLUTION_ERROR, errors.New("no full repository has answered yet"))
		}
	}
	if len(members) == 0 {
		err = rejection{fmt.Errorf("this queue manager takes no part in the topics of cluster %s", d.Cluster), mqi.MQRC_CLUSTER_RESOLUTION_ERROR}
	}
	return members, err
}

// observe adopts the epoch of a publication before it is judged, so that no later change of parent affects that epoch.
func (e *Engine) observe(ctx context.Context, d delivery) error {
	v := e.view.Load()
	use := hierarchy.Use(d.Publication.RouteEpoch())
	if d.Publication.Epoch <= v.state.Epoch && !use.Changes(v.state) || !v.linked[d.Sender()] && !v.state.Knows(d.From) {
		return nil
	}
	e.turn.Lock()
	defer e.turn.Unlock()
	return e.step(ctx, hierarchy.Observe(d.Publication.Epoch), use)
}

func (e *Engine) admitFromHierarchy(d delivery, replay bool) (bool, error) {
	from, v := d.From, e.view.Load()
	_, current := v.neighbors[from]
	switch admission := v.state.Admit(from, d.Publication.RouteEpoch(), d.Publication.Down); {
	case admission == hierarchy.Admitted, v.provisional, replay && current:
		return true, nil
	case admission == hierarchy.Redundant, d.Publication.Spare, replay, slices.Contains(d.Publication.Path, e.m.Name()):
		if current && !d.Publication.Spare && v.state.Owner(d.Publication.RouteEpoch()) == "" {
			e.logUnowned(from)
		}
		d.conn.DiscardOnCommit(discard.Event{Reason: discard.NoSubscriber, Count: 1, Object: from})
		return false, nil
	case admission == hierarchy.Superseded && d.md.Persistence == mqi.MQPER_PERSISTENT:
		return false, rejection{errors.New("it was published after the relation ended, and may or may not arrive over a new one"), mqi.MQRC_NO_SUBSCRIPTION}
	case admission == hierarchy.Superseded:
		d.conn.DiscardOnCommit(discard.Event{Reason: discard.RelationEnded, Count: 1, Object: from})
		e.log.logf(zerolog.WarnLevel, msgDiscarded, from, "a publication from %s is discarded, because it was published after the relation ended", from)
		return false, nil
	}
	return false, rejection{fmt.Errorf("%[1]s is neither parent nor child; run REFRESH QMGR TYPE(PROXYSUB) on %[1]s", from),
		mqi.MQRC_UNKNOWN_REMOTE_Q_MGR}
}

// logUnowned reports a publication that is not exchanged with a parent, although no other parent owns its epoch.
func (e *Engine) logUnowned(parent string) {
	e.log.logf(zerolog.WarnLevel, msgUnconfirmed, parent, "a publication does not cross the relation to parent %s, because its publisher "+
		"had not heard of an earlier change of that hierarchy, and it could loop. Subscribers beyond the relation miss it", parent)
}
