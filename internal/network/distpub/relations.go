package distpub

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// relations is the hierarchy state machine with what is needed to drive it.
type relations struct {
	state   hierarchy.State
	loaded  bool // state has been read from its queue
	copied  bool // state is the copy from the store, because the queue cannot be read
	enabled bool // relations may change: PSMODE is ENABLED and the state can be stored
	outbox  map[string][]hierarchy.Message

	retryAt  time.Time // of a refused or deferred request
	retries  backoff
	asked    time.Time // since when a request is unanswered; zero if none is
	remindAt time.Time
	blocked  string // the PARENT that PSMODE was last reported to block
}

func (e *Engine) configuredParent() string { return strings.TrimSpace(e.m.QmgrDef().Get("PARENT")) }

func (e *Engine) now() hierarchy.Epoch { return hierarchy.Epoch(e.m.Clock().Now().UnixMilli()) }

// PartnerRecreated announces the relations again if a parent or child was re-created or restored, and so may have forgotten them.
// Either end may also have lost retained publications.
func (e *Engine) PartnerRecreated(name string) {
	if e.view.Load().State.Related(name) {
		e.pending.add(taskAnnounce)
	}
	e.pending.restored.add(name)
	e.pending.schedule()
}

// maintainRelations brings the relations of the hierarchy into line with PSMODE and PARENT.
func (e *Engine) maintainRelations(ctx context.Context) error {
	r := &e.relations
	err := e.loadState(ctx)
	if e.mode() != "ENABLED" {
		r.enabled = false
		e.reportBlockedParent()
		return nil
	}
	if err == nil && (e.pending.take(taskCheckState) || !r.enabled) {
		err = e.checkStateQueue(ctx)
	}
	if err != nil {
		e.pending.add(taskCheckState)
		return e.stateFailed(ctx, err)
	}
	events := []hierarchy.Event{hierarchy.SetParent(e.parentToFollow())}
	if remind := r.reminderDue(e.m.Clock().Now()); e.pending.take(taskAnnounce) || remind || !r.enabled {
		events, r.retries = append(events, hierarchy.Announce{}), 0
	} else if !e.m.Clock().Now().Before(r.retryAt) {
		events = append(events, hierarchy.Retry{})
	}
	events = append(events, e.repeats()...)
	if !r.enabled {
		r.enabled, r.blocked = true, ""
		e.resyncAll()
	}
	if err = e.step(ctx, events...); err != nil {
		e.pending.add(taskAnnounce)
	}
	return err
}

// reminderDue reports whether to repeat an unanswered request, which the partner's channel may have dead-lettered. The
// intervals double, because the requests pile up if the channel is merely down.
func (r *relations) reminderDue(now time.Time) bool {
	switch {
	case !r.state.AwaitsReply():
		r.asked = time.Time{}
	case r.asked.IsZero():
		r.asked, r.remindAt = now, now.Add(hierarchy.FirstReminder)
	case !now.Before(r.remindAt):
		r.remindAt = now.Add(min(now.Sub(r.asked), hierarchy.MaxReminder))
		return true
	}
	return false
}

func (e *Engine) reportBlockedParent() {
	r, parent := &e.relations, e.configuredParent()
	if parent != r.state.Parent.Name && parent != r.blocked {
		r.blocked = parent
		e.log.errorf(msgRefused, parent, "PARENT(%s) has no effect while PSMODE is %s. Run ALTER QMGR PSMODE(ENABLED)", parent, e.mode())
	}
}

// checkStateQueue verifies that the state can be stored, and restores it if the queue was emptied.
func (e *Engine) checkStateQueue(ctx context.Context) error {
	if rc := cmp.Or(e.queues.availability(stateQueue)); rc != 0 {
		return mqi.E("MQOPEN", stateQueue, rc)
	}
	if e.relations.state.Epoch == 0 {
		return nil
	}
	return e.saveState(ctx, e.relations.state)
}

// stateFailed switches to PSMODE(COMPAT), unless the failure is not the state queue's, such as a full disk.
func (e *Engine) stateFailed(ctx context.Context, err error) error {
	switch rc := reasonOf(err); {
	case mover.Classify(rc).MustWait(), mover.Classify(rc) == mover.NoStorage:
		e.log.queueUnavailable(stateQueue, rc)
	default:
		e.relations.enabled = false
		e.log.errorf(msgCompat, stateQueue, "publish/subscribe is put in COMPAT mode, because queue %s is unavailable: %v. "+
			"%s, then run ALTER QMGR PSMODE(ENABLED)", stateQueue, err, objdef.Repair(stateQueue, rc))
		e.alterManager(ctx, "PSMODE", "COMPAT") // if this fails, the next maintenance run gets here again
	}
	return err
}

func (e *Engine) alterManager(ctx context.Context, keyword, value string) *attr.Reply {
	schema := e.m.QmgrDef().Schema
	i, _ := schema.Index(keyword)
	return executor.For(e.m).Execute(ctx, &attr.Command{Verb: "ALTER", Object: "QMGR", Kind: "QMGR", Text: "ALTER QMGR " + keyword + "('" + value + "')",
		Params: []attr.Param{{Key: keyword, Val: value, HasValue: true, Attr: &schema.Attrs[i]}}}, e.queues.identity)
}

func (e *Engine) node() hierarchy.Node {
	return hierarchy.Node{Name: e.m.Name(), QMID: e.m.QmgrDef().Get("QMID"), Clustered: len(e.clusters.topics) > 0,
		Recovering: e.recovery.Holds(), Remembers: e.recovery.Remembers}
}

// step applies events, stores each new state and queues the resulting messages for flush.
func (e *Engine) step(ctx context.Context, events ...hierarchy.Event) error {
	r, self := &e.relations, e.node()
	for _, event := range events {
		next, effects := self.Step(r.state, e.now(), event)
		if err := e.adopt(ctx, next); err != nil {
			return err
		}
		for _, s := range effects.Sends {
			r.enqueue(s.To, s.Message)
		}
		for _, text := range effects.Notes {
			e.log.eventf(zerolog.InfoLevel, msgRelationChanged, "%s", text)
		}
		for _, text := range effects.Warnings {
			e.log.eventf(zerolog.WarnLevel, msgUnconfirmed, "%s", text)
		}
		if effects.Refusal != "" {
			e.log.errorf(msgRefused, next.Parent.Name, "the relation to parent %s is refused: %s. The request is repeated "+
				"until it is accepted or PARENT is changed", next.Parent.Name, effects.Refusal)
		}
	}
	return nil
}

func (e *Engine) adopt(ctx context.Context, next hierarchy.State) error {
	r := &e.relations
	if reflect.DeepEqual(next, r.state) {
		return nil
	}
	known, entries := e.clusters.knownAfter(r.state.Epoch, next.Epoch)
	if r.enabled {
		if err := e.saveState(ctx, next, entries...); err != nil {
			return e.stateFailed(ctx, err)
		}
	} else if r.loaded || r.copied {
		if err := e.m.SubmitState(append(entries, stateCopy(next))...).Wait(ctx); err != nil {
			return err
		}
	}
	if next.Parent.Retry && !r.state.Parent.Retry {
		r.retryAt = e.m.Clock().Now().Add(r.retries.next())
	}
	was, parent := r.state.Serving(), next.Serving()
	takesOver := parent.Active && (!was.Active || was.Name != parent.Name) && r.state.Knows(parent.Name)
	r.state, e.clusters.known = next, known
	e.updateView()
	if takesOver { // it may have proxy subscriptions already, and what it sent for them was not accepted
		e.repairLinks(e.newRequest(), func(p pubsub.Peer) bool { return p == pubsub.Peer{QMgr: parent.Name} })
	}
	e.pending.schedule()
	return nil
}

// enqueue adds a message to the outbox, in place of an unsent one that it supersedes.
func (r *relations) enqueue(to string, m hierarchy.Message) {
	if r.outbox == nil {
		r.outbox = map[string][]hierarchy.Message{}
	}
	others := slices.DeleteFunc(r.outbox[to], func(old hierarchy.Message) bool { return old.Kind == m.Kind && old.Since == m.Since })
	r.outbox[to] = append(others, m)
}

// receiveRelation applies and confirms a relationship message, unless a later one has overtaken it.
func (e *Engine) receiveRelation(ctx context.Context, d delivery) error {
	apply := func() error { return e.applyRelation(ctx, d) }
	order := &e.exchanges.with(d.Sender()).relation
	if e.recovery.AwaitsAnswer(d.From) && order.ConfirmsLatest(*d.Relation) && !d.Relation.Related {
		if err := e.stepRecovery(ctx, recovery.Denied{Name: d.From}); err != nil {
			return err
		}
	}
	receipt, err := order.Receive(*d.Relation, e.m.Clock().Now(), apply)
	if kind := d.Relation.Kind; (kind == hierarchy.Leave || kind == hierarchy.Left) && !e.relations.state.Related(d.From) {
		e.exchanges.with(d.Sender()).setIncarnation(0) // a later relation is no reason for a recovery
	}
	if receipt != nil {
		receipt.Related = e.relations.state.Related(d.From)
		e.relations.enqueue(d.From, *receipt)
	}
	return err
}

// applyRelation handles a relationship message. While relations are frozen only the epoch is followed; the
// announcement after PSMODE(ENABLED) makes up for the rest.
func (e *Engine) applyRelation(ctx context.Context, d delivery) error {
	from, m := d.From, *d.Relation
	if m.Kind == hierarchy.Join || m.Kind == hierarchy.Accept {
		e.setLevel(pubsub.Peer{QMgr: from}, m.Level)
	}
	if e.relations.enabled && e.mode() == "ENABLED" {
		event := hierarchy.Receive{From: from, Message: m, ToPredecessor: d.To != 0 && d.To != e.recovery.Self}
		return errors.Join(e.step(ctx, event), e.maintainMove(ctx))
	}
	e.pending.schedule(taskAnnounce)
	if m.Kind == hierarchy.Join {
		e.relations.enqueue(from, hierarchy.Message{Kind: hierarchy.Defer, Since: m.Since})
		e.log.errorf(msgRefused, from, "the request of child %s waits while PSMODE is %s. Run ALTER QMGR PSMODE(ENABLED)", from, e.mode())
	}
	if _, related := e.view.Load().Neighbors[from]; !related {
		return nil
	}
	return e.step(ctx, hierarchy.Observe(m.Epoch))
}
