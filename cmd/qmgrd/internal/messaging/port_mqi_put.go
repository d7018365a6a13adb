package messaging

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/putbatch"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

// maxUnit is how many messages share a unit of work, when they are at hand together.
const maxUnit = 100

// tenth is the unit of --expiry.
const tenth = 100 * time.Millisecond

func (p *mqiPort) Put(r api.PutRequest, from source, ids io.Writer) (putCount, error) {
	putter, err := p.newPutter(r)
	if err != nil {
		return putCount{}, err
	}
	putter.ids = ids
	err = from(putter.hold, putter.flush)
	return putter.putCount, err
}

// mqiPutter puts messages in units of work.
type mqiPutter struct {
	putCount
	ctx      context.Context
	conn     *mq.Conn
	batch    putbatch.Putter
	unit     int // messages
	template mq.Message
	props    []mqi.Property
	ids      io.Writer
	lastID   mq.ID // of the last message that was committed

	held      []mq.Message // not yet put
	heldBytes int
}

// newPutter opens the destination.
func (p *mqiPort) newPutter(r api.PutRequest) (*mqiPutter, error) {
	props, err := proptext.ParseAssignments(r.Properties)
	if err != nil {
		return nil, err
	}
	putter := &mqiPutter{ctx: p.ctx, conn: p.conn, unit: maxUnit, template: messageOf(r.Descriptor), props: props, ids: io.Discard}
	if r.Publish {
		topic, err := p.conn.OpenTopic(p.ctx, r.Topic)
		putter.batch.Send = func(ctx context.Context, messages []mq.Message) []error {
			return topic.PublishBatch(ctx, messages, mq.PubOptions{Retain: r.Retain})
		}
		return putter, remoteError(err)
	}
	q, err := p.openForOutput(r.Queue, r.QMgr)
	putter.batch.Send = func(ctx context.Context, messages []mq.Message) []error {
		return q.PutBatch(ctx, messages, mq.PutOptions{})
	}
	return putter, remoteError(err)
}

// openForOutput refuses a model queue, as the HTTP route does: nobody else would know the new queue.
func (p *mqiPort) openForOutput(name, qmgr string) (*mq.Queue, error) {
	q, err := p.conn.OpenWith(p.ctx, name, mq.Output, mq.OpenOptions{QueueManager: qmgr})
	if err != nil || q.Name() == strings.TrimSpace(name) {
		return q, err
	}
	refusal := &mq.Error{Op: "MQOPEN", Object: name, Code: mq.Failed, Reason: mq.Reason(mqi.MQRC_OPTION_NOT_VALID_FOR_TYPE)}
	return nil, errors.Join(refusal, q.Delete(p.ctx, false))
}

// messageOf returns an empty message with a descriptor.
func messageOf(d api.Descriptor) mq.Message {
	m := *mq.NewText("")
	if d.Binary {
		m.Format = ""
	}
	if d.Persistent != nil {
		m.Persistence = map[bool]mq.Persistence{true: mq.Persistent, false: mq.NonPersistent}[*d.Persistent]
	}
	if d.Priority != nil {
		m.Priority = *d.Priority
	}
	if d.ReplyTo != "" {
		queue, manager, _ := strings.Cut(d.ReplyTo, "@")
		m.Type, m.ReplyTo, m.ReplyToQMgr = mq.Request, strings.TrimSpace(queue), strings.TrimSpace(manager)
	}
	m.Expiry, m.CorrelID = time.Duration(d.Expiry)*tenth, idOf(d.CorrelID)
	return m
}

func idOf(digits string) (id mq.ID) {
	b, _ := hex.DecodeString(digits) // messageFlags.check has refused others
	copy(id[:], b)
	return id
}

// hold collects a message, and flushes when it has a whole unit of work.
func (p *mqiPutter) hold(body []byte) error {
	md := mqi.MD{Format: p.template.Format, Encoding: mqi.MQENC_NATIVE, CodedCharSetID: p.template.CCSID}
	data, err := proptext.Join(&md, body, p.props)
	if err != nil {
		return err
	}
	m := p.template
	m.Body, m.Format = data, md.Format
	p.held, p.heldBytes = append(p.held, m), p.heldBytes+len(data)
	if len(p.held) < p.unit && p.heldBytes < putbatch.MaxBytes {
		return nil
	}
	return p.flush()
}

// flush puts and commits the messages that are held, up to the first that fails. It drops the others.
func (p *mqiPutter) flush() error {
	rest := p.held
	defer clear(rest)
	p.held, p.heldBytes = rest[:0], 0
	for len(rest) > 0 {
		unit := rest[:min(len(rest), p.unit)]
		n, err := p.batch.Put(p.ctx, unit)
		p.sent = p.accepted + min(n+1, len(unit))
		if errors.As(err, new(putbatch.Gap)) {
			if err := p.conn.Backout(p.ctx); err != nil {
				return remoteError(err)
			}
			continue
		}
		if errors.Is(err, mq.SyncpointLimit) && n > 0 { // MAXUMSGS is lower
			p.unit, err = n, nil
		}
		if err := errors.Join(remoteError(err), p.commit(unit[:n])); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

func (p *mqiPutter) commit(messages []mq.Message) error {
	if len(messages) == 0 {
		return nil
	}
	if err := p.conn.Commit(p.ctx); err != nil {
		return remoteError(err)
	}
	p.accepted, p.lastID = p.accepted+len(messages), messages[len(messages)-1].MsgID
	var lines []byte
	for i := range messages {
		lines = append(hex.AppendEncode(append(lines, `{"messageId":"`...), messages[i].MsgID[:]), "\"}\n"...)
	}
	_, err := p.ids.Write(lines)
	return err
}
