package aggr

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Origin describes the input of a fan-out to the Observer. It is not stored.
type Origin struct {
	Context trace.Context
	Queue   string // empty for an HTTP request
	Began   time.Time
}

// Observer learns of committed work while its aggregation is still locked. It must not block.
type Observer interface {
	Opened(name string, c *Control)
	// Replied is also called for an unknown reply.
	Replied(name string, replyID mqi.ID, at time.Time)
	Ended(o *Outcome)
}

func (a Aggregator) observeOpen(c *Control) {
	if observer := a.tx.Observer; observer != nil {
		a.tx.OnCommit(func() { observer.Opened(a.name, c) })
	}
}

func (a Aggregator) observeReply(replyID mqi.ID) {
	if observer := a.tx.Observer; observer != nil {
		now := a.store.clock.Now()
		a.tx.OnCommit(func() { observer.Replied(a.name, replyID, now) })
	}
}

func (a Aggregator) observeEnd(o *Outcome) {
	if observer := a.tx.Observer; observer != nil {
		a.tx.OnCommit(func() { observer.Ended(o) })
	}
}
