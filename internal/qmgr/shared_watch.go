package qmgr

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// branchWatch lets the owner of an observed queue wait for a branch that the queue-sharing group decides.
type branchWatch struct {
	ids       map[uint32]bool // hashes of the MsgIds and CorrelIds of the messages that the branch puts or gets
	completed chan struct{}   // nil while ids is empty
	late      bool            // the call that committed the unit has returned without completing it
}

func (w *branchWatch) add(e index.Entry) {
	if w.ids == nil {
		w.ids, w.completed = map[uint32]bool{}, make(chan struct{})
	}
	w.ids[e.MsgHash], w.ids[e.CorrelHash] = true, true
}

// addObserved adds a unit's messages on observed queues.
func (w *branchWatch) addObserved(u *uow) {
	add := func(q *Queue, slot uint32) {
		if q.observed() {
			q.under(func() { w.add(q.msgs.At(slot)) })
		}
	}
	for _, p := range u.puts {
		add(p.q, p.slot)
	}
	for _, g := range u.gets {
		add(g.q, g.slot)
	}
}

// endWatch wakes the callers that wait for a branch. s.mu is held.
func (s *xaState) endWatch(b *branch) {
	if b.watch.completed == nil {
		return
	}
	if b.watch.late {
		s.lateOutcome.Store(new(s.m.opt.Clock.Now()))
	}
	close(b.watch.completed)
	b.watch = branchWatch{}
}

// setLate notes that a branch, which may be nil, is completed in the background.
func (s *xaState) setLate(b *branch) {
	if b != nil {
		s.locked(func() { b.watch.late = true })
	}
}

// LastLateOutcome returns when a unit that PreparedForGroup reported was last completed after its commit had returned, or nil.
func (c *Conn) LastLateOutcome() *time.Time { return c.m.xa.lateOutcome.Load() }

// PreparedForGroup returns a channel for each incomplete unit with shared work that may put or get a message with this MsgId or
// CorrelId on an observed queue. The channel is closed once the unit's commit or backout is visible here.
func (c *Conn) PreparedForGroup(id mqi.ID) (completed []<-chan struct{}) {
	if c.m.opt.Sharing == nil {
		return nil
	}
	hash := msghead.HashID(&id)
	c.m.xa.locked(func() {
		for _, b := range c.m.xa.branches {
			if b.watch.ids[hash] {
				completed = append(completed, b.watch.completed)
			}
		}
	})
	return completed
}

// LoadObserved runs load, which reads queues and then observes them. No unit with shared work from an earlier run completes
// meanwhile, because both the reading and the observer could miss its messages.
func (c *Conn) LoadObserved(load func() error) error {
	c.m.xa.loading.Lock()
	defer c.m.xa.loading.Unlock()
	return load()
}

// excludeLoads keeps LoadObserved from running while such a branch is completed.
func (s *xaState) excludeLoads(b *branch) (done func()) {
	if b.xid.Format != sharedXIDFormat || !b.recovered {
		return func() {}
	}
	s.loading.Lock()
	return s.loading.Unlock
}
