package distpub

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// A request on SYSTEM.INTER.QMGR.FANREQ only names patterns. Whether their proxy subscriptions are added or removed is
// decided when it is processed, so the order of requests does not matter.

const requestBatch = 1000

func (e *Engine) request(patterns []pubsub.Pattern) []byte {
	return (&proxysub.Message{From: e.m.Name(), Request: patterns}).Encode()
}

// requestLater leaves a request to the next maintenance run, for callers that cannot fail.
func (e *Engine) requestLater(p pubsub.Pattern) {
	e.pending.requests.add(p)
	e.pending.schedule()
}

func (e *Engine) putRequests(ctx context.Context) error {
	changed := e.pending.requests.take()
	for _, chunk := range proxysub.Chunks(e.outdated(changed)) {
		err := e.queues.transact(ctx, func(c *qmgr.Conn) error { return put(ctx, c, requestQueue, "", e.request(chunk)) })
		if err != nil {
			for p := range changed {
				e.pending.requests.add(p)
			}
			e.log.errorf(msgProxyFailed, requestQueue, "the proxy subscription for %.200q is not updated until %s accepts requests: %s. %s",
				chunk[0].Topic, requestQueue, describe(reasonOf(err)), objdef.Repair(requestQueue, reasonOf(err)))
			return err
		}
	}
	return nil
}

// differences compares the interest in some patterns with what the peers were sent. Peers that are due a snapshot are
// left out.
func (e *Engine) differences(patterns map[pubsub.Pattern]bool) map[pubsub.Peer]proxysub.Difference {
	all := map[pubsub.Peer]proxysub.Difference{}
	for peer, l := range e.links {
		if !l.SnapshotDue() {
			all[peer] = l.Compare(patterns, e.needed(peer, maps.Keys(patterns)))
		}
	}
	return all
}

// outdated reduces patterns, in place, to those about which some peer must be told, and returns them.
func (e *Engine) outdated(patterns map[pubsub.Pattern]bool) []pubsub.Pattern {
	differences := e.differences(patterns)
	clear(patterns)
	for _, d := range differences {
		for _, p := range d.Patterns() {
			patterns[p] = true
		}
	}
	return slices.Collect(maps.Keys(patterns))
}

func (e *Engine) requestReader() *reader {
	patterns := map[pubsub.Pattern]bool{}
	collect := func(_ context.Context, d delivery) error {
		if len(d.Request) == 0 {
			return errWrongQueue
		}
		for _, p := range d.Request {
			patterns[p] = true
		}
		return nil
	}
	finish := func(ctx context.Context) error {
		batch := patterns
		patterns = map[pubsub.Pattern]bool{}
		return e.fanOut(ctx, batch)
	}
	return &reader{queue: requestQueue, batchSize: requestBatch, handle: collect, finish: finish, giveUp: e.replaceRequests,
		failureID: msgProxyFailed, remedy: "Repair the transmission queue. Each neighbor is resynchronized as soon as it can be reached"}
}

// replaceRequests sends snapshots in place of a request that cannot be fanned out. Those go to each peer separately, and a
// peer whose snapshot is still due does not hold up later requests.
func (e *Engine) replaceRequests() {
	e.turn.Lock()
	defer e.turn.Unlock()
	e.resendAll()
	e.pending.schedule()
}

// fanOut updates the proxy subscriptions at all peers or at none, except that those with a backlog are told later.
func (e *Engine) fanOut(ctx context.Context, patterns map[pubsub.Pattern]bool) error {
	e.turn.Lock()
	defer e.turn.Unlock()
	for _, p := range e.interest.replacements() {
		patterns[p] = true
	}
	differences := e.differences(patterns)
	var out []outgoing
	senders := map[pubsub.Peer]proxysub.Sender{}
	for peer, d := range differences {
		sender := e.exchanges.with(peer).sender
		if l := e.links[peer]; sender.Backlogged() || l.HasPostponed() { // flushPeer sends them together
			l.Postpone(d.Patterns())
			delete(differences, peer)
			e.pending.schedule()
			continue
		}
		out = appendUpdates(out, peer, sender.Number(proxysub.Changes(d.Add, d.Remove), e.m.Clock().Now()), false)
		senders[peer] = sender
		e.freshness.Asked(peer, d.Add, e.m.Clock().Now())
	}
	if len(out) > 0 {
		defer e.pending.schedule() // to await the receipts
	}
	if err := e.send(ctx, out); err != nil {
		u := out[0].message.Update
		return fmt.Errorf("the proxy subscription for %.200q was not delivered to any queue manager: %w", slices.Concat(u.Add, u.Remove)[0].Topic, err)
	}
	e.interest.forgetReplacements()
	for peer, d := range differences {
		e.exchanges.find(peer).sender = senders[peer]
		e.links[peer].Apply(d)
	}
	return nil
}
