// Package move moves messages to another queue with a user's authority, for MOVE QLOCAL, qmgrd messages move and the console.
package move

import (
	"cmp"
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// OpenOptions are those that the source queue needs.
const OpenOptions = mqi.MQOO_BROWSE | mqi.MQOO_INPUT_SHARED | mqi.MQOO_SAVE_ALL_CONTEXT

// Refusal says why a destination or a message is not suitable.
type Refusal string

func (r Refusal) Error() string { return string(r) }

func refuse(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// Route leads from an open queue to a destination.
type Route struct {
	Conn   *qmgr.Conn
	Source qmgr.Handle
	Batch  *qmgr.Batch
	To     string

	toXmitQ  bool // the destination is a transmission queue, which needs an MQXQH
	toRemote bool // it is on another queue manager, so the put adds an MQXQH
}

// Check refuses a destination that would discard the messages, or return them to the queue from. Call it before One.
func (r *Route) Check(ctx context.Context, m *qmgr.Manager, from string) error {
	if m.IsModel(r.To) {
		return refuse("%s is a model queue, whose dynamic queue would discard the messages; name another queue", r.To)
	}
	source, err := r.resolve(ctx, from, mqi.MQOO_BROWSE)
	if err != nil {
		return err
	}
	target, err := r.resolve(ctx, r.To, mqi.MQOO_OUTPUT|mqi.MQOO_PASS_ALL_CONTEXT)
	named := m.TraceName("", r.To) // before a cluster chooses an instance, which may differ for each message
	switch {
	case err != nil:
		return err
	case target.ResolvedType == mqi.MQOT_TOPIC:
		return refuse("%s is an alias of a topic, which discards messages that have no subscriber; name a queue", r.To)
	case target.ResolvedQName == source.ResolvedQName && target.ResolvedQMgrName == source.ResolvedQMgrName,
		named.QName == source.ResolvedQName && (named.QMgrName == "" || named.QMgrName == m.Name()):
		return refuse("%s leads to the queue that holds the messages; name another queue", r.To)
	}
	r.toRemote = target.UnknownDestCount > 0
	if q := m.Lookup(qmgr.ClassQueue, target.ResolvedQName); q != nil && !r.toRemote {
		d := q.Def()
		r.toXmitQ = d != nil && d.Get("USAGE") == "XMITQ"
	}
	return nil
}

// resolve opens a name and closes it again, to find the local queue or the topic that it leads to.
func (r *Route) resolve(ctx context.Context, name string, options int32) (mqi.OD, error) {
	od := mqi.DefaultOD()
	od.Version, od.ObjectName = 4, name
	h, err := r.Conn.Open(ctx, &od, options|mqi.MQOO_RESOLVE_LOCAL_Q|mqi.MQOO_FAIL_IF_QUIESCING)
	if err != nil {
		return od, err
	}
	return od, r.Conn.Close(ctx, h, mqi.MQCO_NONE)
}

// CheckFormat refuses a message that does not suit the destination.
func (r *Route) CheckFormat(format string) error {
	switch hasXQH := format == mqi.MQFMT_XMIT_Q_HEADER; {
	case r.toXmitQ && !hasXQH:
		return refuse("%s is a transmission queue, and the message has no MQXQH; move it to a remote queue", r.To)
	case r.toRemote && hasXQH:
		return refuse("%s is a remote queue, and the message already has an MQXQH; move it to a transmission queue", r.To)
	}
	return nil
}

// One adds the move of the message under the browse cursor to the batch. After an error, the caller must withdraw the unit of work.
func (r *Route) One(ctx context.Context, format string) error {
	if err := r.CheckFormat(format); err != nil {
		return err
	}
	var got *mover.Message
	err := r.Batch.Try(ctx, func() (err error) {
		got, err = mover.Get(ctx, r.Conn, r.Source,
			mover.Request{Options: mqi.MQGMO_MSG_UNDER_CURSOR | mqi.MQGMO_SYNCPOINT | mqi.MQGMO_FAIL_IF_QUIESCING})
		return err
	})
	if err != nil {
		return err
	}
	err = r.Batch.Try(ctx, func() error {
		return mover.Put1(ctx, r.Conn, mover.Destination{Queue: r.To}, got.MD, got.Data, mover.PutOptions{ContextOf: int32(r.Source)})
	})
	if err != nil {
		return err
	}
	return r.Batch.Keep(len(got.Data))
}

// All moves up to limit messages of the queue from, in order, and stops at a failure. It returns how many it has moved.
func All(ctx context.Context, m *qmgr.Manager, conn *qmgr.Conn, from, to string, limit int) (moved int, err error) {
	r := Route{Conn: conn, Batch: conn.NewBatch(), To: to}
	r.Source, err = conn.Open(ctx, mover.Destination{Queue: from}.Descriptor(), OpenOptions|mqi.MQOO_FAIL_IF_QUIESCING)
	if err == nil {
		err = r.Check(ctx, m, from)
	}
	for ; err == nil && limit > 0; limit-- {
		var next *mover.Message
		next, err = mover.Get(ctx, conn, r.Source, mover.Request{Options: mqi.MQGMO_BROWSE_NEXT | mqi.MQGMO_FAIL_IF_QUIESCING, Limit: 1})
		if err == nil {
			err = r.One(ctx, next.MD.Format)
		}
		if err != nil {
			_ = conn.Withdraw(ctx) // if this fails, the connection has ended, which also backs out
			break
		}
		moved++
		err = cmp.Or(r.Batch.Step(), ctx.Err())
	}
	if mover.IsEmpty(err) { // the others have expired
		err = nil
	}
	err = cmp.Or(r.Batch.Commit(), err)
	return moved - r.Batch.Failed(), err
}
