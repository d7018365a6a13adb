package qmgr

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// A Batch is committed after this many messages have been examined, or this many bytes kept.
const (
	maxBatchSteps = 100
	maxBatchBytes = 4 << 20
)

// Without a sync for each message, puts can overtake a consumer that keeps up with single commits. So each sync that is saved
// adds batchGraceEach to the time for which a put may wait for a full queue.
const (
	batchGraceEach    = time.Millisecond
	maxBatchGrace     = time.Second
	batchPollInterval = 10 * time.Millisecond
)

// Batch lets many moves or removals share one sync. Each message keeps its own unit of work, so a failure backs out only that one.
type Batch struct {
	// Committed, if it is not nil, is called at the end of each Commit, even of one that had no units.
	Committed func()

	conn *Conn

	units        []*Detached
	after        []func()
	steps, bytes int
	grace        time.Duration

	failure error // of a commit; nothing is kept after it
	failed  int
}

// NewBatch returns an empty batch. The caller must call Commit before it waits for anything, and before it ends.
func (c *Conn) NewBatch() *Batch { return &Batch{conn: c} }

// Try makes a get or a put under syncpoint. If the batch may be why that fails, it commits the batch and repeats the call.
func (b *Batch) Try(ctx context.Context, call func() error) error {
	for {
		err := call()
		switch rc := mover.Reason(err); {
		case len(b.units) > 0 && (rc == mqi.MQRC_SYNCPOINT_LIMIT_REACHED || mover.Full(rc) || mover.Classify(rc) == mover.NoStorage):
			if err := b.Commit(); err != nil {
				return batchInterrupted(err)
			}
		case !mover.Full(rc) || b.grace < batchPollInterval:
			return err
		default:
			b.grace -= batchPollInterval
			select {
			case <-b.conn.m.opt.Clock.After(batchPollInterval):
			case <-ctx.Done():
				return batchInterrupted(ctx.Err())
			}
		}
	}
}

// batchInterrupted keeps the caller of Try from blaming its message.
func batchInterrupted(cause error) error {
	return mqi.Wrap("MQCMIT", "", mqi.MQRC_CALL_INTERRUPTED, cause)
}

// Keep adds the connection's unit of work, whose message has that many bytes.
func (b *Batch) Keep(size int) error {
	if b.failure != nil {
		return b.failure
	}
	unit, err := b.conn.Detach()
	if err == nil {
		b.units, b.bytes = append(b.units, unit), b.bytes+size
	}
	return err
}

// Then calls f once the units that were kept so far are committed, and not at all if that fails.
func (b *Batch) Then(f func()) {
	if len(b.units) == 0 {
		f()
		return
	}
	b.after = append(b.after, f)
}

// Step counts a message that was examined, and commits a full batch.
func (b *Batch) Step() error {
	if b.steps++; b.steps < maxBatchSteps && b.bytes < maxBatchBytes {
		return b.failure
	}
	return b.Commit()
}

// Commit commits the units that were kept, atomically.
func (b *Batch) Commit() error {
	if b.Committed != nil {
		defer b.Committed()
	}
	units, after := b.units, b.after
	b.units, b.after, b.steps, b.bytes = nil, nil, 0, 0
	if len(units) == 0 {
		return b.failure
	}
	if b.failure = b.conn.CommitDetached(units...); b.failure != nil {
		b.failed = len(units)
		return b.failure
	}
	b.grace = min(b.grace+time.Duration(len(units)-1)*batchGraceEach, maxBatchGrace)
	for _, f := range after {
		f()
	}
	return nil
}

// Failed returns the number of units that were kept, but whose commit has failed.
func (b *Batch) Failed() int { return b.failed }
