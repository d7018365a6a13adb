package store

import (
	"math"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

// The delta is in memory, and a removal takes far more there than in the log. Under a memory limit, checkpoints therefore also follow the
// number of its records, and commits wait for them. No commit fails because of this. They do not wait for a backup or an export, which
// suspend checkpoints: the alarm then limits the puts, and a get frees about as much memory as its record takes.

// recordBytes estimates one record of a generation, with the spare capacity of its map.
const recordBytes = 128

// maxRecords returns the size of a generation from which commits wait. A checkpoint is due at half of it.
func maxRecords() int64 {
	switch {
	case !membudget.Host().Limited():
		return math.MaxInt64
	case membudget.Short():
		return membudget.Room() / 64 / recordBytes
	}
	return membudget.Room() / 16 / recordBytes
}

func (d *delta) currentRecords() int64 {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.cur.messages + d.cur.changes + d.cur.removals
}

// awaitSmallDelta is called by the committer. It does not wait for checkpoints that fail.
func (s *logStore) awaitSmallDelta() {
	limit := maxRecords()
	if limit == math.MaxInt64 || s.delta.currentRecords() < limit || s.refuse() != nil {
		return
	}
	s.ck.mu.Lock()
	failing := s.ck.err != nil
	s.ck.mu.Unlock()
	if !failing {
		_, _ = s.awaitCheckpoint(false) // the commit finds out itself whether it has space
	}
}
