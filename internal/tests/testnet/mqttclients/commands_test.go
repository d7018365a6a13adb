package mqttclients_test

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/temporary"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// service is how scripts for IBM MQ define the service.
const service = `DEFINE SERVICE(SYSTEM.MQXR.SERVICE) CONTROL(QMGR) SERVTYPE(SERVER) STARTCMD('/opt/mqm/mqxr/bin/runMQXRService.sh') REPLACE
SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHADD(PUB,SUB)
`

const defineChannel = "DEFINE CHANNEL(MQTT) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('device') REPLACE"

// 0.7.0 only stored MQTT channels. This test is not parallel, because another process must not inherit its sockets.
func TestAnUpgradeOpensNoPort(t *testing.T) {
	testtier.Long(t)
	s := &server{Node: testnet.Start(t, "QM", testnet.Options{Release: testnet.SeventhRelease}), t: t, addr: testnet.FreeAddr(t), version: 4}
	s.MQSC(service+defineChannel, portOf(s.addr))
	s.Upgrade()
	contains(t, s.MQSC("DISPLAY SVSTATUS(SYSTEM.MQXR.SERVICE)"), "STATUS(RUNNING)")
	s.MQSC(service+defineChannel, portOf(s.addr)) // as a start-up script does
	s.wantListening(false)
	s.MQSC("START CHANNEL(MQTT)")
	s.dial("c")
}

func TestTheServiceStartsNewChannelsAndStopsAll(t *testing.T) {
	t.Parallel()
	s := &server{Node: testnet.Start(t, "QM", testnet.Options{Embedded: true}), t: t, addr: testnet.FreeAddr(t), version: 5}
	s.MQSC(service+defineChannel+"\nSTART SERVICE(SYSTEM.MQXR.SERVICE)\n"+defineChannel, portOf(s.addr), portOf(s.addr))
	contains(t, s.MQSC("DISPLAY SVSTATUS(SYSTEM.MQXR.SERVICE)"), "STATUS(RUNNING)")
	s.Restart()
	s.wantListening(false)

	s.refuses("DELETE CHANNEL(MQTT) CHLTYPE(AMQP)")
	s.MQSC("DELETE CHANNEL(MQTT) CHLTYPE(MQTT)\n"+defineChannel, portOf(s.addr))
	s.dial("c")
	s.Restart()
	c := s.dial("c")
	s.refuses("DELETE CHANNEL(MQTT) CHLTYPE(MQTT)")
	s.MQSC("STOP SERVICE(SYSTEM.MQXR.SERVICE)")
	c.wantEnd(0x98)
	s.refuses("DISPLAY SVSTATUS(SYSTEM.MQXR.SERVICE)")
	s.Restart()
	s.wantListening(false)
}

func TestProtocolAndKeysOfAChannel(t *testing.T) {
	s := newServer(t, 3)
	s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) PROTOCOL(MQTTV311)")
	s.wantRefusal(hello{id: "c"}, 1, 0)
	s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) PROTOCOL(MQTTV3)")
	s.dial("c").disconnect()
	for _, s.version = range []byte{4, 5} {
		s.wantRefusal(hello{id: "c"}, 1, 0x84)
	}
	s.MQSC("STOP CHANNEL(MQTT) CHLTYPE(MQTT)\nALTER CHANNEL(MQTT) CHLTYPE(MQTT) PROTOCOL(HTTP)")
	s.refuses("START CHANNEL(MQTT)", "WebSockets")
	s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) PROTOCOL(MQTTV3) SSLKEYR('/keys.jks')")
	s.refuses("START CHANNEL(MQTT)", "keys of the queue manager")
	s.wantListening(false)
}

func TestClientsAppearWhereOthersDo(t *testing.T) {
	s := newServer(t, 5)
	next := s.Trace("")
	reader, sensor := s.resume("reader").subscribe(1, "home/#"), s.dial("sensor1")
	sensor.send(message{topic: "home/door", body: "shut", qos: 1, retain: true})
	reader.expect("shut")
	for traced := ""; !strings.Contains(traced, "sensor1") || !strings.Contains(traced, "home/door"); {
		event, err := json.Marshal(next())
		must(t, err)
		traced = string(event)
	}
	contains(t, s.MQSC("DISPLAY CHSTATUS(*) CHLTYPE(MQTT)"), "STATUS(RUNNING)", "CONNECTIONS(2)", "PORT("+portOf(s.addr)+")")
	contains(t, s.MQSC("DISPLAY CHSTATUS(MQTT) CHLTYPE(MQTT) CLIENTID('*')"), "CLIENTID(reader)", "CLIENTID(sensor1)", "CONNAME(127.0.0.1)",
		"MCAUSER(device)", "MSGRCVD(1)", "MSGSNT(1)")
	contains(t, s.MQSC("DISPLAY CONN(*) WHERE(CHANNEL EQ MQTT) CLIENTID APPLTAG"), "CLIENTID(sensor1)", "APPLTAG(sensor1)")
	contains(t, s.fetch("/metrics"), `qmgrd_mqtt_connections{channel="MQTT",qmgr="QM"} 2`, `qmgrd_mqtt_sessions{qmgr="QM"} 2`,
		`qmgrd_mqtt_messages_received_total{channel="MQTT",qmgr="QM"} 1`)
	contains(t, s.fetch("/qmgrd/branches"), "sensor1")
	if export := s.fetch("/qmgrd/export"); strings.Contains(export, "SYSTEM.MQTT.SESSION") {
		t.Errorf("a session is exported:\n%s", export)
	}

	s.MQSC("STOP CONN(%s)", s.Attr("DISPLAY CONN(*) WHERE(APPLTAG EQ 'sensor1')", "CONN"))
	sensor.wantEnd(0x98)
	s.resume("other").subscribe(1, "t").disconnect()
	purged := make(chan error)
	go func() {
		_, err := s.TryMQSC("PURGE CHANNEL(MQTT) CHLTYPE(MQTT) CLIENTID('reader')")
		purged <- err
	}()
	reader.wantEnd(0x98)
	must(t, <-purged)
	equal(t, "sessions", s.sessions(), [2]int{1, 1})
	s.MQSC("PURGE CHANNEL(MQTT) CHLTYPE(MQTT)")
	equal(t, "sessions", s.sessions(), [2]int{})
}

func TestPurgeSaysHowManyMessagesItRemoved(t *testing.T) {
	s := newServer(t, 5)
	s.resume("away").subscribe(1, "t").disconnect()
	s.resume("spared").subscribe(1, "t").disconnect()
	s.dial("sensor").publish("t", 1, "one", "two")
	contains(t, s.TerminalMQSC("PURGE CHANNEL(MQTT) CHLTYPE(MQTT) CLIENTID('away')"), "Removed 2 messages.")
}

func TestTemporaryQueueManager(t *testing.T) {
	qm, err := temporary.Start(t.Context(), temporary.Options{Standalone: true, Log: io.Discard})
	must(t, err)
	defer qm.Close()
	s := &server{t: t, addr: strings.TrimPrefix(qm.MQTT, "mqtt://"), version: 5}
	c := s.connect(as("anyone", "c")).subscribe(1, "t")
	c.send(message{topic: "t", body: "m", qos: 1, retain: true})
	equal(t, "body", c.next().body, "m")
	must(t, qm.Reset())
	must(t, qm.BreakConnections())
	c.awaitEnd()
	c = s.connect(as("anyone", "c")).subscribe(1, "t")
	c.expectNothing()
	c.disconnect()
	must(t, qm.Restart(false))
	equal(t, "present", s.connect(as("anyone", "c")).connack.present, true)
}
