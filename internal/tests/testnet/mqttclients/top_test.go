package mqttclients_test

import (
	"net"
	"strings"
	"testing"
)

func (s *server) wantNoChannelFinding() {
	s.t.Helper()
	if top := s.fetch("/qmgrd/top"); strings.Contains(top, `"kind":"channel"`) {
		s.t.Fatal(top)
	}
}

func TestTopListsTheChannel(t *testing.T) {
	s := newServer(t, 5)
	c := s.dial("c")
	c.send(message{topic: "t", body: "m", qos: 1})
	c.disconnect()
	s.MQSC("STOP CHANNEL(MQTT)")
	contains(t, s.fetch("/qmgrd/top"), `{"name":"MQTT","type":"MQTT","status":"STOPPED","messages":1,`)
	s.wantNoChannelFinding()
	s.MQSC("START CHANNEL(MQTT)")
	contains(t, s.fetch("/qmgrd/top"), `{"name":"MQTT","type":"MQTT","status":"RUNNING"`)
}

func TestTopReportsAPortInUse(t *testing.T) {
	s := newServer(t, 5)
	other, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer other.Close()
	finding := "{true channel MQTT Not listening cannot listen on " + other.Addr().String()
	s.MQSC(defineChannel, portOf(other.Addr().String()))
	s.Restart()
	s.WaitTop(finding, "in use", "tried again")
	s.WaitNetwork("Not listening")
	contains(t, s.fetch("/qmgrd/overview"), "Not listening")
	s.MQSC("STOP CHANNEL(MQTT)")
	s.wantNoChannelFinding()

	s.refuses("START CHANNEL(MQTT)")
	s.WaitTop(finding, "in use", "run START CHANNEL")
	s.MQSC(setup, portOf(s.addr))
	s.wantNoChannelFinding()
}
