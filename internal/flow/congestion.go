package flow

import (
	"errors"

	"github.com/qmgrd/qmgrd/internal/clock"
	"github.com/qmgrd/qmgrd/internal/invariants"
	"github.com/qmgrd/qmgrd/internal/mover"
)

// errCongested backs an invocation out without counting against its message.
var errCongested = errors.New("an output queue is full, and the message waits for it")

// congestion is what the threads of a flow know about its full output queues.
type congestion struct {
	mu        invariants.Mutex
	blockages mover.Blockages
}

// waitsFor reports whether the flow waits for a full queue, instead of raising an exception.
func (f *flow) waitsFor(failed mover.FailedPut) bool {
	f.full.mu.Lock()
	defer f.full.mu.Unlock()
	return !failed.UnitTooBig && f.full.blockages.Waits(failed, f.clock.Now())
}

func (f *flow) accepted(to mover.Destination) {
	f.full.mu.Lock()
	defer f.full.mu.Unlock()
	f.full.blockages.Accepted(to)
}

// put runs the put of an output node, and repeats it while its queue is full but draining.
func (w *worker) put(to mover.Destination, length int, call func() error) error {
	for waited := false; ; waited = true {
		err := w.outlast(call)
		if mover.Reason(err) == 0 && waited {
			w.flow.accepted(to)
		}
		if mover.Reason(err) == 0 && w.gaveWayTo != nil && *w.gaveWayTo == to {
			w.putAgain = true
		}
		if !mover.Full(mover.Reason(err)) {
			return err
		}
		failed := w.session.conn.FailedPut(to, mover.Reason(err), length)
		if !failed.CopyWaits && !w.flow.waitsFor(failed) {
			w.gaveWayTo = nil
			w.queueStayedFull = true
			return err
		}
		if w.givesWay(failed) {
			w.outage, w.gaveWayTo = errCongested, new(to)
			return errCongested
		}
		resume := w.waiting()
		clock.Sleep(w.flow.abort, w.flow.clock, mover.DrainInterval)
		resume()
		if err := w.aborted(); err != nil {
			return err
		}
	}
}

// givesWay reports whether to wait for a full queue outside the unit of work. That runs the invocation again, so it is
// only for one that delays a stop, or holds space on the queue or memory that the queue's consumer may need.
func (w *worker) givesWay(failed mover.FailedPut) bool {
	if !w.transactional || w.unrepeatable || w.owner.Attrs["ORDMODE"] == "USERID" { // the user's next message would overtake it
		return false
	}
	return w.flow.running.Err() != nil || failed.Uncommitted > 0 || w.flow.engine.budget.large.BlockedBy(&w.thread)
}
