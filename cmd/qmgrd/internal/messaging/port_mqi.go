package messaging

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

// mqiPort uses a client connection.
type mqiPort struct {
	ctx      context.Context
	conn     *mq.Conn
	requests *mqiPutter // opened by the first Request
}

func (p *mqiPort) Close(result error) error { return closeRemote(p.ctx, p.conn, result) }

func (p *mqiPort) Take(r api.GetRequest, to api.Receiver) (api.Taken, error) {
	t := &mqiTaker{conn: p.conn, to: to, count: r.Count, options: mq.GetOptions{Wait: time.Duration(r.WaitMillis) * time.Millisecond,
		Syncpoint: !r.Browse, Properties: r.Properties, Convert: r.Sample,
		MsgID: idOf(r.Filter.MsgID), CorrelID: idOf(r.Filter.CorrelID)}}
	if r.WaitMillis == api.Forever {
		t.options.Wait = mq.Forever
	}
	q, err := p.openForInput(r)
	switch {
	case err != nil || r.None:
	case r.Browse:
		err = t.browse(p.ctx, q)
	default:
		err = t.get(p.ctx, q)
	}
	return t.Taken, remoteError(err)
}

func (p *mqiPort) openForInput(r api.GetRequest) (*mq.Queue, error) {
	switch s := r.Subscription; {
	case s != nil:
		sub, err := p.conn.Subscribe(p.ctx, mq.SubOptions{Topic: s.Topic, Name: s.Name, Durable: s.Durable, Selector: s.Selector})
		if err != nil {
			return nil, err
		}
		return &sub.Queue, nil
	case r.Browse:
		return p.conn.OpenWith(p.ctx, r.Queue, mq.BrowseMode, mq.OpenOptions{Selector: r.Filter.Selector})
	}
	return p.conn.OpenWith(p.ctx, r.Queue, mq.Input, mq.OpenOptions{Selector: r.Filter.Selector})
}

// Request gives each request its own dynamic queue, so that a second reply cannot answer the next request.
func (p *mqiPort) Request(r api.Request, body []byte, to api.Receiver) (replies int, kept string, err error) {
	if p.requests == nil {
		p.requests, err = p.newPutter(api.PutRequest{Queue: r.Queue, Descriptor: r.Descriptor})
		if err != nil {
			return 0, "", err
		}
	}
	waiting, stop := interrupt.NotifyContext(p.ctx, os.Interrupt, syscall.SIGTERM) // or a permanent dynamic queue would stay
	defer stop()
	q, err := p.conn.Open(waiting, r.ReplyTo, mq.InputShared)
	if err != nil {
		return 0, "", remoteError(err)
	}
	created := q.Name() != strings.TrimSpace(r.ReplyTo)
	p.requests.template.ReplyTo = q.Name()
	if created && r.Persistent == nil { // not DEFPSIST, because the reply inherits it
		p.requests.template.Persistence = mq.NonPersistent
	}
	t := &mqiTaker{conn: p.conn, to: to, count: 1,
		options: mq.GetOptions{Wait: time.Duration(r.WaitMillis) * time.Millisecond, Syncpoint: true, Properties: r.ReplyProperties}}
	err = cmp.Or(p.requests.hold(body), p.requests.flush())
	if !created {
		t.options.CorrelID = p.requests.lastID
	}
	if err == nil {
		err = t.get(waiting, q)
		if err != nil {
			err = fmt.Errorf("%w; the request was put", remoteError(err))
		}
	}
	kept, closeErr := p.closeReplyQueue(q, created)
	return t.Received, kept, cmp.Or(err, remoteError(closeErr))
}

// closeReplyQueue deletes a queue that was created, unless it is permanent and has a message. It then returns the name.
func (p *mqiPort) closeReplyQueue(q *mq.Queue, created bool) (kept string, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(p.ctx), goodbye)
	defer cancel()
	if !created {
		return "", q.Close(ctx)
	}
	_ = p.conn.Backout(ctx) // an uncommitted get would keep the queue. If this fails, so does the next call
	err = q.Delete(ctx, false)
	if errors.Is(err, mq.Reason(mqi.MQRC_Q_NOT_EMPTY)) {
		return q.Name(), q.Close(ctx)
	}
	return "", err
}

// mqiTaker passes messages to a receiver. Those that it has taken are committed once they are delivered.
type mqiTaker struct {
	api.Taken
	conn    *mq.Conn
	options mq.GetOptions
	to      api.Receiver
	count   int // 0 for all
}

func (t *mqiTaker) full() bool { return t.count > 0 && t.Received >= t.count }

func (t *mqiTaker) receive(messages []mq.Message) error {
	defer clear(messages) // long bodies are not kept
	for i := range messages {
		t.Received++
		if err := t.to.Receive(nil, jsonMessage(&messages[i])); err != nil {
			return err
		}
	}
	return nil
}

// maxBrowsed is the most messages that are browsed at once.
const maxBrowsed = 500

func (t *mqiTaker) browse(ctx context.Context, q *mq.Queue) error {
	messages, o := make([]mq.Message, maxBrowsed), t.options
	o.Flags = mqi.MQGMO_BROWSE_NEXT
	for !t.full() {
		if t.count > 0 {
			messages = messages[:min(len(messages), t.count-t.Received)]
		}
		n, err := getSome(ctx, q, messages, o)
		if err := t.receive(messages[:n]); err != nil {
			return err
		}
		if _, err := t.to.Flush(); err != nil {
			return err
		}
		if errors.Is(err, mq.NoMsgAvailable) && ctx.Err() == nil {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *mqiTaker) get(ctx context.Context, q *mq.Queue) error {
	messages := make([]mq.Message, maxUnit)
	for !t.full() {
		pending := t.Received - t.Removed
		unit := min(max(api.AckEvery, t.Removed), maxUnit) // the first are short, because a reader such as head drops the rest of one
		o, wanted := t.options, unit-pending
		if t.count > 0 {
			wanted = min(wanted, t.count-t.Received)
		}
		if pending > 0 {
			o.Wait = 0 // only with what is at hand
		}
		n, err := getSome(ctx, q, messages[:wanted], o)
		pending += n
		if err := t.receive(messages[:n]); err != nil {
			return err
		}
		switch {
		case pending > 0 && (errors.Is(err, mq.NoMsgAvailable) || errors.Is(err, mq.SyncpointLimit)):
			err = t.commit(ctx)
		case errors.Is(err, mq.NoMsgAvailable):
			return nil
		case err == nil:
			if pending >= unit {
				err = t.commit(ctx)
			}
		case errors.Is(err, mq.ConnectionBroken):
			_, _ = t.to.Flush() // so that the output has the messages that the error names
		default: // what was got before it is ours, printed or about to be
			err = errors.Join(err, t.commit(ctx))
		}
		if err != nil {
			return err
		}
	}
	return t.commit(ctx)
}

// getSome is GetBatch, but gets one message at a time if they are converted.
func getSome(ctx context.Context, q *mq.Queue, messages []mq.Message, o mq.GetOptions) (int, error) {
	if !o.Convert {
		return q.GetBatch(ctx, messages, o)
	}
	err := q.GetInto(ctx, &messages[0], o)
	if call, ok := errors.AsType[*mq.Error](err); err == nil || ok && call.Code == mq.Warning { // it stays unconverted
		return 1, nil
	}
	return 0, err
}

func (t *mqiTaker) commit(ctx context.Context) error {
	if _, err := t.to.Flush(); err != nil || t.Removed == t.Received {
		return err
	}
	if err := t.conn.Commit(ctx); err != nil {
		return err
	}
	t.Removed = t.Received
	return nil
}
