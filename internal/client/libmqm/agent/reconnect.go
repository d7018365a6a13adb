package agent

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// idleReconnection is the state of the attempts between the program's calls. It belongs to the gate's owner.
type idleReconnection struct {
	attempted func(error) // set during an attempt
	refused   bool        // only a call may try again, because repeating a wrong password could lock the account
	succeeded bool        // the event handler has yet to be told
	backedOut bool        // the callbacks have yet to be told
}

// reconnection is the state of a reconnection that has not succeeded.
type reconnection struct{ lastError error }

var errReconnected = &client.Error{Code: client.OK, Reason: mqi.MQRC_RECONNECTED}

// reconnecting and attempted run on the goroutine that owns the gate.
func (c *connection) reconnecting(pause time.Duration) time.Duration {
	c.reconnection.CompareAndSwap(nil, &reconnection{})
	return c.reconnectionEvent(warning(mqi.MQRC_RECONNECTING), pause)
}

func (c *connection) attempted(err error) {
	c.idle.refused = false
	if c.idle.attempted != nil {
		c.idle.attempted(err)
	}
	if err != nil {
		c.reconnection.Store(&reconnection{err})
		return
	}
	c.reconnection.Store(nil)
	c.reconnectionEvent(errReconnected, 0)
}

// reconnectionEvent calls the event handler without lending it the connection, which is in the middle of a call.
// It returns the handler's ReconnectDelay.
func (c *connection) reconnectionEvent(event error, pause time.Duration) time.Duration {
	k := c.handler
	if k == nil || k.suspended() || c.current == nil {
		return pause
	}
	v := c.invocation(k, mqi.MQCBCT_EVENT_CALL, event)
	v.context.ReconnectDelay = int32(pause.Milliseconds())
	c.exchange(c.current, k, v)
	return time.Duration(v.context.ReconnectDelay) * time.Millisecond
}

// reportIdleReconnection gives the event handler the events for which no thread of the program was available.
// It reports whether the handler has ended the connection.
func (c *connection) reportIdleReconnection() (declined bool) {
	if !c.idle.succeeded {
		return false
	}
	c.idle.succeeded = false
	if c.reconnectionEvent(warning(mqi.MQRC_RECONNECTING), 0) < 0 {
		c.reconnection.Store(&reconnection{})
		c.core.Close()
		return true
	}
	c.reconnectionEvent(errReconnected, 0)
	return false
}

// attemptWhileIdle tries once to restore the handles and subscriptions of a connection that no thread is using.
func (c *connection) attemptWhileIdle() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if !c.gate.enterIfIdle(cancel) {
		return
	}
	defer c.gate.leave(&request{})
	if c.idle.refused {
		return
	}
	suspendedCall, alreadyLost := c.current, c.core.UnitLost()
	c.current = nil // a suspended connection runs no callbacks
	c.idle.attempted = func(err error) {
		if err == nil {
			c.idle.succeeded = true
			return
		}
		c.idle.refused = ctx.Err() == nil && client.Permanent(err)
		cancel() // only a call may give up, because it can tell the program why
	}
	_ = c.core.Revive(ctx, "", "") // the function above has the result
	c.current, c.idle.attempted = suspendedCall, nil
	if !alreadyLost {
		c.idle.backedOut = c.core.UnitLost()
	}
}

// revive reconnects if necessary. It returns MQRC_BACKED_OUT once for a unit of work that was lost, now or while idle.
func (d *dispatcher) revive() error {
	d.reportIdleReconnection()
	err := d.core.Revive(d.r.ctx, "MQCTL", "")
	if err == nil && d.idle.backedOut && d.core.UnitLost() {
		err = failure(mqi.MQRC_BACKED_OUT)
	}
	if err == nil || reason(err) == mqi.MQRC_BACKED_OUT {
		d.idle.backedOut = false
	}
	return err
}
