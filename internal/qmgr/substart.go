package qmgr

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// A new subscription is in the topic tree before it has its retained publications. Two rules keep a live copy behind the retained copy
// of its topic, although no publisher waits for MQSUB:
//
//   - The publisher first puts that retained copy, in a unit of work of its own. MQSUB joins this unit to its own, or withdraws it if the
//     value has been replaced by then. So the queue has them in order, whether the publisher commits, backs out or takes its time.
//   - A live copy stays hidden after its commit until the subscription has been created or refused, because a getter may be waiting.

// subStart is the state of a subscription that is being created.
type subStart struct {
	known chan struct{} // closed when upTo is set
	upTo  uint64        // see sendRetained

	gate   Gate        // nil unless a script has commands in flight
	passed atomic.Bool // gate has returned true

	anyEarly atomic.Bool // saves MQSUB the lock

	mu     invariants.Ranked[invariants.Leaf]
	early  map[string]*earlyCopy // by topic; nil once MQSUB has put its retained copies
	hidden []putRef              // committed live copies
	over   bool
}

// earlyCopy is a retained copy that a publisher has put for MQSUB.
type earlyCopy struct {
	unit   uow
	copies int
	rc     mqi.RC
}

func newSubStart(gate Gate) *subStart {
	return &subStart{gate: gate, known: make(chan struct{}), early: map[string]*earlyCopy{}}
}

// startOf returns nil once the subscription has been created.
func startOf(s *pubsub.Sub) *subStart { return s.Owner.(*subState).start.Load() }

func (st *subStart) locked(f func()) {
	st.mu.Lock()
	defer st.mu.Unlock()
	f()
}

// entered is called when the subscription has entered the tree.
func (st *subStart) entered(upTo uint64) {
	if st != nil {
		st.upTo = upTo
		close(st.known)
	}
}

// admitsCopies waits at the gate, and reports whether the subscription may get copies. Call it before every copy.
func (st *subStart) admitsCopies() bool {
	if st == nil || st.gate == nil || st.passed.Load() {
		return true
	}
	open := st.gate()
	st.passed.Store(open)
	return open
}

// putEarly puts the topic's retained copy on behalf of MQSUB, unless that has been done. Call it before c makes a live copy.
func (st *subStart) putEarly(c *copier, s *pubsub.Sub, topic string) {
	if c.u.streamed { // the streaming copy of an early copy would cause another one
		return
	}
	var needed bool
	isNeeded := func() bool { return st.early != nil && st.early[topic] == nil }
	st.locked(func() { needed = isNeeded() })
	if !needed {
		return
	}
	invariants.Blocking("waiting for a subscription to enter the tree")
	<-st.known
	subs := &c.m.subs
	subs.retain.AwaitTopic(topic, st.upTo)
	at, found := subs.tree.Retained(topic)
	if !found || retain.Number(at.Ref) > st.upTo {
		return
	}
	early, kept := &earlyCopy{unit: uow{latched: true}}, false
	defer func() {
		if !kept {
			c.m.leftover(&early.unit)
			c.u.cause(early.unit.unlatched)
		}
	}()
	batch := &retain.Batch{At: []pubsub.RetainedAt{at}}
	subs.retain.Read(batch)
	copies := subs.copier(&early.unit, retainedCopy)
	early.copies, early.rc = copies.putRetained(s, batch, st.upTo)
	st.locked(func() {
		if kept = isNeeded(); kept {
			st.early[topic] = early
			st.anyEarly.Store(true)
		}
	})
}

// takeEarly returns the early copy of a topic, or nil.
func (st *subStart) takeEarly(topic string) (early *earlyCopy) {
	if st != nil && st.anyEarly.Load() {
		st.locked(func() {
			early = st.early[topic]
			delete(st.early, topic)
		})
	}
	return early
}

// sendOrAdopt is send for a retained publication. It takes the early copy instead, if there is one.
func (c *copier) sendOrAdopt(s *pubsub.Sub, p *publication) (copies int, rc mqi.RC) {
	early := c.start.takeEarly(p.topic)
	if early == nil {
		before := c.u.end()
		copies, rc = c.send(s, p)
		early = c.start.takeEarly(p.topic)
		if early == nil {
			return copies, rc
		}
		if own := c.u.split(before); own != nil { // the live copy may have come before it
			own.latched = true
			c.m.withdraw(own)
			c.u.cause(own.unlatched)
		}
	}
	c.u.join(&early.unit)
	return early.copies, early.rc
}

// dropEarly withdraws the early copies that u, which is that of MQSUB, has not taken. No more are made.
func (st *subStart) dropEarly(m *Manager, u *uow) {
	if st == nil {
		return
	}
	var left map[string]*earlyCopy
	st.locked(func() { left, st.early = st.early, nil })
	for _, early := range left {
		m.leftover(&early.unit)
		u.cause(early.unit.unlatched)
	}
}

// hideFrom marks the puts from a position on as live copies for a subscription that is being created.
func (u *uow) hideFrom(first int, st *subStart) {
	for i := first; i < len(u.puts); i++ {
		u.puts[i].behind = st
	}
}

// hides reports whether a committed live copy has to stay hidden, and then keeps it for endStart.
func (st *subStart) hides(p putRef) bool {
	if st == nil {
		return false
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	if !st.over {
		st.hidden = append(st.hidden, putRef{q: p.q, slot: p.slot})
	}
	return !st.over
}

// endStart shows the hidden copies. u is the latched unit of work of MQSUB.
func (subs *Subscriptions) endStart(s *pubsub.Sub, u *uow) {
	st := startOf(s)
	if st == nil {
		return
	}
	st.dropEarly(subs.m, u)
	for { // copies that are committed meanwhile must not overtake these
		var puts []putRef
		st.locked(func() { puts, st.hidden, st.over = st.hidden, nil, len(st.hidden) == 0 })
		if len(puts) == 0 {
			break
		}
		hidden := &uow{latched: true}
		hidden.puts = puts
		hidden.show(subs.m, subs.m.opt.Clock.Now())
		u.cause(hidden.unlatched)
	}
}
