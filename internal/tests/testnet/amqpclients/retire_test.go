package amqpclients_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

var accept = codec.Composite(codec.DescAccepted)

// discharge sends a discharge to the coordinator of raw.declare.
func (r *raw) discharge(txn string, fail bool) {
	r.frame((&codec.Transfer{Handle: 1, DeliveryID: 9}).Encode(),
		codec.Describe(codec.DescValue, codec.Composite(codec.DescDischarge, codec.Binary([]byte(txn)), codec.Bool(fail))))
}

// dispose gives the first delivery a state.
func (r *raw) dispose(state codec.Value, settled bool) {
	r.frame((&codec.Disposition{IsReceiver: true, Settled: settled, State: state}).Encode(), nil)
}

func (r *raw) detach(handle uint32) {
	r.t.Helper()
	r.frame((&codec.Detach{Handle: handle, Closed: true}).Encode(), nil)
	must(r.t, r.expectDetach())
}

// acceptUnsettled declares two transactions, and accepts a new message in the first.
func acceptUnsettled(s *server) *raw {
	s.Put("Q", "m")
	r := dialRaw(s, 10)
	r.declare(2)
	r.attachReceiver("Q", "", 1)
	r.expectTransfers(1)
	r.dispose(codec.InTransaction("1", accept), false)
	return r
}

func (r *raw) rollBack() {
	r.t.Helper()
	r.discharge("1", true)
	equal(r.t, "reply to the rollback", expect[*codec.Disposition](r).State, accept)
}

func (r *raw) hangUp() {
	r.t.Helper()
	r.frame(codec.Composite(codec.DescClose), nil)
	must(r.t, r.expectClose())
}

func TestARollbackLeavesAnUnsettledDeliveryWithTheClient(t *testing.T) {
	s := newServer(t)
	for name, rollBack := range map[string]func(*raw){
		"discharge":              (*raw).rollBack,
		"end of the coordinator": func(r *raw) { r.detach(1) },
		"failed commit": func(r *raw) {
			r.frame((&codec.Disposition{IsReceiver: true, First: 7, Last: 7, State: codec.InTransaction("1", accept)}).Encode(), nil)
			r.discharge("1", false)
			equal(t, "reply to the commit", expect[*codec.Disposition](r).State.Fields().Descriptor, codec.DescRejected)
		},
	} {
		r := acceptUnsettled(s)
		rollBack(r)
		r.dispose(accept, true)
		r.hangUp()
		equal(t, name+": depth after accepted", s.Depth("Q"), 0)

		r = acceptUnsettled(s)
		rollBack(r)
		r.dispose(codec.Composite(codec.DescReleased), true)
		equal(t, name+": backout count after released", s.Get("Q").BackoutCount, int32(1))
		r.hangUp()

		r = acceptUnsettled(s)
		rollBack(r)
		r.detach(0)
		equal(t, name+": backout count after the link's end", s.Get("Q").BackoutCount, int32(1))
		r.hangUp()
	}
	r := acceptUnsettled(s)
	r.rollBack()
	r.dispose(codec.InTransaction("2", accept), true)
	r.discharge("2", false)
	equal(t, "reply to the second transaction", expect[*codec.Disposition](r).State, accept)
	r.hangUp()
	equal(t, "depth after it", s.Depth("Q"), 0)
}

func TestARolledBackDeliveryReturnsOnceItIsSettled(t *testing.T) {
	s := newServer(t)
	for _, state := range []codec.Value{nil, codec.InTransaction("1", accept)} {
		r := acceptUnsettled(s)
		r.dispose(state, true)
		r.rollBack()
		equal(t, "backout count if settled before", s.Get("Q").BackoutCount, int32(1))
		r.hangUp()

		r = acceptUnsettled(s)
		r.rollBack()
		r.dispose(state, true)
		equal(t, "backout count if settled after", s.Get("Q").BackoutCount, int32(1))
		r.hangUp()
	}
}

func TestARollbackCountsWhateverTheDefaultOutcome(t *testing.T) {
	s := newServer(t)
	for _, outcome := range []codec.Descriptor{codec.DescReleased, codec.DescAccepted} {
		s.Put("Q", "m")
		r := dialRaw(s, 10)
		r.declare(1)
		source := codec.Terminus{Address: "Q", DefaultOutcome: codec.Composite(outcome)}
		r.frame((&codec.Attach{Name: "r", IsReceiver: true, Source: source.Encode(codec.DescSource)}).Encode(), nil)
		expect[*codec.Attach](r)
		r.frame((&codec.Flow{IncomingWindow: r.window, HasLink: true, Credit: 1}).Encode(), nil)
		r.expectTransfers(1)
		r.dispose(codec.InTransaction("1", accept), true)
		r.rollBack()
		equal(t, "backout count", s.Get("Q").BackoutCount, int32(1))
		r.hangUp()
	}
}

func TestTheCoordinatorStatesItsCapabilitiesAndRespectsTheOutcomes(t *testing.T) {
	r := dialRaw(newServer(t), 1)
	source := codec.Composite(codec.DescSource, append(make([]codec.Value, 9), codec.Symbols("amqp:accepted:list"))...)
	r.frame((&codec.Attach{Name: "c", Handle: 1, Source: source,
		Target: codec.Composite(codec.DescCoordinator, codec.Symbols("amqp:local-transactions", "amqp:distributed-transactions"))}).Encode(), nil)
	target := expect[*codec.Attach](r).Target.Fields()
	equal(t, "capabilities", target.At(0).Symbols(), []string{"amqp:local-transactions", "amqp:multi-txns-per-ssn", "amqp:multi-ssns-per-txn"})
	expect[*codec.Flow](r)
	r.discharge("unknown", false)
	wantError(t, r.expectDetach(), codec.UnknownTransaction)
}

func TestFailedAndUnfinishedSendsInATransaction(t *testing.T) {
	s := newServer(t)
	s.MQSC("ALTER QLOCAL(Q) MAXDEPTH(0)")
	r, message := dialRaw(s, 1), codec.Describe(codec.DescValue, codec.String("m"))
	r.attachSender("Q")
	r.declare(2)
	r.frame((&codec.Transfer{DeliveryID: 2, State: codec.InTransaction("1", nil)}).Encode(), message)
	txn, outcome, _ := codec.TransactionalState(expect[*codec.Disposition](r).State)
	equal(t, "state for a full queue", []any{txn, outcome.Fields().Descriptor}, []any{"1", codec.DescRejected})

	r.frame((&codec.Transfer{DeliveryID: 3, More: true, State: codec.InTransaction("2", nil)}).Encode(), message[:1])
	r.discharge("2", false)
	wantError(t, r.expectDetach(), codec.TransactionRollback, "unfinished")
}
