package channel

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// deadLetter disposes of a message as its report options and USEDLQ direct. An error means that the batch must be backed
// out. A fast message cannot be backed out, so it goes to the last resort, and is dropped if that is full.
func (s *session) deadLetter(ctx context.Context, m *Message, why mqi.RC, fast bool) error {
	what := fmt.Sprintf("cannot deliver a message for queue %s on %s: %s", m.RemoteQName, cmp.Or(m.RemoteQMgrName, s.e.qm.Name()),
		reasonText(why))
	msg := mover.Undelivered{MD: m.MD, Data: m.Body, To: mover.Destination{Queue: m.RemoteQName, QMgr: m.RemoteQMgrName}, Reason: why,
		NoSyncpoint: fast}
	if !qmgr.MayDiscard(&m.MD, why) {
		msg.Policy = s.deadLetterPolicy(ctx, why, fast)
		if fast {
			s.undeliveredFast = true
		} else {
			s.undeliveredInBatch = true
		}
	}
	result, err := mover.DeadLetter(s.conn, msg)
	if err != nil && !fast {
		return putFailed.because("%s; nor dead-letter it: %v", what, err)
	}
	outcome := "discarded, as its report options ask"
	if obstacle := cmp.Or(err, result.Dropped); obstacle != nil {
		outcome = fmt.Sprintf("nonpersistent and is dropped under NPMSPEED(FAST): %v", obstacle)
		lost := qmgr.DiscardOf(discard.FastUndeliverable, s.name, &m.MD)
		lost.Detail = what
		s.e.qm.Discarded(lost)
	} else if result.Queue != "" {
		outcome = "put on the dead-letter queue " + result.Queue
	}
	if entry := what + ". The message is " + outcome; fast {
		s.logDeadLetters(entry)
	} else {
		s.deadLetters = append(s.deadLetters, entry)
	}
	return nil
}

func (s *session) logDeadLetters(entries ...string) {
	for _, entry := range entries {
		s.agent.ch.totals.deadLetters.Add(1)
		s.e.logf(s.endpoint, "AMQ9544W", "%s", entry)
	}
}

var errUsesNoDLQ = errors.New("the channel has USEDLQ(NO)")

// deadLetterPolicy returns the ways out for a message that was refused with why.
func (s *session) deadLetterPolicy(ctx context.Context, why mqi.RC, fast bool) mover.Policy {
	policy := mover.Policy{Stake: mover.CanWait}
	if fast {
		policy.Stake = mover.CannotWait
	}
	if s.def.text("USEDLQ") == "NO" {
		policy.NoDeadQ, policy.NoLastResort = errUsesNoDLQ, errUsesNoDLQ
		return policy
	}
	if deadQ := s.e.qm.QmgrDef().Get("DEADQ"); !objdef.Blank(deadQ) {
		policy.NoDeadQ = s.mayDeadLetterTo(ctx, deadQ)
	}
	// A dead letter may be retried with an administrator's authority. So a channel needs authority for the last resort too, unless
	// it has for the destination, which it shows by having got as far as a full or disabled queue.
	wasAuthorized := mover.Full(why) || why == mqi.MQRC_PUT_INHIBITED
	if fast && !wasAuthorized {
		policy.NoLastResort = s.mayDeadLetterTo(ctx, qmgr.LastResortQueue)
	}
	return policy
}

func (s *session) mayDeadLetterTo(ctx context.Context, queue string) error {
	if s.def.typ.sends() && qmgr.IsShared(s.e.lookup(objdef.ClassQueue, queue)) {
		return errors.New("a sender cannot use a shared dead-letter queue")
	}
	h, err := s.conn.Open(ctx, descriptor(queue, ""), mqi.MQOO_OUTPUT)
	if err != nil {
		return err
	}
	return s.conn.Close(ctx, h, mqi.MQCO_NONE)
}
