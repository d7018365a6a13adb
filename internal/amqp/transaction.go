package amqp

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/amqp/codec"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// A transaction is one unit of work of conn.mq, which is detached between the transaction's frames. A get joins it when the
// client accepts the message. All of this runs on the connection's reading goroutine.

const (
	maxTransactions = 256
	// maxControlSize limits a declare or a discharge.
	maxControlSize = 4 << 10
)

var (
	errUnknownTransaction = codec.Errorf(codec.UnknownTransaction, "the connection has no such transaction")
	errLinkEnded          = codec.Errorf(codec.IllegalState, "a link ended before its message became part of the transaction")

	// returned is the outcome of a delivery whose transaction was rolled back.
	returned = codec.Composite(codec.DescModified, codec.Bool(true))
	// confirmations stand in for the client's own states, each of which could fill a frame.
	confirmations = [...]codec.Value{commit: accepted, withdraw: codec.Composite(codec.DescReleased), backOut: returned,
		requeue: codec.Composite(codec.DescRejected)}
)

type transaction struct {
	coordinator *producer
	unit        *qmgr.Detached // nil until there is work
	puts        int
	declined    []declined
	retired     map[deliveryKey]codec.Value // the outcome if the client has yet to settle, else nil
	failure     error                       // why it can only be rolled back
}

// declined is a message that the client did not accept. Its outcome is applied after the commit.
type declined struct {
	unit    *qmgr.Detached
	outcome outcome
}

type deliveryKey struct {
	s  *session
	id uint32
}

func (s *session) attachCoordinator(a, reply *codec.Attach) (link, error) {
	offered := []string{"amqp:local-transactions", "amqp:multi-txns-per-ssn", "amqp:multi-ssns-per-txn"}
	target := a.Target.Fields()
	for _, capability := range target.At(0).Symbols() {
		if !slices.Contains(offered, capability) {
			return nil, codec.Errorf(codec.NotImplemented, "the coordinator does not have the capability %.60q; transactions are local", capability)
		}
	}
	if target.Err != nil {
		return nil, target.Err
	}
	p := &producer{s: s, handle: a.Handle, address: "(coordinator)", coordinator: true, deliveryCount: a.InitialDeliveryCount}
	reply.Source, reply.Target = a.Source, codec.Composite(codec.DescCoordinator, codec.Symbols(offered...))
	reply.ReceiveMode, reply.MaxMessageSize = codec.ReceiveFirst, maxControlSize
	s.c.send(s.channel, reply.Encode())
	p.grantCredit()
	return p, nil
}

// control declares or discharges a transaction.
func (p *producer) control(a arrival, message []byte) {
	c, state := p.s.c, accepted
	c.commitPuts()
	request, err := codec.DecodeControl(message)
	switch t := c.transactions[request.ID]; {
	case err != nil:
	case a.settled:
		err = codec.Errorf(codec.IllegalState, "a message to the coordinator must be sent unsettled")
	case request.Declare && len(c.transactions) >= maxTransactions:
		err = codec.Errorf(codec.ResourceLimitExceeded, "a connection can have %d transactions", maxTransactions)
	case request.Declare:
		c.lastTransaction++
		id := strconv.FormatUint(c.lastTransaction, 10)
		c.transactions[id] = &transaction{coordinator: p, retired: map[deliveryKey]codec.Value{}}
		state = codec.Composite(codec.DescDeclared, codec.Binary([]byte(id)))
	case t == nil || t.coordinator != p:
		err = errUnknownTransaction
	case request.Fail:
		c.rollBack(request.ID)
	default:
		err = c.commit(request.ID)
	}
	switch {
	case c.ctx.Err() != nil:
	case err != nil && a.settled:
		p.fail(protocolError(err))
	case err != nil:
		p.s.sendSettled(true, codec.Composite(codec.DescRejected, protocolError(err).Encode()), a.id)
	default:
		p.s.sendSettled(true, state, a.id)
	}
}

// within calls work with the transaction as the connection's unit of work. An error dooms the transaction.
func (c *conn) within(t *transaction, work func() error) (err error) {
	c.commitPuts()
	if t.unit != nil {
		err = c.mq.Attach(t.unit)
	}
	if err == nil {
		err = work()
		var detachErr error
		if t.unit, detachErr = c.mq.Detach(); reason(detachErr) != mqi.MQRC_UOW_NOT_AVAILABLE {
			err = cmp.Or(err, detachErr)
		}
	}
	t.failure = cmp.Or(t.failure, err)
	return err
}

// putInTransaction puts a message, unless converting it has failed with err. Clients send without waiting for the outcome,
// so after any failure the transaction cannot commit.
func (p *producer) putInTransaction(id string, a arrival, m *incoming, err error) {
	c := p.s.c
	t := c.transactions[id]
	if t == nil {
		err = errUnknownTransaction
	} else if err == nil {
		err = c.within(t, func() error { return p.put(m, mqi.MQPMO_SYNCPOINT) })
	} else {
		t.failure = cmp.Or(t.failure, err)
	}
	if err != nil {
		a.reject(err)
		return
	}
	if t.puts++; !a.settled {
		d := codec.Disposition{IsReceiver: true, First: a.id, Last: a.id, Settled: true, State: codec.InTransaction(id, accepted)}
		c.sendWithNext(p.s.channel, d.Encode()) // the discharge has often arrived too, and one write serves both
	}
}

// failTransaction dooms the transaction, if any, of a transfer that is dropped.
func (c *conn) failTransaction(state codec.Value, cause error) {
	if id, _, ok := codec.TransactionalState(state); ok && c.transactions[id] != nil {
		c.transactions[id].failure = cmp.Or(c.transactions[id].failure, cause)
	}
}

// retire makes the outcome of deliveries part of a transaction. An error ends the connection.
func (s *session) retire(id string, state codec.Value, d *codec.Disposition) error {
	c := s.c
	result, err := outcomeOf(state)
	if err != nil || result == noOutcome && !d.Settled {
		return err
	}
	type taken struct {
		id uint32
		delivery
	}
	var list []taken
	s.takeUnsettled(d, func(id uint32, sent delivery) {
		sent.consumer.lending.Add(1)
		list = append(list, taken{id, sent})
	})
	slices.SortFunc(list, func(a, b taken) int { return int(int32(a.id - b.id)) })
	t := c.transactions[id]
	for _, sent := range list {
		left := settlement{id: sent.id, unit: sent.unit, outcome: backOut}
		if t != nil {
			if sent.unit == nil || c.enlist(t, sent.unit, cmp.Or(result, sent.consumer.defaultOutcome)) == nil {
				left.unit = nil
			}
			t.retired[deliveryKey{s, sent.id}] = confirmations[result]
			c.retired++
		}
		c.locked(func() { sent.consumer.addSettlement(left) })
		sent.consumer.lending.Done()
	}
	if t == nil {
		if len(list) == 0 { // clients repeat the state when they settle after the discharge
			return nil
		}
		return errUnknownTransaction
	}
	for i := range d.Last - d.First + 1 {
		key := deliveryKey{s, d.First + i}
		if _, known := t.retired[key]; !known { // its message is back on the queue, so a commit could duplicate it
			t.failure = cmp.Or(t.failure, error(errLinkEnded))
			break
		}
		if d.Settled {
			t.retired[key] = nil
		}
	}
	if c.retired > int(c.e.qm.QmgrDef().Int("MAXUMSGS"))+maxUnsettled { // failed and browsed ones escape the units' limit
		return reasonError(mqi.MQRC_SYNCPOINT_LIMIT_REACHED)
	}
	return nil
}

// enlist takes a get over from its consumer. After an error the consumer still has it.
func (c *conn) enlist(t *transaction, get *qmgr.Detached, result outcome) error {
	if result == commit {
		return c.within(t, func() error { return c.mq.Attach(get) })
	}
	var own transaction
	err := c.within(&own, func() error { return c.mq.Attach(get) })
	if t.failure = cmp.Or(t.failure, err); err == nil {
		t.declined = append(t.declined, declined{own.unit, result})
	}
	return err
}

// commit ends a transaction. If the result is unknown it ends the connection, because any reply could be wrong.
func (c *conn) commit(id string) error {
	t := c.transactions[id]
	if t.failure == nil && c.isArriving(id) {
		t.failure = codec.Errorf(codec.IllegalState, "one of its messages is unfinished")
	}
	if t.failure == nil && t.unit != nil {
		t.failure = c.endUnit(t, c.mq.Commit)
		if t.failure != nil && reason(t.failure) != mqi.MQRC_BACKED_OUT {
			c.force("the outcome of the transaction is not known")
			return t.failure
		}
	}
	if t.failure != nil {
		c.rollBack(id)
		cause := protocolError(t.failure).Description
		c.warn("AMQ9510E", "could not commit a transaction: %s", cause)
		return codec.Errorf(codec.TransactionRollback, "the transaction was rolled back: %s", cause)
	}
	c.forgetTransaction(id)
	c.received.Add(int64(t.puts))
	c.ch.received.Add(int64(t.puts))
	for _, m := range t.declined {
		if err := c.decline(m); err != nil {
			c.warn("AMQ9510E", "declined a message in a transaction, and it was backed out instead: %v", protocolError(err))
		}
	}
	t.settle(nil)
	return nil
}

func (c *conn) decline(m declined) error {
	switch m.outcome {
	case withdraw:
		return c.mq.WithdrawDetached(m.unit)
	case backOut:
		return c.mq.BackoutDetached(m.unit)
	}
	queue, err := c.mq.RejectDetached(m.unit, mqi.MQRC_BACKED_OUT)
	if err == nil {
		c.warn("AMQ9544E", "rejected a message in a transaction; it is now on %s", queue)
	}
	return err
}

// isArriving reports whether a message of a transaction has further frames to come.
func (c *conn) isArriving(id string) bool {
	for _, s := range c.sessions {
		for _, l := range s.links {
			if p, ok := l.(*producer); ok && p.first != nil {
				if of, _, _ := codec.TransactionalState(p.first.State); of == id {
					return true
				}
			}
		}
	}
	return false
}

// rollBack ends a transaction, and raises the backout counts of the messages that it has received.
func (c *conn) rollBack(id string) {
	t := c.transactions[id]
	c.forgetTransaction(id)
	t.settle(returned) // before the messages can be delivered again
	for _, m := range t.declined {
		_ = c.mq.BackoutDetached(m.unit) // it fails only if conn.mq has ended, which backs everything out
	}
	if t.unit != nil {
		_ = c.endUnit(t, c.mq.Backout)
	}
}

func (c *conn) forgetTransaction(id string) {
	c.retired -= len(c.transactions[id].retired)
	delete(c.transactions, id)
}

// endUnit commits or backs out the transaction's unit of work.
func (c *conn) endUnit(t *transaction, end func(context.Context) error) error {
	c.commitPuts()
	err := c.mq.Attach(t.unit)
	if t.unit = nil; err != nil {
		return err
	}
	return end(context.Background())
}

// rollBackAll rolls back the transactions of a coordinator whose link ends.
func (c *conn) rollBackAll(coordinator *producer) {
	for id, t := range c.transactions {
		if t.coordinator == coordinator {
			c.rollBack(id)
		}
	}
}

// settle settles the deliveries that the client has left unsettled, with its own outcome unless another is given.
func (t *transaction) settle(instead codec.Value) {
	for key, state := range t.retired {
		if state == nil || key.s.c.sessions[key.s.channel] != key.s {
			continue
		}
		if instead != nil {
			state = instead
		}
		key.s.sendSettled(false, state, key.id)
	}
}
