package flow

import (
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// errCongested backs an invocation out without counting against its message.
var errCongested = errors.New("an output queue is full or disabled, and the message waits for it")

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

// put runs the put of an output node, and repeats it while its queue is full but draining. A fan-in waits longer; see
// blocked.go. chosen says that the message has named the destination.
func (w *worker) put(to mover.Destination, chosen bool, length int, call func() error) error {
	for waited := false; ; waited = true {
		err := w.outlast(call)
		reason := mover.Reason(err)
		if reason == 0 && waited {
			w.flow.accepted(to)
		}
		if reason == 0 && w.gaveWayTo != nil && *w.gaveWayTo == to {
			w.putAgain = true
		}
		if !isBlockage(reason) {
			return err
		}
		if w.hasWaitingUnits() { // their puts may be what fills the queue
			if err := w.settle(); err != nil {
				return err
			}
			continue
		}
		failed := w.session.conn.FailedPut(to, reason, length)
		draining := mover.Full(reason) && (failed.CopyWaits || w.flow.waitsFor(failed))
		switch {
		case !chosen && w.keepsResult(failed):
			err = w.awaitResultQueue(to, failed, draining)
		case draining:
			err = w.awaitQueue(to, failed, mover.DrainInterval)
		case w.keepsResult(failed) && w.onDeferral != nil && w.transactional && !w.unrepeatable:
			err = w.deferResult(err)
		case mover.Full(reason):
			w.gaveWayTo = nil
			w.queueStayedFull = true
		}
		if err != nil {
			return err
		}
	}
}

// awaitQueue returns nil when it is time to repeat a put.
func (w *worker) awaitQueue(to mover.Destination, failed mover.FailedPut, pause time.Duration) error {
	if w.givesWay(failed) {
		return w.giveWay(to, pause)
	}
	defer w.waiting()()
	clock.Sleep(either(w.flow.running.Err() == nil, w.flow.running, w.flow.abort), w.flow.clock, pause)
	return w.aborted()
}

func (w *worker) giveWay(to mover.Destination, pause time.Duration) error {
	w.outage, w.gaveWayTo, w.retryAfter = errCongested, new(to), pause
	return errCongested
}

func (w *worker) pauseAfterGivingWay() {
	if w.retryAfter > 0 {
		clock.Sleep(w.flow.running, w.flow.clock, w.retryAfter)
		w.retryAfter = 0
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
