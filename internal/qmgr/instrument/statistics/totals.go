package statistics

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Outcome classifies a counted call.
type Outcome uint8

// The outcomes. A successful call that moves no message is Nonpersistent.
const (
	Nonpersistent Outcome = iota
	Persistent
	Failed
	outcomes
)

// Publish is the kind under which Totals counts MQPUT and MQPUT1 to topics.
const Publish = Purge + 1

// Total is a number of calls and the bytes of their messages. For Expire it counts messages.
type Total struct{ Calls, Bytes uint64 }

// Totals counts the calls since the start, whatever STATMQI says.
type Totals [Publish + 1][outcomes]Total

// totalShards spreads connections over separate counters, so that busy ones rarely share a cache line.
const totalShards = 16

type runningTotals [totalShards][Publish + 1][outcomes]struct{ calls, bytes atomic.Uint64 }

func (r *runningTotals) add(app *Application, call *Call) {
	shard, kind, outcome, calls := 0, call.Kind, Outcome(call.class()), 1
	if app != nil {
		shard = int(app.ID[len(app.ID)-1]) % totalShards
	}
	if call.Failed {
		outcome = Failed
	}
	switch {
	case kind == Expire:
		calls = call.Messages
	case (kind == Put || kind == Put1) && call.ObjectType == mqi.MQOT_TOPIC:
		kind = Publish
	}
	total := &r[shard][kind][outcome]
	total.calls.Add(uint64(calls))
	if call.Size > 0 && !call.Failed {
		total.bytes.Add(uint64(call.Size))
	}
}

// Totals returns the counts since the start.
func (c *Collector) Totals() *Totals {
	var sum Totals
	for shard := range c.totals {
		for kind := range sum {
			for outcome := range outcomes {
				total := &c.totals[shard][kind][outcome]
				sum[kind][outcome].Calls += total.calls.Load()
				sum[kind][outcome].Bytes += total.bytes.Load()
			}
		}
	}
	return &sum
}
