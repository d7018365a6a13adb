package mqttclients_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// treeSize is several pages, and more than a client's window.
const treeSize = 1500

// sendAll publishes messages with QoS 1, without waiting for each.
func (c *client) sendAll(messages ...message) {
	c.t.Helper()
	var packets []byte
	for i, m := range messages {
		m.qos, m.id = 1, c.nextID()
		if packets = append(packets, c.publishPacket(m)...); i%50 == 49 || i == len(messages)-1 {
			c.write(packets)
			for range i%50 + 1 {
				equal(c.t, "PUBACK", c.await(v5.PUBACK).code(), 0)
			}
			packets = nil
		}
	}
}

// tree returns a retained message for each topic below r.
func tree(topics int, body string) (messages []message) {
	for i := range topics {
		messages = append(messages, message{topic: fmt.Sprint("r/", i), body: body, retain: true})
	}
	return messages
}

// receiveUntil returns the bodies that precede the message "end", by topic. Those with RETAIN have an asterisk.
func (c *client) receiveUntil() map[string]string {
	c.t.Helper()
	got := map[string]string{}
	for m := c.receive(); m.body != "end"; m = c.receive() {
		if got[m.topic] += "[" + m.body + "]"; m.retain {
			got[m.topic] += "*"
		}
	}
	return got
}

// tally counts the topics with each history.
func tally(histories map[string]string) map[string]int {
	counts := map[string]int{}
	for _, history := range histories {
		counts[history]++
	}
	return counts
}

// eachSession runs a test for each protocol version, with a clean session and a durable one.
func eachSession(t *testing.T, test func(t *testing.T, s *server, h hello)) {
	eachVersion(t, func(t *testing.T, s *server) {
		for _, durable := range []bool{false, true} {
			test(t, s, hello{id: fmt.Sprint("durable-", durable), durable: durable})
		}
	})
}

func TestRetainedTreeLargerThanTheSessionQueue(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		s.MQSC("DEFINE QMODEL(SYSTEM.MQTT.MODEL.QUEUE) MAXDEPTH(100)")
		p := s.dial("p")
		p.sendAll(tree(treeSize, "old")...)
		c := s.dial("c").subscribe(1, "r/#", "+/7") // it stalls at its window
		p.publish("r/999", 1, "live", "end")
		got := c.receiveUntil()
		equal(t, "r/999", got["r/999"], "[old]*[live]")
		equal(t, "histories", tally(got), map[string]int{"[old]*": treeSize - 2, "[old]*[live]": 1, "[old]*[old]*": 1})
		c.expectNothing()
	})
}

func TestLiveMessagesDoNotCrowdOutTheRetainedTree(t *testing.T) {
	for _, limit := range []string{"MAXDEPTH(100)", "MAXFSIZE(20)"} {
		t.Run(limit, func(t *testing.T) {
			s := newServer(t, 5)
			s.MQSC("DEFINE QMODEL(SYSTEM.MQTT.MODEL.QUEUE) %s", limit)
			p := s.dial("p")
			p.sendAll(tree(treeSize, strings.Repeat("o", 1000))...)
			c := s.dial("c").subscribe(1, "r/#").subscribe(1, "live") // it stalls at its window
			for _, size := range []int{200_000, 2000, 0} {            // the last ones leave no space
				for range 10 { // so that each part fits in a WebSocket frame
					p.sendAll(slices.Repeat([]message{{topic: "live", body: strings.Repeat("x", size)}}, 15)...)
				}
			}
			for i := range treeSize {
				if m := c.receive(); !m.retain {
					t.Fatalf("only %d retained messages have arrived", i)
				}
			}
			equal(t, "next topic", c.receive().topic, "live")
		})
	}
}

func TestRetainedTreeChangesDuringTheWalk(t *testing.T) {
	for name, change := range map[string]struct {
		body            string
		before, instead string // the histories of a topic that the walk has reached, and of one that it has not
	}{"replaced": {"new", "[old]*[new]", "[new]"}, "cleared": {"", "[old]*[]", "[]"}} {
		t.Run(name, func(t *testing.T) {
			eachVersion(t, func(t *testing.T, s *server) {
				p := s.dial("p")
				p.sendAll(tree(600, "old")...)
				c := s.dial("c").subscribe(1, "r/#")
				p.sendAll(tree(600, change.body)...)
				p.publish("r", 1, "end")
				counts := tally(c.receiveUntil())
				if counts[change.before] == 0 || counts[change.instead] == 0 || counts[change.before]+counts[change.instead] != 600 {
					t.Errorf("histories: %v", counts)
				}
			})
		})
	}
}

func TestRetainedTreeIsClearedByCommandDuringTheWalk(t *testing.T) {
	s := newServer(t, 5)
	p := s.dial("p")
	p.sendAll(tree(treeSize, "old")...)
	c := s.dial("c").subscribe(1, "r/#")
	s.MQSC("CLEAR TOPICSTR('r/#') CLTRTYPE(RETAINED)")
	p.publish("r", 1, "end")
	if n := len(c.receiveUntil()); n > 256 {
		t.Errorf("%d messages, which is more than the first page", n)
	}
}

func TestRetainedTreeExpiresDuringTheWalk(t *testing.T) {
	testtier.Long(t)
	s := newServer(t, 5)
	p, messages := s.dial("p"), tree(treeSize, "brief")
	for i := range messages {
		if i%100 == 0 {
			messages[i].body = "lasting"
		} else {
			messages[i].props = &v5.Properties{MessageExpiry: new(uint32(2))}
		}
	}
	p.sendAll(messages...)
	c := s.connect(hello{id: "c", props: &v5.Properties{ReceiveMaximum: new(uint16(1))}}).subscribe(1, "r/#")
	p.publish("r", 1, "end")
	testnet.Eventually(t, "the expiry", func() bool { return s.Depth("SYSTEM.RETAINED.PUB.QUEUE") == treeSize/100 })
	if counts := tally(c.receiveUntil()); counts["[lasting]*"] != treeSize/100 || counts["[brief]*"] > 1 {
		t.Errorf("histories: %v", counts)
	}
	c.expectNothing()
}

func TestUnsubscribeEndsTheWalk(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		p := s.dial("p")
		p.sendAll(tree(treeSize, "old")...)
		p.sendAll(message{topic: "other", body: "kept", retain: true})
		c := s.dial("c").subscribe(1, "r/#", "other")
		c.unsubscribe("r/#")
		p.publish("other", 1, "end")
		if counts := tally(c.receiveUntil()); counts["[old]*"] > 256 || counts["[kept]*"] != 1 {
			t.Errorf("histories: %v", counts)
		}
		c.expectNothing()
	})
}

// A repeated SUBSCRIBE must not take the current values past older ones that are still queued.
func TestRetainedMessagesFollowTheBacklog(t *testing.T) {
	eachSession(t, func(t *testing.T, s *server, h hello) {
		p := s.dial("p")
		p.sendAll(tree(600, "0")...)
		c := s.connect(h).subscribe(1, "r/#")
		p.publish("r", 1, "end")
		c.receiveUntil()
		p.sendAll(append(tree(600, "1"), tree(600, "2")...)...)
		c.subscribe(1, "r/#")
		p.publish("r", 1, "end")
		equal(t, "histories", tally(c.receiveUntil()), map[string]int{"[1][2][2]*": 600})
		c.disconnect()
	})
}

// The publisher's copy is on the queue before the retained one, and is committed after it.
func TestOldRetainedValueDoesNotFollowAnUncommittedOne(t *testing.T) {
	eachSession(t, func(t *testing.T, s *server, h hello) {
		p, application := s.dial("p"), s.Connect()
		p.sendAll(tree(2, "old")...)
		c := s.connect(h)
		equal(t, "SUBACK", c.trySubscribe(v5.SubOptions{QoS: 1}, nil, "r/#", "filler"), []byte{1, 1})
		p.publish("r", 1, "end")
		c.receiveUntil()
		for range 200 { // they fill its window
			p.publish("filler", 1, "x")
		}
		must(t, application.Publish(t.Context(), "r/0", persistent("new"),
			mq.PubOptions{PutOptions: mq.PutOptions{Syncpoint: true}, Retain: true}))
		c.subscribe(1, "r/#")
		must(t, application.Commit(t.Context()))
		p.publish("r", 1, "end")
		if h.durable {
			s.Restart()
			s.MQSC(setup, portOf(s.addr))
			c = s.connect(h)
		}
		got := c.receiveUntil()
		equal(t, "histories", []string{got["r/0"], got["r/1"]}, []string{"[new]", "[old]*"})
		c.disconnect()
	})
}

// A client that has subscribed gets the retained message and then its successor, however soon that comes.
func TestRetainedValueThatIsReplacedWhileQueued(t *testing.T) {
	eachSession(t, func(t *testing.T, s *server, h hello) {
		p := s.dial("p")
		p.sendAll(tree(200, "old")...)
		c := s.connect(h).subscribe(1, "r/#")
		p.sendAll(tree(200, "new")...)
		p.publish("r", 1, "end")
		equal(t, "histories", tally(c.receiveUntil()), map[string]int{"[old]*[new]": 200})
		c.disconnect()
	})
}

// Each topic counts up while clients subscribe. Every subscriber must see an unbroken run that ends with the last value.
func TestSubscribeBesideRetainingPublishers(t *testing.T) {
	testtier.Long(t)
	const topics, rounds = 400, 12
	eachSession(t, func(t *testing.T, s *server, h hello) {
		s.dial("first").sendAll(tree(topics, "0")...)
		begun, done := make(chan bool, 2*rounds), make(chan bool)
		for half := range 2 {
			p := s.dial(fmt.Sprint("p", half))
			go func() {
				defer func() { done <- true }()
				for round := 1; round <= rounds; round++ {
					begun <- true
					p.sendAll(tree(topics, strconv.Itoa(round))[half*topics/2:][:topics/2]...)
				}
			}()
		}
		var subscribers []*client
		for i := range 6 {
			<-begun
			<-begun
			subscribers = append(subscribers, s.connect(hello{id: fmt.Sprint(h.id, i), durable: h.durable}).subscribe(1, "r/#"))
		}
		<-done
		<-done
		s.dial("last").publish("r", 1, "end")
		for _, c := range subscribers {
			last := map[string]int{}
			for m := c.receive(); m.body != "end"; m = c.receive() {
				value, _ := strconv.Atoi(m.body)
				if before, seen := last[m.topic]; seen && value != before+1 {
					t.Fatalf("%s: %d follows %d", m.topic, value, before)
				}
				last[m.topic] = value
			}
			for _, m := range tree(topics, "") {
				equal(t, m.topic, last[m.topic], rounds)
			}
			c.unsubscribe("r/#")
			c.disconnect()
		}
	})
}

// Publishers that retain on one topic have no order among them, but each keeps its own.
func TestTwoRetainingPublishersOnOneTopic(t *testing.T) {
	const each = 300
	eachSession(t, func(t *testing.T, s *server, h hello) {
		c, done := s.connect(h).subscribe(1, h.id), make(chan bool)
		for _, name := range []string{"a", "b"} {
			p, messages := s.dial(name), make([]message, each)
			for i := range messages {
				messages[i] = message{topic: h.id, body: fmt.Sprint(name, i), retain: true}
			}
			go func() {
				defer func() { done <- true }()
				p.sendAll(messages...)
			}()
		}
		defer func() { <-done; <-done }()
		next := map[string]int{}
		for i := range 2 * each {
			if i == 10 {
				c.subscribe(1, h.id) // the current value must not overtake the queued ones
			}
			m := c.receive()
			if m.retain {
				if n, _ := strconv.Atoi(m.body[1:]); n < next[m.body[:1]]-1 {
					t.Fatalf("retained %s follows %v", m.body, next)
				}
				m = c.receive()
			}
			equal(t, "body", m.body, fmt.Sprint(m.body[:1], next[m.body[:1]]))
			next[m.body[:1]]++
		}
	})
}
