package httpcall

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

const (
	// maxCalls limits the calls of all nodes, apart from the first of each.
	maxCalls = 256
	// freeBytes is the memory that a call may hold without asking.
	freeBytes = 32 << 10
	// memoryPoll is how often a call that waits for memory looks again.
	memoryPoll = 20 * time.Millisecond
)

// Limits are the calls and the memory that all nodes share. No node can take them all, so a bad back end does not stop the others.
type Limits struct {
	calls    chan struct{}
	memory   membudget.Quota
	overflow chan struct{} // held by the one call that may exceed the quota, so that calls never wait for each other in a cycle
}

// NewLimits returns limits with a quota of memory for the bodies of legs.
func NewLimits(memory int64) *Limits {
	return &Limits{calls: make(chan struct{}, maxCalls), memory: membudget.Quota{Size: memory}, overflow: make(chan struct{}, 1)}
}

// Share is the part of the limits that one node may use.
type Share struct {
	all          *Limits
	clock        clock.Clock
	calls, first chan struct{}
	memory       membudget.Quota
}

// NewShare returns the share of a node with a MAXCALLS.
func (l *Limits) NewShare(calls int, clk clock.Clock) *Share {
	return &Share{all: l, clock: clk, calls: make(chan struct{}, calls), first: make(chan struct{}, 1),
		memory: membudget.Quota{Size: l.memory.Size / 2}}
}

// Turn is the right to make one call, and the memory that it holds. One goroutine uses it at a time.
type Turn struct {
	share          *Share
	started        chan struct{} // from which Start has taken
	bytes, charged int64
	overflows      bool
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

// Start waits until the limit for all nodes allows the call.
func (t *Turn) Start(ctx context.Context) error {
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

// Reserve waits for n more bytes. Each counts twice, because it is copied into a message.
func (t *Turn) Reserve(ctx context.Context, n int) error {
	for t.bytes += 2 * int64(n); t.bytes > freeBytes && !t.overflows && !t.charge(); {
		select {
		case t.share.all.overflow <- struct{}{}:
			t.overflows = true
		case <-t.share.clock.After(memoryPoll):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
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
	bytes, charged, overflows := t.bytes, t.charged, t.overflows
	return func() { t.shrink(bytes, charged, overflows) }
}

// Free frees all memory.
func (t *Turn) Free() { t.shrink(0, 0, false) }

func (t *Turn) shrink(bytes, charged int64, overflows bool) {
	t.share.memory.Add(charged - t.charged)
	t.share.all.memory.Add(charged - t.charged)
	if t.overflows && !overflows {
		<-t.share.all.overflow
	}
	t.bytes, t.charged, t.overflows = bytes, charged, overflows
}

// End frees everything that the turn holds.
func (t *Turn) End() {
	if t.Free(); t.started != nil {
		<-t.started
	}
	<-t.share.calls
}
