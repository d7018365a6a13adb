package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// Units of work and retained publications keep within the memory budget (docs/reference/limits.md).

const (
	spillFrom   = 256 << 10 // a unit of work that holds this much spills if memory is tight
	spillAlways = 32 << 20  // and one that holds this much, always

	spillCheckStep = 64 << 10 // by which it grows between two measurements of memory, which take a microsecond

	// A header read from the store may share its memory with the body. A unit of work copies the header of a
	// message longer than this, so that it does not keep the body alive.
	pinnedBody = 2 << 10
)

// spillUnit moves the bodies that a unit of work holds to disk if necessary. u may be nil.
func (m *Manager) spillUnit(u *uow) mqi.RC {
	if u == nil || u.tx.Unspilled() < max(spillFrom, int(u.spillCheck)) {
		return 0
	}
	if u.tx.Unspilled() < spillAlways && !membudget.Tight() {
		u.spillCheck = int32(min(u.tx.Unspilled()+spillCheckStep, spillAlways))
		return 0
	}
	u.spillCheck = 0
	if err := u.tx.SpillBodies(m.opt.Store); err != nil {
		m.noteStore(nil, err)
		return mqi.MQRC_STORAGE_MEDIUM_FULL
	}
	return 0
}

// spillAfterPut runs after every put. The put stands even if spilling fails; the next one is refused.
func (c *Conn) spillAfterPut() { c.spillFailed = c.m.spillUnit(c.work) != 0 }

// mayHoldRetained refuses a retained publication under syncpoint once the unit's add up to an eighth of the budget.
// They cannot spill, because they are copied to late subscribers at commit.
func (c *Conn) mayHoldRetained(size int) mqi.RC {
	if u := c.work; u != nil && u.retainedBytes > 0 && u.retainedBytes+int64(size) > membudget.Limit()/8 {
		return mqi.MQRC_STORAGE_NOT_AVAILABLE
	}
	return 0
}

// spillRetained moves the body of a nonpersistent retained publication to disk if memory is tight.
func (m *Manager) spillRetained(op *retain.Change) mqi.RC {
	if op.Persistent || len(op.Body) <= retain.InlineBody || !membudget.Tight() {
		return 0
	}
	var err error
	if op.Spilled, err = m.opt.Store.Spill(op.Body); err != nil {
		m.noteStore(nil, err)
		return mqi.MQRC_STORAGE_MEDIUM_FULL
	}
	return 0
}
