package qmgr

import (
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// putUnit is the unit of work of one put. Most of them are used again, because beside a deep queue or a large topic tree every
// garbage collection is expensive.
type putUnit struct {
	uow
	onePut     [1]putRef
	oneChange  [1]*retain.Change
	oneDiscard [1]discard.Event
}

var putUnits = sync.Pool{New: func() any { return new(putUnit) }}

// newUnit returns an empty unit of work, which lasts until the put's release.
func (p *putting) newUnit() *uow {
	if p.c.dry != nil || !p.c.m.opt.localFastPaths() {
		return &uow{dry: p.c.dry, inBranch: p.inBranch()}
	}
	u := putUnits.Get().(*putUnit)
	u.puts, u.retained, u.discards = u.onePut[:0], u.oneChange[:0], u.oneDiscard[:0]
	u.inBranch = p.inBranch()
	p.pooled = u
	return &u.uow
}

// recycleUnit clears the unit for another put, unless the log has seen it or it has not ended in order.
func (p *putting) recycleUnit() {
	u := p.pooled
	if u == nil || !u.ended || u.back || len(u.puts) > 1 || len(u.firing) > 0 || u.tx.Persistent() && !p.syncpoint() {
		return
	}
	u.tx.Reuse()
	*u = putUnit{uow: uow{tx: u.tx}}
	p.unit, p.pooled = nil, nil
	putUnits.Put(u)
}
