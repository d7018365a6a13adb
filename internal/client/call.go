package client

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// Lock takes the token of verbs.
func (c *Conn) Lock(ctx context.Context, op, object string) error {
	select {
	case <-c.verb:
		return nil
	default:
	}
	select {
	case <-c.verb:
		return nil
	case <-c.life.Done():
		return Fail(op, object, ConnectionBroken, context.Cause(c.life))
	case <-ctx.Done():
		return Fail(op, object, unexpected, context.Cause(ctx))
	}
}

// Unlock returns the token.
func (c *Conn) Unlock() { c.verb <- struct{}{} }

// Call runs one verb on what h stands for. It does no harm when it is run twice.
func (c *Conn) Call(ctx context.Context, op, object string, t wire.Type, h *Handle, b wire.Body) (Reply, error) {
	if err := c.Lock(ctx, op, object); err != nil {
		return Reply{}, err
	}
	defer c.Unlock()
	return c.Once(ctx, op, object, t, h, b, true)
}

// Once is call for who has the token. A verb that must not run twice is not known to have run when the connection breaks.
func (c *Conn) Once(ctx context.Context, op, object string, t wire.Type, h *Handle, b wire.Body, twice bool) (r Reply, err error) {
	if err := c.Revive(ctx, op, object); err != nil {
		return Reply{}, err
	}
	r, err = c.RoundTrip(ctx, op, object, t, h.Hobj, b)
	for c.Again(ctx, op, object, twice, &err) {
		r, err = c.RoundTrip(ctx, op, object, t, h.Hobj, b)
	}
	return r, err
}

// RoundTrip sends a call and waits for its answer. A warning comes with the answer.
func (c *Conn) RoundTrip(ctx context.Context, op, object string, t wire.Type, hobj int32, b wire.Body) (Reply, error) {
	Calls.Add(1)
	defer Calls.Add(-1)
	c.BeginRead()
	defer c.EndRead()
	c.Req++
	if err := c.Send(t, c.Req, hobj, b); err != nil {
		return Reply{}, Fail(op, object, ConnectionBroken, c.Why(err))
	}
	s, err := c.Answer(ctx)
	if err != nil {
		return Reply{}, c.Abandon(ctx, op, object, err)
	}
	var r Reply
	if r.API, r.Body, err = s.Decode(); err != nil {
		return Reply{}, c.Garbled(ctx, op, object, err)
	}
	return r, r.err(op, object)
}

// Abandon ends the connection because the answer to a verb cannot be waited for, and makes the verb's error.
func (c *Conn) Abandon(ctx context.Context, op, object string, err error) error {
	if ctx.Err() != nil {
		c.close(context.Cause(ctx))
		return Fail(op, object, ConnectionBroken, context.Cause(ctx))
	}
	c.close(err)
	return c.explain(op, object, ctx, c.cause())
}

// Garbled is the same for an answer that cannot be read.
func (c *Conn) Garbled(ctx context.Context, op, object string, err error) error {
	c.close(err)
	return c.explain(op, object, ctx, c.cause())
}

// Reply answers a call.
type Reply struct {
	API  wire.API
	Body wire.Body
}

// err is the error that the codes of a reply stand for.
func (r *Reply) err(op, object string) error { return Codes(r.API, op, object) }

// Codes returns the error for the codes of a reply, or nil.
func Codes(a wire.API, op, object string) error {
	if a.CompCode == 0 {
		return nil
	}
	return &Error{Op: op, Object: object, Code: CompletionCode(a.CompCode), Reason: Reason(a.Reason)}
}

// AsyncStatus runs MQSTAT for the asynchronous puts since the last one, in the version of sts.
// With CallInterrupted, the result covers only the puts since the reconnection.
func (c *Conn) AsyncStatus(ctx context.Context, sts mqi.STS) (mqi.STS, error) {
	if err := c.Lock(ctx, "MQSTAT", ""); err != nil {
		return sts, err
	}
	defer c.Unlock()
	if err := c.Revive(ctx, "MQSTAT", ""); err != nil {
		return sts, err
	}
	r, err := c.Once(ctx, "MQSTAT", c.names.qmgr, wire.MQSTAT, None, &wire.Stat{Type: mqi.MQSTAT_TYPE_ASYNC_ERROR, STS: sts},
		true)
	interrupted := c.interrupted
	c.async, c.interrupted = false, false
	if err != nil {
		return sts, err
	}
	b, ok := r.Body.(*wire.Stat)
	if !ok {
		return sts, Fail("MQSTAT", c.names.qmgr, unexpected, nil)
	}
	if interrupted {
		return b.STS, Fail("MQPUT", "", CallInterrupted, nil)
	}
	return b.STS, nil
}
