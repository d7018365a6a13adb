package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Undoing a unit of work.

// undo backs a unit out: puts vanish, gets come back with their backout count raised. The count is durable before the
// message can be got again.
func (m *Manager) undo(u *uow, application string) {
	defer m.fireBackedOut(u)
	defer m.giveBack(u)
	m.releaseShared(u, true)
	if len(u.gets) > 0 {
		var tx store.Tx
		for i := range u.gets {
			u.gets[i].noteBackout(application)
			if g := &u.gets[i]; !g.shared() && !g.q.isDead() { // else giveBack removes it
				tx.SetHead(g.q.qid, g.seq, msghead.WithBackout(g.head, g.back+1), g.pers)
			}
		}
		if tx.Len() > 0 {
			if err := m.opt.Store.Submit(&tx).Wait(context.Background()); err != nil {
				m.opt.Log.Error().Err(err).Msg("backout counts could not be written")
			}
		}
	}
}

// refuse undoes a unit that the store has not taken, or not kept.
func (m *Manager) refuse(u *uow) {
	defer m.unfire(u, append(u.firing, u.fired...))
	defer m.giveBack(u)
	m.subs.retain.Failed(u.retained)
}

// leftover is deferred by who makes a unit of his own: when a panic keeps it from being committed, joined to another one or taken back,
// nothing of it is to stay behind.
func (m *Manager) leftover(u *uow) {
	if !u.ended && (len(u.puts) > 0 || len(u.gets) > 0 || len(u.fired) > 0) {
		m.withdraw(u)
	}
}

// withdraw takes back what a verb that failed has done, and the trigger messages it would have caused.
func (m *Manager) withdraw(u *uow) {
	u.ended = true
	m.giveBack(u)
	m.unfire(u, u.fired)
	u.fired = nil
}

// giveBack removes the unit's puts and returns its gets, but for those of queues that have been deleted or reset meanwhile.
func (m *Manager) giveBack(u *uow) {
	if u.back { // by a commit that a panic has ended
		return
	}
	u.back = true
	if u.dry != nil {
		u.dry.release(u.puts)
		return
	}
	m.tracer.outcome(trace.Backout, u.gets, u.puts)
	u.tx.FreeSpilled()
	m.releaseShared(u, false)
	var late store.Tx
	u.giveBackAll(u.batches(), &late)
	m.removeLate(&late)
}

// giveBackAll goes on when something panics.
func (u *uow) giveBackAll(list []batch, late *store.Tx) {
	i := 0
	defer func() {
		if i < len(list) && list[i].again() {
			u.giveBackAll(list[i:], late)
		} else if i < len(list) {
			u.giveBackAll(list[i+1:], late)
		}
	}()
	for ; i < len(list); i++ {
		u.giveBackOn(&list[i], late)
	}
}

func (u *uow) giveBackOn(b *batch, late *store.Tx) {
	b.q.mu.Lock()
	defer b.q.mu.Unlock()
	for b.shown < len(b.puts) {
		p := u.puts[b.puts[b.shown]]
		if b.puts[b.shown] < int(u.stored) {
			late.Remove(b.q.qid, b.q.msgs.At(p.slot).Seq, false)
		}
		b.shown++
		b.q.msgs.Drop(p.slot)
	}
	for b.removed < len(b.gets) {
		g := &u.gets[b.gets[b.removed]]
		b.removed++
		if why, rejected := b.q.rejects(g.seq); rejected {
			late.Remove(b.q.qid, g.seq, g.pers)
			b.q.remove(g.slot)
			b.q.discarded(why, 1)
		} else {
			b.q.restore(g.slot)
		}
	}
}
