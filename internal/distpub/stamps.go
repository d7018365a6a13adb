package distpub

import (
	"errors"
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/invariants"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	stampKey = "pubsub.1.stamp"
	aheadKey = "pubsub.1.ahead"
	// stampGrain is how far the stamps may run ahead of the stored one.
	stampGrain = int64(time.Second)
)

// stamps keeps the stamps of retained publications rising when the clock is set back, also across a restart.
type stamps struct {
	own stampCounter // follows this queue manager's clock
	// ahead serves the topics that a global clear has tied to a faster clock, so that the others are not affected. A topic's record
	// cannot replace it, because that omits uncommitted publications and those that a crash has lost.
	ahead stampCounter
}

type stampCounter struct {
	mu           invariants.Ranked[invariants.Leaf]
	last, stored int64
}

func (e *Engine) loadStamp() error {
	return errors.Join(e.stamps.own.load(e.m, stampKey), e.stamps.ahead.load(e.m, aheadKey))
}

// Stamp implements qmgr.Distributor.
func (e *Engine) Stamp(now, atLeast int64) int64 {
	stamp := e.stamps.own.next(e.m, stampKey, now)
	if stamp < atLeast {
		return e.stamps.ahead.next(e.m, aheadKey, atLeast)
	}
	return stamp
}

func (c *stampCounter) load(m *qmgr.Manager, key string) error {
	return m.RangeState(store.TableMeta, []byte(key), func(_, value []byte) error {
		if stored, _ := strconv.ParseInt(string(value), 10, 64); stored > m.Clock().Now().UnixNano() {
			c.last = stored + 2*stampGrain // a crash may have lost the latest write
		}
		return nil
	})
}

func (c *stampCounter) next(m *qmgr.Manager, key string, atLeast int64) int64 {
	c.mu.Lock()
	c.last = max(c.last+1, atLeast)
	stamp, due := c.last, c.last > c.stored+stampGrain
	if due {
		c.stored = stamp
	}
	c.mu.Unlock()
	if due {
		m.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: []byte(key), Value: strconv.AppendInt(nil, stamp, 10)})
	}
	return stamp
}
