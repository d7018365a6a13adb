package agent

import (
	"context"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// connection is what a connection handle stands for.
type connection struct {
	agent        *agent
	hconn        int32
	origin       origin
	local        bool
	socket       string // of the local queue manager that the name stands for, if there is one
	charsets     charsets
	core         *client.Conn // the gate serialises its use
	gate         gate
	reconnection atomic.Pointer[reconnection]

	// The rest belongs to the gate's owner.
	current    *request
	objects    map[int32]*object
	lastObject int32
	lastID     uint64 // see newID
	idle       idleReconnection
	callbacks
}

func newConnection(a *agent) *connection {
	c := &connection{agent: a, objects: map[int32]*object{}}
	c.gate.changed.L = &c.gate.mu
	return c
}

// exclusively runs a call once its thread owns the connection.
func (c *connection) exclusively(r *request, call func(*connection, *request) error) error {
	if err := c.gate.enter(r); err != nil {
		return err
	}
	defer c.gate.leave(r)
	outer := c.current
	c.current = r
	defer func() { c.current = outer }()
	declined := false
	switch r.verb {
	case verbDisc, verbCB: // the program may have freed the handler's area
	case verbCtl, verbDispatch: // the dispatcher reports it
	default:
		declined = c.reportIdleReconnection()
	}
	err := call(c, r)
	if declined && reason(err) == mqi.MQRC_CONNECTION_BROKEN {
		err = c.health()
	}
	if err != nil && !r.nested && c.ended() {
		c.reportEnd(r)
	}
	return err
}

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// ended reports whether the connection is lost for good.
func (c *connection) ended() bool { return isClosed(c.core.Done()) }

// attempt runs try, and runs it again after a reconnection if it is repeatable or known to have had no effect.
func (c *connection) attempt(r *request, repeatable bool, try func() error) error {
	if err := c.core.Revive(r.ctx, "", ""); err != nil {
		return err
	}
	err := try()
	for c.core.Again(r.ctx, "", "", repeatable, &err) {
		err = try()
	}
	return err
}

// roundTrip makes a call on the current link. It returns the reply's handle, and its body, which only a failed call may lack.
func roundTrip[T wire.Body](ctx context.Context, c *connection, t wire.Type, hobj int32, b wire.Body) (T, int32, error) {
	reply, err := c.core.RoundTrip(ctx, t.String(), "", t, hobj, b)
	body, ok := reply.Body.(T)
	if !ok && !failed(err) {
		err = failure(mqi.MQRC_UNEXPECTED_ERROR)
	}
	return body, reply.API.Hobj, err
}

// callOn makes a repeatable call on an object.
func callOn[T wire.Body](c *connection, r *request, t wire.Type, hobj int32, b wire.Body) (body T, err error) {
	o := c.objects[hobj]
	if o == nil {
		return body, failure(mqi.MQRC_HOBJ_ERROR)
	}
	err = c.attempt(r, true, func() (err error) {
		body, _, err = roundTrip[T](r.ctx, c, t, o.Hobj, b)
		return err
	})
	return body, err
}

// checkUnit refuses a put or get that a reconnection has made, or could make, inconsistent with the earlier ones.
func (c *connection) checkUnit(syncpoint, logicalOrder bool) error {
	switch {
	case logicalOrder && c.core.Reconnects():
		return failure(mqi.MQRC_RECONNECT_INCOMPATIBLE)
	case syncpoint && c.core.UnitLost():
		return failure(mqi.MQRC_BACKED_OUT)
	}
	return nil
}

// joinUnit records that the unit of work is no longer empty.
func (c *connection) joinUnit() {
	_ = c.core.Enter("", "", true) // it fails only where checkUnit has
}

// begin serves MQBEGIN. The queue manager coordinates no other resource managers.
func (c *connection) begin(r *request) error {
	var bo abi.MQBO
	switch r.structure(&bo); {
	case bo.Options != 0:
		return failure(mqi.MQRC_OPTIONS_ERROR)
	case !c.local:
		return failure(mqi.MQRC_ENVIRONMENT_ERROR)
	case c.ended():
		return failure(mqi.MQRC_CONNECTION_BROKEN)
	case c.core.InUnit():
		return failure(mqi.MQRC_UOW_IN_PROGRESS)
	}
	c.joinUnit()
	return warning(mqi.MQRC_NO_EXTERNAL_PARTICIPANTS)
}

func (c *connection) commit(r *request) error { return c.core.Commit(r.ctx) }

func (c *connection) backout(r *request) error { return c.core.Backout(r.ctx) }

// disconnect serves MQDISC. The handle is gone afterwards even if the call fails.
func (c *connection) disconnect(r *request) error {
	hconn, threadEnded := r.next(), r.int() != 0
	if threadEnded { // without control calls, because their areas may have been on the thread's stack
		for _, k := range c.registered() {
			c.remove(k)
		}
	}
	c.gate.stop(r)
	for _, k := range c.registered() {
		c.deregister(r, k)
	}
	err := failure(mqi.MQRC_CONNECTION_BROKEN)
	switch {
	case c.ended():
	case threadEnded && c.core.Reconnects(): // a call could wait for a reconnection; closing the link backs out too
	case threadEnded && c.core.Backout(r.ctx) != nil: // MQDISC would commit
	default:
		err = c.core.Disconnect(r.ctx)
	}
	if err == nil && c.core.InUnit() { // the link broke just before the call
		err = failure(mqi.MQRC_BACKED_OUT)
	}
	c.core.Close()
	c.gate.update(func() { c.gate.closed = true })
	c.agent.remove(c)
	hconn.writeInts(mqi.MQHC_UNUSABLE_HCONN)
	return err
}

// send sends what has no reply on the current link.
func (c *connection) send(t wire.Type, hobj int32, b wire.Body) error {
	if err := c.core.Send(t, c.core.Req, hobj, b); err != nil {
		return client.Fail(t.String(), "", client.ConnectionBroken, c.core.Why(err))
	}
	return nil
}
