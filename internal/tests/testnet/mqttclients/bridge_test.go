package mqttclients_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestABridgeGetsNoEchoAndKeepsRetain(t *testing.T) {
	s := newServer(t, 4)
	for _, s.version = range []byte{3, 4} {
		bridge, other := s.connect(hello{id: "bridge", bridge: true}).subscribe(1, "site/#", "$share/g/jobs"), s.dial("other")
		bridge.publish("site/edge", 1, "its own")
		for _, body := range []string{"value", ""} {
			other.send(message{topic: "site/hub", body: body, qos: 1, retain: true})
			m := bridge.receive()
			equal(t, "body and RETAIN", []any{m.body, m.retain}, []any{body, true})
		}
		bridge.expectNothingFrom(other, "site/marker")
	}
	s.version = 5
	c, err := s.open(hello{})
	must(t, err)
	c.write(s.connectPacket(hello{id: "bridge", bridge: true}))
	s.WaitLog("protocol level 133 is not supported")
}

// Release 0.8.0 made Mosquitto's bridge fall back to an ordinary session, which it resumes after the upgrade.
func TestABridgeGetsNoEchoInItsEarlierSession(t *testing.T) {
	s := newServer(t, 4)
	s.resume("bridge").subscribe(1, "site/#").disconnect()
	s.Restart()
	bridge := s.connect(hello{id: "bridge", bridge: true, durable: true}).subscribe(1, "site/#")
	equal(t, "session present", bridge.connack.present, true)
	bridge.publish("site/edge", 1, "its own")
	bridge.expectNothingFrom(s.dial("other"), "site/marker")
}

// expectNothingFrom checks that a marker from another client is the next message.
func (c *client) expectNothingFrom(publisher *client, topic string) {
	c.t.Helper()
	publisher.publish(topic, 1, "marker")
	c.expect("marker")
}

// startBridge runs Mosquitto with a bridge to the server, whose other settings are the defaults. It returns once that has subscribed.
func (s *server) startBridge() (edge *server) {
	t := s.t
	program, err := exec.LookPath("mosquitto")
	if err != nil {
		program = "/usr/sbin/mosquitto"
	}
	requireClient(t, "test", "-x", program)
	edge = &server{t: t, addr: testnet.FreeAddr(t), version: 5}
	config := filepath.Join(t.TempDir(), "mosquitto.conf")
	const settings = "listener %s 127.0.0.1\nallow_anonymous true\nconnection hub\naddress %s\ntopic site/# both 1\n"
	must(t, os.WriteFile(config, fmt.Appendf(nil, settings, portOf(edge.addr), s.addr), 0o644))
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, "-c", config)
	cmd.Stdout, cmd.Stderr = &out, &out
	must(t, cmd.Start())
	t.Cleanup(func() {
		if _ = cmd.Wait(); t.Failed() { // the end of the test has killed it
			t.Log(out.String())
		}
	})
	s.awaitSessions(1, 1)
	return edge
}

func TestAMosquittoBridgeDeliversEachMessageOnce(t *testing.T) {
	testtier.Long(t)
	hub := newServer(t, 5)
	hub.dial("early").send(message{topic: "site/early", body: "before the bridge", qos: 1, retain: true})
	edge := hub.startBridge()
	sides := []*server{hub, edge}
	var clients []*client
	for _, s := range sides {
		c := s.dial("c").subscribe(1, "site/#")
		c.expect("before the bridge")
		clients = append(clients, c)
	}
	// settle passes a marker each way, which any echo would precede.
	settle := func() {
		for i, from := range clients {
			clients[1-i].expectNothingFrom(from, "site/marker")
			from.expect("marker")
		}
	}
	for i, from := range clients {
		for _, m := range []message{{body: "QoS 0"}, {body: "QoS 1", qos: 1}, {body: "QoS 2", qos: 2}, {body: "value", qos: 1, retain: true},
			{qos: 1, retain: true}} {
			m.topic = "site/state"
			from.send(m)
			from.expect(m.body)
			clients[1-i].expect(m.body)
			settle()
			for _, s := range sides {
				late := s.dial("late").subscribe(0, m.topic)
				if m.retain && m.body != "" {
					late.expect(m.body)
				}
				late.expectNothing()
				late.disconnect()
			}
		}
	}
	equal(t, "warnings about the bridge", strings.Contains(hub.Log(), "MQTT client at"), false)
}
