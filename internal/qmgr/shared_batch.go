package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A connection's consecutive asynchronous nonpersistent puts to a shared queue are committed together, because each commit takes a
// round of consensus. The limits keep a batch of short messages within one transaction of the group.
const (
	maxBatchedPuts  = 100
	maxBatchedBytes = 256 << 10
)

// putBatch is the puts that await their commit. It belongs to the connection's caller.
type putBatch struct {
	unit        uow
	to          batchDestination
	puts, bytes int
}

type batchDestination struct {
	queue                   *Queue
	opened, qName, qmgrName string
}

// BatchPuts lets the following puts leave their commit to EndBatch, which must precede any call other than a put.
func (c *Conn) BatchPuts() { c.batchesPuts = c.m.opt.Sharing != nil && !c.m.opt.NoFastPaths }

// HasBatch reports whether puts are waiting for EndBatch.
func (c *Conn) HasBatch() bool { return c.batch != nil }

// EndBatch commits the waiting puts. MQSTAT reports a failure.
func (c *Conn) EndBatch() {
	c.batchesPuts = false
	if c.batch == nil {
		return
	}
	if err := c.begin("MQPUT", ""); err != nil {
		c.m.leftover(&c.batch.unit)
		c.failBatch(c.batch, err)
		c.batch = nil
		return
	}
	defer c.verb.Unlock()
	c.commitBatch()
}

func (c *Conn) commitBatch() {
	b := c.batch
	c.batch = nil
	defer c.m.leftover(&b.unit)
	if err := storeReason("MQPUT", b.to.opened, c.m.commit(&b.unit)); err != nil {
		c.failBatch(b, err)
	}
}

// failBatch corrects what MQSTAT will report.
func (c *Conn) failBatch(b *putBatch, err error) {
	pmo := mqi.PMO{Options: mqi.MQPMO_ASYNC_RESPONSE, ResolvedQName: b.to.qName, ResolvedQMgrName: b.to.qmgrName}
	for range b.puts { // they were counted as successful
		c.async.Undo()
		c.countAsync(nil, mqi.MQOT_Q, b.to.opened, &mqi.MD{}, &pmo, err)
	}
}

func (p *putting) batchable() bool {
	return p.c.batchesPuts && p.pmo.Options&mqi.MQPMO_ASYNC_RESPONSE != 0 && !p.syncpoint() && p.list == nil && p.due == 0 && p.warn == 0 &&
		p.to.queue != nil && p.to.queue.shared != nil && !p.persistent()
}

func (p *putting) batchDestination() batchDestination {
	return batchDestination{p.to.queue, p.h.name, p.to.res.qName, p.to.res.qmName}
}

// commitEarlierBatch commits the waiting puts unless this one can join them.
func (p *putting) commitEarlierBatch() {
	if b := p.c.batch; b != nil && (!p.batchable() || b.to != p.batchDestination() || !b.accepts(len(p.body))) {
		p.c.commitBatch()
	}
}

// accepts refuses once the queue is half full, because a batch fails as a whole, and consumers cannot drain it.
func (b *putBatch) accepts(size int) bool {
	q, depth := b.to.queue, 0
	q.under(func() { depth = q.depthLocked() })
	return b.puts < maxBatchedPuts && b.bytes+size <= maxBatchedBytes && depth < q.cfg.Load().maxDepth/2
}

func (p *putting) joinBatch() {
	if p.c.batch == nil {
		p.c.batch = &putBatch{to: p.batchDestination()}
	}
	b := p.c.batch
	b.unit.join(p.unit)
	b.puts, b.bytes = b.puts+1, b.bytes+len(p.body)
}
