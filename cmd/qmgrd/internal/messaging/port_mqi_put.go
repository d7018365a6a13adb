package messaging

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

// putBatch is how many messages share a unit of work, when they are at hand together.
const putBatch = 100

// tenth is the unit of --expiry.
const tenth = 100 * time.Millisecond

func (p *mqiPort) Put(r api.PutRequest, from source, ids io.Writer) (putCount, error) {
	putter, err := p.newPutter(r)
	if err != nil {
		return putCount{}, err
	}
	putter.ids = ids
	err = from(putter.one, putter.commit)
	return putter.putCount, err
}

// mqiPutter puts messages in units of work.
type mqiPutter struct {
	putCount
	ctx      context.Context
	conn     *mq.Conn
	put      func(*mq.Message) error
	template mq.Message
	props    []mqi.Property
	ids      io.Writer
	pending  []mq.ID
}

// newPutter opens the destination.
func (p *mqiPort) newPutter(r api.PutRequest) (*mqiPutter, error) {
	props, err := proptext.ParseAssignments(r.Properties)
	if err != nil {
		return nil, err
	}
	putter := &mqiPutter{ctx: p.ctx, conn: p.conn, template: messageOf(r.Descriptor), props: props, ids: io.Discard}
	unit := mq.PutOptions{Syncpoint: true}
	if r.Publish {
		topic, err := p.conn.OpenTopic(p.ctx, r.Topic)
		putter.put = func(m *mq.Message) error {
			return topic.Publish(p.ctx, m, mq.PubOptions{PutOptions: unit, Retain: r.Retain})
		}
		return putter, remoteError(err)
	}
	q, err := p.openForOutput(r.Queue, r.QMgr)
	putter.put = func(m *mq.Message) error { return q.Put(p.ctx, m, unit) }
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

func (p *mqiPutter) one(body []byte) error {
	md := mqi.MD{Format: p.template.Format, Encoding: mqi.MQENC_NATIVE, CodedCharSetID: p.template.CCSID}
	data, err := proptext.Join(&md, body, p.props)
	if err != nil {
		return err
	}
	m := p.template
	m.Body, m.Format = data, md.Format
	p.sent = p.accepted + len(p.pending) + 1
	err = p.put(&m)
	if errors.Is(err, mq.SyncpointLimit) && len(p.pending) > 0 { // MAXUMSGS is less than a batch
		if err := p.commit(); err != nil {
			return err
		}
		return p.one(body)
	}
	if err != nil {
		return remoteError(err)
	}
	p.pending = append(p.pending, m.MsgID)
	if len(p.pending) >= putBatch {
		return p.commit()
	}
	return nil
}

func (p *mqiPutter) commit() error {
	if len(p.pending) == 0 {
		return nil
	}
	ids := p.pending
	p.pending = nil // also after a failure, so that a later commit does not count them
	if err := p.conn.Commit(p.ctx); err != nil {
		return remoteError(err)
	}
	p.accepted += len(ids)
	var lines []byte
	for _, id := range ids {
		lines = fmt.Appendf(lines, "{\"messageId\":\"%x\"}\n", id[:])
	}
	_, err := p.ids.Write(lines)
	return err
}
