package httpcall

import (
	"context"
	"math"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/qmgrd/qmgrd/internal/base/clock"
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

// Share is the part of the limits that one node may use.
type Share struct {
	all          *Limits
	clock        clock.Clock
	calls, first chan struct{}
	memory       membudget.Quota
	overflow     chan struct{} // held by the call that waits for, or has, a part of the overflow of all nodes
	largestCall  int64
}

// NewShare returns the share of a node, which makes a number of calls at a time with bodies up to a length.
func (l *Limits) NewShare(calls, maxLength int, clk clock.Clock) *Share {
	return &Share{all: l, clock: clk, calls: make(chan struct{}, calls), first: make(chan struct{}, 1),
		memory:   membudget.Quota{Size: l.memory.Size / 2},
		overflow: make(chan struct{}, 1), largestCall: bodiesOfCall * copiesOfBody * int64(maxLength)}
}

// Turn is the right to make one call, and the memory that it holds. One goroutine uses it at a time.
type Turn struct {
	share          *Share
	started        chan struct{} // from which Start has taken
	bytes, charged int64
	overflow       int64 // taken from the overflow of all nodes
}

// Take waits until the node has fewer than MAXCALLS calls. The caller must End the result.
func (s *Share) Take(ctx context.Context) (*Turn, error) {
	select {
	case s.calls <- struct{}{}:
		return &Turn{share: s}, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Start waits until the limit for all nodes allows the call, unless it has already done so.
func (t *Turn) Start(ctx context.Context) error {
	if t.started != nil {
		return nil
	}
	first, others := t.share.first, t.share.all.calls
	select {
	case first <- struct{}{}:
		t.started = first
		return nil
	default:
	}
	select {
	case first <- struct{}{}:
		t.started = first
	case others <- struct{}{}:
		t.started = others
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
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
	need := min(max(t.share.largestCall, t.bytes), all.overflowSize) // a queued request may be older than the node's MAXMSGL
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

// End frees everything that the turn holds.
func (t *Turn) End() {
	if t.Free(); t.started != nil {
		<-t.started
	}
	<-t.share.calls
}
