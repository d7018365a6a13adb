package amqpclients_test

import (
	"strings"
	"testing"

	"github.com/Azure/go-amqp"
)

func addressed(to string) *amqp.Message {
	m := text("hello")
	m.Properties = &amqp.MessageProperties{To: &to}
	return m
}

func TestQueueNameInAnotherCaseIsNoTopic(t *testing.T) {
	s := newServer(t)
	s.MQSC(`DEFINE QLOCAL(ORDERS)
DEFINE QLOCAL('Mixed')
DEFINE QLOCAL(DEFINED)
DEFINE TOPIC(T) TOPICSTR('defined')
DEFINE QLOCAL(HEARD)
DEFINE SUB(S) TOPICSTR('heard') DEST(Q)`)
	c := s.dial("c")
	relay := c.sender("")
	for _, address := range []string{"orders", "Orders", "mixed", "MIXED"} {
		_, err := c.session.NewSender(s.ctx, address, nil)
		wantError(t, err, "amqp:not-found", "only by case")
		wantError(t, relay.Send(s.ctx, addressed(address), nil), "amqp:not-found", "only by case")
	}
	must(t, c.sender("orders", "topic").Send(s.ctx, text("hello"), nil))
	for _, address := range []string{"defined", "heard", "other"} {
		c.send(address, text("hello"))
		must(t, relay.Send(s.ctx, addressed(address), nil))
	}
	equal(t, "publications", len(s.Drain("Q")), 2)
}

func TestTopicInUseIsFoundBelowTPROOT(t *testing.T) {
	s := newServer(t)
	s.MQSC(`DEFINE TOPIC(ROOT) TOPICSTR('root')
ALTER CHANNEL(AMQP) CHLTYPE(AMQP) TPROOT(ROOT)
STOP CHANNEL(AMQP)
START CHANNEL(AMQP)
DEFINE QLOCAL(ORDERS)
DEFINE SUB(OUTSIDE) TOPICSTR('orders') DEST(Q)
DEFINE SUB(INSIDE) TOPICSTR('root/q') DEST(Q)`)
	c := s.dial("c")
	_, err := c.session.NewSender(s.ctx, "orders", nil)
	wantError(t, err, "only by case")
	c.send("q", text("hello"))
	s.WaitDepth("Q", 1)
}

func TestDurableMessageForNobodyIsLogged(t *testing.T) {
	s := newServer(t)
	s.MQSC("DEFINE SUB(S) TOPICSTR('heard') DEST(Q)")
	c := s.dial("c")
	c.send("heard", text("hello"))
	c.send("nondurable", &amqp.Message{Value: "hello"})
	must(t, c.sender("meant", "topic").Send(s.ctx, text("hello"), nil))
	c.send("ODRERS", text("hello"))
	s.WaitLog("AMQ7493W", "ODRERS", "no subscription matches")
	must(t, c.sender("").Send(s.ctx, addressed("ODRERS"), nil))
	s.WaitLog("AMQ7493W", "its property 'to'")
	equal(t, "entries", strings.Count(s.Log(), "no subscription matches"), 2)
}
