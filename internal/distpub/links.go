package distpub

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// link is the exchange of proxy subscriptions with one peer.
type link struct {
	generation string                  // changes when the relation or the cluster member is a new one
	sent       map[pubsub.Pattern]bool // the proxy subscriptions at the peer; nil while a snapshot is due
	asked      bool                    // the peer's snapshot has been requested
}

// updateView publishes the topology, and creates and drops links to match it.
func (e *Engine) updateView() {
	r := &e.relations
	v := &view{state: r.state, provisional: !r.loaded && !r.copied, coverage: e.clusters.coverage, epochs: e.clusters.epochs,
		neighbors: r.state.Neighbors(), topics: e.clusters.table}
	if v.provisional {
		for _, peer := range slices.AppendSeq(e.proxyOwners(), maps.Keys(e.links)) {
			if peer.Cluster == "" {
				v.neighbors[peer.QMgr] = 0
			}
		}
	}
	generations := map[pubsub.Peer]string{}
	maps.Copy(generations, e.clusters.members)
	for name, since := range v.neighbors {
		generations[pubsub.Peer{QMgr: name}] = fmt.Sprint(since)
	}
	maps.DeleteFunc(e.links, func(peer pubsub.Peer, l *link) bool { return l.generation != generations[peer] })
	for peer, generation := range generations {
		if v.peers = append(v.peers, peer); e.links[peer] == nil {
			e.links[peer] = &link{generation: generation}
		}
	}
	e.view.Store(v)
}

// resyncAll makes a snapshot due in both directions of every link.
func (e *Engine) resyncAll() {
	for _, l := range e.links {
		l.sent, l.asked = nil, false
	}
}

// resendAll makes a snapshot due for every peer.
func (e *Engine) resendAll() {
	for _, l := range e.links {
		l.sent = nil
	}
}

// flush sends the outbox, and the snapshots, checks and receipts that are due. One unreachable peer does not hold up the others.
func (e *Engine) flush(ctx context.Context) error {
	due := map[pubsub.Peer]bool{}
	for name := range e.relations.outbox {
		due[pubsub.Peer{QMgr: name}] = true
	}
	for peer := range e.links {
		due[peer] = true
	}
	var failures error
	unreachable := map[pubsub.Peer]mqi.RC{}
	for peer := range due {
		if err := e.flushPeer(ctx, peer, true); err != nil {
			failures, unreachable[peer] = errors.Join(failures, err), reasonOf(err)
			e.sendFailed(peer, reasonOf(err))
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unreachable = unreachable
	return failures
}

func (e *Engine) sendFailed(peer pubsub.Peer, rc mqi.RC) {
	if e.unreachable[peer] != rc { // written only by the holder of the turn
		e.log.errorf(msgUnreachable, peer.QMgr, "publish/subscribe messages cannot be sent to queue manager %[1]s: %[2]s. Define a "+
			"transmission queue or queue manager alias named %[1]s, or make the existing transmission queue accept messages",
			peer.QMgr, describe(rc))
	}
	if !slices.ContainsFunc(e.relations.state.Relations(), func(r hierarchy.Relation) bool { return r.Name == peer.QMgr }) {
		delete(e.relations.outbox, peer.QMgr) // only relations are retried, which bounds the outbox
	}
}

func (e *Engine) flushPeer(ctx context.Context, peer pubsub.Peer, withReceipt bool) error {
	var out []outgoing
	now, l, x := e.m.Clock().Now(), e.links[peer], e.exchangeWith(peer)
	next := *x // takes effect if the messages can be put
	if peer.Cluster == "" {
		for _, m := range e.relations.outbox[peer.QMgr] {
			next.relation.Stamp(&m, now)
			out = append(out, outgoing{peer.QMgr, proxysub.Message{Relation: &m}})
		}
	}
	snapshot := l != nil && l.sent == nil
	var needed map[pubsub.Pattern]bool
	if snapshot {
		needed = e.needed(peer, nil)
		out = appendUpdates(out, peer, next.sender.Number(proxysub.Snapshot(slices.Collect(maps.Keys(needed)), !l.asked), now))
		out[len(out)-1].message.Update.Covers = e.hostedBy(peer)
	} else if l != nil {
		out = appendUpdates(out, peer, next.sender.Check(now))
	}
	if withReceipt && x.receiptDue {
		next.receiptDue = false
		out = append(out, outgoing{peer.QMgr, proxysub.Message{Cluster: peer.Cluster, Receipt: new(x.receiver.Receipt())}})
	}
	if err := e.send(ctx, out); err != nil {
		return err
	}
	*x = next
	if peer.Cluster == "" {
		delete(e.relations.outbox, peer.QMgr)
	}
	if snapshot {
		l.sent, l.asked = needed, true
	}
	return nil
}

// outgoing is a message for the control queue of another queue manager.
type outgoing struct {
	to      string
	message proxysub.Message
}

func appendUpdates(out []outgoing, to pubsub.Peer, updates []proxysub.Update) []outgoing {
	for _, u := range updates {
		out = append(out, outgoing{to.QMgr, proxysub.Message{Cluster: to.Cluster, Update: &u}})
	}
	return out
}

// send puts all messages or none.
func (e *Engine) send(ctx context.Context, out []outgoing) error {
	if len(out) == 0 {
		return nil
	}
	allPut := false
	err := e.transact(ctx, func(c *qmgr.Conn) error {
		for _, o := range out {
			o.message.From = e.m.Name()
			if o.message.Cluster != "" && o.message.Update != nil {
				o.message.Update.Epoch = e.relations.state.Epoch
			}
			if err := put(ctx, c, controlQueue, o.to, o.message.Encode()); err != nil {
				return fmt.Errorf("the transmission queue to %s is unavailable: %w", o.to, err)
			}
		}
		allPut = true
		return nil
	})
	if err != nil && allPut { // the commit may have succeeded, so its numbers must not be used again
		e.resendAll()
	}
	return err
}
