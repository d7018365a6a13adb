package qmgr

import "errors"

// When a transaction times out, its manager ends and rolls back the branch while the application is still running. The
// application's next call under syncpoint would begin a local unit of work, and MQDISC would commit that half of the transaction.
// A JMS XA session cannot commit locally, so its call is refused. Other programs can, so their unit needs an explicit MQCMIT.

var errAfterRollback = errors.New("the unit of work followed an XA transaction that was rolled back, so closing the connection does not commit it")

// outsideBranch reports whether the connection can use syncpoint only in a branch, and has none.
func (c *Conn) outsideBranch() bool { return c.opt.JMS && c.xa.open && c.xa.active == nil }

// abandon tells the branch's connection, unless that has begun another. xaState.mu is held.
func (b *branch) abandon() {
	if b.conn != nil && b.conn.xa.ended == b.num {
		b.conn.xa.abandoned.Store(true)
	}
}

// commitLocal ends the local unit of work. closing says that the commit is part of closing the connection.
func (c *Conn) commitLocal(closing bool) error {
	abandoned := c.xa.abandoned.Swap(false)
	if abandoned && closing && c.work != nil {
		c.backoutWork(false)
		return errAfterRollback
	}
	return c.commitWork()
}
