package mqttclients_test

import (
	"strings"
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestADeviceOnAChildReachesTheParent(t *testing.T) {
	testtier.Long(t)
	eachVersion(t, func(t *testing.T, child *server) {
		parent := startServer(t, "PARENT", child.version, testnet.Options{Embedded: true})
		testnet.Channel(child.Node, parent.Node, "")
		testnet.Channel(parent.Node, child.Node, "")
		child.MQSC("ALTER QMGR PARENT(PARENT)")
		child.WaitFor("DISPLAY PUBSUB TYPE(PARENT)", "STATUS(ACTIVE)")
		device := child.dial("device")
		device.send(message{topic: "home/door", body: "shut", qos: 1, retain: true})
		c := parent.resume("c").subscribe(2, " leading blank", "home/#")
		m := c.receive()
		equal(t, "retained", []any{m.body, m.retain, m.qos}, []any{"shut", true, 1})
		contains(t, child.fetch("/qmgrd/branches?topic=home"), "SCOPE(GLOBAL)") // a local clear would not last
		device.publish("home/bell", 2, "ring")
		m = c.receive()
		equal(t, "live", []any{m.body, m.retain, m.qos}, []any{"ring", false, 2})

		var bridge *client
		if child.version == 5 {
			bridge = parent.dial("bridge")
			bridge.trySubscribe(v5.SubOptions{QoS: 1, RetainAsPublished: true, RetainHandling: v5.RetainDoNotSend}, nil, "home/#")
		}
		device.send(message{topic: "home/door", qos: 1, retain: true})
		c.expect("")
		if bridge != nil {
			m = bridge.receive()
			equal(t, "the clear, as published", []any{m.body, m.retain}, []any{"", true})
		}
		testnet.Eventually(t, "the clear on the parent", func() bool {
			return strings.Contains(parent.MQSC("DISPLAY TPSTATUS('home/door') RETAINED"), "RETAINED(NO)")
		})
		parent.dial("late").subscribe(1, "home/#").expectNothing()
	})
}

// This test is not parallel: see TestAnUpgradeOpensNoPort.
func TestASessionSurvivesAFailover(t *testing.T) {
	testtier.Long(t)
	group := testnet.StartReplicated(t, "QM")
	s := &server{t: t, addr: testnet.FreeAddr(t)}
	group.MQSC(setup, portOf(s.addr))
	// An election can end any attempt, so each can be repeated.
	exchange := func(what string, request func(*client) []byte, want byte) (last reply) {
		group.Retry(what, func(*testnet.Node) error {
			c, err := s.tryConnect(hello{id: versionNames[s.version], durable: true})
			if err != nil {
				return err
			}
			defer c.nc.Close()
			for c.write(request(c)); err == nil && last.kind != want; {
				last, err = c.read()
			}
			return err
		})
		return last
	}
	ids := map[byte]uint16{}
	nothing := func(*client) []byte { return nil }
	for s.version = range versionNames {
		topic := string('0' + s.version)
		exchange("SUBSCRIBE", func(c *client) []byte { return c.subscribePacket(v5.SubOptions{QoS: 2}, nil, topic) }, v5.SUBACK)
		exchange("PUBLISH", func(c *client) []byte { return c.publishPacket(message{topic: topic, body: "kept", qos: 2, id: 1}) }, v5.PUBREC)
		ids[s.version] = exchange("a delivery that stays unacknowledged", nothing, v5.PUBLISH).id
	}
	group.Active().Kill()
	for s.version = range versionNames {
		m := exchange("a delivery from the next active instance", nothing, v5.PUBLISH)
		equal(t, "message", []any{m.body, m.id, m.dup}, []any{"kept", ids[s.version], true})
	}
}
