package mqttclients_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

func TestPropertiesPassBetweenClientsAndToSelectors(t *testing.T) {
	s := newServer(t, 5)
	s.MQSC(`DEFINE QLOCAL(Q)
DEFINE SUB(S) TOPICSTR('t') DEST(Q) SELECTOR('room = ''a<b'' AND mqtt.clientId = ''p''')`)
	c, p := s.dial("c").subscribe(1, "t"), s.dial("p").subscribe(1, "replies/?x")
	sent := &v5.Properties{ContentType: "text/plain", PayloadFormat: new(byte(1)), ResponseTopic: "replies/?x", CorrelationData: []byte{0, 255},
		User: []v5.User{{Key: "z", Value: "1"}, {Key: "room", Value: "a<b"}, {Key: "z", Value: "2"}, {Key: "not a name"},
			{Key: "mqtt.clientId", Value: "forged"}, {Key: "MQTopicString", Value: "forged"}, {Key: "mqps.Top", Value: "forged"}}}
	p.send(message{topic: "t", body: "request", qos: 1, props: sent})
	got := c.receive()
	equal(t, "topic", got.topic, "t")
	equal(t, "properties", got.props, sent)

	request, answer := s.Get("Q"), persistent("answer") // as a JMS service would
	if text := fmt.Sprint(maps.Collect(request.Properties.All())); strings.Contains(text, "forged") {
		t.Errorf("a client has set MQ's properties: %s", text)
	}
	replyTo, _ := request.Properties.Get("JMSReplyTo")
	equal(t, "JMSReplyTo", replyTo, "topic://replies/%3Fx")
	correlation, _ := request.Properties.Get("JMSCorrelationID")
	must(t, answer.Properties.Set("JMSCorrelationID", correlation))
	must(t, answer.Properties.Set("count", int32(7)))
	must(t, s.publishFromMQ("replies/?x", answer))
	equal(t, "the answer's properties", p.receive().props, &v5.Properties{CorrelationData: sent.CorrelationData,
		User: []v5.User{{Key: "count", Value: "7"}}})
}

func TestSubscriptionOptionsOutlastARestart(t *testing.T) {
	s := newServer(t, 5)
	s.dial("p").send(message{topic: "t", body: "old", qos: 1, retain: true})
	c := s.resume("c")
	options := v5.SubOptions{QoS: 1, NoLocal: true, RetainAsPublished: true, RetainHandling: v5.RetainSendOnSubscribeIfNew}
	for range 2 {
		c.trySubscribe(options, &v5.Properties{SubscriptionIdentifier: new(456789)}, "t")
	}
	c.expect("old")
	c.trySubscribe(v5.SubOptions{RetainHandling: v5.RetainDoNotSend}, nil, "+")
	equal(t, "UNSUBACK", c.unsubscribe("+", "unknown"), []byte{0, 0x11})
	c.expectNothing()
	s.Restart()
	c = s.resume("c")
	c.publish("t", 1, "own")
	for _, retain := range []bool{true, false} {
		s.dial("p").send(message{topic: "t", body: "other", qos: 1, retain: retain})
		m := c.receive()
		equal(t, "message", []any{m.body, m.retain, *m.props.SubscriptionIdentifier}, []any{"other", retain, 456789})
	}
}

func TestTheLimitsOfBothSidesAreObeyed(t *testing.T) {
	s := newServer(t, 5)
	c := s.connect(hello{id: "c", props: &v5.Properties{ReceiveMaximum: new(uint16(2)), MaximumPacketSize: new(uint32(100))}}).subscribe(1, "t")
	ours := c.connack.props
	equal(t, "announced", []any{*ours.ReceiveMaximum, *ours.TopicAliasMaximum, *ours.MaximumPacketSize}, []any{1024, 32, 4<<20 + 128<<10})
	p, alias := s.dial("p"), &v5.Properties{TopicAlias: new(uint16(32))}
	p.send(message{topic: "t", body: strings.Repeat("x", 100), qos: 1, props: alias})
	for _, body := range []string{"1", "2", "3"} {
		p.send(message{body: body, qos: 1, props: alias})
	}
	first := c.next()
	c.next()
	c.ping()
	equal(t, "the first message, and those beyond the limit", []any{first.topic, first.body, len(c.early)}, []any{"t", "1", 0})
	c.ack(v5.PUBACK, first.id)
	c.expect("3")
	s.WaitDiscard(discard.NotForMQTT)

	p.write(p.publishPacket(message{topic: "t", props: &v5.Properties{TopicAlias: new(uint16(33))}}))
	p.wantEnd(0x94)
	p = s.dial("p")
	for range 1025 {
		p.write(p.publishPacket(message{topic: "u", qos: 2, id: p.nextID()}))
	}
	for range 1024 {
		p.await(v5.PUBREC)
	}
	p.wantEnd(0x93)
	s.wantRefusal(hello{id: "a", props: &v5.Properties{AuthMethod: "SCRAM-SHA-1"}}, 0, 0x8C)
}

func TestSharedSubscriptions(t *testing.T) {
	s := newServer(t, 5)
	const filter = "$share/workers/jobs/#"
	one := &v5.Properties{ReceiveMaximum: new(uint16(1))}
	a, b, p := s.connect(hello{id: "a", props: one}).subscribe(1, filter), s.resume("b"), s.dial("p")
	p.publish("jobs/1", 2, "held")
	equal(t, "first", a.next().body, "held")
	equal(t, "granted", b.trySubscribe(v5.SubOptions{QoS: 2}, nil, filter, "$share/x", "$share/+/t"), []byte{1, 0x8F, 0x8F})
	p.publish("jobs/2", 1, "second")
	b.expect("second")
	equal(t, "queues and subscriptions", s.sessions(), [2]int{1, 1})
	a.vanish()
	b.expect("held")
	b.disconnect()
	p.publish("jobs/3", 1, "waits")
	s.Restart()
	b = s.resume("b")
	b.expect("waits")

	s.MQSC("DEFINE CHANNEL(MQTT) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('stranger') REPLACE", portOf(s.addr))
	s.MQSC("SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('stranger') AUTHADD(PUB)")
	equal(t, "without SUB", s.dial("c").trySubscribe(v5.SubOptions{}, nil, filter, "$share/new/t"), []byte{0x87, 0x87})
	b.unsubscribe(filter)
	s.awaitSessions(0, 0)
}

func TestIntervalsOutlastARestart(t *testing.T) {
	testtier.Long(t)
	s := newServer(t, 5)
	seconds := func(n uint32) *uint32 { return &n }
	leave := func(id string, expiry, delay uint32) {
		s.connect(hello{id: id, durable: true, props: &v5.Properties{SessionExpiryInterval: &expiry},
			will: &message{topic: "wills", body: id, qos: 1, props: &v5.Properties{WillDelayInterval: &delay}}}).subscribe(1, "t").vanish()
	}
	s.resume("watcher").subscribe(1, "wills", "expiring").disconnect()
	p := s.dial("p")
	p.send(message{topic: "expiring", body: "short", qos: 1, retain: true, props: &v5.Properties{MessageExpiry: seconds(1)}})
	p.send(message{topic: "expiring", body: "long", qos: 1, props: &v5.Properties{MessageExpiry: seconds(1000)}})
	leave("delayed", 1000, 2)
	leave("expires", 3, 1000)
	leave("returns", 1000, 1000)
	s.Restart()
	s.resume("returns").disconnect()
	s.awaitSessions(3, 4)
	watcher := s.resume("watcher")
	if m := watcher.receive(); m.body != "long" || *m.props.MessageExpiry >= 1000 {
		t.Errorf("got %q with %v", m.body, m.props)
	}
	if wills := watcher.receive().body + " " + watcher.receive().body; wills != "delayed expires" && wills != "expires delayed" {
		t.Errorf("the wills are %q", wills)
	}
	watcher.subscribe(1, "expiring").expectNothing()
	equal(t, "present", s.resume("expires").connack.present, false)
}
