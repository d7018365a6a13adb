package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// Reconnect enables reconnection. mq.Reconnect documents its fields, and what happens to calls and units of work.
type Reconnect struct {
	Timeout time.Duration
	Notify  func(error)
}

// Reconnects reports whether a lost link is replaced.
func (c *Conn) Reconnects() bool { return c.opt.Reconnect != nil }

// InUnit reports whether a unit of work has begun, even if it was lost since.
func (c *Conn) InUnit() bool { return c.unit != noUnit }

// UnitLost reports whether a reconnection backed out a unit of work that the program has not ended yet.
func (c *Conn) UnitLost() bool { return c.unit == lost }

// NoteAsyncPut records a put without a reply, whose outcome a reconnection would leave unknown.
func (c *Conn) NoteAsyncPut() { c.async = true }

const (
	reconnectTime  = 30 * time.Minute
	reconnectFirst = 50 * time.Millisecond
	reconnectPause = 5 * time.Second
	attemptTime    = 20 * time.Second // a silent name server can cost five seconds here, and ten at the queue manager
)

// unit is what is known of the unit of work.
type unit int

const (
	noUnit unit = iota
	begun
	lost // with the connection
)

// Handle is what was opened. Its number is another on each connection.
type Handle struct {
	Hobj int32
	// Reopen opens it on a new link. It is called with the lock held.
	Reopen func(context.Context) error
}

// None is for verbs that are about no object.
var None = &Handle{}

// Remember has a handle opened again after each reconnection, in the order of these calls.
func (c *Conn) Remember(r *Handle) {
	if c.opt.Reconnect != nil {
		c.handles = append(c.handles, r)
	}
}

// Forget undoes Remember.
func (c *Conn) Forget(r *Handle) {
	for i, h := range c.handles {
		if h == r {
			c.handles = append(c.handles[:i], c.handles[i+1:]...)
			return
		}
	}
}

// Enter notes that a verb is part of the unit of work, and refuses it when the unit is gone.
func (c *Conn) Enter(op, object string, syncpoint bool) error {
	switch {
	case !syncpoint:
	case c.unit == lost:
		return Fail(op, object, BackedOut, nil)
	default:
		c.unit = begun
	}
	return nil
}

// endUnit runs MQCMIT or MQBACK.
func (c *Conn) endUnit(ctx context.Context, op string, t wire.Type) error {
	if err := c.Lock(ctx, op, ""); err != nil {
		return err
	}
	defer c.Unlock()
	back := t == wire.MQBACK
	was := c.unit
	c.unit = noUnit
	switch {
	case was == lost && back:
		return nil
	case was == lost, was == begun && c.opt.Reconnect != nil && !c.Alive() && !c.movedCleanly() && !back:
		return Fail(op, c.names.qmgr, BackedOut, nil)
	case was == begun && c.opt.Reconnect != nil && !c.movedCleanly() && !back:
		return c.commitOnThisLink(ctx, op)
	}
	_, err := c.Once(ctx, op, c.names.qmgr, t, None, &wire.Empty{}, back || was == noUnit)
	return err
}

// commitOnThisLink never commits on a new connection, where that would succeed without the unit's work.
func (c *Conn) commitOnThisLink(ctx context.Context, op string) error {
	_, err := c.RoundTrip(ctx, op, c.names.qmgr, wire.MQCMIT, 0, &wire.Empty{})
	if _, ending := isLost(err); ending {
		c.Link.close(err)
	}
	c.Again(ctx, op, c.names.qmgr, false, &err) // clears err only after a clean move, when the unit was empty
	return err
}

// passing reports errors that another attempt, or another address, may not meet.
func passing(err error) bool {
	var e *Error
	if !errors.As(err, &e) {
		return true
	}
	switch e.Reason {
	case ConnectionBroken, HostNotAvailable, QMgrNotAvailable, QMgrQuiescing, QMgrStopping, ConnectionQuiescing, ChannelNotAvailable,
		mqi.MQRC_RECONNECT_QMID_MISMATCH, QMgrNameError, ObjectInUse, subscriptionInUse: // the last two as long as the server has not noticed the end
		return true
	}
	return false
}

// notStarted reports errors of the channel and its definition: another definition may not meet them.
func notStarted(err error) bool {
	var e *Error
	if errors.As(err, &e) {
		switch e.Reason {
		case UnknownChannel, ChannelConfigError, SSLInitialization, KeyRepositoryError, unsupportedCipher, passwordProtectionError:
			return true
		}
	}
	return false
}

const subscriptionInUse Reason = mqi.MQRC_SUBSCRIPTION_IN_USE

// isLost reports the reasons after which a connection is made again. ending is true while the old one still stands.
func isLost(err error) (is, ending bool) {
	e, ok := err.(*Error)
	if !ok || e.Code != Failed {
		return false, false
	}
	switch e.Reason {
	case ConnectionBroken:
		return true, false
	case QMgrQuiescing, QMgrStopping, ConnectionQuiescing:
		return true, true
	}
	return false, false
}

// Revive makes the connection again when it was lost between verbs.
func (c *Conn) Revive(ctx context.Context, op, object string) error {
	if c.opt.Reconnect == nil || c.Alive() {
		return nil
	}
	return c.reconnect(ctx, op, object)
}

// Again makes the connection again when a verb has found it lost, and reports whether the verb is to be run once more. Else err
// is what it ends with.
func (c *Conn) Again(ctx context.Context, op, object string, twice bool, err *error) bool {
	if *err == nil || c.opt.Reconnect == nil || c.life.Err() != nil || ctx.Err() != nil {
		return false
	}
	is, ending := isLost(*err)
	ending = ending && c.Alive()
	if !is || ending && c.unit == begun {
		return false
	}
	if ending {
		c.Link.close(*err)
		twice = true // the verb was refused
	}
	twice = twice || c.movedCleanly()
	cause := *err
	if *err = c.reconnect(ctx, op, object); *err != nil {
		return false
	}
	if !twice {
		*err = Fail(op, object, CallInterrupted, cause)
		return false
	}
	return true
}

// reconnect tries until there is a connection with all that was open. What it returns is the verb's error.
func (c *Conn) reconnect(ctx context.Context, op, object string) error {
	if c.life.Err() != nil {
		return Fail(op, object, ConnectionBroken, context.Cause(c.life))
	}
	r := c.opt.Reconnect
	timeout := r.Timeout
	if timeout == 0 {
		timeout = reconnectTime
	}
	limit, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer context.AfterFunc(c.life, cancel)()
	c.Link.wait() // it has ended
	backedOut := c.unit == begun && !c.movedCleanly()
	if backedOut { // noted first, because a failed attempt replaces the link
		c.unit = lost
	}
	begins := c.awaitAttempt(limit, 0)
	for pause := reconnectFirst; ; pause = min(2*pause, reconnectPause) {
		err := errNotAttempted
		if begins {
			err = c.attempt(limit)
		}
		if r.Notify != nil {
			r.Notify(err)
		}
		if err == nil {
			break
		}
		if begins && passing(err) && limit.Err() == nil && c.awaitAttempt(limit, pause/2+rand.N(pause)) { // so that not all clients come at once
			continue
		}
		switch {
		case c.life.Err() != nil:
			return Fail(op, object, ConnectionBroken, context.Cause(c.life))
		case ctx.Err() != nil: // the next verb goes on with it
			return Fail(op, object, ConnectionBroken, context.Cause(ctx))
		}
		err = Fail(op, object, ReconnectFailed, err)
		c.finish(err)
		return err
	}
	c.interrupted = c.interrupted || c.async
	if backedOut {
		return Fail(op, object, BackedOut, nil)
	}
	return nil
}

var errNotAttempted = errors.New("the reconnection ended before its first attempt")

// awaitAttempt pauses, and reports whether to make the next attempt.
func (c *Conn) awaitAttempt(ctx context.Context, pause time.Duration) bool {
	if c.opt.Reconnecting != nil {
		pause = c.opt.Reconnecting(pause)
	}
	if pause <= 0 {
		return pause == 0
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(pause):
		return true
	}
}

// attempt connects once, and opens what was open.
func (c *Conn) attempt(ctx context.Context) error {
	moved := c.followMove(ctx)
	ctx, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	if !moved {
		if err := c.establish(ctx); err != nil {
			return err
		}
	}
	for _, h := range c.handles {
		if err := h.Reopen(ctx); err != nil {
			c.Link.close(err)
			c.Link.wait()
			return err
		}
	}
	return nil
}

// OpenFirst runs the verb that opens r.
func (c *Conn) OpenFirst(ctx context.Context, op, object string, r *Handle, open func() error) error {
	if err := c.Lock(ctx, op, object); err != nil {
		return err
	}
	defer c.Unlock()
	if err := c.Revive(ctx, op, object); err != nil {
		return err
	}
	err := open()
	for c.Again(ctx, op, object, true, &err) {
		err = open()
	}
	if !IsFailed(err) {
		c.Remember(r)
	}
	return err
}

// ReopenDynamic re-creates a dynamic queue from its model or, if it still exists, opens it by name.
func ReopenDynamic(model, name string, open func(name string) error) error {
	err := open(model)
	if errors.Is(err, Reason(mqi.MQRC_OBJECT_ALREADY_EXISTS)) {
		if err = open(name); errors.Is(err, UnknownObject) { // it has just gone with the old connection
			err = Fail("MQOPEN", name, ObjectInUse, err)
		}
	}
	return FailedOnly(err)
}
