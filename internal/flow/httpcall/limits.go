package httpcall

import (
	"context"
	"math"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

const (
	// maxCalls limits the calls of all nodes, apart from the first of each.
	maxCalls = 256
	// freeBytes is the memory that a call may hold without asking.
	freeBytes = 32 << 10
	// A call has a request and a response. Each counts twice, because it is copied into a message.
	bodiesOfCall, copiesOfBody = 2, 2
	// memoryPoll is how often a call that waits for memory looks again.
	memoryPoll = 20 * time.Millisecond
)

// Limits are the calls and the memory that all nodes share. No node can take them all, so a bad back end does not stop the others.
type Limits struct {
	calls  chan struct{}
	memory membudget.Quota
	// If memory is full, one call of each node takes from overflow all that it could need. It then never waits again, so calls
	// cannot wait for each other in a cycle.
	overflow     *semaphore.Weighted
	overflowSize int64
}

// NewLimits returns the limits for a queue manager with a memory budget.
func NewLimits(budget int64) *Limits {
	return &Limits{calls: make(chan struct{}, maxCalls), memory: membudget.Quota{Size: budget / 16},
		overflow: semaphore.NewWeighted(budget / 2), overflowSize: budget / 2}
}

// LongestBody returns the most that a body can have, whatever MAXMSGL says. It leaves room for such calls of two nodes.
func (l *Limits) LongestBody() int {
	return int(min(l.overflowSize/2/bodiesOfCall/copiesOfBody, math.MaxInt32))
}

// Reserve waits for the memory of n more bytes of a body.
func (t *Turn) Reserve(ctx context.Context, n int) error {
	for t.bytes += copiesOfBody * int64(n); t.bytes > freeBytes && t.overflow == 0 && !t.charge(); {
		select {
		case t.share.overflow <- struct{}{}:
			return t.takeOverflow(ctx)
		case <-t.share.clock.After(memoryPoll):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// takeOverflow waits for all the memory that the call could need. The turn must hold its node's overflow.
func (t *Turn) takeOverflow(ctx context.Context) error {
	all := t.share.all
	need := min(max(t.share.largestCall.Load(), t.bytes), all.overflowSize) // a queued request may be older than the node's MAXMSGL
	if err := all.overflow.Acquire(ctx, need); err != nil {
		<-t.share.overflow
		return context.Cause(ctx)
	}
	t.overflow = need
	return nil
}

func (t *Turn) charge() bool {
	more := t.bytes - t.charged
	if !t.share.memory.Add(more) {
		return false
	}
	if !t.share.all.memory.Add(more) {
		t.share.memory.Add(-more)
		return false
	}
	t.charged = t.bytes
	return true
}

// Mark returns a function that frees what has been reserved since.
func (t *Turn) Mark() (restore func()) {
	bytes, charged, overflow := t.bytes, t.charged, t.overflow
	return func() { t.shrink(bytes, charged, overflow) }
}

// Free frees all memory.
func (t *Turn) Free() { t.shrink(0, 0, 0) }

func (t *Turn) shrink(bytes, charged, overflow int64) {
	t.share.memory.Add(charged - t.charged)
	t.share.all.memory.Add(charged - t.charged)
	if t.overflow > overflow {
		t.share.all.overflow.Release(t.overflow)
		<-t.share.overflow
	}
	t.bytes, t.charged, t.overflow = bytes, charged, overflow
}
