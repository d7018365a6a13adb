package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

const (
	applName = "cluster repository"
	maxBatch = 100
)

// session is a connection with shorthands for the calls that this package makes. Puts and gets are under syncpoint.
type session struct {
	*qmgr.Conn
	noSyncpoint bool // for a fast message, which a backout would lose

	ctx    context.Context
	memory membudget.Reservation // for the last message read
}

type message = mover.Message

func (s *Service) connect() (*session, error) { return s.connectAs(&session{ctx: s.ctx}, nil) }

// connectToMove returns a session that waits for memory before it reads a large message. It must not be used in an update.
func (s *Service) connectToMove(ctx context.Context) (*session, error) {
	c := &session{ctx: ctx}
	c.memory.Patient = true
	return s.connectAs(c, func(n int) error { return c.memory.Reserve(ctx, n) })
}

func (s *Service) connectAs(c *session, reserve func(int) error) (_ *session, err error) {
	options := qmgr.ConnectOptions{ApplName: applName, ApplType: mqi.MQAT_QMGR, Caller: qmgr.CallerClusterRepository, Reserve: reserve}
	if c.Conn, err = s.qm.Connect(s.ctx, auth.System(s.opt.User), options); err != nil {
		return nil, err
	}
	return c, nil
}

// run runs an MQSC command as the queue manager.
func (s *Service) run(text string) (*attr.Reply, error) {
	c, syntax := mqsc.ParseCommand(text)
	if syntax != nil {
		return nil, syntax
	}
	reply := executor.For(s.qm).Execute(s.ctx, c, auth.System(s.opt.User))
	if reply.Failed() {
		return nil, mqi.E(c.Verb+" "+c.Object, c.Name, mqi.RC(reply.RC))
	}
	return reply, nil
}

func (s *Service) execute(text string) error {
	_, err := s.run(text)
	return err
}

// batchSize is how many messages one unit of work handles, leaving room for a put and a report for each.
func (s *Service) batchSize() int {
	return max(1, min(maxBatch, objdef.NumAttr(s.qm.QmgrDef(), "MAXUMSGS", maxBatch)/4))
}

func hasReason(err error, want mqi.RC) bool {
	_, rc := mqi.Reason(err)
	return rc == want
}

// reading opens a queue for input and browsing while fn runs.
func (c *session) reading(queue string, fn func(qmgr.Handle) error) error {
	od := mqi.DefaultOD()
	od.ObjectName = queue
	h, err := c.Open(c.ctx, &od, mqi.MQOO_INPUT_SHARED|mqi.MQOO_BROWSE)
	if err != nil {
		return err
	}
	defer c.memory.Release()
	return errors.Join(fn(h), c.Close(c.ctx, h, mqi.MQCO_NONE))
}

// get returns nil if no message is available.
func (c *session) get(h qmgr.Handle, r mover.Request) (*message, error) {
	c.memory.Release()
	m, err := mover.Get(c.ctx, c.Conn, h, r)
	if mover.IsEmpty(err) {
		return nil, nil
	}
	return m, err
}

func (c *session) take(h qmgr.Handle, r mover.Request) (*message, error) {
	r.Options = mqi.MQGMO_SYNCPOINT
	return c.get(h, r)
}

func (c *session) put(queue, qmgrName string, md mqi.MD, body []byte) error {
	return mover.Put1(c.ctx, c.Conn, mover.Destination{Queue: queue, QMgr: qmgrName}, md, body, mover.PutOptions{NoSyncpoint: c.noSyncpoint})
}

// transmit puts a message on a sender's transmission queue.
func (s *Service) transmit(c *session, to *sender, b binding, h *xmitq.Header, body []byte) error {
	ccsid := int32(s.qm.QmgrDef().Int("CCSID"))
	outer, data := xmitq.Wrap(&h.MD, body, h.RemoteQName, h.RemoteQMgrName, ccsid)
	outer.CorrelID, outer.ApplOriginData = to.correlID, string(b)
	if b == repositoryTraffic {
		outer.MsgID = to.correlID // urgent
	}
	return c.put(to.queue(), "", outer, data)
}

// createQueue creates a transmission queue from the model.
func (c *session) createQueue(name string) error {
	od := mqi.DefaultOD()
	od.ObjectName, od.DynamicQName = transmitModel, name
	h, err := c.Open(c.ctx, &od, mqi.MQOO_INQUIRE)
	if err != nil {
		return fmt.Errorf("create transmission queue %s: %w", name, err)
	}
	return c.Close(c.ctx, h, mqi.MQCO_NONE)
}
