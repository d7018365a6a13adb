package flow

import (
	"cmp"
	"context"
	"errors"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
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
	load     unitLoad
	taken    takenRecords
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
		caller := qmgr.CallerFlow
		if s.internal {
			caller = qmgr.CallerFlowKeeper
		}
		s.conn, err = s.engine.qm.Connect(s.ctx, s.engine.opt.Identity, qmgr.ConnectOptions{
			ApplName: s.appl[:min(len(s.appl), mqi.MQ_PUT_APPL_NAME_LENGTH)], ApplType: mqi.MQAT_BROKER, ApplDesc: "Message flow",
			Caller: caller, WaitsFor: s.waitsFor,
			Reserve: s.reserve, ReserveAbove: shortMessage,
		})
	}
	return err
}

// causedBy tells the history for which message the session puts, until End is called.
func (s *session) causedBy(msgID mqi.ID) qmgr.Cause {
	if s.conn == nil || msgID.IsZero() {
		return qmgr.Cause{}
	}
	return s.conn.CausedBy(msgID)
}

func (s *session) reserve(size int) error {
	g := s.getting
	if g.admit != nil {
		g.refusal = g.admit(size)
	}
	return g.refusal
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
	serial  mover.Serial
	admit   func(size int) error // if set, waits for memory before a long message is read
	refusal error                // from admit
}

// message returns what the get has found, in the form in which it can be moved.
func (g *getRequest) message() aggr.Reply {
	return aggr.Reply{MD: g.MD, Data: g.Data, Serial: g.serial}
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
		g.Message, g.serial = *m, s.conn.LastSerial()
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
	od.ObjectName, od.ObjectQMgrName, pmo.Options = queue, manager, options|mqi.MQPMO_SYNC_RESPONSE|mqi.MQPMO_RESOLVE_LOCAL_Q
	err := mover.Failure(s.conn.Put1(s.ctx, &od, md, &pmo, data))
	if err == nil {
		s.load.notePut(&pmo, s.engine.qm.Name(), len(data))
	}
	return err
}

func (s *session) resetLoad() { s.load = unitLoad{queues: s.load.queues[:0]} }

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
	s.taken.add(g.serial)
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
		s.resetLoad()
	}
	return err
}

// backout ends the unit of work. count says whether the messages are to blame, so that their BackoutCount rises.
func (s *session) backout(count bool) {
	defer s.tx.End(false)
	s.resetLoad()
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

// What becomes of a message that neither its backout queue nor the DEADQ takes. If the last resort refuses it too, sideline fails.
var (
	orWait       = mover.Policy{Stake: mover.CanWait}
	orLastResort = mover.Policy{Stake: mover.BlocksQueue}
)

// moveTo puts a message on a queue with its context and its serial.
func (s *session) moveTo(queue string, r aggr.Reply) error {
	return s.conn.Move(r.Serial, func() error {
		return mover.Put1(s.ctx, s.conn, mover.Destination{Queue: queue}, r.MD, r.Data, mover.PutOptions{})
	})
}

// move is put for a message that keeps a serial, if that is valid.
func (s *session) move(serial mover.Serial, queue, manager string, md *mqi.MD, options int32, data []byte) error {
	if err := s.connect(); err != nil {
		return err
	}
	return s.conn.Move(serial, func() error { return s.put(queue, manager, md, options, data) })
}

// sideline puts a message on the backout queue of its source queue, or else dead-letters it. The dead letter of a stored reply names
// its input queue, because no flow would read a message that is retried to a storage queue. The destination is blank if the message
// has been discarded, which needs a policy with a Drop.
func (s *session) sideline(source string, r aggr.Reply, policy mover.Policy) (destination string, err error) {
	s.load.urgent = true // the room on those queues is not known
	md, data, origin := r.MD, r.Data, mover.Destination{Queue: cmp.Or(r.Source, source)}
	if queue := s.engine.queueAttr(source, "BOQNAME"); queue != "" && queue != source {
		err = s.moveTo(queue, r)
		if err == nil {
			return queue, nil
		}
		if mover.ClassOf(err).MustWait() && !s.internal { // a rescue cannot wait
			return "", err
		}
	}
	switch origin.Queue {
	case s.engine.baseQueue(s.engine.qm.QmgrDef().Get("DEADQ")):
		return "", errors.Join(err, errors.New("the message is already on the dead-letter queue"))
	case qmgr.LastResortQueue:
		policy = orWait
	}
	md.Report &^= mqi.MQRO_DISCARD_MSG // the message was delivered; only its processing failed
	poison := mover.Undelivered{MD: md, Data: data, To: origin, Reason: mqi.MQRC_BACKOUT_THRESHOLD_REACHED, Policy: policy}
	var outcome mover.Outcome
	deadErr := s.conn.Move(r.Serial, func() (err error) {
		outcome, err = mover.DeadLetter(s.conn, poison)
		return err
	})
	if policy.Drop == nil {
		deadErr = cmp.Or(deadErr, outcome.Dropped)
	}
	if deadErr != nil {
		return "", errors.Join(err, deadErr)
	}
	return outcome.Queue, nil
}

// keepOrDiscard is sideline for a message that would otherwise be lost. It leaves the reserved share of the last resort alone, because
// a flow can have many such messages. If there is no room, it discards a nonpersistent message, and fails for a persistent one.
func (s *session) keepOrDiscard(source string, r aggr.Reply, reason discard.Reason) (destination string, err error) {
	policy := mover.Policy{Stake: mover.CannotWait}
	if !r.Persistent() {
		policy.Drop = &discard.Event{Reason: reason, Object: s.appl, Detail: "the flow has not sent a message"}
	}
	return s.sideline(source, r, policy)
}
