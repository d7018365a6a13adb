package messaging

import (
	"bufio"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

// remoteBatch is how many messages share a unit of work, when they are at hand together.
const remoteBatch = 100

// tenth is the unit of --expiry.
const tenth = 100 * time.Millisecond

// template is the message that the flags of put and publish describe.
func (f *messageFlags) template(c *cobra.Command) (*mq.Message, error) {
	m := mq.NewText("")
	if !f.sendsText() {
		m.Format = ""
	}
	if c.Flags().Changed("persistent") {
		m.Persistence = map[bool]mq.Persistence{true: mq.Persistent, false: mq.NonPersistent}[f.persistent]
	}
	if c.Flags().Changed("priority") {
		m.Priority = f.priority
	}
	m.Expiry = time.Duration(f.expiry) * tenth
	if f.replyTo != "" {
		queue, manager, _ := strings.Cut(f.replyTo, "@")
		m.Type, m.ReplyTo, m.ReplyToQMgr = mq.Request, strings.TrimSpace(queue), strings.TrimSpace(manager)
	}
	id, err := f.id()
	m.CorrelID = id
	return m, err
}

// id is --correlid.
func (f *messageFlags) id() (id mq.ID, err error) {
	b, err := hex.DecodeString(f.correlID)
	copy(id[:], b)
	return id, err
}

// remotePut puts what stands in standard input.
func remotePut(e *cli.Env, c *cobra.Command, r *remoteFlags, qm string, f messageFlags, what target) error {
	m, err := f.template(c)
	if err != nil {
		return err
	}
	props, err := proptext.ParseAssignments(f.properties)
	if err != nil {
		return err
	}
	conn, err := connectRemote(e, r, qm)
	if err != nil {
		return err
	}
	p := &remotePutter{e: e, ctx: e.Ctx, c: conn, json: f.json, m: m, props: props}
	p.put, err = what.open(e.Ctx, conn)
	if err == nil {
		announceInput(e, f)
		err = readMessages(e.Stdin, f, p.one, p.commit)
	}
	interrupted := errors.Is(err, mq.ConnectionBroken) || errors.Is(err, mq.CallInterrupted)
	err = closeRemote(e.Ctx, conn, err) // if only this fails, the count is exact
	if err != nil && p.accepted > 0 {
		return cli.WithCode(cli.ExitRefused, putFailure(err, p.accepted, interrupted))
	}
	if interrupted && p.began { // the first commit may have succeeded
		return putFailure(err, 0, true)
	}
	return err
}

// target is where messages are put.
type target struct {
	queue, topic string
	retain       bool
}

func (t target) open(ctx context.Context, c *mq.Conn) (func(*mq.Message) error, error) {
	unit := mq.PutOptions{Syncpoint: true}
	if t.queue != "" {
		q, err := openForOutput(ctx, c, t.queue)
		return func(m *mq.Message) error { return remoteError(q.Put(ctx, m, unit)) }, remoteError(err)
	}
	topic, err := c.OpenTopic(ctx, t.topic)
	return func(m *mq.Message) error {
		return remoteError(topic.Publish(ctx, m, mq.PubOptions{PutOptions: unit, Retain: t.retain}))
	}, remoteError(err)
}

// openForOutput refuses a model queue, as the local put does: nobody else would know the new queue.
func openForOutput(ctx context.Context, c *mq.Conn, name string) (*mq.Queue, error) {
	q, err := c.Open(ctx, name, mq.Output)
	if err != nil || q.Name() == strings.TrimSpace(name) {
		return q, err
	}
	return nil, errors.Join(&mq.Error{Op: "MQOPEN", Object: name, Code: mq.Failed, Reason: mq.Reason(mqi.MQRC_OPTION_NOT_VALID_FOR_TYPE)}, q.Delete(ctx, false))
}

// remotePutter puts messages in units of work. What it has reported is committed.
type remotePutter struct {
	e        *cli.Env
	ctx      context.Context
	c        *mq.Conn
	put      func(*mq.Message) error
	json     bool
	m        *mq.Message // what all begin as
	props    []mqi.Property
	pending  []mq.ID
	accepted int
	began    bool // a put has succeeded
}

func (p *remotePutter) one(body []byte) error {
	md := mqi.MD{Format: p.m.Format, Encoding: mqi.MQENC_NATIVE, CodedCharSetID: p.m.CCSID}
	body, err := proptext.Join(&md, body, p.props)
	if err != nil {
		return err
	}
	m := *p.m
	m.Body, m.Format = body, md.Format
	err = p.put(&m)
	if errors.Is(err, mq.SyncpointLimit) && len(p.pending) > 0 { // MAXUMSGS is less than a batch
		if err = p.commit(); err == nil {
			m = *p.m
			m.Body, m.Format = body, md.Format
			err = p.put(&m)
		}
	}
	if err != nil {
		return err
	}
	p.pending = append(p.pending, m.MsgID)
	p.began = true
	if len(p.pending) >= remoteBatch {
		return p.commit()
	}
	return nil
}

func (p *remotePutter) commit() error {
	if len(p.pending) == 0 {
		return nil
	}
	ids := p.pending
	p.pending = nil // also after a failure, so that a later commit does not count them
	if err := p.c.Commit(p.ctx); err != nil {
		return remoteError(err)
	}
	p.accepted += len(ids)
	for _, id := range ids {
		if !p.json {
			break
		}
		if _, err := fmt.Fprintf(p.e.Stdout, "{\"messageId\":\"%x\"}\n", id[:]); err != nil {
			return err
		}
	}
	return nil
}

// remoteGet gets or browses a queue.
func remoteGet(e *cli.Env, r *remoteFlags, qm, queue string, browse bool, f messageFlags) error {
	mode := mq.Input
	if browse {
		mode = mq.BrowseMode
	}
	wait := time.Duration(f.wait * float64(time.Second))
	o := mq.GetOptions{Wait: wait, Syncpoint: !browse}
	return remoteTake(e, r, qm, "messages received from "+queue, f, o, func(c *mq.Conn) (*mq.Queue, error) {
		return c.Open(e.Ctx, queue, mode)
	})
}

// remoteSubscribe prints publications. Without a wait of its own it goes on until it is ended.
func remoteSubscribe(e *cli.Env, r *remoteFlags, qm string, o mq.SubOptions, f messageFlags, wait time.Duration) error {
	get := mq.GetOptions{Wait: wait, Syncpoint: true}
	return remoteTake(e, r, qm, "publications received on "+o.Topic, f, get, func(c *mq.Conn) (*mq.Queue, error) {
		s, err := c.Subscribe(e.Ctx, o)
		if err != nil {
			return nil, err
		}
		return &s.Queue, nil
	})
}

// remoteTake browses unless o has Syncpoint.
func remoteTake(e *cli.Env, r *remoteFlags, qm, what string, f messageFlags, o mq.GetOptions,
	open func(*mq.Conn) (*mq.Queue, error)) (err error) {
	if o.CorrelID, err = f.id(); err != nil {
		return err
	}
	c, err := connectRemote(e, r, qm)
	if err != nil {
		return err
	}
	t := newRemoteTaker(e, c, f, o)
	if t.q, err = open(c); err == nil && !o.Syncpoint {
		err = t.browse(e.Ctx)
	} else if err == nil {
		err = t.get(e.Ctx)
	}
	if err := closeRemote(e.Ctx, c, remoteError(err)); err != nil {
		return err
	}
	announceRemoved(e, t.n, f.removesFrom)
	if t.n < f.count {
		return cli.WithCode(cli.ExitRefused, fmt.Errorf("%d of %d %s", t.n, f.count, what))
	}
	return nil
}

// remoteTaker prints messages. Those that it has taken are committed once they are printed.
type remoteTaker struct {
	e       *cli.Env
	c       *mq.Conn
	q       *mq.Queue
	o       mq.GetOptions
	f       messageFlags
	out     *bufio.Writer
	n       int
	pending int
}

func newRemoteTaker(e *cli.Env, c *mq.Conn, f messageFlags, o mq.GetOptions) *remoteTaker {
	o.Properties = !f.decode && (f.json || f.converts())
	return &remoteTaker{e: e, c: c, f: f, o: o, out: bufio.NewWriterSize(e.Stdout, 64<<10)}
}

func (t *remoteTaker) full() bool { return t.f.count > 0 && t.n >= t.f.count }

func (t *remoteTaker) browse(ctx context.Context) error {
	for m, err := range t.q.Browse(ctx, t.o) {
		if err == nil {
			err = t.print(m)
		}
		if err == nil {
			err = t.out.Flush()
		}
		if err != nil || t.full() {
			return err
		}
	}
	return nil
}

func (t *remoteTaker) get(ctx context.Context) error {
	messages := make([]mq.Message, api.AckEvery)
	for !t.full() {
		o, wanted := t.o, api.AckEvery-t.pending
		if t.f.count > 0 {
			wanted = min(wanted, t.f.count-t.n)
		}
		if t.pending > 0 {
			o.Wait = 0 // only with what is at hand
		}
		n, err := t.q.GetBatch(ctx, messages[:wanted], o)
		t.pending += n
		for i := range n {
			if err := t.print(&messages[i]); err != nil {
				return err
			}
		}
		clear(messages[:n]) // long bodies are not kept
		switch {
		case t.pending > 0 && (errors.Is(err, mq.NoMsgAvailable) || errors.Is(err, mq.SyncpointLimit)):
			err = t.commit(ctx)
		case errors.Is(err, mq.NoMsgAvailable):
			return nil
		case err == nil:
			if t.pending >= api.AckEvery {
				err = t.commit(ctx)
			}
		case !errors.Is(err, mq.ConnectionBroken): // what was got before it is ours, printed or about to be
			err = errors.Join(err, t.commit(ctx))
		}
		if err != nil {
			return err
		}
	}
	return t.commit(ctx)
}

func (t *remoteTaker) commit(ctx context.Context) error {
	if err := t.out.Flush(); err != nil || t.pending == 0 {
		return err
	}
	t.pending = 0
	return t.c.Commit(ctx)
}

func (t *remoteTaker) print(m *mq.Message) error {
	t.n++
	if t.f.decode {
		return printDecoded(t.e, jsonMessage(m), m.Body, t.f.json)
	}
	if t.f.json {
		j := json.NewEncoder(t.e.EscapeOnTerminal(t.out, true))
		j.SetEscapeHTML(false)
		return j.Encode(jsonMessage(m))
	}
	body := m.Body
	if t.f.converts() {
		body = convertOnTerminal(t.e, body, m.Format, m.CCSID, m.Encoding)
	}
	if !t.f.file {
		body = append(body, '\n')
	}
	if t.f.showsTopic {
		body = append(topicPrefix(jsonMessage(m).Properties["MQTopicString"], t.f), body...)
	}
	_, err := t.e.EscapeOnTerminal(t.out, false).Write(body)
	return err
}

// knownProperties have names of their own in JSON.
var knownProperties = map[string]string{"mqps.Top": "MQTopicString", "mqps.Sud": "MQSubUserData", "mqps.Ret": "MQIsRetained"}

// jsonMessage is the message as get --json has it of a queue manager on this machine.
func jsonMessage(m *mq.Message) *api.Message {
	j := &api.Message{MessageID: hex.EncodeToString(m.MsgID[:]), CorrelationID: hex.EncodeToString(m.CorrelID[:]),
		GroupID: hex.EncodeToString(m.GroupID[:]), Persistence: mqi.MQPER_NOT_PERSISTENT, Priority: int32(m.Priority),
		Expiry: mqi.MQEI_UNLIMITED, Format: m.Format, Encoding: m.Encoding, CodedCharSetID: m.CCSID, MessageType: m.Type,
		ReplyToQueue: m.ReplyTo, ReplyToQmgr: m.ReplyToQMgr, UserIdentifier: m.User, BackoutCount: m.BackoutCount,
		Properties: map[string]any{}, Report: m.Report, Feedback: m.Feedback, PutApplType: m.ApplType, PutApplName: m.Appl,
		AccountingToken: hex.EncodeToString(m.AccountingToken[:]), ApplIdentityData: m.ApplIdentity, ApplOriginData: m.ApplOrigin,
		MsgSeqNumber: m.Seq, Offset: m.Offset, MsgFlags: m.Flags, OriginalLength: m.OriginalLength}
	if m.Persistence == mq.Persistent {
		j.Persistence = mqi.MQPER_PERSISTENT
	}
	if m.Expiry > 0 {
		j.Expiry = int32(m.Expiry / tenth)
	}
	if !m.PutTime.IsZero() {
		j.PutDate = m.PutTime.Format("20060102")
		j.PutTime = strings.Replace(m.PutTime.Format("150405.00"), ".", "", 1)
	}
	for name, v := range m.Properties.All() {
		if known := knownProperties[name]; known != "" {
			name = known
		}
		switch f := v.(type) {
		case float64:
			v = api.JSONFloat(f)
		case float32:
			v = api.JSONFloat(float64(f))
		}
		j.Properties[name] = v
	}
	if utf8.Valid(m.Body) {
		text := string(m.Body)
		j.Body = &text
	} else {
		j.BodyBase64 = m.Body
	}
	return j
}
