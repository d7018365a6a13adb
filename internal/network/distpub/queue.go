package distpub

import (
	"context"
	"os"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// systemQueues is the access to the queues of distributed publish/subscribe.
type systemQueues struct {
	m        *qmgr.Manager
	identity auth.Identity
	log      logger

	// The turn guards these.
	conn      *qmgr.Conn        // for transact
	putStatus map[string]mqi.RC // as last logged
}

// connect completes the options.
func (q *systemQueues) connect(ctx context.Context, o qmgr.ConnectOptions) (*qmgr.Conn, error) {
	o.ApplName, o.ApplType, o.ApplDesc, o.PID = "qmgrd pubsub", mqi.MQAT_QMGR, "Distributed publish/subscribe", os.Getpid()
	return q.m.Connect(ctx, q.identity, o)
}

// transact runs work as one unit of work. The caller holds the turn.
func (q *systemQueues) transact(ctx context.Context, work func(*qmgr.Conn) error) (err error) {
	if q.conn != nil && isBroken(q.conn) {
		q.conn = nil
	}
	if q.conn == nil {
		if q.conn, err = q.connect(ctx, qmgr.ConnectOptions{Caller: qmgr.CallerPubSubControl}); err != nil {
			return err
		}
	}
	if err = work(q.conn); err != nil {
		_ = q.conn.Backout(ctx) // fails only on a broken connection, which is backed out too
		return err
	}
	return q.conn.Commit(ctx)
}

func isBroken(c *qmgr.Conn) bool {
	select {
	case <-c.Done():
		return true
	default:
		return false
	}
}

func (q *systemQueues) disconnect(ctx context.Context) {
	if q.conn != nil {
		_ = q.conn.Disconnect(ctx) // nothing is uncommitted
		q.conn = nil
	}
}

// put puts a message under syncpoint. Requests are nonpersistent, because the snapshots after a restart replace them.
func put(ctx context.Context, c *qmgr.Conn, queue, manager string, body []byte) error {
	return putWith(ctx, c, queue, manager, body, mqi.MQEI_UNLIMITED, mqi.MQRO_NONE)
}

func putWith(ctx context.Context, c *qmgr.Conn, queue, manager string, body []byte, expiry, report int32) error {
	od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
	od.ObjectName, od.ObjectQMgrName = queue, manager
	md.Priority, md.Persistence, md.Expiry, md.Report = 0, mqi.MQPER_PERSISTENT, expiry, report
	if queue == requestQueue {
		md.Persistence = mqi.MQPER_NOT_PERSISTENT
	}
	pmo.Options = mqi.MQPMO_SYNCPOINT
	return c.Put1(ctx, &od, &md, &pmo, body)
}

// input is a queue that is open for getting and browsing.
type input struct {
	conn       *qmgr.Conn
	handle     qmgr.Handle
	waitMillis int32
}

func openInput(ctx context.Context, c *qmgr.Conn, queue string) (input, error) {
	od := mqi.DefaultOD()
	od.ObjectName = queue
	h, err := c.Open(ctx, &od, mqi.MQOO_INPUT_SHARED|mqi.MQOO_BROWSE)
	return input{c, h, mqi.MQWI_UNLIMITED}, err
}

type message = mover.Message

// get returns nil if there is no such message. A zero token matches any.
func (in input) get(ctx context.Context, options int32, token mqi.Token) (*message, error) {
	m, err := mover.Get(ctx, in.conn, in.handle, mover.Request{Options: options, WaitMillis: in.waitMillis, Token: token})
	if mover.IsEmpty(err) {
		return nil, nil
	}
	return m, err
}

func reasonOf(err error) mqi.RC {
	_, rc := mqi.Reason(err)
	return rc
}

// queueDef returns nil for a queue that does not exist, or that is deleted during the call.
func (q *systemQueues) queueDef(queue string) *qmgr.Def {
	if o := q.m.Lookup(qmgr.ClassQueue, queue); o != nil {
		return o.Def()
	}
	return nil
}

// availability returns the reason codes that a queue's definition causes for gets and puts. Unlike a failing MQI call,
// it raises no event.
func (q *systemQueues) availability(queue string) (get, put mqi.RC) {
	return objdef.Availability(q.queueDef(queue))
}

// logRefusals logs the system queues that no longer accept messages. Their readers report what prevents gets.
func (q *systemQueues) logRefusals() {
	for _, queue := range []string{controlQueue, requestQueue, qmgr.PublicationQueue} {
		get, put := q.availability(queue)
		if put != 0 && put != get && put != q.putStatus[queue] {
			q.log.queueUnavailable(queue, put)
		}
		q.putStatus[queue] = put
	}
}

// mark returns the token with which qmgr.PutBefore recognizes the messages that a queue has now.
func (q *systemQueues) mark(queue string) (mark mqi.Token) {
	if o := q.m.Lookup(qmgr.ClassQueue, queue); o != nil && o.Queue != nil {
		_, mark = o.Queue.Mark()
	}
	return mark
}

// drained reports whether the publication queue is empty.
func (q *systemQueues) drained() bool {
	o := q.m.Lookup(qmgr.ClassQueue, qmgr.PublicationQueue)
	if o == nil || o.Queue == nil {
		return true
	}
	use := o.Queue.Use()
	return use.Depth == 0 && !use.Uncommitted
}
