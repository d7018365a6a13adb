package qmgr

import (
	"strconv"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/store"
)

// This file ties package retain to units of work, subscriptions and the queue that stands for its store.

const RetainedQueue = "SYSTEM.RETAINED.PUB.QUEUE"

// submitUnit hands a unit to the store, with the retained publications it changes.
func (m *Manager) submitUnit(u *uow) (t store.Ticket) {
	if len(u.retained) == 0 {
		return m.opt.Store.Submit(&u.tx)
	}
	var owed []func()
	defer func() {
		for _, submitted := range owed {
			submitted()
		}
	}()
	t, u.retained = m.subs.retain.Submit(&u.tx, u.retained, func(newest uint64) {
		_ = m.subs.lateCopies(u, u.retained, newest, false) // it is too late to fail
		owed = append(owed, m.subs.reportOwed(u)...)
	})
	return t
}

// publicationOf returns nil for a local clear, and may do so for a change that has been submitted.
func publicationOf(c *retain.Change) *publication {
	p, _ := c.Publication.(*publication)
	return p
}

// convertRetainedTopics must not prevent a start, because it needs free space.
func (subs *Subscriptions) convertRetainedTopics() {
	log := subs.m.opt.Log
	err := subs.retain.ConvertTopics(func(topic string) {
		log.Warn().Str(obs.FieldAMQ, "AMQ5869W").Str("topic", topic).
			Msg("an earlier release kept a second retained publication on this topic for Java clients; the later one replaces the other")
	})
	if err != nil {
		log.Warn().Err(err).Msg("topic strings that Java clients have retained on cannot be converted to UTF-8; the next start tries again")
	}
}

// runTopics removes unused topics and expired retained publications, until the manager ends.
func (subs *Subscriptions) runTopics() {
	subs.tree.Run(subs.m.ctx, func(gone []pubsub.RetainedAt) {
		if err := subs.announceExpired(gone); err != nil {
			removed := subs.oweRecords(gone)
			defer removed()
		}
		if err := subs.retain.Expired(gone); err != nil && subs.m.ctx.Err() == nil {
			subs.m.opt.Log.Error().Err(err).Int("topics", len(gone)).Msg("expired retained publications not removed from the store")
		}
	})
}

func (subs *Subscriptions) runSweeps() {
	subs.retain.RunSweeps(subs.m.ctx, func(err error) {
		subs.m.opt.Log.Warn().Err(err).Msg("retained publications that were cleared are still in the store; the next clear or start removes them")
	})
}

func (subs *Subscriptions) runSaves() {
	subs.retain.RunSaves(subs.m.ctx, subs.m.opt.Clock, subs.logUnsaved)
}

func (subs *Subscriptions) logUnsaved(err error) {
	if err != nil {
		subs.m.opt.Log.Warn().Err(err).
			Msg("cannot save where and when retained publications were published; after a restart, a neighbor can bring back a replaced one")
	}
}

// mayRetain returns why a publication cannot be retained now, or 0. As in IBM MQ, SYSTEM.RETAINED.PUB.QUEUE must exist, accept puts
// and be below its MAXDEPTH. cause names the setting of that queue, and is otherwise nil.
func (subs *Subscriptions) mayRetain(pub *pubsub.PubHandle, by *Conn) (rc mqi.RC, cause error) {
	because := func(state string) error {
		return discard.Cause{Reason: discard.RetainedLimit, Detail: "queue " + RetainedQueue + " is " + state}
	}
	o := subs.m.Lookup(ClassQueue, RetainedQueue)
	if o == nil || o.Queue == nil {
		return mqi.MQRC_PUT_NOT_RETAINED, because("missing")
	}
	cfg := o.Queue.cfg.Load()
	if cfg.putInhibited {
		return mqi.MQRC_PUT_NOT_RETAINED, because("PUT(DISABLED)")
	}
	if !pub.MayRetain(subs.tree, cfg.maxDepth) {
		return mqi.MQRC_PUT_NOT_RETAINED, because("full at MAXDEPTH(" + strconv.Itoa(cfg.maxDepth) + ")")
	}
	if !by.isEssential() && !pub.AdmitRetained(subs.tree, by.uncommittedTopics()) {
		return mqi.MQRC_STORAGE_NOT_AVAILABLE, nil
	}
	return 0, nil
}

// kept is what CURDEPTH of the two queues counts that stand for the store of retained publications and for that of durable
// subscriptions: as if each were a message there. SYSTEM.DEFAULT.SUB is one of the latter, and proxy subscriptions are not.
// Called with no lock held.
func (q *Queue) kept() int {
	switch q.obj.Name {
	case RetainedQueue:
		return q.m.subs.tree.RetainedCount()
	case DurableStore:
		n := q.m.subs.tree.DurableCount()
		if q.m.Lookup(ClassSub, TemplateSub) != nil {
			n++
		}
		return n
	}
	return 0
}

// shownDepth is CURDEPTH.
func (q *Queue) shownDepth() int { return q.depth() + q.kept() }

// RetainedReadable returns why retained publications cannot be sent to subscribers now, or 0.
func (subs *Subscriptions) RetainedReadable() mqi.RC {
	o := subs.m.Lookup(ClassQueue, RetainedQueue)
	if o == nil || o.Queue == nil || o.Queue.cfg.Load().getInhibited {
		return mqi.MQRC_RETAINED_MSG_Q_ERROR
	}
	return 0
}

// CountRetained returns the number of retained publications that a filter matches.
func (subs *Subscriptions) CountRetained(f *pubsub.Filter) (n int) {
	for range subs.tree.AllRetained(f) {
		n++
	}
	return n
}
