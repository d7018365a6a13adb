package bench

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/client/load"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

const retryPause = 100 * time.Millisecond

// A receiver gets and counts messages until its context ends or it fails.
type receiver func(context.Context) error

// newReceiver connects a consumer. On a queue that is not the run's own, it gets only the run's CorrelId.
func (s *session) newReceiver(ctx context.Context) (receiver, error) {
	counter := s.run.Consumer()
	if s.to.control == nil {
		return func(ctx context.Context) error { return s.receiveOverHTTPS(ctx, counter) }, nil
	}
	conn, err := s.to.connect(ctx, func() { s.reconnections.Add(1); counter.Reconnected() })
	if err != nil {
		return nil, err
	}
	s.conns = append(s.conns, conn)

	// On the run's own queue, single gets take the fastest path. Elsewhere, persistent messages are got under syncpoint.
	syncpoint := s.syncpoint || s.persistent && !s.ownQueue
	readAhead := !syncpoint && !s.persistent && (s.ownQueue || s.topic != "")
	o := mq.GetOptions{Wait: mq.Forever, Properties: !s.ownQueue}
	if !s.ownQueue && s.topic == "" {
		o.CorrelID = s.correlID
	}
	q, err := s.openInput(ctx, conn, readAhead)
	if syncpoint {
		return func(ctx context.Context) error { return getInUnits(ctx, conn, q, o, s.plan.Batch, counter) }, err
	}
	if !readAhead {
		o.Flags = mqi.MQGMO_NO_SYNCPOINT // or package mq would commit each get separately
	}
	return func(ctx context.Context) error { return getSingly(ctx, q, o, counter) }, err
}

func (s *session) openInput(ctx context.Context, conn *connection, readAhead bool) (*mq.Queue, error) {
	if s.topic == "" {
		mode := mq.InputShared
		if readAhead {
			mode |= mq.ReadAhead
		}
		return conn.Open(ctx, s.receiveQueue, mode)
	}
	o := mq.SubOptions{Topic: s.topic, NewOnly: true, ReadAhead: readAhead}
	if s.persistent { // so that the publications survive a restart
		o.Durable, o.Name, o.Expiry = true, fmt.Sprintf("QMGRD.BENCH.%X", s.correlID[:8]), s.plan.Duration+s.expiry()
	}
	sub, err := conn.Subscribe(context.WithoutCancel(ctx), o)
	if err != nil {
		return nil, err
	}
	if o.Durable {
		s.remove = func(ctx context.Context) error { // with this handle, because another one would need RESUME authority
			_ = conn.Backout(ctx) // if it fails, so does the removal
			if err := sub.Remove(ctx); err != nil {
				return fmt.Errorf("the run's subscription is left on %s until it expires; run DELETE SUB(%s): %w", s.to.name, o.Name, err)
			}
			return nil
		}
	}
	return &sub.Queue, nil
}

func getSingly(ctx context.Context, q *mq.Queue, o mq.GetOptions, counter *load.Consumer) error {
	var m mq.Message
	for {
		switch err := failed(q.GetInto(ctx, &m, o)); {
		case err == nil:
			counter.Got(m.Body, time.Now(), m.BackoutCount > 0)
		case isAny(err, mq.CallInterrupted):
			counter.GetInDoubt()
		default:
			return err
		}
	}
}

func getInUnits(ctx context.Context, conn *connection, q *mq.Queue, o mq.GetOptions, size int, counter *load.Consumer) error {
	batch := make([]mq.Message, size)
	for {
		n, err := q.GetBatch(ctx, batch, o)
		got := time.Now()
		if n > 0 {
			err = failed(conn.Commit(ctx))
		}
		inDoubt := n > 0 && isAny(err, mq.CallInterrupted)
		switch {
		case err == nil || inDoubt:
			for i := range n {
				counter.Got(batch[i].Body, got, batch[i].BackoutCount > 0)
			}
			if inDoubt {
				counter.CommitInDoubt(n)
			}
		case backedOut(err):
			backOut(ctx, conn, err)
			load.Sleep(ctx, retryPause)
		default:
			return err
		}
	}
}

// getRequest selects the run's messages over HTTPS.
func (s *session) getRequest(wait time.Duration) api.GetRequest {
	r := api.GetRequest{Appl: applName, Properties: true, WaitMillis: wait.Milliseconds()}
	if s.topic != "" {
		r.Subscription = &api.Subscription{Topic: s.topic}
	} else {
		r.Queue, r.Filter.CorrelID = s.receiveQueue, hex.EncodeToString(s.correlID[:])
	}
	return r
}

// receiveOverHTTPS receives from a context. Once the probe has arrived, it repeats a request whose queue manager has gone.
func (s *session) receiveOverHTTPS(ctx context.Context, counter *load.Consumer) error {
	broken := false
	for {
		taken, err := s.to.admin.Get(ctx, s.getRequest(maxDuration), api.ReceiverFunc(func(_ []byte, m *api.Message) error {
			if broken {
				broken = false
				s.reconnections.Add(1)
				s.to.noteOutage(nil)
			}
			counter.Got(m.Data(), time.Now(), m.BackoutCount > 0)
			return nil
		}))
		switch mq.Reason(cli.ReasonOf(err)) {
		case 0, mq.ConnectionBroken, mq.QMgrNotAvailable, mq.QMgrQuiescing, mq.QMgrStopping, mq.ConnectionQuiescing, mq.BackedOut:
		default:
			return err
		}
		if err != nil && !s.run.Probed() || !load.Sleep(ctx, retryPause) {
			return err
		}
		broken = true
		s.to.noteOutage(err)
		counter.CommitInDoubt(taken.Received - taken.Removed)
	}
}

// sweep removes the messages of a run that has ended before it got them all.
func (s *session) sweep(ctx context.Context) (err error) {
	if s.to.control == nil {
		_, err = s.to.admin.Get(ctx, s.getRequest(0), api.ReceiverFunc(func([]byte, *api.Message) error { return nil }))
	} else {
		var q *mq.Queue
		q, err = s.to.control.Open(ctx, s.receiveQueue, mq.InputShared)
		for err == nil {
			_, err = q.Get(ctx, mq.GetOptions{CorrelID: s.correlID})
		}
	}
	if err != nil && !errors.Is(err, mq.NoMsgAvailable) {
		fmt.Fprintf(s.e.Stderr, "warning: messages of the run may stay on %s until they expire in %v: %v\n", s.receiveQueue, s.expiry(), err)
	}
	return nil
}
