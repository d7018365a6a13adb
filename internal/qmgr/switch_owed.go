package qmgr

import (
	"context"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/qmgr/owed"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The core's side of package owed: the queues of the subscriptions that a switch has created, and their retained copies.

// Debt implements owed.Owner.
func (s *subState) Debt() *atomic.Pointer[owed.Debt] { return &s.debt }

func (subs *Subscriptions) newLedger() *owed.Ledger {
	m := subs.m
	return owed.New(owed.Options{Tree: subs.tree, Retained: subs.retain, Clock: m.opt.Clock, Queues: owedQueues{subs}, PageSize: maxPage,
		Submit: m.opt.Store.Submit, Range: m.RangeState})
}

// LastSwitch returns the record of the last switch, or nil.
func (subs *Subscriptions) LastSwitch() *owed.Record {
	if last := subs.lastSwitch.Load(); last != nil {
		return last.record
	}
	return nil
}

// AwaitOwed waits until the subscriptions of a switch have all retained publications for which their queues have space. A nil record
// stands for all switches. The error is that of ctx, or says that the queue manager has stopped.
func (subs *Subscriptions) AwaitOwed(ctx context.Context, r *owed.Record) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(subs.m.ctx, cancel)()
	return subs.ledger.Await(ctx, r)
}

// restoreOwed takes up the debts of the last run. Load the subscriptions, the prepared units of work and all retained publications first.
func (subs *Subscriptions) restoreOwed(stored owed.Stored) {
	find := func(subID [24]byte) *pubsub.Sub {
		if o := subs.m.catalog.BySubID(HexID(subID)); o != nil {
			return o.sub.Load()
		}
		return nil
	}
	subs.ledger.Restore(stored, find, func(d *owed.Debt) {
		for _, branch := range subs.m.xa.branches {
			if branch.prepared != nil {
				branch.prepared.trackPreparedFor(d)
			}
		}
	})
}

// trackPreparedFor keeps owed values from following the copies that an earlier run has prepared.
func (e *effects) trackPreparedFor(d *owed.Debt) {
	for _, change := range e.retained {
		if d.Sub.Filter().Match(change.Topic) {
			e.tracked = append(e.tracked, d.Track(change.Topic))
		}
	}
}

// trackIfOwed keeps an owed value from following a live copy that replaces it. Call it before the put of the copy.
func (c *copier) trackIfOwed(s *pubsub.Sub, p *publication) {
	if d := s.Owner.(*subState).debt.Load(); d != nil && p.setsValue() && c.tracksCopies() {
		c.u.track(d.Track(p.topic))
	}
}

// retainedValue returns the publication of a value that has been read.
func (subs *Subscriptions) retainedValue(at pubsub.RetainedAt, value *retain.Message) *publication {
	return &publication{m: subs.m, topic: at.Topic, head: &value.Head, body: value.Body, level: pubsub.MaxSubLevel, retained: true,
		number: retain.Number(at.Ref)}
}

// owedValue returns the publication of a value that has been read, or nil unless a subscription wants it and is owed it.
func (subs *Subscriptions) owedValue(d *owed.Debt, at pubsub.RetainedAt, value *retain.Message) *publication {
	if !value.Found {
		return nil
	}
	p := subs.retainedValue(at, value)
	if currentCopy.wants(p, d.Sub, p.now().UnixMilli()) != discard.None || !d.Owes(at, p.takenBy) {
		return nil
	}
	return p
}

// owedQueues is Subscriptions as an owed.Queues.
type owedQueues struct{ subs *Subscriptions }

func (o owedQueues) SpaceFor(s *pubsub.Sub) (space int) {
	if q := o.subs.queueForValues(s); q != nil {
		q.under(func() { space = q.spaceForValues() })
	}
	return max(space, 0)
}

func (o owedQueues) Owed(d *owed.Debt, list []pubsub.RetainedAt) (topics []string, err error) {
	if len(list) == 0 {
		return nil, nil
	}
	batch := &retain.Batch{At: list}
	defer batch.Free()
	o.subs.retain.Read(batch)
	if batch.Err != nil {
		o.subs.m.opt.Log.Error().Err(batch.Err).Str("sub", d.Sub.Name).Msg("retained publications not readable")
		return nil, batch.Err
	}
	for i, at := range batch.At {
		if o.subs.owedValue(d, at, &batch.Messages[i]) != nil {
			topics = append(topics, at.Topic)
		}
	}
	return topics, nil
}

// Begin passes the gate like a put, so that no value of a subscription follows the publications of its successor.
func (o owedQueues) Begin() owed.Unit {
	m := o.subs.m
	admitted := m.conns.puts.Enter(&m.conns.owedPuts, m.ctx.Done())
	if !admitted {
		return nil
	}
	return &owedUnit{subs: o.subs, work: uow{latched: true}} // a publisher that waits for these copies may hold a latch
}

// owedUnit implements owed.Unit.
type owedUnit struct {
	subs *Subscriptions
	work uow
}

func (u *owedUnit) Put(d *owed.Debt, topic string) (c owed.Copy, done bool) {
	var value retain.Message
	at, log := pubsub.RetainedAt{Topic: topic}, u.subs.m.opt.Log
	err := u.subs.retain.ReadCurrent(&at, &value)
	if err != nil {
		log.Error().Err(err).Str("topic", topic).Msg("retained publications not readable")
		return c, false
	}
	p := u.subs.owedValue(d, at, &value)
	if p == nil {
		return c, true
	}
	copies := u.subs.copier(&u.work, currentCopy)
	_, refusal := copies.send(d.Sub, p)
	if refusal == 0 || mover.Classify(refusal) != mover.Refused {
		return owed.Copy{Of: at.Ref}, refusal == 0
	}
	u.work.discardCopy(d.Sub, p)
	log.Warn().Str("topic", topic).Str("sub", d.Sub.Name).Int32("rc", int32(refusal)).
		Msg("the queue of a new subscription does not accept a retained publication; the publication is still retained")
	return owed.Copy{Of: at.Ref, Refusal: refusal}, true
}

func (u *owedUnit) Commit(progress func(*store.Tx)) error {
	m := u.subs.m
	defer m.leftover(&u.work)
	if !m.needsGroup(&u.work) {
		progress(&u.work.tx)
		return m.commit(&u.work)
	}
	err := m.commit(&u.work) // the local part of a group's unit of work holds only messages
	if err != nil {
		return err
	}
	var tx store.Tx
	progress(&tx)
	if tx.Len() > 0 {
		m.opt.Store.Submit(&tx) // if it fails, the page is only sent again after a restart
	}
	return nil
}

func (u *owedUnit) End() {
	u.subs.m.conns.puts.Leave(&u.subs.m.conns.owedPuts)
	u.work.unlatched()
}

// setsValue reports whether a copy of the publication tells a subscriber the topic's retained value, or that it has none.
func (p *publication) setsValue() bool { return p.retained || p.clears || p.opts&mqi.MQPMO_RETAIN != 0 }
