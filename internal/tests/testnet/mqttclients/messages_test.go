package mqttclients_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMessagesPassBetweenMQTTAndMQ(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		s.MQSC(`DEFINE QLOCAL(ORDERS)
DEFINE SUB(S) TOPICSTR('home/#') DEST(ORDERS) SELECTOR('mqtt.clientId = ''sensor1''')`)
		sensor := s.dial("sensor1")
		for qos := range byte(3) {
			sensor.publish("home/door", qos, "shut")
			m := s.Get("ORDERS")
			equal(t, "message", []any{string(m.Body), strings.TrimSpace(m.Format), m.Persistence == mq.Persistent}, []any{"shut", "", qos > 0})
			contains(t, fmt.Sprint(maps.Collect(m.Properties.All())), "mqtt.qos", "mqtt.clientId", "sensor1", "home/door")
		}
		c := s.dial("c").subscribe(2, "news/#")
		text := persistent("from JMS")
		must(t, text.Properties.Set("colour", "red"))
		latin := mq.NewText("caf\xe9")
		latin.CCSID = 819
		for _, m := range []*mq.Message{text, latin} {
			must(t, s.publishFromMQ("news/a<b", m))
		}
		first, second := c.receive(), c.receive()
		equal(t, "persistent", []any{first.topic, first.body, first.qos}, []any{"news/a<b", "from JMS", 2})
		equal(t, "nonpersistent", []any{second.body, second.qos}, []any{"café", 0})

		must(t, s.publishFromMQ("news/c++", persistent("no MQTT topic")))
		c.expectNothing()
		s.WaitDiscard(discard.NotForMQTT)
	})
}

func TestWhatMQTTCannotCarryIsKeptForADurableSession(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		s.MQSC("DEFINE TOPIC(BRIEF) TOPICSTR('news/brief') USEDLQ(NO)")
		c := s.resume("c").subscribe(1, "news/#")
		must(t, s.publishFromMQ("news/c++", mq.NewText("QoS 0")))
		must(t, s.publishFromMQ("news/brief/c++", persistent("USEDLQ(NO)")))
		must(t, s.publishFromMQ("news/c++", persistent("dead")))
		must(t, s.publishFromMQ("news/go", persistent("next")))
		c.expect("next")
		equal(t, "dead letters", s.Depth("DLQ"), 1)
		s.MQSC("ALTER QMGR DEADQ(' ')")
		must(t, s.publishFromMQ("news/c++", persistent("kept")))
		s.WaitDepth("SYSTEM.DEAD.LETTER.QUEUE", 1)
	})
}

func TestARetainedMessageThatIsTooLongCausesNoDeadLetter(t *testing.T) {
	s := newServer(t, 5)
	s.dial("p").send(message{topic: "t", body: strings.Repeat("x", 200), qos: 1, retain: true})
	limits := &v5.Properties{MaximumPacketSize: new(uint32(100)), SessionExpiryInterval: new(uint32(60))}
	s.connect(hello{id: "c", props: limits}).subscribe(1, "t")
	s.WaitDiscard(discard.NotForMQTT)
	equal(t, "dead letters", s.Depth("DLQ"), 0)
}

func TestDeliveryHasTheLowerQoS(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		p := s.dial("p")
		for granted := range byte(3) {
			for _, c := range []*client{s.dial("clean"), s.resume("durable")} {
				c.subscribe(granted, "t")
				for qos := range byte(3) {
					p.publish("t", qos, "m")
					equal(t, "QoS", c.receive().qos, min(qos, granted))
				}
				c.unsubscribe("t")
				c.disconnect()
			}
		}
		s.resume("durable").expectNothing()
	})
}

func TestABurstArrivesInOrder(t *testing.T) {
	s := newServer(t, 4)
	s.MQSC("ALTER QMGR MAXUMSGS(20)") // less than a batch, and than the messages in flight
	c, p := s.resume("c").subscribe(1, "t"), s.dial("p")
	var burst []byte
	var bodies []string
	for i := range 1500 {
		bodies = append(bodies, fmt.Sprint(i, strings.Repeat("x", i%500/499*300_000)))
		burst = append(burst, p.publishPacket(message{topic: "t", body: bodies[i], qos: byte(i / 100 % 2), id: p.nextID()})...)
	}
	go p.write(burst)
	c.expect(bodies...)
	for i := range 1500 {
		if i/100%2 == 1 {
			equal(t, "PUBACK", p.await(v5.PUBACK).id, i+1)
		}
	}
}

func TestFilters(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		c, p := s.dial("c"), s.dial("p")
		equal(t, "SUBACK", c.trySubscribe(v5.SubOptions{}, nil, "a/#/b", "a+", "#a"), bytes.Repeat([]byte{s.choose(0x80, 0x8F)}, 3))
		p.send(message{topic: "$own/retained", body: "hidden", retain: true})
		c.subscribe(0, "#", "+/x")
		p.publish("$own/x", 1, "hidden")
		contains(t, fmt.Sprint(s.Explain("topic=$own/x").Excluded), discard.DollarTopic.String())
		p.publish("a/x", 1, "twice")
		c.expect("twice", "twice")
		c.subscribe(0, "$own/#").expect("hidden")
		c.unsubscribe("#", "+/x", "unknown")
		p.publish("a/x", 1, "gone")
		c.expectNothing()

		many := make([]string, 300) // above MAXHANDS
		for i := range many {
			many[i] = fmt.Sprint("many/", i)
		}
		c.subscribe(0, many...).publish("many/299", 0, "last")
		c.expect("last")
	})
}

// Another broker got this wrong: nats-server#8611.
func TestBlanksAndColonsKeepTopicsAndSessionsDistinct(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		topics := []string{"a", " a", "a ", "a%20", "a b", " ", "b:c", "/", "a/ /b"}
		s.resume("x").subscribe(1, topics...).disconnect()
		s.resume("x:b").subscribe(1, "c").disconnect()
		s.Restart()
		p := s.dial("p")
		for _, topic := range append(topics, "c") {
			p.publish(topic, 1, topic)
		}
		c := s.resume("x")
		for _, topic := range topics {
			m := c.receive()
			equal(t, "topic and body", m.topic+"|"+m.body, topic+"|"+topic)
		}
		c.expectNothing()
		s.resume("x:b").expect("c")
	})
}

func TestRetainedMessages(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		live, p := s.dial("live").subscribe(1, "r/#"), s.dial("p")
		for _, m := range []message{{topic: "r/0", body: "zero"}, {topic: "r/1", body: "one", qos: 1}, {topic: "r/2", body: "two", qos: 2},
			{topic: "r/2", qos: 2}, {topic: "r/3", body: "three", qos: 1}, {topic: "r/3"}} {
			m.retain = true
			p.send(m)
			got := live.receive()
			equal(t, "live", []any{got.body, got.retain}, []any{m.body, false})
		}
		retained := func(c *client, n int) (bodies []string) {
			for range n {
				m := c.receive()
				equal(t, "RETAIN", m.retain, true)
				bodies = append(bodies, m.body)
			}
			c.expectNothing()
			return slices.Sorted(slices.Values(bodies))
		}
		c := s.resume("c")
		equal(t, "at first", retained(c.subscribe(0, "r/+"), 2), "[one zero]")
		equal(t, "repeated SUBSCRIBE", retained(c.subscribe(1, "r/+"), 2), "[one zero]")
		p.publish("r/4", 2, "new QoS")
		equal(t, "QoS", c.receive().qos, 1)
		s.Restart()
		equal(t, "after a restart", retained(s.dial("late").subscribe(1, "r/+"), 2), "[one zero]")
	})
}

// Those of MQ applications follow NPMCLASS.
func TestRetainedMessagesWithQoS0SurviveCleanStops(t *testing.T) {
	s := newServer(t, 5)
	p, long := s.dial("p"), strings.Repeat("x", 20_000)
	for _, m := range []message{{topic: "r/0", body: "first"}, {topic: "r/1", body: "repeated"}, {topic: "r/long", body: long},
		{topic: "r/replaced", body: "old"}, {topic: "r/cleared", body: "old"}, {topic: "r/cleared"}} {
		m.retain = true
		p.send(m)
	}
	for _, topic := range []string{"r/replaced", "r/application"} {
		must(t, s.Connect().Publish(t.Context(), topic, mq.NewText("from MQ"), mq.PubOptions{Retain: true}))
	}
	for range 2 {
		s.Restart()
		c := s.dial("c").subscribe(1, "r/#")
		s.dial("p").publish("r", 1, "end")
		equal(t, "retained", c.receiveUntil(), map[string]string{"r/0": "[first]*", "r/1": "[repeated]*", "r/long": "[" + long + "]*"})
	}
}

// Without a subscriber, publications that are alike take a shorter path.
func TestARunOfRetainedMessages(t *testing.T) {
	s := newServer(t, 5)
	s.MQSC("ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) MAXDEPTH(4)\nDEFINE TOPIC(OFF) TOPICSTR('r/off') PUB(DISABLED)")
	p, marked := s.dial("p"), &v5.Properties{User: []v5.User{{Key: "k", Value: "v"}}}
	for _, m := range []message{{topic: "r/1"}, {topic: "r/2"}, {topic: "r/off"}, {topic: "r/3"}, {topic: "r/4", props: marked}, {topic: "r/1"},
		{topic: "r/full"}} {
		m.body, m.retain = m.topic, true
		p.send(m)
	}
	p.send(message{topic: "r/1", body: "again", retain: true})
	p.send(message{topic: "r/2", retain: true})
	p.publish("r/3", 0, "not retained", "not retained")
	contains(t, s.fetch("/metrics"), `qmgrd_mqtt_messages_rejected_total{channel="MQTT",qmgr="QM"} 2`)
	c, got := s.dial("c").subscribe(0, "r/#"), map[string]string{}
	for range 3 {
		m := c.receive()
		got[m.topic] = fmt.Sprint(m.body, m.props.User)
	}
	equal(t, "retained", got, "map[r/1:again[] r/3:r/3[] r/4:r/4[{k v}]]")
	c.expectNothing()
}

// Another broker got this wrong: rabbitmq-mqtt#74.
func TestWills(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		watcher := s.dial("watcher").subscribe(1, "state")
		device := hello{id: "device", will: &message{topic: "state", body: "offline", qos: 1, retain: true}}
		c := s.connect(device)
		c.send(message{topic: "state", body: "online", qos: 1, retain: true})
		c.disconnect()
		watcher.expect("online")
		watcher.expectNothing()

		s.connect(device).vanish()
		watcher.expect("offline")
		s.dial("late").subscribe(1, "state").expect("offline")

		device.keepAlive = 1
		s.connect(device).wantEnd(0x8D)
		watcher.expect("offline")
		s.WaitLog("AMQ9259E")
	})
}

func TestAFullSessionDoesNotFailPublishers(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		s.MQSC("DEFINE QMODEL(SYSTEM.MQTT.MODEL.QUEUE) MAXDEPTH(5) MAXFSIZE(20)\nALTER QMGR DEADQ(' ')")
		s.resume("sleeper").subscribe(1, "t").disconnect()
		contains(t, s.MQSC(sessionQueues+" ALL"), "MAXDEPTH(5)", "MAXFSIZE(20)")
		p := s.dial("p")
		p.publish("t", 1, "1", "2", "3", "4")
		s.WaitTop("Nearly full", "MQTT client sleeper")
		p.publish("t", 1, "5", "kept")
		must(t, s.publishFromMQ("t", persistent("kept too")))
		s.WaitDepth("SYSTEM.DEAD.LETTER.QUEUE", 2)
		s.MQSC("ALTER QLOCAL(SYSTEM.DEAD.LETTER.QUEUE) MAXDEPTH(2)")
		p.publish("t", 1, "discarded")
		must(t, s.publishFromMQ("t", persistent("discarded too")))
		s.WaitDiscard(discard.SessionFull)
		s.WaitLog("AMQ7493W", "sleeper:t")

		s.MQSC("ALTER QMGR DEADQ(DLQ)")
		p.publish("t", 0, "never dead-lettered")
		p.publish("t", 1, "dead")
		s.WaitDepth("DLQ", 1)

		s.MQSC("DEFINE TOPIC(T) TOPICSTR('t') PMSGDLV(ALL) USEDLQ(NO)")
		p.wantPublishRefused(message{topic: "t"}, 0x97, "2502")
		c := s.resume("sleeper")
		c.expect("1", "2", "3", "4", "5")
		c.expectNothing()
	})
}

func TestQoS0LeavesHalfOfASessionToOtherMessages(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		s.MQSC("DEFINE QMODEL(SYSTEM.MQTT.MODEL.QUEUE) MAXDEPTH(6) MAXFSIZE(20)\nALTER QMGR DEADQ(' ')")
		s.resume("both").subscribe(0, "temp").subscribe(1, "valve").disconnect()
		s.Restart()
		s.resume("only0").subscribe(0, "temp").disconnect()
		s.resume("lowered").subscribe(1, "temp").subscribe(0, "temp").disconnect()
		left := s.resume("left").subscribe(0, "temp").subscribe(1, "valve")
		left.unsubscribe("valve")
		left.disconnect()
		s.resume("raised").subscribe(0, "temp").subscribe(1, "temp").disconnect()
		p := s.dial("p")
		p.publish("valve", 1, "a")
		p.publish("temp", 0, "1", "2", "3", "4", "5", "6", "7")
		p.publish("valve", 1, "b", "c")
		for client, want := range map[string]string{"both": "a 1 2 3 b c", "only0": "1 2 3 4 5 6", "lowered": "1 2 3 4 5 6",
			"left": "1 2 3 4 5 6", "raised": "1 2 3"} {
			c := s.resume(client)
			c.expect(strings.Fields(want)...)
			c.expectNothing()
		}
	})
}

// A nonpersistent publication can be handed to a get that waits, which is then of another protocol.
func TestAWaitingMQApplicationGetsAQoS0Publication(t *testing.T) {
	s := newServer(t, 4)
	conn := s.Connect()
	defer conn.Close()
	for _, readAhead := range []bool{false, true} {
		sub, err := conn.Subscribe(t.Context(), mq.SubOptions{Topic: "t", ReadAhead: readAhead})
		must(t, err)
		c := s.dial("c")
		for i := range 20 { // most gets wait before the publication arrives
			got := make(chan string, 1)
			go func() {
				m, err := sub.Get(t.Context(), mq.GetOptions{Wait: time.Minute})
				if err != nil {
					m = mq.NewText(err.Error())
				}
				got <- string(m.Body)
			}()
			time.Sleep(5 * time.Millisecond)
			c.publish("t", 0, fmt.Sprint(i))
			equal(t, "body", <-got, i)
		}
	}
}
