package distpub

import (
	"context"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// maxBatchBytes ends a batch and its unit of work early.
const maxBatchBytes = 4 << 20

// rejection is an error that no retry can cure.
type rejection struct {
	error
	reason mqi.RC
}

// doubt is the result for a message that has been processed, but may not have reached everyone. data is dead-lettered for it.
type doubt struct {
	error
	reason mqi.RC
	data   []byte
	qmgr   string // where a retry sends the dead letter; blank for this queue manager
}

// judged is an error whose handler has decided whether to retry.
type judged struct {
	error
	verdict mover.Verdict
	refuser mover.Destination
}

func (j judged) Unwrap() error { return j.error }

func verdictOn(err error) mover.Verdict {
	if mover.ClassOf(err).MustWait() {
		return mover.Wait
	}
	if j, ok := errors.AsType[judged](err); ok {
		return j.verdict
	}
	return mover.Retry
}

func malformed(err error) error { return rejection{err, mqi.MQRC_FORMAT_ERROR} }

var errWrongQueue = malformed(errors.New("this type of message does not belong on this queue"))

// delivery is a decoded message in the unit of work of conn.
type delivery struct {
	*proxysub.Message
	payload []byte
	md      *mqi.MD
	token   mqi.Token
	conn    *qmgr.Conn

	blockages *mover.Blockages
	exhausted bool // it has reached the backout threshold
}

func (d delivery) length() int { return len(d.payload) }

func (d delivery) persistent() bool { return d.md.Persistence == mqi.MQPER_PERSISTENT }

// reader serves one system queue. A message that fails is backed out and retried, and at the backout threshold it is
// put on the dead-letter queue.
type reader struct {
	queue          string
	batchSize      int
	unitSize       int // in a backlog, batches share a unit of work up to this number of messages; may be 0
	handle         func(context.Context, delivery) error
	finish         func(context.Context) error // completes a batch before its commit; may be nil
	ended          func(committed bool)        // follows each unit of work; may be nil
	giveUp         func()                      // called when a message is to be dead-lettered; may be nil
	orderKey       func(*message) string       // if set, a failed message holds up only those with the same key
	awaitEndOfHold func(context.Context)       // needed if handle can return errHeld
	failureID      string                      // of the log entry for a failed message
	remedy         string                      // for a message on the dead-letter queue

	// task sets these.
	queues   *systemQueues
	clock    clock.Clock
	log      logger
	counters *counters

	in        input
	decoder   proxysub.Decoder
	singly    int // messages of a failed batch that are still to be processed one at a time
	deferred  deferred
	blockages mover.Blockages
	memory    membudget.Reservation
	reported  mqi.RC // why the queue is unavailable, as last logged
}

// task returns the function that serves the queue until its context ends.
func (r *reader) task(queues *systemQueues, c clock.Clock, log logger, counters *counters) func(context.Context) {
	r.queues, r.clock, r.log, r.counters = queues, c, log, counters
	return r.run
}

func (r *reader) run(ctx context.Context) {
	for {
		rc, _ := r.queues.availability(r.queue)
		if rc == 0 {
			err := r.serve(ctx)
			if errors.Is(err, errHeld) && ctx.Err() == nil {
				r.awaitEndOfHold(ctx)
				continue
			}
			rc = reasonOf(err)
		}
		if ctx.Err() == nil && rc != r.reported {
			r.reported = rc
			r.log.queueUnavailable(r.queue, rc)
		}
		if !clock.Sleep(ctx, r.clock, retryDelay) {
			return
		}
	}
}

// serve returns when the queue or the connection fails, or ctx ends.
func (r *reader) serve(ctx context.Context) error {
	waitsFor := func(f mover.FailedPut) bool { return r.blockages.Waits(f, r.clock.Now()) }
	r.memory.Patient = true
	caller := qmgr.CallerPubSubControl
	if r.queue == qmgr.PublicationQueue {
		caller = qmgr.CallerForwarder
	}
	conn, err := r.queues.connect(ctx, qmgr.ConnectOptions{Reserve: func(n int) error { return r.memory.Reserve(ctx, n) }, WaitsFor: waitsFor,
		Caller: caller})
	if err != nil {
		return err
	}
	defer conn.Break()
	if r.in, err = openInput(ctx, conn, r.queue); err != nil {
		return err
	}
	defer r.memory.Release()
	r.reported, r.deferred = 0, deferred{}
	for err == nil && ctx.Err() == nil {
		err = r.serveUnit(ctx)
		r.memory.Release()
		if err == nil {
			err = r.retryDeferred(ctx)
		}
	}
	return err
}

// serveUnit waits for a message, and processes it and those that follow it in one unit of work.
func (r *reader) serveUnit(ctx context.Context) error {
	unit, size, err := r.readBatch(ctx, mqi.MQGMO_WAIT, 0)
	if len(unit) == 0 {
		return err
	}
	batch, failure := unit, r.process(ctx, unit, false)
	for failure == nil && len(batch) == r.batchSize && r.takesAnotherBatch(len(unit), size) {
		batch, size, _ = r.readBatch(ctx, 0, size) // the commit or the next get reports a lasting error
		if len(batch) > 0 {
			unit, failure = append(unit, batch...), r.process(ctx, batch, false)
		}
	}
	return r.settle(ctx, unit, failure)
}

// takesAnotherBatch reports whether a unit of work with n messages of size bytes may grow. That saves a sync, but
// delays retries, and its uncommitted copies take memory and fill their queues.
func (r *reader) takesAnotherBatch(n, size int) bool {
	return n < r.unitSize && size < maxBatchBytes && len(r.deferred.list) == 0 && r.in.conn.CanDouble(r.unitSize)
}

// readBatch takes the next messages, and adds their bytes to size. wait is MQGMO_WAIT or 0, and applies to the first.
func (r *reader) readBatch(ctx context.Context, wait int32, size int) ([]*message, int, error) {
	var batch []*message
	for {
		m, err := r.next(ctx, wait)
		if m == nil {
			return batch, size, err
		}
		batch, size, wait = append(batch, m), size+len(m.Data), 0
		if r.singly > 0 || len(batch) == r.batchSize || size >= maxBatchBytes {
			return batch, size, nil
		}
	}
}

// process handles a batch. exhausted says that its only message has reached the backout threshold.
func (r *reader) process(ctx context.Context, batch []*message, exhausted bool) error {
	for _, m := range batch {
		if err := r.dispose(ctx, m, exhausted, r.processOne(ctx, m, exhausted)); err != nil {
			return err
		}
	}
	if r.finish != nil {
		return r.dispose(ctx, batch[0], exhausted, r.finish(ctx))
	}
	return nil
}

// dispose dead-letters a message that has failed for the last time. Otherwise it returns cause.
func (r *reader) dispose(ctx context.Context, m *message, exhausted bool, cause error) error {
	if cause == nil || ctx.Err() != nil || errors.Is(cause, errHeld) {
		return cause
	}
	if verdict := verdictOn(cause); verdict == mover.Wait || verdict == mover.Retry && !exhausted {
		return cause
	}
	if r.giveUp != nil {
		r.giveUp()
	}
	if _, err := mover.DeadLetter(r.in.conn, r.undelivered(m, reasonOf(cause))); err != nil {
		r.log.notDeadLettered(r.queue, m, cause, err, "stays on its queue and is retried")
		return cause
	}
	r.deadLettered(m, r.queues.m.QmgrDef().Get("DEADQ"), reasonOf(cause),
		fmt.Errorf("after %d backouts, %w. %s", m.MD.BackoutCount, cause, r.remedy))
	return nil
}

func (r *reader) processOne(ctx context.Context, m *message, exhausted bool) error {
	header, payload, err := r.decoder.Decode(m.Data)
	if err != nil {
		err = malformed(err)
	} else {
		err = r.handle(ctx, delivery{header, payload, &m.MD, m.Token, r.in.conn, &r.blockages, exhausted})
	}
	if d, ok := errors.AsType[doubt](err); ok {
		return r.deadLetterCopy(m, d)
	}
	rejected, ok := errors.AsType[rejection](err)
	if !ok {
		return err
	}
	u := r.undelivered(m, rejected.reason)
	u.Stake, u.Drop = mover.BlocksQueue, &discard.Event{Reason: discard.SystemQueue, Object: r.queue}
	switch o, failure := mover.DeadLetter(r.in.conn, u); {
	case failure != nil:
		return mqi.Wrap("process", r.queue, rejected.reason, err)
	case o.Dropped != nil:
		r.log.notDeadLettered(r.queue, m, err, o.Dropped, "is discarded, being nonpersistent")
	default:
		r.deadLettered(m, o.Queue, rejected.reason, err)
	}
	return nil
}

// deadLetterCopy does not let an unusable dead-letter queue hold up the message's other receivers.
func (r *reader) deadLetterCopy(m *message, d doubt) error {
	u := r.undelivered(m, d.reason)
	u.Data, u.To.QMgr, u.Stake = d.data, d.qmgr, mover.BlocksQueue
	switch o, failure := mover.DeadLetter(r.in.conn, u); {
	case failure == nil:
		r.counters.deadLetters.Add(1)
		r.log.errorf(msgDeadLettered, r.queue, "a copy of message %X on %s is put on dead-letter queue %s with %s: %v",
			m.MD.MsgID[:], r.queue, o.Queue, describe(d.reason), d)
	case mover.ClassOf(failure).MustWait():
		return failure
	default:
		r.log.errorf(msgNotDeadLettered, r.queue, "no copy of message %X on %s can be dead-lettered (%v): %v. Set DEADQ to a usable queue",
			m.MD.MsgID[:], r.queue, failure, d)
	}
	return nil
}

// settle ends the unit of work of a batch. A backout counts only against a message that failed on its own.
func (r *reader) settle(ctx context.Context, batch []*message, failure error) error {
	defer r.memory.Release()
	committed := false
	if r.ended != nil {
		defer func() { r.ended(committed) }()
	}
	switch {
	case failure == nil:
		r.singly = max(r.singly-1, 0)
		err := r.in.conn.Commit(ctx)
		committed = err == nil
		return err
	case errors.Is(failure, errHeld) && (len(batch) == 1 || !errors.Is(failure, errNoRoom)): // a part of a batch may have room
		return errors.Join(failure, r.in.conn.Backout(ctx))
	case len(batch) > 1 || ctx.Err() != nil:
		r.singly = len(batch)
		return r.in.conn.Backout(ctx)
	}
	md, w := &batch[0].MD, waiting{token: batch[0].Token, key: r.keyOf(batch[0])}
	w.due = r.clock.Now().Add(retryDelay)
	if verdictOn(failure) == mover.Wait {
		if j, ok := errors.AsType[judged](failure); ok && mover.Full(reasonOf(failure)) {
			w.due, w.draining = r.clock.Now().Add(mover.DrainInterval), &j.refuser
		}
		if err := r.in.conn.Backout(ctx); err != nil { // it does not count
			return err
		}
		return r.postpone(ctx, w)
	}
	r.counters.backouts.Add(1)
	// A message that only waits for a dead-letter queue needs no count. That saves a sync, which matters once many of them wait.
	if verdictOn(failure) == mover.GiveUp && r.deferred.failing >= failuresAtOnce {
		w.exhausted = true
		if err := r.in.conn.Backout(ctx); err != nil {
			return err
		}
		return r.postpone(ctx, w)
	}
	if md.BackoutCount == 0 {
		r.log.errorf(r.failureID, r.queue, "message %X is backed out to %s and will be retried: %v", md.MsgID[:], r.queue, failure)
	}
	w.exhausted = int64(md.BackoutCount)+1 >= r.threshold()
	if err := r.in.conn.BackoutCounted(); err != nil {
		return err
	}
	return r.postpone(ctx, w)
}

// threshold is BOTHRESH of the queue, or PSRTYCNT if that is 0.
func (r *reader) threshold() int64 {
	if d := r.queues.queueDef(r.queue); d != nil && d.Int("BOTHRESH") > 0 {
		return d.Int("BOTHRESH")
	}
	return r.queues.m.QmgrDef().Int("PSRTYCNT")
}

func (r *reader) undelivered(m *message, why mqi.RC) mover.Undelivered {
	return mover.Undelivered{MD: m.MD, Data: m.Data, To: mover.Destination{Queue: r.queue}, Reason: why}
}

func (r *reader) deadLettered(m *message, dlq string, reason mqi.RC, cause error) {
	r.counters.deadLetters.Add(1)
	r.log.errorf(msgDeadLettered, r.queue, "message %X was moved from %s to dead-letter queue %s with %s: %v",
		m.MD.MsgID[:], r.queue, dlq, describe(reason), cause)
}
