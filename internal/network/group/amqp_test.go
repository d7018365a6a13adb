package group_test

import (
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/amqptxn"
)

func (m *member) startAMQP(t *testing.T) (addr string) {
	addr = testnet.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	m.MQSC(`SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT)
SET AUTHREC PROFILE(Q) OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT,GET)
DEFINE CHANNEL(AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('app') AMQPKA(0)
START CHANNEL(AMQP)`, port)
	return addr
}

func (m *member) amqpSession(t *testing.T) (*amqp.Conn, *amqp.Session) {
	conn, err := amqp.Dial(t.Context(), "amqp://"+m.startAMQP(t), nil)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	session, err := conn.NewSession(t.Context(), nil)
	check(t, err)
	return conn, session
}

func TestAMQPClientsSettleSharedMessagesInAnyOrder(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	ctx := t.Context()
	a, b := startPair(t, node.Config{})
	a.MQSC("DEFINE QLOCAL(BACKOUT) QSGDISP(SHARED) CFSTRUCT(APP)")
	a.share("Q", "BOTHRESH(2) BOQNAME(BACKOUT)")
	b.WaitFor("DISPLAY QLOCAL(Q) QSGDISP(SHARED)", "QUEUE(Q)")
	connA, atA := a.amqpSession(t)
	_, atB := b.amqpSession(t)
	options := &amqp.ReceiverOptions{Credit: 5, SettlementMode: amqp.ReceiverSettleModeSecond.Ptr()}
	r, err := atA.NewReceiver(ctx, "Q", options)
	check(t, err)
	next := func(body string, deliveries uint32) *amqp.Message {
		t.Helper()
		m, err := r.Receive(ctx, nil)
		check(t, err)
		if m.Value != body || m.Header.DeliveryCount != deliveries {
			t.Fatalf("got %v with delivery-count %d, want %s with %d", m.Value, m.Header.DeliveryCount, body, deliveries)
		}
		return m
	}
	sender, err := atB.NewSender(ctx, "Q", nil)
	check(t, err)
	sent := map[string]*amqp.Message{}
	for _, body := range []string{"lost", "accepted", "rejected", "released", "poison"} {
		check(t, sender.Send(ctx, &amqp.Message{Header: &amqp.MessageHeader{Durable: true, Priority: 4}, Value: body}, nil))
		sent[body] = next(body, 0)
	}
	check(t, r.AcceptMessage(ctx, sent["accepted"]))
	check(t, r.RejectMessage(ctx, sent["rejected"], nil))
	check(t, r.ReleaseMessage(ctx, sent["released"]))
	next("released", 0)
	failed := &amqp.ModifyMessageOptions{DeliveryFailed: true}
	check(t, r.ModifyMessage(ctx, sent["poison"], failed))
	check(t, r.ModifyMessage(ctx, next("poison", 1), failed))
	for _, want := range []string{"rejected", "poison"} {
		if got := string(b.Get("BACKOUT").Body); got != want {
			t.Fatalf("the backout queue has %s, want %s", got, want)
		}
	}
	check(t, connA.Close())

	r, err = atB.NewReceiver(ctx, "Q", options)
	check(t, err)
	for _, body := range []string{"lost", "released"} {
		check(t, r.AcceptMessage(ctx, next(body, 1)))
	}
	if left := b.Drain("Q"); len(left) > 0 {
		t.Errorf("%q remain", left)
	}
}

func TestAMQPTransactionsOnASharedQueue(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	a.share("Q", "")
	b.WaitFor("DISPLAY QLOCAL(Q) QSGDISP(SHARED)", "QUEUE(Q)")
	c, err := amqptxn.Dial(a.startAMQP(t))
	check(t, err)
	defer c.Drop()
	from, to := c.Receiver("Q"), c.Sender("Q")
	b.Put("Q", "1", "2", "3")
	for _, step := range []struct {
		end  func(string) error
		want string // the next message, and whether it is the copy that the client sent
	}{{c.Rollback, "1 false"}, {c.Commit, "2 true"}} {
		txn, err := c.Move(from, to, 1)
		check(t, err)
		check(t, step.end(txn))
		m := b.Get("Q") // a copy has a higher priority
		if got := fmt.Sprintf("%s %t", m.Body, m.User == "app"); got != step.want {
			t.Fatalf("the other member got %s, want %s", got, step.want)
		}
	}
	if left := b.Drain("Q"); !slices.Equal(left, []string{"3"}) {
		t.Errorf("%q remain, want only the third", left)
	}
}
