package qmgr

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
)

// Traffic counts the messages of one or more local queues since the queue manager started.
type Traffic struct {
	Puts, Gets                          uint64
	PersistentBytes, NonpersistentBytes uint64 // of the bodies put
}

func (t *Traffic) countPut(size int, persistent bool) {
	t.Puts++
	if persistent {
		t.PersistentBytes += uint64(size)
	} else {
		t.NonpersistentBytes += uint64(size)
	}
}

func (t *Traffic) add(other Traffic) {
	t.Puts += other.Puts
	t.Gets += other.Gets
	t.PersistentBytes += other.PersistentBytes
	t.NonpersistentBytes += other.NonpersistentBytes
}

// Totals are the counts of the whole queue manager. They never fall.
type Totals struct {
	Traffic
	Delivered uint64 // copies of publications sent to subscribers
	Calls     *statistics.Totals
}

// totals holds what the queues do not: each counts its own traffic under its own lock, so that busy queues share no counter.
type totals struct {
	delivered atomic.Uint64

	mu       invariants.Ranked[invariants.Leaf]
	deleted  Traffic // of queues that no longer exist
	reported Traffic
}

func (t *totals) queueDeleted(traffic Traffic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deleted.add(traffic)
}

// Totals returns the counts since the start, including those of deleted queues.
func (m *Manager) Totals() Totals {
	t := &m.totals
	t.mu.Lock()
	sum := t.deleted
	t.mu.Unlock()
	for _, o := range m.catalog.AppendMatching(nil, ClassQueue, "") {
		if o.Queue != nil {
			o.Queue.under(func() { sum.add(o.Queue.watch.Traffic) })
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	// A queue that was deleted during the loop is in neither part until the next call.
	r := &t.reported
	*r = Traffic{max(r.Puts, sum.Puts), max(r.Gets, sum.Gets), max(r.PersistentBytes, sum.PersistentBytes),
		max(r.NonpersistentBytes, sum.NonpersistentBytes)}
	return Totals{*r, t.delivered.Load(), m.statistics.Totals()}
}
