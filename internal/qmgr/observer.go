package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/store"
)

// CommitObserver is told of changes to the committed content of a local queue. Its functions run after a unit of work is durable and before
// any message of that unit is visible. They run concurrently with no queue lock held, and must not block or make MQI calls. Expiry is not
// reported.
type CommitObserver struct {
	Added   func(md *mqi.MD, body []byte)
	Removed func(md *mqi.MD)
	// Missed reports a change whose messages were not read, such as CLEAR QLOCAL.
	Missed func()
}

// Observe sets the queue's observer, replacing any earlier one.
func (q *Queue) Observe(o *CommitObserver) { q.observer.Store(o) }

// CurrentDepth returns CURDEPTH.
func (q *Queue) CurrentDepth() int { return q.depth() }

func (q *Queue) observed() bool { return q.observer.Load() != nil }

func (m *Manager) notifyObservers(u *uow) {
	for _, p := range u.puts {
		if o := p.q.observer.Load(); o != nil {
			m.notifyAdded(o, p)
		}
	}
	if u.recovered { // its gets were hidden before any observer read their queues
		return
	}
	for i := range u.gets {
		if o := u.gets[i].q.observer.Load(); o != nil {
			if head, err := msghead.Decode(u.gets[i].head); err != nil {
				o.Missed()
			} else {
				o.Removed(&head.MD)
			}
		}
	}
}

// notifyRestored reports the gets of a recovered branch that is rolled back. No observer has seen those messages yet.
func (s *xaState) notifyRestored(gets []getRef) {
	for _, g := range gets {
		if o := g.q.observer.Load(); o != nil {
			s.m.notifyAdded(o, putRef{q: g.q, slot: g.slot})
		}
	}
}

func (m *Manager) notifyAdded(o *CommitObserver, p putRef) {
	var seq store.Seq
	p.q.under(func() { seq = p.q.msgs.At(p.slot).Seq })
	rec, readErr := m.opt.Store.Read(p.q.qid, seq)
	if head, err := msghead.Decode(rec.Head); readErr != nil || err != nil {
		o.Missed()
	} else {
		head.MD.Expiry = msghead.ExpiryLeft(m.opt.Clock.Now(), head.Expire)
		o.Added(&head.MD, rec.Body)
	}
}

// Withdraw is Backout without raising backout counts, for work that fails through no fault of its messages.
func (c *Conn) Withdraw(context.Context) error {
	if err := c.begin("MQBACK", c.m.opt.Name); err != nil {
		return err
	}
	defer c.verb.Unlock()
	if u := c.endWork(); u != nil {
		c.m.withdraw(u)
		u.forgetPlaces()
	}
	return nil
}
