package amqpclients_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// confirmed makes a settlement return only once the queue manager has applied it.
func confirmed(credit int32) *amqp.ReceiverOptions {
	return &amqp.ReceiverOptions{Credit: credit, SettlementMode: amqp.ReceiverSettleModeSecond.Ptr()}
}

func TestUnsettledMessagesReturnInOrderWhenTheClientIsLost(t *testing.T) {
	s := newServer(t)
	s.Put("Q", "1", "2", "3")
	link := testnet.NewLink(t, s.addr)
	proxied := *s
	proxied.addr = link.Addr
	c := proxied.dial("lost")
	r := c.receiver("Q", confirmed(3))
	_, second, _ := c.next(r), c.next(r), c.next(r)
	must(t, r.AcceptMessage(s.ctx, second))
	link.Cut()
	s.WaitDepth("Q", 2)
	c = s.dial("next")
	r = c.receiver("Q", confirmed(3))
	for _, want := range []string{"1", "3"} {
		m := c.next(r)
		equal(t, "redelivery", []any{m.Value, m.Header.DeliveryCount}, []any{want, uint32(1)})
	}
}

func TestOutcomes(t *testing.T) {
	s := newServer(t)
	s.MQSC("DEFINE QLOCAL(BACKOUT)\nALTER QLOCAL(Q) BOTHRESH(2) BOQNAME(BACKOUT)")
	c := s.dial("c")
	r := c.receiver("Q", confirmed(1))
	next := func(count uint32) *amqp.Message {
		t.Helper()
		m := c.next(r)
		equal(t, "delivery-count", m.Header.DeliveryCount, count)
		return m
	}
	poison := text("poison")
	poison.ApplicationProperties = map[string]any{"a": "b"}
	c.send("Q", poison)
	must(t, r.ReleaseMessage(s.ctx, next(0)))
	must(t, r.ModifyMessage(s.ctx, next(0), nil))
	must(t, r.ModifyMessage(s.ctx, next(0), &amqp.ModifyMessageOptions{DeliveryFailed: true}))
	must(t, r.ModifyMessage(s.ctx, next(1), &amqp.ModifyMessageOptions{DeliveryFailed: true}))
	m := s.Get("BACKOUT")
	equal(t, "at BOTHRESH", []string{string(m.Body), m.User, m.Properties.String("a")}, []string{"poison", "app", "b"})

	s.Put("Q", "undeliverable")
	must(t, r.ModifyMessage(s.ctx, next(0), &amqp.ModifyMessageOptions{UndeliverableHere: true}))
	equal(t, "backout queue", s.Drain("BACKOUT"), []string{"undeliverable"})

	s.MQSC("ALTER QLOCAL(BACKOUT) PUT(DISABLED)")
	s.Put("Q", "rejected", "stuck")
	must(t, r.RejectMessage(s.ctx, next(0), nil))
	if m := s.Get("DLQ"); m.Format != mqi.MQFMT_DEAD_LETTER_HEADER || !strings.HasSuffix(string(m.Body), "rejected") {
		t.Errorf("dead letter %q", m.Body)
	}

	s.MQSC("ALTER QMGR DEADQ(' ')")
	_ = r.RejectMessage(s.ctx, next(0), nil) // the error of the link may come now or with the next call
	_, err := r.Receive(s.ctx, nil)
	wantError(t, err, "BOQNAME or DEADQ", "MQRC_PUT_INHIBITED")
	equal(t, "backout count", s.Get("Q").BackoutCount, int32(1))
}

func TestBrowseSelectDrainAndPresettle(t *testing.T) {
	s := newServer(t)
	c := s.dial("c")
	red := text("red")
	red.ApplicationProperties = map[string]any{"color": "red"}
	_, err := c.session.NewReceiver(s.ctx, "Q", &amqp.ReceiverOptions{Filters: []amqp.LinkFilter{amqp.NewLinkFilter("other", 1, "x")}})
	wantError(t, err, "amqp:not-implemented", "other")
	selecting := c.receiver("Q", &amqp.ReceiverOptions{Filters: []amqp.LinkFilter{amqp.NewSelectorFilter("color = 'red'")}})
	c.send("Q", text("plain"), red)
	c.expect(selecting, "red")
	must(t, selecting.Close(s.ctx))
	_, err = c.session.NewReceiver(s.ctx, "Q", &amqp.ReceiverOptions{Filters: []amqp.LinkFilter{amqp.NewSelectorFilter("color =")}})
	wantError(t, err, "amqp:invalid-field", "2459")

	browser := dialRaw(s, 100)
	browser.attachReceiver("Q", "copy", 5)
	browser.expectTransfers(1)
	equal(t, "depth after browsing", s.Attr("DISPLAY QSTATUS(Q) ALL", "UNCOM"), "NO")

	r := c.receiver("Q", &amqp.ReceiverOptions{Credit: -1, RequestedSenderSettleMode: amqp.SenderSettleModeSettled.Ptr()})
	must(t, r.IssueCredit(5))
	equal(t, "body", c.next(r).Value, "plain")
	must(t, r.DrainCredit(s.ctx, nil))
	s.Put("Q", "after the drain")
	must(t, r.Close(s.ctx))
	m := s.Get("Q")
	equal(t, "remaining message", []any{string(m.Body), m.BackoutCount}, []any{"after the drain", int32(0)})
}

func TestDynamicQueueAndAnonymousRelay(t *testing.T) {
	s := newServer(t)
	s.MQSC("SET AUTHREC PROFILE('AMQP.**') OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT)")
	c := s.dial("c")
	replies, news := c.receiver("", &amqp.ReceiverOptions{DynamicAddress: true}), c.receiver("news/#", nil)
	if !strings.HasPrefix(replies.Address(), "AMQP.") {
		t.Fatalf("the dynamic queue is %q", replies.Address())
	}
	relay := c.sender("")
	to := func(address string) error {
		return relay.Send(s.ctx, &amqp.Message{Value: address, Properties: &amqp.MessageProperties{To: &address}}, nil)
	}
	must(t, to(replies.Address()))
	must(t, to("news/today"))
	c.expect(replies, replies.Address())
	c.expect(news, "news/today")
	wantError(t, to("queue://user:hunter2@host/Q"), "amqp:not-found")
	wantError(t, to(""), "amqp:invalid-field")
	s.WaitLog("AMQ9510E", "to the address in its property 'to'", "2085")
	if strings.Contains(s.Log(), "hunter2") {
		t.Error("the log has a message's address")
	}
	must(t, replies.Close(s.ctx))
	s.refuses("DISPLAY QLOCAL('"+replies.Address()+"')", "AMQ8147E")
}

func TestDurableSubscriptions(t *testing.T) {
	s := newServer(t)
	durable := &amqp.ReceiverOptions{Name: "sub", SourceExpiryPolicy: amqp.ExpiryPolicyNever, SettlementMode: amqp.ReceiverSettleModeSecond.Ptr()}
	c := s.dial("id")
	c.receiver("prices", durable)
	s.Restart()
	c = s.dial("id")
	c.send("prices", text("kept"))
	first := c.receiver("prices", durable)
	c.expect(first, "kept")

	c = s.dial("id")
	second := c.receiver("rates", durable) // takes the subscription over, and changes its topic
	_, err := first.Receive(s.ctx, nil)
	wantError(t, err, "amqp:link:stolen")
	c.send("prices", text("old"))
	c.send("rates", text("new"))
	c.expect(second, "new")
	must(t, second.Close(s.ctx))
	s.refuses("DISPLAY SUB('id:sub')")

	timed := &amqp.ReceiverOptions{Name: "timed", SourceExpiryTimeout: 100000}
	must(t, c.receiver("prices", timed).Close(s.ctx))
	if expiry := s.Attr("DISPLAY SUB('id:timed') ALL", "EXPIRY"); expiry == "UNLIMITED" || expiry == "" {
		t.Errorf("EXPIRY(%s) after the detach", expiry)
	}
	c.send("prices", text("while detached"))
	c.expect(c.receiver("prices", timed), "while detached")
	equal(t, "expiry while attached", s.Attr("DISPLAY SUB('id:timed') ALL", "EXPIRY"), "UNLIMITED")

	other := s.dial("other")
	other.receiver("prices", durable)
	s.MQSC("PURGE CHANNEL(AMQP) CHLTYPE(AMQP) CLIENTID('id')\nDISPLAY SUB('other:sub')")
	s.refuses("DISPLAY SUB('id:timed')")
	log := s.Changes("id:timed")
	equal(t, "origin of the deletion", log[len(log)-1].Origin, "MQSC")
	<-c.conn.Done()
	other.send("prices", text("still connected"))
}

func TestErrorsOfLinksAndPuts(t *testing.T) {
	s := newServer(t)
	s.MQSC("DEFINE QLOCAL(SECRET)\nALTER QLOCAL(Q) MAXDEPTH(1)")
	c := s.dial("c")
	_, err := c.session.NewSender(s.ctx, "MISSING", &amqp.SenderOptions{TargetCapabilities: []string{"queue"}})
	wantError(t, err, "amqp:not-found", "2085")
	s.WaitLog("MISSING", "MQRC_UNKNOWN_OBJECT_NAME")
	_, err = c.session.NewReceiver(s.ctx, "SECRET", nil)
	wantError(t, err, "amqp:unauthorized-access", "2035")
	s.WaitLog("SECRET", "MQRC_NOT_AUTHORIZED")
	_, err = c.session.NewReceiver(s.ctx, "Q", &amqp.ReceiverOptions{SourceCapabilities: []string{"queue", "shared"}})
	wantError(t, err, "amqp:not-implemented")

	sender := c.sender("Q")
	must(t, sender.Send(s.ctx, text("1"), nil))
	wantError(t, sender.Send(s.ctx, text("2"), nil), "amqp:resource-limit-exceeded", "MQRC_Q_FULL")
	s.WaitLog("MQRC_Q_FULL")
	raw := dialRaw(s, 100)
	raw.attachSender("Q")
	raw.sendText(0, true, "presettled")
	wantError(t, raw.expectDetach(), "MQRC_Q_FULL")

	r := c.receiver("Q", &amqp.ReceiverOptions{MaxMessageSize: 10})
	_, err = r.Receive(s.ctx, nil)
	wantError(t, err, "amqp:link:message-size-exceeded")
	equal(t, "backout count", s.Get("Q").BackoutCount, int32(0))
}

func TestMaxUncommittedMessagesOnlySlowsALinkDown(t *testing.T) {
	s := newServer(t)
	s.MQSC("ALTER QMGR MAXUMSGS(2)")
	raw := dialRaw(s, 100)
	raw.attachSender("Q")
	var bodies []string
	for i := range 20 {
		bodies = append(bodies, strconv.Itoa(i))
		raw.sendText(uint32(i), true, bodies[i])
	}
	c := s.dial("c")
	c.expect(c.receiver("Q", &amqp.ReceiverOptions{Credit: 100}), bodies...)
}

func TestAnEndingConnectionBacksOutEachMessageOnce(t *testing.T) {
	s := newServer(t)
	for range 5 {
		s.Put("Q", "held")
		c := s.dial("c")
		c.next(c.receiver("Q", nil))
		for range 8 { // consumers that wait, each in its own session as in JMS
			var err error
			c.session, err = c.conn.NewSession(s.ctx, nil)
			must(t, err)
			c.receiver("Q", nil)
		}
		s.MQSC("STOP CHANNEL(AMQP) CLIENTID('c')")
		equal(t, "backout count", s.Get("Q").BackoutCount, int32(1))
	}
}

func TestAMessageOfTheMaximumLengthCanBeReceived(t *testing.T) {
	s := newServer(t)
	s.MQSC("ALTER CHANNEL(AMQP) CHLTYPE(AMQP) MAXMSGL(1000)")
	c := s.dial("c")
	body := strings.Repeat("x", 992) // the section's descriptor and size add 8 bytes
	c.send("Q", &amqp.Message{Value: body})
	r := c.receiver("Q", nil)
	c.expect(r, body)
	s.Put("Q", strings.Repeat("x", 1001))
	_, err := r.Receive(s.ctx, nil)
	wantError(t, err, "amqp:link:message-size-exceeded")
}

func TestPurgeSaysHowManyMessagesItRemoved(t *testing.T) {
	s := newServer(t)
	c := s.dial("away")
	must(t, c.receiver("prices", &amqp.ReceiverOptions{Name: "timed", SourceExpiryTimeout: 100000}).Close(s.ctx))
	c.send("prices", text("waiting"))
	if out := s.TerminalMQSC("PURGE CHANNEL(AMQP) CHLTYPE(AMQP) CLIENTID('away')"); !strings.Contains(out, "Removed 1 message.") {
		t.Error(out)
	}
}
