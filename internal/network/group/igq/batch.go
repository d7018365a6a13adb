package igq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	traceroute "github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/network/channel/tracer"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

const (
	batchMessages = 50
	batchBytes    = 4 << 20
)

var (
	errCongested       = errors.New("is full")
	errNotDeadLettered = errors.New("it cannot be dead-lettered")
)

// batch is one unit of work of the agent.
type batch struct {
	*Agent
	source qmgr.Handle
	member string // whose messages it takes
	out    output

	delivered, undelivered uint64
	bytes                  int
	empty                  bool
	persistent             bool // the current message, by its descriptor on the transmission queue
}

// run commits the messages up to the first that can go nowhere, which stays on the queue.
func (b *batch) run(ctx context.Context) (err error) {
	var done qmgr.Mark
	for err == nil && !b.empty && b.delivered+b.undelivered < b.batchLimit && b.bytes < batchBytes {
		if err = b.move(ctx); err == nil {
			done = b.conn.Mark()
		}
	}
	b.out.close(ctx, b.conn)
	if b.delivered+b.undelivered > 0 {
		if b.member == b.manager.Name() {
			b.conn.DeliverFirst()
		}
		if failure := b.conn.CommitTo(ctx, done); failure != nil {
			err, b.batchLimit = failure, 1 // a store may have space for each message but not for all of them
			b.undecided, _ = errors.AsType[*backend.Pending](failure)
		} else {
			b.batchLimit = min(2*b.batchLimit, batchMessages)
			b.Delivered.Add(b.delivered)
			b.Undelivered.Add(b.undelivered)
			b.noteObstacle(nil)
		}
	}
	if err != nil {
		return cmp.Or(b.conn.Backout(ctx), err)
	}
	return nil
}

func (b *batch) move(ctx context.Context) error {
	m, err := mover.Get(ctx, b.conn, b.source, mover.Request{Options: mqi.MQGMO_SYNCPOINT, CorrelID: xmitq.AgentKey(b.member)})
	if b.empty = mover.IsEmpty(err); b.empty {
		return nil
	}
	if err != nil {
		return err
	}
	b.bytes, b.persistent = b.bytes+len(m.Data), m.MD.Persistence == mqi.MQPER_PERSISTENT
	header, body, err := xmitq.ParseHeader(m.Data, m.MD.Encoding)
	if err != nil {
		return b.reject(xmitq.Header{RemoteQName: xmitq.IGQQueue, MD: m.MD}, m.Data, mover.Reason(err))
	}
	header.MD.Expiry = m.MD.Expiry
	to := destination(&header)
	switch rc := b.attempt(ctx, m.MD.MsgID, header, body); {
	case rc == 0:
		b.delivered++
		b.full.Accepted(to)
		return nil
	case b.waitsFor(b.conn.FailedPut(to, rc, len(body))):
		return fmt.Errorf("queue %s %w", header.RemoteQName, errCongested)
	case ctx.Err() != nil, mover.Classify(rc).MustWait():
		return mqi.E("MQPUT1", header.RemoteQName, rc)
	default:
		return b.reject(header, body, rc)
	}
}

func (a *Agent) waitsFor(f mover.FailedPut) bool { return a.full.Waits(f, a.manager.Clock().Now()) }

func destination(h *xmitq.Header) mover.Destination {
	return mover.Destination{Queue: h.RemoteQName, QMgr: h.RemoteQMgrName}
}

// refusal returns why the agent may not put a message, or 0.
func (b *batch) refusal(h *xmitq.Header) mqi.RC {
	if b.member != b.manager.Name() {
		return mqi.MQRC_UNKNOWN_REMOTE_Q_MGR
	}
	for _, user := range checkedUsers(b.manager.QmgrDef(), h.MD.UserIdentifier) {
		if rc := b.conn.MayPutAs("intra-group queuing", user, h.RemoteQName, h.RemoteQMgrName); rc != 0 {
			return rc
		}
	}
	return 0
}

// attempt puts a message. Only its first refusal raises an event or is logged as a lack of authority, because retries are frequent.
func (b *batch) attempt(ctx context.Context, id mqi.ID, h xmitq.Header, body []byte) mqi.RC {
	if id == b.refused && !id.IsZero() {
		return b.conn.TryAgain(func() mqi.RC { return b.put(ctx, h, body) })
	}
	rc := b.put(ctx, h, body)
	if rc != 0 && !mover.Classify(rc).MustWait() && b.member == b.manager.Name() {
		b.refused = id
	}
	return rc
}

func (b *batch) put(ctx context.Context, h xmitq.Header, body []byte) mqi.RC {
	if rc := b.refusal(&h); rc != 0 {
		return rc
	}
	if h.MD.Format == traceroute.Format {
		return b.continueTrace(ctx, h, body)
	}
	return b.out.put(ctx, b.conn, destination(&h), h.MD, body)
}

// continueTrace reports a trace message of dspmqrte to its origin, instead of delivering it.
func (b *batch) continueTrace(ctx context.Context, h xmitq.Header, body []byte) mqi.RC {
	t, err := traceroute.Decode(body)
	if err != nil {
		return mqi.MQRC_FORMAT_ERROR
	}
	t = tracer.Step(ctx, b.manager, b.conn, nil, destination(&h).Descriptor(), mqi.MQOO_OUTPUT|mqi.MQOO_SET_ALL_CONTEXT, h.MD, t,
		traceroute.Hop{Notes: []string{"reached by intra-group queuing"}})
	return tracer.Report(ctx, b.manager, h.MD, t, func(report xmitq.Header, data []byte) mqi.RC {
		if rc := b.refusal(&report); rc != 0 {
			return rc
		}
		return mover.Reason(mover.Put1(ctx, b.conn, destination(&report), report.MD, data, mover.PutOptions{}))
	})
}

// checkedUsers returns who needs authority to put to the destination under IGQAUT. The sending member is trusted.
func checkedUsers(manager *qmgr.Def, sender string) (users []string) {
	mode := manager.Get("IGQAUT")
	if user := strings.TrimSpace(manager.Get("IGQUSER")); user != "" && mode != "CTX" {
		users = append(users, user)
	}
	if mode == "CTX" || mode == "ALTIGQ" {
		users = append(users, sender)
	}
	return users
}

// reject dead-letters a message. Without a usable DEADQ a persistent one waits, and a nonpersistent one goes to the last resort.
func (b *batch) reject(h xmitq.Header, body []byte, why mqi.RC) error {
	u := mover.Undelivered{MD: h.MD, Data: body, To: destination(&h), Reason: why}
	if !b.persistent {
		u.Stake, u.Drop = mover.CannotWait, &discard.Event{Reason: discard.IGQUndeliverable, Object: h.RemoteQName}
	}
	if _, err := mover.DeadLetter(b.conn, u); err != nil {
		return fmt.Errorf("queue %s refused a message with %s, and %w: %w", h.RemoteQName, why.Name(), errNotDeadLettered, err)
	}
	b.undelivered++
	return nil
}
