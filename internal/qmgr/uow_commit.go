package qmgr

import (
	"context"
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The commit and deliver stages of a unit of work, which puts, gets and MQCMIT share.

// commit makes a unit durable and then visible. On failure it is undone without counting a backout.
func (m *Manager) commit(u *uow) error {
	durable, err := m.makeDurable(u)
	if durable {
		m.deliver(u)
	}
	return err
}

// makeDurable writes a unit. If it returns true, the caller must deliver the unit. Otherwise the unit has failed, was
// empty, or had shared work, which the group delivers.
func (m *Manager) makeDurable(u *uow) (bool, error) {
	if m.needsGroup(u) {
		return false, m.commitShared(u)
	}
	if err := u.applyResets(m); err != nil {
		m.withdraw(u)
		return false, err
	}
	t := m.submit(u)
	if t == nil {
		return false, nil
	}
	err := t.Wait(context.Background()) // the unit ends whatever the caller's context does
	if m.noteStore(&u.tx, err); err != nil {
		m.refuse(u)
	}
	return err == nil, err
}

// submit begins to make a unit durable; nil when there is nothing to do.
func (m *Manager) submit(u *uow) store.Ticket {
	u.ended = true
	if u.empty() {
		m.recordDiscards(u)
		return nil
	}
	handed := false
	defer func() {
		if !handed { // a panic: nobody would end it
			m.refuse(u)
		}
	}()
	u.putTriggers(m)
	u.tx.Await()
	t := m.submitUnit(u)
	handed = true
	return t
}

// putTriggers adds the unit's trigger messages to its puts, so that they commit with it.
func (u *uow) putTriggers(m *Manager) {
	list := u.fired
	u.fired, u.firing = nil, append(list, u.firing...)
	m.fire(u, list)
}

// putRemainingTriggers puts the trigger messages that did not commit with the unit: those of prepared work, which must not show
// before its outcome, and those of late copies, which the commit itself has added.
func (u *uow) putRemainingTriggers(m *Manager) {
	if list := u.fired; len(list) > 0 {
		u.fired = nil
		u.cause(func() { m.fireAlone(list) })
	}
}

// deliver applies a durable unit to the retained publications and the queues.
func (m *Manager) deliver(u *uow) {
	defer u.putRemainingTriggers(m)
	defer m.reveal(u)
	m.subs.retain.Committed(u.retained)
	m.subs.logReceivedClears(u.retained)
}

// reveal lets everybody see a unit that is durable: its puts, and that what it got is gone. Where the puts lie nobody keeps: 16
// bytes a message are too much for what they save.
func (m *Manager) reveal(u *uow) {
	if m.hasShared(u) {
		m.commitLateCopies(u)
	}
	now := m.opt.Clock.Now()
	if len(u.sent) > 0 {
		countCopies(u.sent, now)
		m.totals.delivered.Add(uint64(len(u.sent)))
	}
	m.recordDiscards(u)
	m.tracer.outcome(trace.Commit, u.gets, u.puts)
	m.notifyObservers(u)
	var late store.Tx // what was put on a queue that has been deleted meanwhile
	m.revealAll(u, u.batches(), now, &late)
	if late.Len() > 0 {
		m.removeLate(new(late)) // the copy keeps late on the stack in the usual case
	}
}

// revealAll goes on when something panics: what is durable is not to stay hidden.
func (m *Manager) revealAll(u *uow, list []batch, now time.Time, late *store.Tx) {
	i := 0
	defer func() {
		if i < len(list) && list[i].again() {
			m.revealAll(u, list[i:], now, late)
		} else if i < len(list) {
			m.revealAll(u, list[i+1:], now, late)
		}
	}()
	for ; i < len(list); i++ {
		if b := &list[i]; u.revealOn(b, now, late) {
			u.cause(func() { m.recheck(b.q) })
		}
	}
}

// revealOn does it for one queue. late gets what was put on one that has been deleted; missed says that a trigger is to be looked
// at again.
func (u *uow) revealOn(b *batch, now time.Time, late *store.Tx) (missed bool) {
	b.q.mu.Lock()
	defer b.q.mu.Unlock()
	b.q.wait.by = u.by
	defer func() { b.q.wait.by = nil }()
	for b.shown < len(b.puts) {
		p := u.puts[b.puts[b.shown]]
		b.shown++
		e := b.q.msgs.At(p.slot)
		if why, rejected := b.q.rejects(e.Seq); rejected || u.dropsPuts {
			late.Remove(b.q.qid, e.Seq, e.Logged())
			b.q.msgs.Drop(p.slot)
			b.q.discarded(why, 1)
			continue
		}
		b.q.show(p.slot, now)
	}
	for b.removed < len(b.gets) {
		g := &u.gets[b.gets[b.removed]]
		b.removed++
		b.q.remove(g.slot)
	}
	return len(b.puts) > 0 && b.q.watch.missed
}

// removeLate takes away what was put on a queue that is no more, or would have come back to it. Until that is durable a start finds
// the messages without a queue, and drops them.
func (m *Manager) removeLate(tx *store.Tx) {
	if tx.Len() == 0 {
		return
	}
	if err := m.opt.Store.Submit(tx).Wait(context.Background()); err != nil && !errors.Is(err, store.ErrClosed) {
		m.opt.Log.Warn().Err(err).
			Msg("messages on a deleted queue could not be removed; the next start removes them")
	}
}
