package httpcall

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

// needPoll is how often a node whose turns are all taken, and one by an overdue call, looks for a request that needs it.
const needPoll = 100 * time.Millisecond

// Share is the part of the limits that one node may use. It outlives the starts of the node's flow, as the calls of a leg do.
type Share struct {
	all         *Limits
	clock       clock.Clock
	line        chan struct{} // held by the caller of Take who is next; the others wait for it in order
	first       chan struct{} // held by the call that does not count towards the limit for all nodes
	memory      membudget.Quota
	overflow    chan struct{} // held by the call that waits for, or has, a part of the overflow of all nodes
	largestCall atomic.Int64

	noReuseUntil atomic.Int64 // in Unix nanoseconds; only for requests that must not be repeated

	mu          invariants.Mutex
	maxCalls    int
	turns       map[*Turn]bool
	changed     chan struct{} // closed when a turn ends or maxCalls changes; nil while nobody waits
	pausedUntil time.Time
}

// NewShare returns the share of a node. It allows no calls before Resize.
func (l *Limits) NewShare(clk clock.Clock) *Share {
	return &Share{all: l, clock: clk, line: make(chan struct{}, 1), first: make(chan struct{}, 1), overflow: make(chan struct{}, 1),
		memory: membudget.Quota{Size: l.memory.Size / 2}, turns: map[*Turn]bool{}}
}

// Resize lets the node make a number of calls at a time, with bodies up to a length. Calls in progress count towards that number.
func (s *Share) Resize(calls, maxLength int) {
	s.largestCall.Store(bodiesOfCall * copiesOfBody * int64(maxLength))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.maxCalls = calls
	s.wakeLocked()
}

func (s *Share) wakeLocked() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// Idle reports whether the node has no turns.
func (s *Share) Idle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.turns) == 0
}

// Pause asks the senders of a leg to begin no try for a while.
func (s *Share) Pause(length time.Duration) {
	until := s.clock.Now().Add(length)
	s.mu.Lock()
	defer s.mu.Unlock()
	if until.After(s.pausedUntil) {
		s.pausedUntil = until
	}
}

// PauseLeft returns what is left of the longest pause.
func (s *Share) PauseLeft() time.Duration {
	now := s.clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(0, s.pausedUntil.Sub(now))
}

// Turn is the right to make one call, and the memory that it holds. One goroutine uses it at a time.
type Turn struct {
	share          *Share
	started        chan struct{} // from which Start has taken
	bytes, charged int64
	overflow       int64 // taken from the overflow of all nodes

	// Guarded by Share.mu.
	deadline time.Time // zero if the call never gives way
	cancel   context.CancelCauseFunc
	ending   bool // it has been cancelled, or its request is too late to be sent
}

// Needed reports whether a request that is still in time waits for the turn. It is asked only if an overdue call could give way.
type Needed func() bool

// Always is the Needed of a caller that has such a request.
func Always() bool { return true }

// Take waits until the node has fewer than MAXCALLS calls. The caller must End the result.
func (s *Share) Take(ctx context.Context, needed Needed) (*Turn, error) {
	select {
	case s.line <- struct{}{}:
		defer func() { <-s.line }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	for {
		turn, changed := s.tryTake()
		if turn != nil {
			return turn, nil
		}
		select {
		case <-changed:
		case <-s.makeRoom(needed):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// tryTake returns a turn, or else a channel that is closed when one may be free.
func (s *Share) tryTake() (*Turn, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.turns) >= s.maxCalls {
		return nil, s.changedLocked()
	}
	turn := &Turn{share: s}
	s.turns[turn] = true
	return turn, nil
}

func (s *Share) changedLocked() <-chan struct{} {
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

func (s *Share) nextChange() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changedLocked()
}

// makeRoom cancels the oldest overdue call if its turn is needed. The result says when to call it again, and is nil if only the end of
// a turn can change anything.
func (s *Share) makeRoom(needed Needed) <-chan time.Time {
	oldest, deadline := s.nextToGiveWay()
	if oldest == nil {
		return nil
	}
	if left := deadline.Sub(s.clock.Now()); left > 0 {
		return s.clock.After(left)
	}
	if !needed() {
		return s.clock.After(needPoll)
	}
	s.mu.Lock()
	oldest.ending = true
	cancel := oldest.cancel
	s.mu.Unlock()
	cancel(ErrOverdue)
	return nil
}

// nextToGiveWay returns the turn with the earliest deadline. It returns nil if none has one, or if a turn is about to end anyway.
func (s *Share) nextToGiveWay() (oldest *Turn, deadline time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for turn := range s.turns {
		if turn.ending {
			return nil, deadline
		}
		if !turn.deadline.IsZero() && (oldest == nil || turn.deadline.Before(deadline)) {
			oldest, deadline = turn, turn.deadline
		}
	}
	return oldest, deadline
}

// Start waits until the limit for all nodes allows the call, unless it has already done so.
func (t *Turn) Start(ctx context.Context, needed Needed) error {
	s := t.share
	for t.started == nil {
		select {
		case s.first <- struct{}{}:
			t.started = s.first
			return nil
		default:
		}
		select {
		case s.all.calls <- struct{}{}:
			t.started = s.all.calls
			return nil
		default:
		}
		changed := s.nextChange()
		select {
		case s.first <- struct{}{}:
			t.started = s.first
		case s.all.calls <- struct{}{}:
			t.started = s.all.calls
		case <-changed:
		case <-s.makeRoom(needed):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// Started reports whether the turn may make a try without another Start.
func (t *Turn) Started() bool { return t.started != nil }

// Rest undoes Start while the turn makes no try, so that other nodes can call. A turn with overflow memory cannot rest, because the
// calls for which it would then wait may be waiting for that memory.
func (t *Turn) Rest() {
	if t.started != nil && t.overflow == 0 {
		<-t.started
		t.started = nil
	}
}

// GiveWayAfter returns the context for the turn's call. After the deadline, unless that is zero, the context ends with ErrOverdue when
// another request needs the turn. Call it before the next Take.
func (t *Turn) GiveWayAfter(ctx context.Context, deadline time.Time) context.Context {
	if deadline.IsZero() {
		return ctx
	}
	ctx, cancel := context.WithCancelCause(ctx)
	late := !t.share.clock.Now().Before(deadline)
	t.share.mu.Lock()
	defer t.share.mu.Unlock()
	t.deadline, t.cancel, t.ending = deadline, cancel, late
	return ctx
}

// End frees everything that the turn holds.
func (t *Turn) End() {
	t.Free()
	t.Rest()
	if t.cancel != nil {
		t.cancel(nil)
	}
	s := t.share
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.turns, t)
	s.wakeLocked()
}
