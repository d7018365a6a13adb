package amqpclients_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
	"github.com/qmgrd/qmgrd/mq"
)

func TestPrefetchedMessagesCountOnlyIfTheyMayHaveBeenSeen(t *testing.T) {
	s := newServer(t)
	for product, want := range map[string]int32{"QpidJMS": 0, "other": 1} {
		for _, closeLink := range []bool{true, false} {
			s.Put("Q", "m")
			c, err := s.tryDial(&amqp.ConnOptions{ContainerID: "c", Properties: map[string]any{"product": product}})
			must(t, err)
			r := c.receiver("Q", nil)
			if c.next(r); closeLink {
				must(t, r.Close(s.ctx))
			}
			c.disconnect("c")
			equal(t, product, s.Get("Q").BackoutCount, want)
		}
	}
}

func TestADurableReplyReachesATemporaryQueue(t *testing.T) {
	s := newServer(t)
	s.MQSC("SET AUTHREC PROFILE('AMQP.**') OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT)")
	c := s.dial("c")
	r := c.receiver("", &amqp.ReceiverOptions{DynamicAddress: true})
	relayed := text("relayed")
	relayed.Properties = &amqp.MessageProperties{To: new(r.Address())}
	c.send(r.Address(), text("direct"))
	c.send("", relayed)
	c.expect(r, "direct", "relayed")
}

func TestADeletedTemporaryQueueIsNotTakenForATopic(t *testing.T) {
	s := newServer(t)
	c := s.dial("c")
	r := c.receiver("", &amqp.ReceiverOptions{DynamicAddress: true})
	must(t, r.Close(s.ctx))
	q, err := s.Connect().Open(s.ctx, "SYSTEM.DEFAULT.MODEL.QUEUE", mq.Input)
	must(t, err)
	must(t, q.Close(s.ctx))
	for _, address := range []string{r.Address(), q.Name()} {
		_, err = c.session.NewSender(s.ctx, address, nil)
		wantError(t, err, "amqp:not-found", "2085")
		_, err = c.session.NewReceiver(s.ctx, address, nil)
		wantError(t, err, "amqp:not-found", "2085")
		reply := text("late")
		reply.Properties = &amqp.MessageProperties{To: &address}
		wantError(t, c.sender("").Send(s.ctx, reply, nil), "amqp:not-found", "2085")
		must(t, c.sender(address, "topic").Send(s.ctx, reply, nil))
	}
	c.send("device/490154203237518", text("to a topic"))
	c.send("AMQP.NEWS", text("to a topic"))
}

func TestPersistentRepliesReachTemporaryQueuesAcrossProtocolsAndQueueManagers(t *testing.T) {
	s := newServer(t)
	far := testnet.Start(t, "FAR", testnet.Options{Embedded: true})
	testnet.Channel(s.Node, far, "")
	testnet.Channel(far, s.Node, "")
	s.MQSC("SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT)")
	c := s.dial("c")
	persistent := func(body string) *mq.Message {
		return &mq.Message{Body: []byte(body), Format: "MQSTR", Persistence: mq.Persistent}
	}

	r := c.receiver("", &amqp.ReceiverOptions{DynamicAddress: true})
	s.PutMessage(r.Address(), persistent("local"))
	far.MQSC("DEFINE QREMOTE(REPLIES) RNAME('%s') RQMNAME(QM)", r.Address())
	far.PutMessage("REPLIES", persistent("remote"))
	c.expect(r, "local", "remote")

	for _, n := range []*testnet.Node{s.Node, far} {
		q, err := n.Connect().Open(s.ctx, "SYSTEM.DEFAULT.MODEL.QUEUE", mq.Input|mq.Output)
		must(t, err)
		wantError(t, q.Put(s.ctx, persistent("from MQ"), mq.PutOptions{}), "2048")
		c.send("queue://"+n.Name+"/"+q.Name(), text("from AMQP"))
		n.WaitDepth(q.Name(), 1)
	}
}

func selecting(selector string) *amqp.ReceiverOptions {
	return &amqp.ReceiverOptions{Filters: []amqp.LinkFilter{amqp.NewSelectorFilter(selector)}, SettlementMode: amqp.ReceiverSettleModeSecond.Ptr()}
}

func TestSelectorsSeeWhatTheConsumerSees(t *testing.T) {
	s := newServer(t)
	c := s.dial("c")
	const id = "ID:0b8f4c1e-7d35-4a51-9c1a-0123456789ab:1:1:1-"
	other := text("other")
	other.Properties = &amqp.MessageProperties{MessageID: id + "8", CorrelationID: id + "8", Subject: new("JMSType")}
	c.send("Q", other)
	for selector, properties := range map[string]amqp.MessageProperties{
		"JMSCorrelationID = '" + id + "7'":                                   {CorrelationID: id + "7"},
		"JMSMessageID = '" + id + "7'":                                       {MessageID: id + "7"},
		"JMSMessageID = 'ID:AMQP_NO_PREFIX:a'":                               {MessageID: "a"},
		"JMSCorrelationID = 'ID:AMQP_ULONG:7'":                               {CorrelationID: uint64(7)},
		"JMSType <> 'JMSType'":                                               {Subject: new("order")},
		"JMSXGroupID = 'g1' AND JMSXGroupSeq=2":                              {GroupID: new("g1"), GroupSequence: new(uint32(2))},
		"JMSTimestamp = 1234":                                                {CreationTime: new(time.UnixMilli(1234))},
		"JMSMessageID = 'ID:AMQP_UUID:ab000000-0000-0000-0000-000000000000'": {MessageID: amqp.UUID{0xab}},
		fmt.Sprintf("JMSCorrelationID = 'ID:ab%046d'", 0):                    {CorrelationID: []byte{0xab}},
	} {
		for _, address := range []string{"Q", "topic"} {
			r, m := c.receiver(address, selecting(selector)), text(selector)
			m.Properties = &properties
			c.send("topic", other)
			c.send(address, m)
			c.expect(r, selector)
			must(t, r.Close(s.ctx))
		}
	}
	s.Put("Q", "from MQ")
	r := c.receiver("Q", selecting("JMSType IS NULL"))
	m := c.next(r)
	must(t, r.Close(s.ctx))
	c.expect(c.receiver("Q", selecting(fmt.Sprintf("JMSMessageID = 'ID:AMQP_BINARY:%X'", m.Properties.MessageID))), "from MQ")
}

func TestNoLocal(t *testing.T) {
	s := newServer(t)
	c, other := s.dial("c"), s.dial("c")
	options := selecting("JMSPriority = 4")
	options.Filters = append(options.Filters, amqp.NewLinkFilter("no-local", uint64(codec.DescNoLocal), "NoLocalFilter{}"))
	r := c.receiver("t", options)
	options.Name, options.SourceExpiryPolicy = "durable", amqp.ExpiryPolicyNever
	durable := c.receiver("t", options)
	c.send("t", text("own"))
	other.send("t", text("same client id"))
	s.dial("d").send("t", text("foreign"))
	c.expect(r, "same client id", "foreign")
	c.expect(durable, "foreign")
	s.MQSC(`DEFINE TOPIC(T) TOPICSTR('t')
DEFINE QALIAS(ALIAS) TARGTYPE(TOPIC) TARGET(T)
SET AUTHREC PROFILE(ALIAS) OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT)`)
	relayed := text("own, relayed")
	relayed.Properties = &amqp.MessageProperties{To: new("ALIAS")}
	c.send("ALIAS", text("own"))
	c.send("", relayed)
	other.send("ALIAS", text("through an alias"))
	c.expect(r, "through an alias")
	_, err := c.session.NewReceiver(s.ctx, "Q", &amqp.ReceiverOptions{Filters: options.Filters})
	wantError(t, err, "only to topics")
}

// Earlier releases ignored no-local, so their subscriptions look like those that were created without it.
func TestResumingWithNoLocalKeepsTheMessages(t *testing.T) {
	s := newServer(t)
	options := &amqp.ReceiverOptions{Name: "durable", SourceExpiryPolicy: amqp.ExpiryPolicyNever}
	c, foreign := s.dial("c"), s.dial("d")
	c.receiver("t", options)
	c.disconnect("c")
	foreign.send("t", text("stored"))
	options.Filters = []amqp.LinkFilter{amqp.NewLinkFilter("no-local", uint64(codec.DescNoLocal), "NoLocalFilter{}")}
	c = s.dial("c")
	r := c.receiver("t", options)
	c.send("t", text("own"))
	foreign.send("t", text("later"))
	c.expect(r, "stored", "later")
}

func TestCapabilitiesThatDoNotApplyAreNotConfirmed(t *testing.T) {
	s := newServer(t)
	_, err := s.dial("c").session.NewSender(s.ctx, "t", &amqp.SenderOptions{TargetCapabilities: []string{"topic", "shared"}})
	wantError(t, err, codec.NotImplemented)
	r := dialRaw(s, 1)
	source := &codec.Terminus{Address: "t", Capabilities: []string{"topic", "global"}}
	r.frame((&codec.Attach{Name: "r", IsReceiver: true, Source: source.Encode(codec.DescSource)}).Encode(), nil)
	source, err = codec.DecodeTerminus(expect[*codec.Attach](r).Source, codec.DescSource)
	must(t, err)
	equal(t, "capabilities", source.Capabilities, []string{"topic"})
}

func TestSharedSubscriptions(t *testing.T) {
	s := newServer(t)
	for name, policy := range map[string]amqp.ExpiryPolicy{":s|global": amqp.ExpiryPolicyNever, ":s|volatile|global": amqp.ExpiryPolicyLinkDetach} {
		a, b := s.dial("a"), s.dial("b")
		options := &amqp.ReceiverOptions{Name: "s|global1", Credit: -1, SourceExpiryPolicy: policy, SourceCapabilities: []string{"topic", "shared", "global"}}
		first, second := a.receiver("t", options), b.receiver("t", options)
		_, err := s.dial("c").session.NewReceiver(s.ctx, "different", options)
		wantError(t, err, "amqp:resource-locked", "2429", "different topic")
		options.Filters = selecting("n = 1").Filters
		_, err = s.dial("c").session.NewReceiver(s.ctx, "t", options)
		wantError(t, err, "amqp:resource-locked", "2429", "different selector")
		a.send("t", text("1"), text("2"))
		must(t, first.IssueCredit(1))
		a.expect(first, "1")
		a.disconnect("a")
		must(t, second.IssueCredit(1))
		b.expect(second, "2")
		s.MQSC("DISPLAY SUB('%s')", name)
		must(t, second.Close(s.ctx))
		s.refuses("DISPLAY SUB('" + name + "')")
	}
}

func TestTemporaryTopics(t *testing.T) {
	s := newServer(t)
	c, other := s.dial("c"), s.dial("other")
	creator, err := c.session.NewSender(s.ctx, "", &amqp.SenderOptions{DynamicAddress: true, TargetCapabilities: []string{"temporary-topic"}})
	must(t, err)
	topic := creator.Address()
	r := c.receiver(topic, nil)
	other.send(topic, text("reply"))
	c.expect(r, "reply")
	_, err = other.session.NewReceiver(s.ctx, topic, nil)
	wantError(t, err, "amqp:unauthorized-access")
	s.MQSC("SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('app') AUTHRMV(PUB,SUB)")
	wantError(t, creator.Send(s.ctx, text("m"), nil), "2035")
	_, err = c.session.NewReceiver(s.ctx, topic, nil)
	wantError(t, err, "2035")
	must(t, creator.Close(s.ctx))
	_, err = other.session.NewSender(s.ctx, topic, nil)
	wantError(t, err, "amqp:not-found")
}

func TestDeliveryDelay(t *testing.T) {
	s := newServer(t)
	s.MQSC("DEFINE QLOCAL(SECRET)")
	c := s.dial("c")
	delayed := func(to, annotation string, millis any) *amqp.Message {
		m := text(annotation)
		m.Annotations, m.Properties = amqp.Annotations{annotation: millis}, &amqp.MessageProperties{To: &to, Subject: new("kept")}
		return m
	}
	for _, address := range []string{"Q", "topic"} {
		r := c.receiver(address, selecting("JMSType = 'kept'"))
		c.send(address, delayed("", "x-opt-delivery-time", time.Now().Add(time.Hour).UnixMilli()))
		c.send("", delayed(address, "x-opt-delivery-delay", 20))
		m := c.next(r)
		equal(t, "message", []any{m.Value, *m.Properties.Subject}, []any{"x-opt-delivery-delay", "kept"})
	}
	s.WaitDepth("SYSTEM.DDELAY.LOCAL.QUEUE", 2)
	wantError(t, c.sender("").Send(s.ctx, delayed("SECRET", "x-opt-delivery-delay", 20), nil), "2035")
	wantError(t, c.sender("").Send(s.ctx, delayed("SYSTEM.DEFAULT.MODEL.QUEUE", "x-opt-delivery-delay", 20), nil), "2057")
	wantError(t, c.sender("").Send(s.ctx, delayed("Q", "x-opt-delivery-delay", "soon"), nil), "amqp:invalid-field")
}

func TestAnExclusiveClientID(t *testing.T) {
	s := newServer(t)
	sole := codec.Open{ContainerID: "id", Desired: []string{"sole-connection-for-container"}}
	first := openRaw(s, sole)
	wantError(t, openRaw(s, sole).expectClose(), "amqp:invalid-field")
	wantError(t, openRaw(s, codec.Open{ContainerID: "id"}).expectClose(), "amqp:resource-locked")
	first.frame(codec.Composite(codec.DescClose), nil)
	must(t, first.expectClose())
	s.dial("id")
	wantError(t, openRaw(s, sole).expectClose(), "amqp:invalid-field")
}
