package agent

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A started connection gets each message with an ordinary MQGET just before its callback runs, so no message is ever in the
// agent when the program suspends, stops or commits. A consumer whose queue is empty waits with a probe (probe.go).

// control serves MQCTL.
func (c *connection) control(r *request) error {
	operation, ctlo := r.int(), abi.DefaultMQCTLO()
	r.structure(&ctlo)
	if operation == mqi.MQOP_RESUME && c.waitSuspended {
		operation, ctlo.Options = mqi.MQOP_START_WAIT, ctlo.Options|c.ctlo.Options
		ctlo.ConnectionArea = cmp.Or(ctlo.ConnectionArea, c.ctlo.ConnectionArea)
	}
	starts := operation == mqi.MQOP_START || operation == mqi.MQOP_START_WAIT
	switch state := c.gate.state; {
	case ctlo.Options&^(mqi.MQCTLO_THREAD_AFFINITY|mqi.MQCTLO_FAIL_IF_QUIESCING) != 0:
		return failure(mqi.MQRC_OPTIONS_ERROR)
	case operation == mqi.MQOP_STOP:
		c.gate.stop(r)
		c.waitSuspended = false
		return nil
	case !starts && operation != mqi.MQOP_SUSPEND && operation != mqi.MQOP_RESUME:
		return failure(mqi.MQRC_OPERATION_ERROR)
	case c.ended():
		return c.health()
	case starts && state == started:
		return failure(mqi.MQRC_HCONN_ASYNC_ACTIVE)
	case starts && (state != stopped || r.nested), !starts && (state == stopped || state == stopping):
		return failure(mqi.MQRC_OPERATION_NOT_ALLOWED)
	case operation == mqi.MQOP_SUSPEND:
		c.setState(suspended)
		return nil
	case ctlo.Options&mqi.MQCTLO_FAIL_IF_QUIESCING != 0 && c.quiescing():
		return failure(mqi.MQRC_Q_MGR_QUIESCING)
	}
	switch operation {
	case mqi.MQOP_RESUME:
		c.ctlo.ConnectionArea = cmp.Or(ctlo.ConnectionArea, c.ctlo.ConnectionArea)
		c.setState(started)
	case mqi.MQOP_START: // the library follows with verbDispatch
		c.ctlo = ctlo
	case mqi.MQOP_START_WAIT:
		c.ctlo = ctlo
		return c.dispatch(r)
	}
	return nil
}

func (c *connection) setState(s consumption) {
	c.gate.setState(s)
	c.announceState()
}

// quiescing is false for a connection that would reconnect instead.
func (c *connection) quiescing() bool { return !c.core.Reconnects() && isClosed(c.core.Quiescing()) }

// dispatcher runs the callbacks of a started connection on the thread of one request.
type dispatcher struct {
	*connection
	r             *request
	link          *client.Link // that knows the connection's state
	ifLost        lossEvent
	toldQuiescing bool
}

// lossEvent is what the library calls if the agent dies.
type lossEvent struct {
	callback                     *callback
	callbackArea, connectionArea abi.Pointer
}

// dispatch starts the connection, and returns when it has stopped.
func (c *connection) dispatch(r *request) (err error) {
	if c.gate.state != stopped {
		return failure(mqi.MQRC_OPERATION_NOT_ALLOWED)
	}
	c.gate.update(func() { c.gate.state, c.gate.dispatcher = started, r.thread })
	c.waitSuspended = false
	d := &dispatcher{connection: c, r: r}
	c.running = d
	defer func() { c.running = nil }()
	err = cmp.Or(d.prepareForLoss(), r.channel.send(frameStarted, nil, 0, nil))
	for running := true; running && err == nil; {
		ctx, interrupt := context.WithCancel(context.Background())
		if running = c.gate.yield(interrupt); running {
			r.ctx, c.current = ctx, r
			err = d.step()
			if c.waitSuspended = err == nil && r.verb == verbCtl && c.gate.state == suspended; c.waitSuspended {
				err = warning(mqi.MQRC_CONNECTION_SUSPENDED) // the program may have no other thread to resume with
			}
		}
		interrupt()
	}
	c.gate.setState(stopping)
	if c.ended() {
		c.reportEnd(r)
	}
	for _, k := range c.registered() {
		c.stopCall(r, k)
	}
	c.setState(stopped)
	return err
}

// prepareForLoss leaves the library an event for the handler or else a consumer, without which the program would wait for ever.
func (d *dispatcher) prepareForLoss() error {
	k := cmp.Or(d.handler, d.ifLost.callback)
	if k == nil && len(d.consumers) > 0 {
		k = d.consumers[0]
	}
	return d.setIfLost(k)
}

// setIfLost replaces that event if it has changed. k may be nil. The caller owns the gate, and so the dispatcher's channel.
func (d *dispatcher) setIfLost(k *callback) error {
	var event lossEvent
	if k != nil {
		event = lossEvent{k, k.cbd.CallbackArea, d.ctlo.ConnectionArea}
	}
	if event == d.ifLost {
		return nil
	}
	v := &invocation{}
	if d.ifLost = event; k != nil {
		v = d.invocation(k, mqi.MQCBCT_EVENT_CALL, failure(mqi.MQRC_CONNECTION_BROKEN))
		v.context.State = mqi.MQCS_STOPPED
	}
	return d.r.channel.sendInvocation(frameIfLost, v)
}

// step serves one consumer or event, or waits for one. An error stops the connection.
func (d *dispatcher) step() error {
	if err := d.prepareForLoss(); err != nil {
		return err
	}
	switch err := d.revive(); {
	case d.ended():
		return d.health()
	case reason(err) == mqi.MQRC_BACKED_OUT:
		for _, k := range d.registered() {
			d.event(d.r, k, err)
		}
		return nil
	case err != nil: // another thread has interrupted the reconnection
		return nil
	case d.quiescing() && !d.toldQuiescing:
		d.toldQuiescing = true
		d.event(d.r, d.handler, warning(mqi.MQRC_Q_MGR_QUIESCING))
		return nil
	}
	if d.link != d.core.Link {
		d.link = d.core.Link
		d.announceState()
	}
	var until time.Time
	active := false
	for i, k := range d.consumers {
		if k.suspended() {
			continue
		}
		if d.due(k) {
			d.consumers = append(slices.Delete(d.consumers, i, i+1), k)
			d.serve(k)
			return nil
		}
		if active = true; until.IsZero() || !k.timeout.IsZero() && k.timeout.Before(until) {
			until = k.timeout
		}
	}
	if !active && d.r.verb == verbCtl {
		return failure(mqi.MQRC_NO_CALLBACKS_ACTIVE)
	}
	d.awaitProbes(d.r.ctx, until)
	return nil
}

func (d *dispatcher) due(k *callback) bool {
	return k.probe != d.core.Link || d.bell().rung(k.get.object.Hobj) || k.timedOut()
}

func (k *callback) timedOut() bool { return !k.timeout.IsZero() && !time.Now().Before(k.timeout) }

func (k *callback) restartTimeout() {
	if wait := k.get.gmo.WaitInterval; k.get.asks(mqi.MQGMO_WAIT) && wait >= 0 {
		k.timeout = time.Now().Add(time.Duration(wait) * time.Millisecond)
	}
}

// nextGet returns a consumer's get, which does not wait.
func (d *dispatcher) nextGet(k *callback) *getting {
	g := k.get
	g.gmo.Options &^= mqi.MQGMO_WAIT
	if g.asks(mqi.MQGMO_BROWSE_FIRST) {
		g.gmo.Options &^= mqi.MQGMO_BROWSE_NEXT
	}
	if k.cbd.Options&mqi.MQCBDO_FAIL_IF_QUIESCING != 0 || d.ctlo.Options&mqi.MQCTLO_FAIL_IF_QUIESCING != 0 {
		g.gmo.Options |= mqi.MQGMO_FAIL_IF_QUIESCING
	}
	g.gmo.Version = mqi.MQGMO_VERSION_4 // consumers read ReturnedLength whatever version they registered
	if g.room = int(k.cbd.MaxMsgLength); g.room == mqi.MQCBD_FULL_MSG_LENGTH {
		g.room = math.MaxInt32
	}
	return &g
}

// serve calls a consumer at most once, or leaves it waiting with a probe.
func (d *dispatcher) serve(k *callback) {
	if k.probe = nil; !k.started {
		k.started = true
		k.restartTimeout()
		d.controlCall(d.r, k, mqi.MQCBDO_START_CALL, mqi.MQCBCT_START_CALL)
		return
	}
	d.announce(k)
	g, inhibited := d.nextGet(k), k.state == mqi.MQCS_SUSPENDED_TEMPORARY
	err := d.bell().forget(g.object.Hobj)
	if err == nil && inhibited {
		err = d.checkEnabled(g)
	} else if err == nil {
		err = d.receive(d.r, g)
	}
	switch rc := reason(err); {
	case rc == mqi.MQRC_GET_ENABLED:
		k.state = mqi.MQCS_NONE
		k.restartTimeout()
		d.event(d.r, k, err)
	case !failed(err):
		d.deliver(k, g, err)
	case rc == mqi.MQRC_CONNECTION_BROKEN && !d.core.Alive() && !d.ended() && g.removes(): // the reconnection was interrupted
		d.event(d.r, k, failure(mqi.MQRC_CALL_INTERRUPTED))
	case !d.core.Alive(): // the next step reconnects, or reports the end
	case rc == mqi.MQRC_NO_MSG_AVAILABLE && k.timedOut():
		d.event(d.r, k, err)
		if k.timeout = (time.Time{}); g.gmo.WaitInterval > 0 { // 0 reports an empty queue only once
			k.restartTimeout()
		}
	case rc == mqi.MQRC_NO_MSG_AVAILABLE, rc == mqi.MQRC_GET_INHIBITED && inhibited:
		d.sendProbe(k, g)
	case rc == mqi.MQRC_GET_INHIBITED:
		k.state, k.timeout = mqi.MQCS_SUSPENDED_TEMPORARY, time.Time{}
		d.event(d.r, k, err)
	case (rc == mqi.MQRC_CALL_INTERRUPTED || rc == mqi.MQRC_BACKED_OUT) && d.link != d.core.Link: // it has just reconnected
		d.event(d.r, k, err)
	case d.r.ctx.Err() != nil && d.core.Reconnects(): // an interruption may have prevented the reconnection, so try again
	default:
		k.state = mqi.MQCS_SUSPENDED_USER_ACTION
		d.event(d.r, k, err)
	}
}

// checkEnabled returns MQRC_GET_ENABLED if a queue allows gets again. It removes no message, as the event's callback may stop.
func (d *dispatcher) checkEnabled(g *getting) error {
	ask := g.request(d.charsets)
	ask.GMO.Options |= mqi.GetProbe
	if _, err := d.sendGet(d.r, g.object, ask, true); failed(err) && reason(err) != mqi.MQRC_NO_MSG_AVAILABLE {
		return err
	}
	return &client.Error{Code: client.OK, Reason: mqi.MQRC_GET_ENABLED}
}

func (d *dispatcher) deliver(k *callback, g *getting, result error) {
	callType := int32(mqi.MQCBCT_MSG_NOT_REMOVED)
	switch {
	case reason(result) == mqi.MQRC_TRUNCATED_MSG_FAILED: // it would get the same message again
		k.state = mqi.MQCS_SUSPENDED_USER_ACTION
	case k.get.asks(mqi.MQGMO_BROWSE_NEXT):
		k.get.gmo.Options &^= mqi.MQGMO_BROWSE_FIRST
	case !g.asks(browseOptions):
		callType = mqi.MQCBCT_MSG_REMOVED
	}
	v := d.invocation(k, callType, result)
	v.md, v.gmo, v.data = g.md, g.gmo, g.data
	v.gmo.Options = k.get.gmo.Options
	v.context.DataLength, v.context.BufferLength = g.length, int32(len(g.data))
	d.invoke(d.r, k, v)
	k.restartTimeout()
}
