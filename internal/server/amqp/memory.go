package amqp

import (
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

const (
	// budgetShare is the fraction of the memory budget for unfinished and unsettled messages.
	budgetShare = 16
	// ownBytes of each kind are available to every connection. They are enough for one message of any size.
	ownBytes = 320 << 10
	// unsettledCost is what a delivery takes while it awaits its outcome: a unit of work, but not the body.
	unsettledCost = 1 << 10
)

var errNoMemory = codec.Errorf(codec.ResourceLimitExceeded,
	"unfinished messages have used up their share of the queue manager's memory; transfer fewer at a time")

// heldMemory is what the links of one connection hold while they wait for the client.
type heldMemory struct{ arriving, departing, unsettled membudget.Allowance }

func (h *heldMemory) init(shared *membudget.Quota) {
	for _, a := range []*membudget.Allowance{&h.arriving, &h.departing, &h.unsettled} {
		a.Free, a.Quota = ownBytes, shared
	}
}

// atLimit reports whether the consumer must wait for an outcome before its next delivery. One delivery is always possible.
func (l *consumer) atLimit() bool {
	if l.unsettled >= l.limit {
		return true
	}
	allowance := &l.s.c.held.unsettled
	return !allowance.Resize(&l.charged, int64(l.unsettled)*unsettledCost) && l.unsettled > 0
}
