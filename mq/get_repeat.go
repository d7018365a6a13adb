package mq

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// A get that a lost connection interrupts is repeated only if it cannot have removed a message. So that waiting gets
// survive a reconnection, they run in a unit of work of their own.

// getAcrossReconnections runs a get and repeats it where that is safe.
func (q *Queue) getAcrossReconnections(ctx context.Context, m *Message, o GetOptions) error {
	c := q.c
	ahead := q.ahead != nil && o.plain()
	ownUnit := c.core.Reconnects() && !c.core.InUnit() && o.Wait != 0 && !ahead && o.fitsOwnUnit()
	o.Syncpoint = o.Syncpoint || ownUnit
	harmless := func() bool {
		return o.Syncpoint || o.Flags&browseFlags != 0 || ahead && q.ahead != nil && !q.ahead.asked
	}
	err := q.getOnce(ctx, m, &o)
	for c.core.Again(ctx, "MQGET", q.name, harmless(), &err) {
		err = q.getOnce(ctx, m, &o)
	}
	if !ownUnit || isFailed(err) || stays(err) {
		return err
	}
	if failure := q.commitOwnUnit(ctx); isFailed(failure) || err == nil {
		return failure
	} else if failure != nil { // the get's own warning may say that the body is truncated or not converted
		return warning("MQGET", q.name, CallInterrupted, err)
	}
	return err
}

const browseFlags = mqi.MQGMO_BROWSE_FIRST | mqi.MQGMO_BROWSE_NEXT | mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR

// fitsOwnUnit excludes browses, explicit syncpoint flags, and groups, whose messages must all be got in the same way.
func (o *GetOptions) fitsOwnUnit() bool {
	const excluded = browseFlags | mqi.MQGMO_LOGICAL_ORDER | mqi.MQGMO_SYNCPOINT | mqi.MQGMO_NO_SYNCPOINT | mqi.MQGMO_UNLOCK
	return !o.LogicalOrder && o.Flags&excluded == 0
}

// commitOwnUnit commits a get, for which it has cancelTime once ctx ends. If the outcome is unknown, the error is a warning, so
// that the caller receives the message.
func (q *Queue) commitOwnUnit(ctx context.Context) error {
	limit, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(cancelTime, cancel) })()
	_, err := q.c.core.RoundTrip(limit, "MQGET", q.name, wire.MQCMIT, 0, &wire.Empty{})
	switch {
	case err == nil:
		return nil
	case hasReason(err, BackedOut):
		return fail("MQGET", q.name, BackedOut, nil)
	}
	return warning("MQGET", q.name, CallInterrupted, nil)
}
