package distpub

import (
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	stampKey = "pubsub.1.stamp"
	// stampGrain is how far the stamps may run ahead of the stored one.
	stampGrain = int64(time.Second)
)

// stamps keeps the stamps of retained publications rising when the clock is set back, also across a restart.
type stamps struct {
	mu           invariants.Ranked[invariants.Leaf]
	last, stored int64
}

func (s *stamps) load(m *qmgr.Manager) error {
	return m.RangeState(store.TableMeta, []byte(stampKey), func(_, value []byte) error {
		if stored, _ := strconv.ParseInt(string(value), 10, 64); stored > m.Clock().Now().UnixNano() {
			s.last = stored + 2*stampGrain // a crash may have lost the latest write
		}
		return nil
	})
}

// Stamp implements qmgr.Distributor.
func (e *Engine) Stamp(atLeast int64) int64 {
	s := &e.stamps
	s.mu.Lock()
	s.last = max(s.last+1, atLeast)
	stamp, due := s.last, s.last > s.stored+stampGrain
	if due {
		s.stored = stamp
	}
	s.mu.Unlock()
	if due {
		e.m.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: []byte(stampKey), Value: strconv.AppendInt(nil, stamp, 10)})
	}
	return stamp
}
