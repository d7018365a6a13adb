package mqtt

import (
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store/spool"
)

// A large payload is in memory in one piece only between its get and its spool. One publication can wake thousands of deliverers,
// so they take turns for that step. Large payloads also leave a part of the memory for output to short messages.

const (
	// A longer payload waits for a slow client in a spool, which moves most of it to disk if memory is short.
	spoolAbove = 64 << 10
	// drainBuffer is what a spool takes while it is being written.
	drainBuffer = 256 << 10
)

// reservePayload waits until a get may read a large payload of n bytes. qmgr.ErrHeld leaves the message on its queue.
func (d *deliverer) reservePayload(n int) error {
	d.releasePayload()
	m := &d.c.e.memory
	switch {
	case n == 0:
		return nil
	case m.holdsLarge():
		return qmgr.ErrHeld
	case n > membudget.Large():
		if err := d.memory.Reserve(d.c.Ctx, n); err != nil {
			return err
		}
	default:
		weight := min(int64(n), m.maxLoading)
		if err := m.loading.Acquire(d.c.Ctx, weight); err != nil {
			return err
		}
		d.loading = weight
	}
	if m.holdsLarge() { // the deliverers before this one have used up the share
		d.releasePayload()
		return qmgr.ErrHeld
	}
	return nil
}

func (d *deliverer) releasePayload() {
	d.memory.Release()
	if d.loading > 0 {
		d.c.e.memory.loading.Release(d.loading)
		d.loading = 0
	}
}

// largePayload is a spool that is charged to memory.writing until it is freed.
type largePayload struct {
	spool  *spool.Spool
	memory *memory
	cost   int64
}

func (d *deliverer) spoolPayload(data []byte) *largePayload {
	s := spool.New(d.c.e.opt.Spiller)
	s.Append(data)
	s.Adopt(&d.memory)
	p := &largePayload{spool: s, memory: &d.c.e.memory, cost: int64(s.Uncounted() + drainBuffer)}
	if s.SpillFailed() && len(data) <= membudget.Large() { // a longer one keeps its reservation
		p.cost += int64(len(data))
	}
	p.memory.writing.Add(p.cost)
	return p
}

// free may be called again, and on nil.
func (p *largePayload) free() {
	if p != nil {
		p.spool.Free()
		p.memory.writing.Add(-p.cost)
		p.cost = 0
	}
}

// awaitMemory has the deliverer woken when a large payload may have become possible.
func (d *deliverer) awaitMemory() {
	o := &d.c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	o.deliverer = d
	d.c.e.watchOutput()
}
