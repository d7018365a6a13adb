package amqp

import (
	"cmp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// retirement is a delivery whose outcome is part of a transaction. Its get belongs to conn.mq, so that it outlives its link.
// It stays a separate unit until the commit, because a rollback leaves an unsettled delivery with the client.
type retirement struct {
	delivery
	id          uint32
	transaction *transaction
	outcome     outcome
	settled     bool // by the client
}

// retire makes the outcome of deliveries part of a transaction. An error ends the connection.
func (s *session) retire(id string, state codec.Value, d *codec.Disposition) error {
	c, t := s.c, s.c.transactions[id]
	result, err := outcomeOf(state)
	if err != nil || result == noOutcome && !d.Settled {
		return err
	}
	if t == nil {
		return s.retireWithoutTransaction(d)
	}
	var list []*retirement
	s.takeUnsettled(d, func(id uint32, sent delivery) {
		sent.consumer.lending.Add(1)
		list = append(list, &retirement{sent, id, t, sent.effectOf(result), d.Settled})
	})
	slices.SortFunc(list, func(a, b *retirement) int { return int(int32(a.id - b.id)) })
	c.commitPuts()
	for _, r := range list {
		s.takeOver(r)
	}
	t.failure = cmp.Or(t.failure, c.mq.CheckUncommitted())
	for i := range d.Last - d.First + 1 {
		if r := s.retired[d.First+i]; r == nil || r.transaction != t { // its message is elsewhere, so a commit could duplicate it
			t.failure = cmp.Or(t.failure, error(errLinkEnded))
			break
		}
	}
	if c.retired > int(c.e.qm.QmgrDef().Int("MAXUMSGS"))+maxUnsettled { // a doomed transaction and browsed messages have no other limit
		return reasonError(mqi.MQRC_SYNCPOINT_LIMIT_REACHED)
	}
	return nil
}

// retireWithoutTransaction handles a state that names no open transaction. Clients repeat the state when they settle after the discharge.
func (s *session) retireWithoutTransaction(d *codec.Disposition) (err error) {
	s.takeUnsettled(d, func(id uint32, sent delivery) {
		result := sent.consumer.rollbackOutcome()
		if !sent.rolledBack || !d.Settled {
			result, err = backOut, errUnknownTransaction
		}
		sent.consumer.addSettlement(settlement{id: id, unit: sent.unit, outcome: result})
	})
	return err
}

// takeOver moves a delivery from its consumer to its transaction.
func (s *session) takeOver(r *retirement) {
	defer r.consumer.lending.Done()
	c, t, left := s.c, r.transaction, settlement{id: r.id, outcome: backOut}
	if r.unit != nil {
		adopted, err := c.mq.Adopt(r.unit)
		if err != nil {
			t.failure, left.unit = cmp.Or(t.failure, err), r.unit
		}
		r.unit = adopted
	}
	if s.retired == nil {
		s.retired = map[uint32]*retirement{}
	}
	s.retired[r.id], t.retired = r, append(t.retired, r)
	c.retired++
	c.locked(func() { r.consumer.addSettlement(left) })
}

// enlistAccepted adds the accepted gets to the transaction's unit of work.
func (c *conn) enlistAccepted(t *transaction) error {
	return c.within(t, func() error {
		for _, r := range t.retired {
			if r.unit == nil || r.outcome != commit {
				continue
			}
			if err := c.mq.Attach(r.unit); err != nil {
				return err
			}
			r.unit = nil
		}
		return nil
	})
}

// confirmRetired applies the other outcomes after a commit, and settles what the client has left unsettled.
func (c *conn) confirmRetired(t *transaction) {
	for _, r := range t.retired {
		if r.unit != nil {
			c.decline(r.outcome, r.unit)
		}
		r.settle(confirmations[r.outcome])
	}
}

// undoRetired leaves unsettled deliveries with the client, and returns the other messages.
func (c *conn) undoRetired(t *transaction) {
	var units [requeue + 1][]*qmgr.Detached
	for _, r := range t.retired {
		l, result, restored := r.consumer, backOut, false
		c.locked(func() {
			switch {
			case l.stopping != nil || c.Ctx.Err() != nil:
			case r.settled:
				result = l.rollbackOutcome()
			case r.unit != nil || l.browse: // otherwise a failed commit has backed it out
				l.s.unsettled[r.id] = delivery{consumer: l, unit: r.unit, rolledBack: true}
				l.restored++
				restored = true
			}
		})
		if restored {
			continue
		}
		r.settle(returned) // before the message can be delivered again
		if r.unit != nil {
			units[result] = append(units[result], r.unit)
		}
	}
	for result, list := range units {
		if len(list) > 0 {
			c.decline(outcome(result), list...)
		}
	}
}

// rollbackOutcome is for a settled delivery. Whatever the source's default outcome, a rollback counts and consumes nothing.
func (l *consumer) rollbackOutcome() outcome {
	if l.defaultOutcome == requeue {
		return requeue
	}
	return backOut
}

// effectOf returns what the client's outcome does to a delivery. A release after a rollback counts as a backout, or a poison
// message would never reach BOTHRESH with clients that release by themselves.
func (d delivery) effectOf(result outcome) outcome {
	switch {
	case d.rolledBack && result == noOutcome:
		return d.consumer.rollbackOutcome()
	case d.rolledBack && result == withdraw:
		return backOut
	}
	return cmp.Or(result, d.consumer.defaultOutcome)
}

// decline applies an outcome other than commit to gets of conn.mq.
func (c *conn) decline(result outcome, units ...*qmgr.Detached) {
	switch result {
	case withdraw:
		_ = c.mq.WithdrawDetached(units...) // it fails only if conn.mq has ended, which backs everything out
	case backOut:
		_ = c.mq.BackoutDetached(units...)
	case requeue:
		for _, unit := range units {
			if queue, err := c.mq.RejectDetached(unit, mqi.MQRC_BACKED_OUT, mover.Policy{Stake: mover.CanWait}); err != nil {
				c.Warn("AMQ9510E", "declined a message in a transaction, and it was backed out instead: %v", protocolError(err))
			} else {
				c.Warn("AMQ9544E", "rejected a message in a transaction; it is now on %s", queue)
			}
		}
	}
}

// settle tells the client the delivery's final state, unless it has settled or its session has ended.
func (r *retirement) settle(state codec.Value) {
	if s := r.consumer.s; !r.settled && s.c.sessions[s.channel] == s {
		s.sendSettled(false, state, r.id)
	}
}
