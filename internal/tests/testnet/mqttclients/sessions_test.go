package mqttclients_test

import (
	"fmt"
	"strings"
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// Another broker got this wrong: nats-server#8360.
func TestUnacknowledgedMessagesAreSentAgainWithTheirIDs(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		c, p := s.resume("c").subscribe(2, "t"), s.dial("p")
		for i := range 40 {
			p.publish("t", byte(1+i%2), fmt.Sprint(i))
		}
		var sent []message
		for range 32 {
			sent = append(sent, c.next())
		}
		c.ping()
		equal(t, "messages beyond the window", len(c.early), 0)
		c.ack(v5.PUBREC, sent[1].id)
		c.await(v5.PUBREL)
		c.vanish()

		c = s.resume("c")
		equal(t, "PUBREL", c.await(v5.PUBREL).id, sent[1].id)
		c.ack(v5.PUBCOMP, sent[1].id)
		for _, want := range append(sent[:1:1], sent[2:]...) {
			m := c.receive()
			equal(t, "duplicate", []any{m.body, m.id, m.qos, m.dup}, []any{want.body, want.id, want.qos, true})
		}
		m := c.receive()
		equal(t, "new message", []any{m.body, m.dup}, []any{"32", false})
	})
}

func TestQoS2StateOutlastsARestart(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		c, p := s.resume("c").subscribe(2, "t"), s.resume("p")
		p.publish("t", 2, "released")
		unreleased := message{topic: "t", body: "once", qos: 2, id: 77}
		p.write(p.publishPacket(unreleased))
		p.await(v5.PUBREC)
		first, second := c.next(), c.next()
		c.ack(v5.PUBREC, first.id)
		c.await(v5.PUBREL)
		s.Restart()

		p, unreleased.dup = s.resume("p"), true
		p.write(p.publishPacket(unreleased))
		p.await(v5.PUBREC)
		p.ack(v5.PUBREL, 77)
		p.await(v5.PUBCOMP)
		c = s.resume("c")
		equal(t, "PUBREL", c.await(v5.PUBREL).id, first.id)
		c.ack(v5.PUBCOMP, first.id)
		m := c.receive()
		equal(t, "duplicate", []any{m.body, m.id, m.dup}, []any{"once", second.id, true})
		c.expectNothing()
		s.Restart()

		p = s.resume("p")
		p.lastID = 76 // the id is free again
		p.publish("t", 2, "next")
		s.resume("c").expect("next")
	})
}

func TestAMessageInFlightThatIsClearedIsReleased(t *testing.T) {
	s := newServer(t, 4)
	c := s.resume("c").subscribe(2, "t")
	s.dial("p").publish("t", 2, "m")
	m := c.next()
	c.vanish()
	s.MQSC("CLEAR QLOCAL(%s)", s.Attr("DISPLAY SUB('c:t') DEST", "DEST"))
	equal(t, "PUBREL", s.resume("c").await(v5.PUBREL).id, m.id)
}

// Another broker got this wrong: rabbitmq-mqtt#61.
func TestASessionWithoutFiltersIsPresent(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		present := func(c *client) bool {
			defer c.disconnect()
			return c.connack.present
		}
		equal(t, "new", present(s.resume("c")), false)
		equal(t, "resumed", present(s.resume("c")), s.version > 3) // MQTT 3.1 has no such flag
		s.Restart()
		equal(t, "after a restart", present(s.resume("c").subscribe(1, "t")), s.version > 3)
		equal(t, "clean", present(s.dial("c")), false)
		s.awaitSessions(0, 0)
		equal(t, "after a clean one", present(s.resume("c")), false)
	})
}

func TestClientIDs(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		a, b := s.dial(""), s.dial("")
		a.ping()
		if b.ping(); s.version == 5 && a.connack.props.AssignedClientID == b.connack.props.AssignedClientID {
			t.Error("both were assigned the same id")
		} else if s.version < 5 {
			s.wantRefusal(hello{durable: true}, 2, 0)
		}
		s.wantRefusal(hello{id: strings.Repeat("x", 257)}, 2, 0x85)
		s.wantRefusal(hello{id: "a\nb"}, 2, 0x85)

		old := s.resume("same").subscribe(1, "t")
		a.publish("t", 1, "m")
		old.next()
		s.resume("same").expect("m")
		old.wantEnd(0x8E)
	})
}

// Another broker got this wrong: rabbitmq-server#13785.
func TestAConnectedClientKeepsItsQueueAndSubscription(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		for _, c := range []*client{s.dial("clean").subscribe(1, "t"), s.resume("durable").subscribe(1, "t")} {
			defer c.nc.Close()
		}
		for _, name := range []string{"clean:t", "durable:t"} {
			s.refuses("DELETE QLOCAL(" + s.Attr("DISPLAY SUB('"+name+"') DEST", "DEST") + ") PURGE")
			s.refuses("DELETE SUB('" + name + "')")
			s.refuses("ALTER SUB('" + name + "') DEST(DLQ)")
		}
		s.resume("durable").subscribe(1, "u").disconnect()
		s.MQSC("DELETE SUB('durable:t')")
		c := s.resume("durable")
		c.publish("t", 1, "unsubscribed")
		c.publish("u", 1, "m")
		c.expect("m")
		c.disconnect()
		s.MQSC("DELETE QLOCAL(%s) PURGE", s.Attr("DISPLAY SUB('durable:u') DEST", "DEST"))
		s.awaitSessions(1, 1)
		equal(t, "present", s.resume("durable").connack.present, false)
	})
}

// Another broker got this wrong: ARTEMIS-3851.
func TestAKillLeavesNothingOfACleanSession(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s := startServer(t, "QM", 0, testnet.Options{Process: true})
	for s.version = range versionNames {
		s.dial(versionNames[s.version]).subscribe(1, "t", "$share/g/t").publish("t", 1, "m")
	}
	s.connect(hello{id: "durable", durable: true, will: &message{topic: "state", body: "offline", qos: 1, retain: true}})
	equal(t, "before", s.sessions(), [2]int{4, 4})
	s.Kill()
	s.Start()
	equal(t, "after", s.sessions(), [2]int{})
	s.dial("c").subscribe(1, "state").expect("offline")
}
