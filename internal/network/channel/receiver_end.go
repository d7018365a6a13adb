package channel

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// A sender cannot take back a fast message. So a receiver that stops or refuses a batch first tells the sender, and then
// delivers the fast messages that arrive until the sender closes the connection. That is at most one batch.

const (
	// drainSilence and drainLimit bound the wait for a sender that does not close.
	drainSilence = 3 * time.Second
	drainLimit   = time.Minute
)

// announceEnd sends the closing status, once. refused is a batch that will not be committed, or 0.
func (r *receiver) announceEnd(why error, refused frame.LUWID) {
	if r.agent.draining.Swap(true) {
		return
	}
	last := r.closingStatus(classify(why), refused)
	last.Number = frame.Draining
	close(r.announced)
	r.link.sendLast(last)
}

// watch ends an idle receiver that is asked to stop, and limits the draining. It returns when ctx ends.
func (r *receiver) watch(ctx context.Context, cancel context.CancelCauseFunc) {
	select {
	case <-r.agent.stopping.Done():
		switch why := context.Cause(r.agent.stopping); {
		case r.inBatch.Load():
		case r.drains(ctx, why) && r.agent.snapshot().state == Running:
			r.announceEnd(why, 0)
		default:
			cancel(why)
		}
	case <-r.announced:
	case <-ctx.Done():
	}
	select {
	case <-r.announced:
		r.limitDraining(ctx)
	case <-ctx.Done():
	}
}

func (r *receiver) limitDraining(ctx context.Context) {
	defer r.link.interrupt()
	for range drainLimit / drainSilence {
		since := clock.Ticks(r.e.clk.Now())
		select {
		case <-ctx.Done():
			return
		case <-r.e.clk.After(drainSilence):
			if r.link.reading.Load() && r.link.lastHeard.Load() < since {
				return
			}
		}
	}
}

// drains reports whether the connection is still usable for fast messages when the session ends for this reason.
func (r *receiver) drains(ctx context.Context, why error) bool {
	f := classify(why)
	return r.fast && ctx.Err() == nil && !f.remote && (f.kind == putFailed || f.kind == stoppedByUser || f.kind == shutDown || f.kind == endedAbnormally)
}

// drain backs out the open batch and delivers the remaining fast messages.
func (r *receiver) drain(ctx context.Context, why error) {
	r.memory.Release()
	r.overflow.Release()
	if r.conn.Backout(ctx) != nil {
		return
	}
	r.announceEnd(why, r.uncommitted)
	for {
		f, err := r.read()
		if err != nil || f.Type == wire.Message && r.receive(ctx, &f) != nil {
			return
		}
	}
}
