package amqp

import (
	"cmp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// outcome is what becomes of a delivered message.
type outcome uint8

const (
	noOutcome outcome = iota
	commit
	withdraw // back to the queue, with its backout count unchanged
	backOut
	requeue // to BOQNAME or DEADQ
)

// settlement is an outcome that a consumer has yet to apply.
type settlement struct {
	id      uint32
	unit    *qmgr.Detached // nil for a browsed message
	outcome outcome
	state   codec.Value
	confirm bool // the client waits for the queue manager to settle first
}

// outcomeOf interprets a delivery state.
func outcomeOf(state codec.Value) (outcome, error) {
	if state.IsNull() {
		return noOutcome, nil
	}
	switch f := state.Fields(); f.Descriptor {
	case codec.DescReceived:
		return noOutcome, nil
	case codec.DescAccepted:
		return commit, nil
	case codec.DescReleased:
		return withdraw, nil
	case codec.DescRejected:
		return requeue, nil
	case codec.DescModified:
		switch failed, undeliverable := f.Bool(0), f.Bool(1); {
		case undeliverable:
			return requeue, f.Err
		case failed:
			return backOut, f.Err
		}
		return withdraw, f.Err
	}
	return noOutcome, codec.Errorf(codec.NotImplemented, "the delivery state is not accepted, rejected, released or modified")
}

// addSettlement passes an outcome to the consumer's goroutine. The caller holds conn.mu.
func (l *consumer) addSettlement(s settlement) {
	l.settlements = append(l.settlements, s)
	if s.unit != nil || s.confirm || len(l.settlements) >= maxDeferred {
		l.interrupt()
	} else {
		l.wake.raise() // it only frees a place, which a get that is already waiting does not need
	}
}

// settle applies the outcomes that have arrived. Those of one kind share a sync.
func (l *consumer) settle() (err error) {
	var list []settlement
	l.s.c.locked(func() {
		l.unsettled += l.restored - len(l.settlements)
		list, l.settlements, l.restored = l.settlements, nil, 0
	})
	// A waiting consumer must see returned messages in their order. Delivery ids wrap around.
	slices.SortFunc(list, func(a, b settlement) int { return int(int32(a.id - b.id)) })
	var units [requeue + 1][]*qmgr.Detached
	for _, s := range list {
		if s.unit == nil {
			continue
		}
		unit, adoptErr := l.mq.Adopt(s.unit) // after a rollback it belongs to conn.mq
		if adoptErr != nil {
			err = cmp.Or(err, adoptErr)
			l.s.c.Disconnect("the connection to the queue manager is broken") // which backs the unit out
			continue
		}
		result := cmp.Or(s.outcome, l.defaultOutcome)
		units[result] = append(units[result], unit)
	}
	apply := func(result outcome, end func(...*qmgr.Detached) error) {
		if len(units[result]) > 0 {
			err = cmp.Or(err, end(units[result]...))
		}
	}
	apply(commit, l.mq.CommitDetached)
	apply(backOut, l.mq.BackoutDetached)
	apply(withdraw, l.mq.WithdrawDetached)
	for _, unit := range units[requeue] {
		err = cmp.Or(err, l.reject(unit, mqi.MQRC_BACKED_OUT))
	}
	for _, s := range list {
		if s.confirm && err == nil {
			l.s.sendSettled(false, s.state, s.id)
		}
	}
	return err
}

// reject moves a message to the backout queue or the dead-letter queue.
func (l *consumer) reject(unit *qmgr.Detached, why mqi.RC) error {
	queue, err := l.mq.RejectDetached(unit, why, mover.Policy{Stake: mover.CanWait})
	if err != nil {
		return codec.Errorf(codec.PreconditionFailed, "a message cannot be moved to BOQNAME or DEADQ: %s", protocolError(err).Description)
	}
	l.s.c.Warn("AMQ9544E", "did not process a message from %.200q (%s); it is now on %s", l.address, why.Name(), queue)
	return nil
}
