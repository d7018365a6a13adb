package qmgr

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
)

// A protocol that settles each message separately, in any order, detaches the connection's unit of work after each get.

// Detached is a unit of work that has left its connection's syncpoint, but still belongs to the connection. Its messages
// count against MAXUMSGS, and it is backed out when the connection ends in any way.
type Detached struct {
	unit    *uow
	owner   *Conn
	counted int // messages
}

// detachedUnits are the open ones of a connection. They change under Conn.mu, also by another connection's Attach.
type detachedUnits struct {
	open    map[*Detached]struct{}
	counted atomic.Int64 // messages
}

// Detach moves the current unit of work out of the way, so that the next call under syncpoint begins a new one.
func (c *Conn) Detach() (*Detached, error) {
	const op = "detach"
	if err := c.begin(op, c.m.opt.Name); err != nil {
		return nil, err
	}
	defer c.verb.Unlock()
	if rc := c.coordinated(); rc != 0 {
		return nil, mqi.E(op, c.m.opt.Name, rc)
	}
	u := c.endWork()
	if u == nil {
		return nil, mqi.E(op, c.m.opt.Name, mqi.MQRC_UOW_NOT_AVAILABLE)
	}
	return c.keepDetached(u), nil
}

func (c *Conn) keepDetached(u *uow) *Detached {
	d := &Detached{u, c, u.n}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.detached.open == nil {
		c.detached.open = map[*Detached]struct{}{}
	}
	c.detached.open[d] = struct{}{}
	c.detached.counted.Add(int64(u.n))
	return d
}

// Adopt moves a detached unit from another connection of the same user to this one, where it stays detached. It may exceed
// MAXUMSGS by that, so the caller must limit what it adopts.
func (c *Conn) Adopt(d *Detached) (*Detached, error) {
	const op = "adopt"
	if d.owner == c {
		return d, nil
	}
	if err := c.begin(op, c.m.opt.Name); err != nil {
		return nil, err
	}
	defer c.verb.Unlock()
	if d.owner.who.User != c.who.User {
		return nil, mqi.E(op, c.m.opt.Name, mqi.MQRC_NOT_AUTHORIZED)
	}
	if !d.take() {
		return nil, mqi.E(op, c.m.opt.Name, mqi.MQRC_UOW_NOT_AVAILABLE)
	}
	d.unit.places = nil // as in Attach
	return c.keepDetached(d.unit), nil
}

// CheckUncommitted fails if the connection holds more messages than MAXUMSGS allows.
func (c *Conn) CheckUncommitted() error {
	const op = "adopt"
	if err := c.begin(op, c.m.opt.Name); err != nil {
		return err
	}
	defer c.verb.Unlock()
	if rc := c.room(0); rc != 0 {
		return mqi.E(op, c.m.opt.Name, rc)
	}
	return nil
}

// Attach makes a detached unit part of the current unit of work. It can come from another connection of the same user,
// even while that connection waits in a get. If it does not fit into MAXUMSGS, it stays where it is.
func (c *Conn) Attach(d *Detached) error {
	const op = "attach"
	if err := c.begin(op, c.m.opt.Name); err != nil {
		return err
	}
	defer c.verb.Unlock()
	if rc := c.coordinated(); rc != 0 {
		return mqi.E(op, c.m.opt.Name, rc)
	}
	if d.owner.who.User != c.who.User {
		return mqi.E(op, c.m.opt.Name, mqi.MQRC_NOT_AUTHORIZED)
	}
	if d.owner != c {
		if rc := c.room(d.counted); rc != 0 {
			return mqi.E(op, c.m.opt.Name, rc)
		}
	}
	if !d.take() {
		return mqi.E(op, c.m.opt.Name, mqi.MQRC_UOW_NOT_AVAILABLE)
	}
	if d.owner != c {
		d.unit.places = nil // they are in the owner's handles, which a backout here must not write
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.work == nil || d.owner == c && c.work.n == 0 && c.work.empty() { // a failed call can leave an empty unit
		c.work = d.unit
	} else {
		c.work.join(d.unit)
	}
	return nil
}

// take removes the unit from its connection. It reports false if the unit has already ended.
func (d *Detached) take() bool {
	c := d.owner
	c.mu.Lock()
	defer c.mu.Unlock()
	_, open := c.detached.open[d]
	if open {
		delete(c.detached.open, d)
		c.detached.counted.Add(-int64(d.counted))
	}
	return open
}

// CommitDetached commits units atomically, with one sync. Its errors are those of Commit.
func (c *Conn) CommitDetached(units ...*Detached) error {
	return c.endDetached("MQCMIT", units, func(u *uow) error {
		u.by = c.collector()
		err := c.m.commitUnlessLost(u)
		c.unitDone(statistics.Commit, err)
		return commitError("MQCMIT", c.m.opt.Name, err)
	})
}

// BackoutDetached backs units out, and raises the backout counts of their messages. Unlike Backout, it ignores
// MQGMO_MARK_SKIP_BACKOUT and leaves handles where they are in logical order.
func (c *Conn) BackoutDetached(units ...*Detached) error {
	return c.endDetached("MQBACK", units, func(u *uow) error {
		c.m.undo(u, c.opt.ApplName)
		c.unitDone(statistics.Backout, nil)
		return nil
	})
}

// WithdrawDetached is BackoutDetached without raising backout counts.
func (c *Conn) WithdrawDetached(units ...*Detached) error {
	return c.endDetached("MQBACK", units, func(u *uow) error {
		c.m.withdraw(u)
		return nil
	})
}

// endDetached passes the units to end as one. It changes nothing if one of them is not open on this connection.
func (c *Conn) endDetached(op string, units []*Detached, end func(*uow) error) error {
	if err := c.begin(op, c.m.opt.Name); err != nil {
		return err
	}
	defer c.endGated()
	if err := c.gateCommit(op, op == "MQCMIT" && c.anyRetains(units)); err != nil {
		return err
	}
	if !c.ownsDetached(units) {
		return mqi.E(op, c.m.opt.Name, mqi.MQRC_UOW_NOT_AVAILABLE)
	}
	return end(mergeDetached(units))
}

// anyRetains reports whether one of the units is open on this connection, and has a retained publication.
func (c *Conn) anyRetains(units []*Detached) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(units, func(d *Detached) bool {
		_, open := c.detached.open[d]
		return open && d.unit.retains()
	})
}

func (c *Conn) ownsDetached(units []*Detached) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range units {
		if _, open := c.detached.open[d]; !open {
			return false
		}
	}
	return true
}

func (c *Conn) detachedInOrder() []*Detached {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Keys(c.detached.open), func(a, b *Detached) int { return cmp.Compare(a.unit.num, b.unit.num) })
}

func mergeDetached(units []*Detached) *uow {
	all := &uow{}
	for _, d := range units {
		if d.take() { // the caller may name a unit twice
			all.join(d.unit)
		}
	}
	return all
}

// backoutAllDetached is called when the connection ends.
func (c *Conn) backoutAllDetached() {
	if inOrder := c.detachedInOrder(); len(inOrder) > 0 {
		c.rollBack(mergeDetached(inOrder))
	}
}

// oldestWork returns the connection's oldest open unit of work, or nil. The caller holds c.mu.
func (c *Conn) oldestWork() *uow {
	oldest := c.work
	for d := range c.detached.open {
		if oldest == nil || d.unit.num < oldest.num {
			oldest = d.unit
		}
	}
	return oldest
}
