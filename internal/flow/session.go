package flow

import (
	"cmp"
	"context"
	"errors"

	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// session is one thread's connection and unit of work. It connects on first use, and again after STOP CONN.
type session struct {
	ctx      context.Context
	engine   *Engine
	appl     string
	user     string                     // whose authority the nodes need, or ""
	internal bool                       // it can connect while the queue manager is quiescing, and put during a memory alarm
	waitsFor func(mover.FailedPut) bool // see qmgr.ConnectOptions
	getting  *getRequest
	conn     *qmgr.Conn
	handles  map[openQueue]qmgr.Handle
	tx       *aggr.Tx
}

type openQueue struct {
	name    string
	options int32
}

func (e *Engine) newSession(ctx context.Context, appl string) *session {
	s := &session{ctx: ctx, engine: e, appl: appl}
	s.tx = aggr.Begin(ctx, s)
	s.tx.AwaitPrepared, s.tx.Observer = s.awaitPrepared, e.opt.Observer
	return s
}

func (s *session) connect() (err error) {
	if s.conn == nil {
		s.handles = map[openQueue]qmgr.Handle{}
		s.conn, err = s.engine.qm.Connect(s.ctx, s.engine.opt.Identity, qmgr.ConnectOptions{
			ApplName: s.appl[:min(len(s.appl), mqi.MQ_PUT_APPL_NAME_LENGTH)], ApplType: mqi.MQAT_BROKER, ApplDesc: "Message flow",
			Internal: s.internal, Essential: s.internal, SkipDamaged: true, Flow: true, WaitsFor: s.waitsFor,
			Reserve: s.reserve, ReserveAbove: shortMessage, Taking: s.taking,
		})
	}
	return err
}

func (s *session) reserve(size int) error {
	g := s.getting
	if g.admit != nil {
		g.refusal = g.admit(size)
	}
	return g.refusal
}

func (s *session) taking() {
	if g := s.getting; g != nil && g.taking != nil {
		g.taking()
	}
}

func (s *session) open(q openQueue) (qmgr.Handle, error) {
	if err := s.connect(); err != nil {
		return 0, err
	}
	if h, ok := s.handles[q]; ok {
		return h, nil
	}
	od := mqi.DefaultOD()
	od.ObjectName, od.AlternateUserID = q.name, s.user
	h, err := s.conn.Open(s.ctx, &od, q.options)
	if err == nil {
		s.handles[q] = h
	}
	return h, err
}

func (s *session) closeQueue(q openQueue) error {
	h, ok := s.handles[q]
	if !ok {
		return nil
	}
	delete(s.handles, q)
	return s.conn.Close(s.ctx, h, mqi.MQCO_NONE)
}

// getRequest holds the parameters and results of one MQGET.
type getRequest struct {
	mover.Request
	mover.Message
	admit   func(size int) error // if set, waits for memory before a long message is read
	refusal error                // from admit
	taking  func()               // see qmgr.ConnectOptions
}

func newGet(options int32, msgID, correlID mqi.ID) *getRequest {
	return &getRequest{Request: mover.Request{Options: options, MsgID: msgID, CorrelID: correlID}}
}

// get reports whether there was a message. ctx ends a wait.
func (s *session) get(ctx context.Context, q openQueue, g *getRequest) (bool, error) {
	h, err := s.open(q)
	if err != nil {
		return false, err
	}
	s.getting = g
	m, err := mover.Get(ctx, s.conn, h, g.Request)
	s.getting = nil
	switch rc := mover.Reason(err); {
	case g.refusal != nil:
		return false, g.refusal
	case err == nil:
		g.Message = *m
		return true, nil
	case rc == mqi.MQRC_NO_MSG_AVAILABLE:
		return false, nil
	case rc == mqi.MQRC_OBJECT_CHANGED, rc == mqi.MQRC_Q_DELETED:
		err = errors.Join(err, s.closeQueue(q))
	}
	return false, err
}

// put is for the messages that a flow builds. Their options come from its nodes.
func (s *session) put(queue, manager string, md *mqi.MD, options int32, data []byte) error {
	if err := s.connect(); err != nil {
		return err
	}
	od, pmo := mqi.DefaultOD(), mqi.DefaultPMO()
	od.ObjectName, od.ObjectQMgrName, pmo.Options = queue, manager, options|mqi.MQPMO_SYNC_RESPONSE
	return mover.Failure(s.conn.Put1(s.ctx, &od, md, &pmo, data))
}

// Put implements aggr.Queues.
func (s *session) Put(queue string, md *mqi.MD, body []byte) error {
	return s.put(queue, "", md, mqi.MQPMO_SYNCPOINT|mqi.MQPMO_NO_CONTEXT, body)
}

// Take implements aggr.Queues.
func (s *session) Take(queue string, msgID, correlID mqi.ID) (*mqi.MD, []byte, error) {
	g := newGet(mqi.MQGMO_SYNCPOINT, msgID, correlID)
	if found, err := s.get(s.ctx, openQueue{queue, mqi.MQOO_INPUT_SHARED}, g); !found {
		return nil, nil, err
	}
	return &g.MD, g.Data, nil
}

// commit ends the unit of work. After an error the caller must call backout.
func (s *session) commit() error {
	err := s.tx.Flush()
	if err == nil && s.conn != nil {
		err = s.conn.Commit(s.ctx)
	}
	if err == nil {
		s.tx.End(true)
	}
	return err
}

// backout ends the unit of work. count says whether the messages are to blame, so that their BackoutCount rises.
func (s *session) backout(count bool) {
	defer s.tx.End(false)
	if s.conn == nil {
		return
	}
	undo := s.conn.Withdraw
	if count {
		undo = s.conn.Backout
	}
	if undo(s.ctx) != nil {
		s.conn.Break()
		s.conn = nil
	}
}

func (s *session) close() {
	if s.backout(false); s.conn != nil && s.conn.Disconnect(s.ctx) != nil {
		s.conn.Break()
	}
	s.conn = nil
}

// sideline puts a poison message on the backout queue of its source queue, or else on the dead-letter queue.
func (s *session) sideline(source string, md mqi.MD, data []byte) (destination string, err error) {
	return s.sidelineReply(source, aggr.Reply{MD: md, Data: data})
}

// sidelineReply is sideline for a message that may come from a storage queue. Its dead letter names its input queue, because
// no flow would read a message that is retried to a storage queue.
func (s *session) sidelineReply(source string, r aggr.Reply) (destination string, err error) {
	md, data, origin := r.MD, r.Data, mover.Destination{Queue: cmp.Or(r.Source, source)}
	if queue := s.engine.queueAttr(source, "BOQNAME"); queue != "" && queue != source {
		if err = mover.Put1(s.ctx, s.conn, mover.Destination{Queue: queue}, md, data, mover.PutOptions{}); err == nil {
			return queue, nil
		}
		if mover.ClassOf(err).MustWait() && !s.internal { // a rescue cannot wait
			return "", err
		}
	}
	deadq := s.engine.qm.QmgrDef().Get("DEADQ")
	if deadq == source {
		return "", errors.Join(err, errors.New("the message is already on the dead-letter queue"))
	}
	md.Report &^= mqi.MQRO_DISCARD_MSG // the message was delivered; only its processing failed
	poison := mover.Undelivered{MD: md, Data: data, To: origin, Reason: mqi.MQRC_BACKOUT_THRESHOLD_REACHED}
	if _, deadErr := mover.DeadLetter(s.conn, poison); deadErr != nil {
		return "", errors.Join(err, deadErr)
	}
	return deadq, nil
}
