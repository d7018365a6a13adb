package bench

import (
	"context"
	"errors"
	"slices"

	"github.com/qmgrd/qmgrd/internal/client/load"
	"github.com/qmgrd/qmgrd/mq"
)

// newSender connects a producer.
func (s *session) newSender(ctx context.Context) (load.Sender, error) {
	conn, err := s.from.connect(ctx, func() { s.reconnections.Add(1) })
	if err != nil {
		return nil, err
	}
	s.conns = append(s.conns, conn)
	put, err := s.openOutput(ctx, conn)
	if err != nil {
		return nil, err
	}
	model := *mq.NewMessage(nil)
	model.CorrelID, model.Expiry, model.Persistence = s.correlID, s.expiry(), mq.NonPersistent
	if s.persistent {
		model.Persistence = mq.Persistent
	}
	batch := make([]mq.Message, s.plan.Batch)
	return func(ctx context.Context, bodies [][]byte) error {
		for {
			for i, body := range bodies {
				batch[i] = model
				batch[i].Body = body
			}
			err := put(ctx, batch[:len(bodies)])
			if s.syncpoint && err == nil {
				err = failed(conn.Commit(ctx))
			} else if s.syncpoint {
				backOut(ctx, conn, err)
			}
			switch {
			case isAny(err, mq.CallInterrupted, mq.ConnectionBroken):
				return load.ErrInDoubt
			case !backedOut(err) || !load.Sleep(ctx, retryPause):
				return s.from.named(err)
			}
		}
	}, nil
}

// openOutput returns a function that puts messages on the run's queue or topic. Outside syncpoint, it takes only one.
func (s *session) openOutput(ctx context.Context, conn *connection) (func(context.Context, []mq.Message) error, error) {
	if s.topic != "" {
		t, err := conn.OpenTopic(ctx, s.topic)
		return func(ctx context.Context, batch []mq.Message) error {
			if s.syncpoint {
				return failed(t.PublishBatch(ctx, batch, mq.PubOptions{})...)
			}
			return failed(t.Publish(ctx, &batch[0], mq.PubOptions{}))
		}, err
	}
	q, err := conn.Open(ctx, s.queue, mq.Output)
	return func(ctx context.Context, batch []mq.Message) error {
		if s.syncpoint {
			return failed(q.PutBatch(ctx, batch, mq.PutOptions{})...)
		}
		return failed(q.Put(ctx, &batch[0], mq.PutOptions{}))
	}, err
}

// failed returns the first result that is no success and no warning.
func failed(results ...error) error {
	for _, err := range results {
		if e, ok := errors.AsType[*mq.Error](err); err != nil && (!ok || e.Code == mq.Failed) {
			return err
		}
	}
	return nil
}

// backedOut reports whether a unit of work can be repeated after backOut.
func backedOut(err error) bool { return isAny(err, mq.BackedOut) || isEnding(err) }

func isEnding(err error) bool {
	return isAny(err, mq.QMgrQuiescing, mq.QMgrStopping, mq.ConnectionQuiescing)
}

// backOut ends a unit of work that has failed.
func backOut(ctx context.Context, conn *connection, cause error) {
	_ = conn.Backout(ctx) // if it fails, the end of the connection does the same
	if isEnding(cause) {
		conn.leaveIfQuiescing(ctx)
	}
}

func isAny(err error, reasons ...mq.Reason) bool {
	e, ok := errors.AsType[*mq.Error](err)
	return ok && slices.Contains(reasons, e.Reason)
}
