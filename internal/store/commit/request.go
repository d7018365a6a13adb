package commit

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Request is the state of one transaction in a Queue. A request that was never queued counts as complete.
type Request struct {
	Bytes int
	Kind  Kind
	// Awaited promises that Wait follows Submit at once, with a context that cannot end. The caller of Wait may then lead.
	Awaited bool

	err   error
	done  chan struct{}                     // nil unless it was queued
	queue interface{ waitOrLead(*Request) } // nil unless it is Awaited
	run   func()                            // set by Between

	backoff   *backoff // not nil while it is delayed
	delayedAt time.Time
}

// Complete sets the result and wakes the callers of Wait. It is called once.
func (r *Request) Complete(err error) {
	r.err = err
	if r.done != nil {
		close(r.done)
	}
}

// Queued reports whether a Queue has accepted the request.
func (r *Request) Queued() bool { return r.done != nil }

var closed = func() chan struct{} { c := make(chan struct{}); close(c); return c }()

// Done is closed when the request is complete.
func (r *Request) Done() <-chan struct{} {
	if r.done == nil {
		return closed
	}
	return r.done
}

// Err returns the result of a complete request.
func (r *Request) Err() error { return r.err }

func (r *Request) isComplete() bool {
	select {
	case <-r.Done():
		return true
	default:
		return false
	}
}

// Wait returns the result. The end of ctx ends the wait, but not the request.
func (r *Request) Wait(ctx context.Context) error {
	invariants.Blocking("waiting for a unit of work")
	if r.isComplete() {
		return r.err
	}
	if r.queue != nil && ctx.Done() == nil {
		r.queue.waitOrLead(r)
		return r.err
	}
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
		return ctx.Err()
	}
}
