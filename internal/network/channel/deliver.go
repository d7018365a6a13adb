package channel

import (
	"context"
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/partnermark"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// destination identifies an open queue. user is set with PUTAUT(CTX).
type destination struct{ queue, manager, user string }

// target is a queue that stays open until the batch ends.
type target struct {
	handle      qmgr.Handle
	uncommitted bool
}

// errBatchTooLong means that the messages before this one should be committed first. They may be what fills a queue, the
// memory or the disk, and consumers cannot get them while the receiver waits.
var errBatchTooLong = errors.New("the batch is too long")

// deliver puts a message on its queue, with message retry, or dead-letters it.
func (r *receiver) deliver(ctx context.Context, m *Message, fast bool) error {
	clustered := r.def.typ.clustered() && r.e.cluster != nil
	if clustered {
		r.e.cluster.Arrived(m)
	}
	if r.onlyLooks(m) {
		return r.passLook(ctx, m)
	}
	if m.MD.Format == route.Format {
		return r.continueTrace(ctx, m, fast, nil, func(h xmitq.Header, data []byte) mqi.RC {
			_, err := r.put(ctx, &Message{h, data}, true)
			return mover.Reason(err)
		})
	}
	if isReturnedInquiry(m, r.e.qm.Name()) {
		return r.deadLetter(ctx, m, mqi.MQRC_UNKNOWN_REMOTE_Q_MGR, fast) // its report option discards it
	}
	if r.user.NoMCAUser || !r.user.Admin && m.MD.Format == mqi.MQFMT_DEAD_LETTER_HEADER {
		m.Body = partnermark.Apply(&m.MD, m.Body, r.name)
	}
	for retries := 0; ; {
		lastAttempt := fast && r.ending()
		if lastAttempt { // a dead letter would need as much memory
			r.conn.MakeEssential()
		}
		t, err := r.put(ctx, m, fast)
		why := mover.Reason(err)
		to := mover.Destination{Queue: m.RemoteQName, QMgr: m.RemoteQMgrName}
		if why == 0 {
			r.blockages.Accepted(to)
			return nil
		}
		if errors.Is(err, qmgr.ErrInitiationQueue) { // whatever its format, the dead letter must not be retried there
			partnermark.Set(&m.MD, r.name)
		}
		failed := r.conn.FailedPut(to, why, len(m.Body))
		uncommitted := t != nil && t.uncommitted || failed.Uncommitted > 0 && r.open.Messages > 0
		switch class := mover.ClassOf(err); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case class == mover.Interrupted && !fast:
			return putFailed.because("cannot put a message on queue %s: %s", m.RemoteQName, reasonText(why))
		case mover.Full(why) && uncommitted && !fast && !r.peer.foreign:
			return errBatchTooLong
		case !mover.Full(why) && clustered && r.e.cluster.Reroute(ctx, r.conn, m, why, fast):
			return nil
		case (class != mover.Refused || why == mqi.MQRC_STORAGE_NOT_AVAILABLE) && !fast && r.mayShorten():
			return errBatchTooLong
		case !lastAttempt && r.triesAgain(class, failed, &retries):
			if err := r.pauseWith(ctx, m); err != nil {
				return err
			}
			if !fast && r.ending() {
				return context.Cause(r.agent.stopping)
			}
		case mover.Full(why) && clustered && r.e.cluster.Reroute(ctx, r.conn, m, why, fast):
			return nil
		default:
			if wasAuthorized := mover.Full(why) || why == mqi.MQRC_PUT_INHIBITED; !wasAuthorized && !r.user.Admin {
				m.Body = partnermark.Apply(&m.MD, m.Body, r.name) // an administrator's retry must not run it
			}
			return r.deadLetter(ctx, m, why, fast)
		}
	}
}

// isReturnedInquiry reports whether a recovering queue manager's inquiry has come back to it. It has guessed the addressee from the name
// of a transmission queue, and a partner's DEFXMITQ would pass the message back and forth until it expires.
func isReturnedInquiry(m *Message, self string) bool {
	return m.RemoteQName == "SYSTEM.INTER.QMGR.CONTROL" && m.MD.Report == mqi.MQRO_DISCARD_MSG &&
		m.MD.ReplyToQMgr == self && m.RemoteQMgrName != self
}

// triesAgain reports whether to repeat a failed put, and counts the attempt unless the message must wait in any case.
func (r *receiver) triesAgain(class mover.Class, failed mover.FailedPut, retries *int) bool {
	limit := r.def.number("MRRTY")
	switch {
	case class == mover.Outage:
		return true
	case class == mover.Refused || limit == 0:
		return false
	case failed.CopyWaits:
		return true
	}
	draining := r.blockages.Draining(failed, r.e.clk.Now())
	if draining {
		return true
	}
	*retries++
	return *retries <= limit
}

// waitsForCopy decides about a full subscriber queue when a message's destination is an alias of a topic.
func (s *session) waitsForCopy(failed mover.FailedPut) bool {
	return s.def.number("MRRTY") > 0 && s.blockages.Waits(failed, s.e.clk.Now())
}

// ending reports whether message retry is over. A batch is then backed out, and a fast message dead-lettered.
func (r *receiver) ending() bool { return r.agent.stopping.Err() != nil || r.agent.draining.Load() }

// pause waits for MRTMR, or for a request to stop.
func (r *receiver) pause(ctx context.Context) error {
	r.agent.enter(Paused)
	defer r.agent.enter(Running)
	select {
	case <-r.e.clk.After(max(r.def.duration("MRTMR", time.Millisecond), time.Millisecond)):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-r.agent.stopping.Done():
		return nil
	}
}

func (r *receiver) put(ctx context.Context, m *Message, fast bool) (*target, error) {
	t, err := r.target(ctx, m)
	if err != nil {
		return nil, err
	}
	err = mover.Put(ctx, r.conn, t.handle, m.MD, m.Body, mover.PutOptions{NoSyncpoint: fast})
	why := mover.Reason(err)
	if why == mqi.MQRC_OBJECT_CHANGED { // resolve the name again
		r.closeTargets(ctx)
		return r.put(ctx, m, fast)
	}
	t.uncommitted = t.uncommitted || why == 0 && !fast
	return t, err
}

// openArguments returns the descriptor and options with which a message's queue is opened.
func (r *receiver) openArguments(m *Message) (*mqi.OD, int32) {
	od, options := descriptor(m.RemoteQName, m.RemoteQMgrName), int32(mqi.MQOO_OUTPUT|mqi.MQOO_SET_ALL_CONTEXT)
	if r.useContext {
		od.AlternateUserID, options = m.MD.UserIdentifier, options|mqi.MQOO_ALTERNATE_USER_AUTHORITY
	}
	return od, options
}

func (r *receiver) target(ctx context.Context, m *Message) (*target, error) {
	key := destination{queue: m.RemoteQName, manager: m.RemoteQMgrName}
	if r.useContext {
		key.user = m.MD.UserIdentifier
	}
	if t := r.targets[key]; t != nil {
		return t, nil
	}
	if len(r.targets)+1 >= int(r.e.qm.QmgrDef().Int("MAXHANDS")) { // one is kept free for the dead-letter queue
		r.closeTargets(ctx)
	}
	od, options := r.openArguments(m)
	h, err := r.conn.Open(ctx, od, options)
	if mover.Reason(err) != 0 {
		return nil, err
	}
	r.targets[key] = &target{handle: h}
	return r.targets[key], nil
}

func (r *receiver) closeTargets(ctx context.Context) {
	for _, t := range r.targets {
		_ = r.conn.Close(ctx, t.handle, mqi.MQCO_NONE) // if the connection is broken, the commit reports it
	}
	clear(r.targets)
}
