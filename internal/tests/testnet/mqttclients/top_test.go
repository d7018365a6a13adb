package mqttclients_test

import (
	"fmt"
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

func TestTopHasOneFindingForEachCauseOfRefusedLogins(t *testing.T) {
	s := newServer(t, 5)
	for _, attributes := range []string{"MCAUSER('stranger')", "MCAUSER(' ')", "JAASCFG('login')"} {
		s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) %s", attributes)
		for i := range 6 {
			s.wantDenial(hello{})
			s.wantDenial(hello{id: fmt.Sprint(attributes, i)})
		}
	}
	s.MQSC(setup, portOf(s.addr))
	s.MQSC("SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHRMV(PUB)")
	s.version = 4
	for range 2 { // other refusals are listed by application
		c := s.connect(hello{})
		c.write(c.publishPacket(message{topic: "t", qos: 1, id: 1}))
		c.awaitEnd()
	}
	s.WaitTop("user stranger has neither PUB nor SUB", "the channel has JAASCFG", "object t Refused with 2035")
	if top := s.fetch("/qmgrd/top"); strings.Count(top, "Refused with") != 5 || strings.Count(top, "count 12,") != 3 {
		t.Error(top)
	}
}
