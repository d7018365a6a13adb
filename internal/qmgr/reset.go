package qmgr

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A reset empties a queue manager for tests while applications stay connected. Each queue notes its next message number, and
// lower numbers are stale from then on. Stale messages that a unit of work holds are discarded when that unit ends.

// resets is the state of Reset.
type resets struct {
	turn    invariants.Turn
	begun   atomic.Bool // there has been a reset
	marking atomic.Bool // some queues have not noted their number yet
}

// controlQueues carry the protocols between queue managers, so a reset leaves them alone.
var controlQueues = []string{"SYSTEM.CLUSTER.COMMAND.QUEUE", "SYSTEM.INTER.QMGR.CONTROL", "SYSTEM.INTER.QMGR.FANREQ", "SYSTEM.BROKER.CONTROL.QUEUE"}

var errSpansReset = errors.New("the unit of work has got messages from before and after a reset")

// Reset discards all messages, retained publications and prepared XA transactions. It does not support shared queues.
func Reset(m *Manager) error {
	r := &m.resets
	r.turn.Lock()
	defer r.turn.Unlock()
	queues := slices.DeleteFunc(m.localQueues(nil), func(o *Object) bool { return slices.Contains(controlQueues, o.Name) })
	r.begun.Store(true)
	r.marking.Store(true)
	err := m.subs.retain.Reset() // first, so that a new subscription cannot copy a publication to a queue that is already marked
	for _, o := range queues {
		q := o.Queue
		q.under(func() { q.staleBelow.Store(uint64(q.nextSeq)) })
	}
	r.marking.Store(false)
	for _, b := range m.xa.waiting() {
		// These fail if the transaction manager is faster, and then the messages end as those of any other unit.
		_ = m.ResolveTransaction(b.num, ResolveBack, m.opt.User)
		_ = m.ResolveTransaction(b.num, ResolveForget, m.opt.User)
	}
	return errors.Join(err, removeStale(m, queues))
}

// removeStale removes the stale messages that no unit of work holds.
func removeStale(m *Manager, queues []*Object) (failure error) {
	removed := map[string]int{}
	defer func() {
		for _, o := range queues {
			o.Queue.recordClear(byReset, removed[o.Name], failure == nil)
		}
	}()
	for {
		u := &uow{}
		for _, o := range queues {
			o.Queue.takeStale(u)
		}
		if len(u.gets) == 0 {
			return nil
		}
		taken := slices.Clone(u.discards)
		if err := m.commit(u); err != nil {
			return storeReason("reset", m.opt.Name, err)
		}
		for _, e := range taken {
			removed[e.Object] += e.Count
		}
	}
}

// takeStale adds stale messages to u, until that has clearBatch.
func (q *Queue) takeStale(u *uow) {
	q.mu.Lock()
	defer q.mu.Unlock()
	before := len(u.gets)
	q.msgs.Each(func(slot uint32, e index.Entry) bool {
		if len(u.gets) < clearBatch && !e.Hidden() && q.stale(e.Seq) {
			u.get(getRef{q: q, slot: slot, seq: e.Seq, pers: e.Logged()})
			q.msgs.Take(slot, 0)
		}
		return len(u.gets) < clearBatch
	})
	if n := len(u.gets) - before; n > 0 {
		u.discards = append(u.discards, discard.Event{Reason: discard.Cleared, Count: n, Object: q.obj.Name})
	}
}

// stale reports whether a message was put before the last reset.
func (q *Queue) stale(seq store.Seq) bool { return uint64(seq) < q.staleBelow.Load() }

// rejects reports whether a message must be discarded instead of becoming visible, and why. The caller holds q.mu.
func (q *Queue) rejects(seq store.Seq) (why discard.Reason, rejected bool) {
	if q.dead {
		return discard.QueueDeleted, true
	}
	return discard.Cleared, q.stale(seq)
}

// applyResets prepares a unit for its commit. What it has put in the same unit as the get of a stale message is a copy of that
// message or a reply to it, and so is discarded too. If it also has newer gets, their results would be lost, so it must not commit.
func (u *uow) applyResets(m *Manager) error {
	if !m.resets.begun.Load() || len(u.puts)+len(u.retained) == 0 {
		return nil
	}
	marking, stale := m.resets.marking.Load(), u.staleGets()
	if !marking && stale > 0 && stale < len(u.gets) {
		return errSpansReset
	}
	u.dropsPuts = stale > 0 || marking && len(u.gets) > 0
	u.retained = slices.DeleteFunc(u.retained, func(c *retain.Change) bool { return u.dropsPuts || m.subs.retain.Stale(c) })
	return nil
}

func (u *uow) staleGets() (n int) {
	for i := range u.gets {
		if g := &u.gets[i]; g.q.stale(g.seq) {
			n++
		}
	}
	return n
}

// spansReset reports whether the unit has work from before the last reset. Such a unit is not prepared, because a restart would
// forget what is stale.
func (u *uow) spansReset(m *Manager) bool {
	return m.resets.begun.Load() && (u.staleGets() > 0 || slices.ContainsFunc(u.retained, m.subs.retain.Stale) ||
		slices.ContainsFunc(u.puts, func(p putRef) bool { return p.q.stale(p.q.seqAt(p.slot)) }))
}
