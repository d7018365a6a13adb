package qmgr

import (
	"cmp"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/qmgr/observe"
)

// RejectDetached moves the one message that a unit has got to its queue's BOQNAME, or else disposes of it by the policy, and commits
// the unit. It returns the queue that it used, which is blank after a discard. The queue manager makes the put, so the message keeps
// its context. After an error the unit is backed out. The unit has ended in every case.
func (c *Conn) RejectDetached(d *Detached, why mqi.RC, policy mover.Policy) (queue string, err error) {
	const op = "requeue"
	err = c.endDetached(op, []*Detached{d}, func(u *uow) (err error) {
		defer c.m.leftover(u)
		if queue, err = c.requeue(op, u, why, policy); err != nil {
			u.ended = true
			c.m.undo(u, c.opt.ApplName)
			return err
		}
		describePuts(u.puts, observe.Source{Caller: c.caller()})
		return commitError(op, queue, c.m.commit(u))
	})
	return queue, err
}

// requeue adds the put of RejectDetached to u.
func (c *Conn) requeue(op string, u *uow, why mqi.RC, policy mover.Policy) (queue string, err error) {
	if len(u.gets) != 1 {
		return "", mqi.E(op, "", mqi.MQRC_UOW_NOT_AVAILABLE)
	}
	got := u.gets[0]
	source := got.q.obj
	def := source.Def()
	if def == nil {
		return "", mqi.E(op, source.Name, mqi.MQRC_Q_DELETED)
	}
	if r := c.opt.Reserve; r != nil {
		var size int
		got.q.under(func() { size = int(got.q.msgs.At(got.slot).Size) })
		if err := r(size); err != nil {
			return "", mqi.Wrap(op, source.Name, mqi.MQRC_CONNECTION_BROKEN, err)
		}
		defer r(0)
	}
	rec, err := got.q.read(got.slot, got.seq)
	if err != nil {
		return "", storeReason(op, source.Name, err)
	}
	head, err := msghead.Decode(rec.Head)
	if err != nil {
		return "", mqi.Wrap(op, source.Name, mqi.MQRC_OBJECT_DAMAGED, err)
	}
	head.MD.BackoutCount = 0
	head.MD.Report &^= mqi.MQRO_COA_WITH_FULL_DATA | mqi.MQRO_COD_WITH_FULL_DATA // they have been sent
	if queue = strings.TrimSpace(def.Get("BOQNAME")); queue != "" && queue != source.Name {
		rc := c.m.putAs(u, queue, "", head, rec.Body)
		if rc == 0 {
			return queue, nil
		}
		err = mqi.E(op, queue, rc)
	}
	if source.Name == c.m.deadLetters.deadQ() {
		policy.NoDeadQ = errOnDeadLetter
	}
	outcome, obstacle := c.m.deadLetters.dispose(u, &undelivered{head: head, body: rec.Body, to: mover.Destination{Queue: source.Name}, reason: why,
		Policy: policy})
	switch obstacle {
	case nil:
		return outcome.Queue, nil
	case errNoDeadQ, errOnDeadLetter:
		return "", cmp.Or(err, obstacle) // a failure of BOQNAME is what the administrator has to fix
	}
	return "", obstacle
}
