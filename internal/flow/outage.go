package flow

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// outageInterval is how often a flow tries a shared queue while the queue-sharing group is not available.
const outageInterval = time.Second

// outlast runs an MQI call. If the group is not available and the invocation cannot be run again, it repeats the call until the
// group returns or the flow is stopped. Any other invocation is backed out instead; see catchable.
func (w *worker) outlast(call func() error) error {
	for {
		err := call()
		if mover.ClassOf(err) != mover.Outage || len(w.unprotected) == 0 && !w.unrepeatable {
			return err
		}
		w.flow.reportError(w.current, err)
		began := w.flow.clock.Now()
		clock.Sleep(w.flow.running, w.flow.clock, outageInterval)
		w.deadline = w.deadline.Add(w.flow.clock.Now().Sub(began)) // MAXTIME limits the flow's own work
		if w.flow.running.Err() != nil {
			w.outage = err // no node may catch it, and a persistent message is kept
			return err
		}
	}
}

func isMemoryAlarm(err error) bool {
	_, refused := errors.AsType[*alarm.Error](err)
	return refused
}

// preparedWait is how long an aggregation waits for the group to decide a unit of work, before that counts as an outage.
const preparedWait = 3 * time.Second

var errUndecided = errors.New("an earlier unit of work of its aggregation awaits the decision of the queue-sharing group")

// awaitPrepared implements aggr.Tx.AwaitPrepared.
func (s *session) awaitPrepared(id mqi.ID) error {
	if err := s.connect(); err != nil {
		return err
	}
	for _, completed := range s.conn.PreparedForGroup(id) {
		select {
		case <-completed:
		case <-s.ctx.Done():
			return context.Cause(s.ctx)
		case <-s.engine.qm.Clock().After(preparedWait):
			return &mqi.Error{Op: "aggregate", Object: fmt.Sprintf("%X", id[:]), CC: mqi.CCFailed, RC: mqi.MQRC_CF_NOT_AVAILABLE, Err: errUndecided}
		}
	}
	return nil
}

// awaitPrepared goes on waiting if a backout would not undo the invocation.
func (w *worker) awaitPrepared(id mqi.ID) error {
	return w.outlast(func() error { return w.session.awaitPrepared(id) })
}

// checkNoLateOutcome fails if a unit of work that was in doubt has been completed since a time in clock.Ticks. That may have
// returned replies to their queue, which must be read before a timeout.
func (s *session) checkNoLateOutcome(since int64) error {
	if err := s.connect(); err != nil {
		return err
	}
	if at := s.conn.LastLateOutcome(); at == nil || clock.Ticks(*at) < since {
		return nil
	}
	return &mqi.Error{Op: "time out", Object: "an aggregation", CC: mqi.CCFailed, RC: mqi.MQRC_CF_NOT_AVAILABLE,
		Err: errors.New("it is tried again after the replies that waited for the queue-sharing group")}
}
