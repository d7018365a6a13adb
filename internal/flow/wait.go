package flow

import (
	"context"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/flow/waits"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// The cost of giving way in a deadlock.
const (
	costShared  = 1 // changes to SHARED variables are not backed out
	costNoRetry = 2
)

// acquire waits for a lock. After an error the message must be backed out.
func (w *worker) acquire(l *waits.Lock) error {
	if w.lockErr == nil && !l.TryAcquire(&w.thread) {
		defer w.waiting()()
		w.lockErr = l.Acquire(w.flow.abort, &w.thread, nil)
	}
	return w.lockErr
}

// Lock implements esql.Locker.
func (w *worker) Lock() error {
	err := w.acquire(w.flow.sharedLock)
	if err == nil {
		w.thread.Cost += costShared
	}
	return err
}

// Unlock implements esql.Locker.
func (w *worker) Unlock() {
	w.thread.Cost -= costShared
	w.flow.sharedLock.Release()
}

// waiting stops the clock of MAXTIME until done is called.
func (w *worker) waiting() (done func()) {
	left := w.deadline.Sub(w.flow.clock.Now())
	return func() {
		w.resume()
		w.deadline = w.flow.clock.Now().Add(left)
	}
}

// idle runs a wait that may have no end of its own. The wait counts towards MAXTIME only while it keeps other messages
// waiting for memory. When the time is up, its context ends and interrupted returns an error.
func (w *worker) idle(wait func(context.Context)) {
	f := w.flow
	ctx, cancel := context.WithCancel(f.abort)
	defer cancel()
	mark, remaining := f.clock.Now(), make(chan time.Duration, 1)
	left := w.deadline.Sub(mark)
	go func() {
		for watching := true; watching; watching = left > 0 && ctx.Err() == nil {
			clock.Sleep(ctx, f.clock, time.Second)
			now := f.clock.Now()
			if f.engine.budget.large.BlockedBy(&w.thread) {
				left -= now.Sub(mark)
			}
			mark = now
		}
		cancel()
		remaining <- left
	}()
	wait(ctx)
	cancel()
	w.resume()
	w.deadline = f.clock.Now().Add(<-remaining)
}

// interrupted returns an error once the message must stop running.
func (w *worker) interrupted() error {
	if err := w.aborted(); err != nil || w.flow.clock.Now().Before(w.deadline) {
		return err
	}
	w.overLimit = true
	return &esql.Halt{Text: fmt.Sprintf("the message ran for longer than MAXTIME(%d) seconds", int(w.flow.maxTime.Seconds()))}
}

// busyFor is the time since the worker took its message, or 0.
func (w *worker) busyFor() time.Duration {
	if since := w.busySince.Load(); since != nil {
		return w.flow.clock.Now().Sub(*since)
	}
	return 0
}
