package mqttclients_test

import (
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// This test is not parallel, because another process must not inherit its sockets.
func TestSessionDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	for _, release := range testnet.ReleasesSince(testnet.EighthRelease) {
		for how, end := range testnet.Ends {
			for version, name := range versionNames {
				t.Run(release+" "+how+" "+name, func(t *testing.T) {
					upgradeSessions(t, startServer(t, "QM", version, testnet.Options{Release: release}), end)
				})
			}
		}
	}
}

// upgradeSessions leaves a message at each step of QoS 1 and 2, in both directions.
func upgradeSessions(t *testing.T, s *server, end func(*testnet.Node)) {
	s.resume("absent").subscribe(1, "t/#").disconnect()
	c, p := s.resume("c").subscribe(2, "t/+"), s.resume("p")
	p.publish("t/a", 2, "released", "unreceived")
	p.publish("t/a", 1, "unacknowledged")
	unreleased := message{topic: "t/b", body: "unreleased", qos: 2, id: 77}
	p.write(p.publishPacket(unreleased))
	p.await(v5.PUBREC)
	released, inFlight := c.next(), []message{c.next(), c.next(), c.next()}
	c.ack(v5.PUBREC, released.id)
	c.await(v5.PUBREL)
	repeated := message{topic: "t/b", body: "repeated", qos: 1, id: 78} // the publisher acts as if its PUBACK was lost
	p.write(p.publishPacket(repeated))
	p.await(v5.PUBACK)
	inFlight = append(inFlight, c.next())
	end(s.Node)
	s.Upgrade()
	contains(t, s.answer(handshake(pageOrigin)), "403 Forbidden") // although its stored PROTOCOL has HTTP

	p, unreleased.dup, repeated.dup = s.resume("p"), true, true
	equal(t, "session present", p.connack.present, s.version > 3)
	p.write(p.publishPacket(unreleased))
	p.await(v5.PUBREC)
	p.ack(v5.PUBREL, unreleased.id)
	p.await(v5.PUBCOMP)
	p.write(p.publishPacket(repeated))
	p.await(v5.PUBACK)

	c = s.resume("c")
	equal(t, "PUBREL", c.await(v5.PUBREL).id, released.id)
	c.ack(v5.PUBCOMP, released.id)
	for _, want := range inFlight {
		m := c.receive()
		equal(t, "message in flight", []any{m.topic, m.body, m.qos}, []any{want.topic, want.body, want.qos})
		if m.qos == 2 { // only these IDs are stored
			equal(t, "duplicate", []any{m.id, m.dup}, []any{want.id, true})
		}
	}
	c.expect("repeated")
	c.expectNothing()
	absent := s.resume("absent")
	absent.expect("released", "unreceived", "unacknowledged", "unreleased", "repeated", "repeated")
	absent.expectNothing()
}
