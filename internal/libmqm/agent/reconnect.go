package agent

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The average pause between the attempts of an idle connection doubles from the first value to the second.
const minIdlePause, maxIdlePause = 100 * time.Millisecond, 2 * time.Second

// reconnection is the state of a reconnection that has not succeeded.
type reconnection struct{ lastError error }

var errReconnected = &client.Error{Code: client.OK, Reason: mqi.MQRC_RECONNECTED}

// reconnecting and attempted run on the goroutine that owns the gate.
func (c *connection) reconnecting(pause time.Duration) time.Duration {
	c.reconnection.CompareAndSwap(nil, &reconnection{})
	return c.reconnectionEvent(warning(mqi.MQRC_RECONNECTING), pause)
}

func (c *connection) attempted(err error) {
	if err == nil {
		c.reconnection.Store(nil)
		c.reconnectedWhileIdle = c.endIdleAttempt != nil
		c.reconnectionEvent(errReconnected, 0)
		return
	}
	c.reconnection.Store(&reconnection{err})
	if c.endIdleAttempt != nil {
		c.endIdleAttempt() // only a call may give up, because it can tell the program why
	}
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
func (c *connection) reportIdleReconnection() {
	if !c.reconnectedWhileIdle {
		return
	}
	c.reconnectedWhileIdle = false
	if c.reconnectionEvent(warning(mqi.MQRC_RECONNECTING), 0) < 0 {
		c.reconnection.Store(&reconnection{})
		c.core.Close()
		return
	}
	c.reconnectionEvent(errReconnected, 0)
}

// reconnectWhileIdle restores handles and subscriptions between the program's calls. It returns when the connection ends.
func (c *connection) reconnectWhileIdle() {
	for pause := minIdlePause; ; pause = min(2*pause, maxIdlePause) {
		if lost := c.core.LinkLost(); !isClosed(lost) {
			select {
			case <-lost:
			case <-c.core.Done():
			}
			pause = minIdlePause
		}
		select {
		case <-c.core.Done():
			return
		case <-time.After(pause/2 + rand.N(pause)):
			c.attemptWhileIdle()
		}
	}
}

func (c *connection) attemptWhileIdle() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if !c.gate.enterIfIdle(cancel) {
		return
	}
	c.endIdleAttempt = cancel
	_ = c.core.Revive(ctx, "", "") // the core remembers a lost unit of work
	c.endIdleAttempt = nil
	c.gate.leave(&request{})
}
