package amqp

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// A transaction is one unit of work of conn.mq, which is detached between the transaction's frames. Accepted gets join it at the
// commit (retire.go). All of this runs on the connection's reading goroutine.

const (
	maxTransactions = 256
	// maxControlSize limits a declare or a discharge.
	maxControlSize = 4 << 10
)

var (
	errUnknownTransaction = codec.Errorf(codec.UnknownTransaction, "the connection has no such transaction")
	errLinkEnded          = codec.Errorf(codec.IllegalState, "a link ended before its message became part of the transaction")
	errUnfinished         = codec.Errorf(codec.IllegalState, "one of its messages is unfinished")

	// returned is the outcome of a delivery whose message a rollback has put back on its queue.
	returned = codec.Composite(codec.DescModified, codec.Bool(true))
	// confirmations stand in for the client's own states, each of which could fill a frame.
	confirmations = [...]codec.Value{commit: accepted, withdraw: codec.Composite(codec.DescReleased), backOut: returned,
		requeue: codec.Composite(codec.DescRejected)}
)

type transaction struct {
	coordinator *producer
	unit        *qmgr.Detached // nil until there is work
	puts        int
	retired     []*retirement // in the order of their outcomes
	failure     error         // why it can only be rolled back
}

func (s *session) attachCoordinator(a, reply *codec.Attach) (link, error) {
	offered := []string{"amqp:local-transactions", "amqp:multi-txns-per-ssn", "amqp:multi-ssns-per-txn"}
	target, source := a.Target.Fields(), a.Source.Fields()
	if target.Err != nil {
		return nil, target.Err
	}
	p := &producer{s: s, handle: a.Handle, address: "(coordinator)", coordinator: true, deliveryCount: a.InitialDeliveryCount}
	outcomes := source.At(9).Symbols()
	p.cannotReject = len(outcomes) > 0 && !slices.Contains(outcomes, "amqp:rejected:list")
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
	errorDetaches := a.settled || p.cannotReject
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
		c.transactions[id] = &transaction{coordinator: p}
		state = codec.Composite(codec.DescDeclared, codec.Binary([]byte(id)))
	case t == nil || t.coordinator != p:
		err = errUnknownTransaction
	case request.Fail:
		c.rollBack(request.ID)
	default:
		if c.isArriving(request.ID) {
			t.failure, errorDetaches = errUnfinished, true
		}
		err = c.commit(request.ID)
	}
	switch {
	case c.Ctx.Err() != nil:
	case err != nil && errorDetaches:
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
		a.reject(errUnknownTransaction)
		return
	}
	a.transaction = id
	if err == nil {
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

// commit ends a transaction. If the result is unknown it ends the connection, because any reply could be wrong.
func (c *conn) commit(id string) error {
	t := c.transactions[id]
	if t.failure == nil {
		t.failure = c.enlistAccepted(t)
	}
	if t.failure == nil && t.unit != nil {
		t.failure = c.endUnit(t, c.mq.Commit)
		if t.failure != nil && reason(t.failure) != mqi.MQRC_BACKED_OUT {
			c.Disconnect("the outcome of the transaction is not known")
			return t.failure
		}
	}
	if t.failure != nil {
		c.rollBack(id)
		cause := protocolError(t.failure).Description
		c.Warn("AMQ9510E", "could not commit a transaction: %s", cause)
		return codec.Errorf(codec.TransactionRollback, "the transaction was rolled back: %s", cause)
	}
	c.forgetTransaction(id)
	c.CountReceived(t.puts)
	c.confirmRetired(t)
	return nil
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

// rollBack ends a transaction without effect.
func (c *conn) rollBack(id string) {
	t := c.transactions[id]
	c.forgetTransaction(id)
	c.undoRetired(t)
	if t.unit != nil {
		_ = c.endUnit(t, c.mq.Backout)
	}
}

func (c *conn) forgetTransaction(id string) {
	c.retired -= len(c.transactions[id].retired)
	for _, r := range c.transactions[id].retired {
		delete(r.consumer.s.retired, r.id)
	}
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
