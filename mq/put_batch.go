package mq

import (
	"context"
	"errors"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

var errAsyncBatch = errors.New("the puts of a batch cannot be asynchronous")

// PutBatch puts messages in order, in a few round trips, and fills in their descriptors as [Queue.Put] does. They join the unit of work,
// whatever o.Syncpoint says, so call [Conn.Commit] afterwards. Async is refused.
//
// results[i] is what Put would have returned for messages[i]. Once a put has failed, no more are sent, so there may be fewer results
// than messages. Those that were already on their way can still succeed: if the order matters, call [Conn.Backout] then.
func (q *Queue) PutBatch(ctx context.Context, messages []Message, o PutOptions) (results []error) {
	if len(messages) == 0 {
		return nil
	}
	o.Syncpoint = true
	b := putBatch{q: q, messages: messages, options: o, results: make([]error, 0, len(messages))}
	if err := b.run(ctx); err != nil {
		b.results = append(b.results, err)
	}
	for i, err := range b.results {
		b.results[i] = publicError(err)
	}
	return b.results
}

// PublishBatch is [Queue.PutBatch] for publications.
func (t *Topic) PublishBatch(ctx context.Context, messages []Message, o PubOptions) (results []error) {
	return t.q.PutBatch(ctx, messages, o.put())
}

// putBatch is one call of PutBatch.
type putBatch struct {
	q        *Queue
	messages []Message
	options  PutOptions
	results  []error
	failed   bool
}

func (b *putBatch) record(err error) {
	b.results, b.failed = append(b.results, err), b.failed || isFailed(err)
}

// run returns the error of the first message that has no result, if that is why it stopped.
func (b *putBatch) run(ctx context.Context) error {
	c, name, o := b.q.c, b.q.name, &b.options
	if o.Async || o.Flags&mqi.MQPMO_ASYNC_RESPONSE != 0 {
		return fail("MQPUT", name, mqi.MQRC_OPTIONS_ERROR, errAsyncBatch)
	}
	if err := c.core.Lock(ctx, "MQPUT", name); err != nil {
		return err
	}
	defer c.core.Unlock()
	if err := c.beginPut(ctx, "MQPUT", name, &b.messages[0], o); err != nil {
		return err
	}
	if c.core.Reconnects() { // until its unit of work has begun, the queue manager may move the connection, and the put is repeated
		b.record(b.q.putAcrossReconnections(ctx, &b.messages[0], o))
	}
	err := b.pipeline(ctx)
	if !c.core.Alive() && c.core.Again(ctx, "MQPUT", name, true, &err) {
		return fail("MQPUT", name, BackedOut, nil)
	}
	return err
}

// pipeline writes the puts in parts. At most two parts are unanswered, so their replies fit in the socket's buffers while it writes.
func (b *putBatch) pipeline(ctx context.Context) error {
	c, name := b.q.c, b.q.name
	c.core.BeginRead()
	defer c.core.EndRead()
	var unsendable error // of messages[sent]
	for sent := len(b.results); ; {
		for sent < len(b.messages) && sent-len(b.results) <= roundPart && !b.failed && unsendable == nil {
			for end := min(sent+roundPart, len(b.messages)); sent < end; sent++ {
				if unsendable = b.add(ctx, &b.messages[sent]); unsendable != nil {
					break
				}
			}
			if err := c.core.FlushAdded(); err != nil {
				return c.core.Abandon(ctx, "MQPUT", name, err)
			}
		}
		if sent == len(b.results) {
			return unsendable
		}
		err := c.putReply(ctx, name, &b.messages[len(b.results)])
		if isFailed(err) && !c.core.Alive() {
			return err
		}
		b.record(err)
	}
}

func (b *putBatch) add(ctx context.Context, m *Message) error {
	c, name := b.q.c, b.q.name
	if len(m.Body) > c.core.MaxMsg {
		return fail("MQPUT", name, MsgTooBigForChannel, nil)
	}
	defer func() { c.putBuf.Data = nil }()
	if err := c.preparePut(name, m, &b.options); err != nil {
		return err
	}
	if err := c.core.AddPut(b.q.h.Hobj, &c.putBuf); err != nil {
		return c.core.Abandon(ctx, "MQPUT", name, err)
	}
	return nil
}
