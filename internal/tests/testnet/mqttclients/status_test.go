package mqttclients_test

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

const (
	clientStatus  = "DISPLAY CHSTATUS(MQTT) CHLTYPE(MQTT) CLIENTID(*) "
	absentClients = "DISPLAY CHS(*) CHLTYPE(MQTT) CLIENTID(*) WHERE(STATUS EQ DISCONNECTED) "
)

func TestStatusHasIBMsKeywords(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		c := s.connect(hello{id: "lamp", user: "joe", password: "unchecked", durable: true, keepAlive: 600}).subscribe(1, "in")
		contains(t, s.MQSC("DISPLAY CHSTATUS(MQTT) CHLTYPE(MQTT) SUMMARY"), "CONNECTIONS(1)", "STATUS(RUNNING)")
		s.refuses(clientStatus+"SUMMARY", "excludes CLIENTID")
		protocol := map[byte]string{3: "MQTTV3", 4: "MQTTV311", 5: "MQTTV311"}[s.version]
		contains(t, s.MQSC(clientStatus+"CLNTUSER KAINT PROTOCOL PENDING INDOUBTIN INDOUBTOUT LMSGDATE"), "CLNTUSER(joe)", "KAINT(900000)",
			"PROTOCOL("+protocol+")", "PENDING(0)", "INDOUBTIN(0)", "INDOUBTOUT(0)", "LMSGDATE( )")

		c.write(c.publishPacket(message{topic: "out", qos: 2, id: 7}))
		c.await(v5.PUBREC)
		for range 35 {
			must(t, s.publishFromMQ("in", persistent("m")))
		}
		s.WaitFor(clientStatus+"ALL", "INDOUBTIN(1)", "INDOUBTOUT(32)", "PENDING(3)")
		out := s.MQSC(clientStatus + "CHLSDATE CHLSTIME LMSGDATE LMSGTIME")
		equal(t, "dates and times in "+out, len(regexp.MustCompile(`(DATE|TIME)\([-.0-9]{8,10}\)`).FindAllString(out, -1)), 4)

		c.vanish()
		s.WaitFor(absentClients+"ALL", "CLIENTID(lamp)", "INDOUBTIN(1)", "INDOUBTOUT(32)", "PENDING(35)")
		s.Restart()
		contains(t, s.MQSC(absentClients+"ALL"), "CHANNEL(MQTT)", "MCAUSER(device)", "INDOUBTIN(1)", "INDOUBTOUT(0)", "PENDING(35)")
		c = s.resume("lamp")
		c.ack(v5.PUBREL, 7)
		c.await(v5.PUBCOMP)
		for range 35 {
			c.receive()
		}
		s.WaitFor(clientStatus+"ALL", "INDOUBTIN(0)", "INDOUBTOUT(0)", "PENDING(0)")
	})
}

func TestOnlyAFilterListsAbsentClients(t *testing.T) {
	s := newServer(t, 5)
	s.dial("here")
	s.resume("away").subscribe(1, "t").disconnect()
	must(t, s.publishFromMQ("t", persistent("m")))
	s.WaitFor(absentClients, "CLIENTID(away)", "STATUS(DISCONNECTED)")
	clients := func(command string) (ids []string) {
		out, _ := s.TryMQSC(command)
		for _, match := range regexp.MustCompile(`CLIENTID\((\w+)\)`).FindAllStringSubmatch(out, -1) {
			ids = append(ids, match[1])
		}
		return ids
	}
	for command, want := range map[string]string{
		clientStatus: "here", clientStatus + "ALL": "here", clientStatus + "WHERE(STATUS NE STOPPED)": "here",
		absentClients: "away", clientStatus + "WHERE(STATUS NE RUNNING)": "away", clientStatus + "WHERE(PENDING GT 0)": "away",
		clientStatus + "WHERE(PENDING GE 0)": "here away", absentClients + "CONNAME('127.0.0.1')": "",
		"DISPLAY CHSTATUS(OTHER) CLIENTID(*) WHERE(PENDING GT 0)": "", "DISPLAY CHSTATUS(*) CLIENTID('b*') WHERE(PENDING GT 0)": "",
		"DISPLAY CHSTATUS(*) CHLTYPE(AMQP) CLIENTID(*) WHERE(PENDING GT 0)": "",
	} {
		equal(t, command, strings.Join(clients(command), " "), want)
	}
	s.MQSC("STOP CHANNEL(MQTT)\nDELETE CHANNEL(MQTT) CHLTYPE(MQTT)")
	equal(t, "without its channel", clients(absentClients), "[away]")
}

func TestPCFHasTheStatusOfClients(t *testing.T) {
	s := newServer(t, 4)
	inquire := func(want map[int32]any, params ...mqi.CFParam) {
		t.Helper()
		params = append(params, mqi.CFString(mqi.MQCACH_CHANNEL_NAME, "*"), mqi.CFInt(mqi.MQIACH_CHANNEL_TYPE, mqi.MQCHT_MQTT))
		response, got := s.PCF(mqi.MQCMD_INQUIRE_CHANNEL_STATUS, params...), map[int32]any{}
		equal(t, "reason", response.Reason, 0)
		for _, p := range response.Params {
			equal(t, "an earlier value of a parameter", got[p.ID], nil)
			if got[p.ID] = p.Int(); p.Type == mqi.MQCFT_STRING {
				got[p.ID] = strings.TrimSpace(p.Text())
			}
		}
		for id, value := range want {
			equal(t, fmt.Sprint("parameter ", id), got[id], value)
		}
	}
	c := s.connect(hello{id: "lamp", user: "joe", password: "unchecked", durable: true, keepAlive: 600}).subscribe(1, "t")
	anyClient := mqi.CFString(mqi.MQCACH_CLIENT_ID, "*")
	inquire(map[int32]any{mqi.MQIACF_CONNECTION_COUNT: 1}, mqi.CFInts(mqi.MQIACH_CHANNEL_SUMMARY_ATTRS, mqi.MQIACF_CONNECTION_COUNT))
	want := map[int32]any{mqi.MQCACH_CLIENT_USER_ID: "joe", mqi.MQIACH_KEEP_ALIVE_INTERVAL: 900000, mqi.MQIACH_PROTOCOL: mqi.MQPROTO_MQTTV311,
		mqi.MQIACH_IN_DOUBT_IN: 0, mqi.MQIACH_IN_DOUBT_OUT: 0, mqi.MQIACH_PENDING_OUT: 0, mqi.MQCACH_LAST_MSG_DATE: ""}
	inquire(want, anyClient)
	inquire(want, anyClient, mqi.CFInts(mqi.MQIACH_CHANNEL_INSTANCE_ATTRS, slices.Collect(maps.Keys(want))...))

	c.disconnect()
	must(t, s.publishFromMQ("t", persistent("m")))
	s.WaitFor(absentClients, "CLIENTID(lamp)")
	inquire(map[int32]any{mqi.MQCACH_CLIENT_ID: "lamp", mqi.MQIACH_CHANNEL_STATUS: mqi.MQCHS_DISCONNECTED, mqi.MQIACH_PENDING_OUT: 1},
		anyClient, mqi.CFParam{Type: mqi.MQCFT_INTEGER_FILTER, ID: mqi.MQIACH_CHANNEL_STATUS, Op: mqi.MQCFOP_EQUAL,
			Ints: []int64{mqi.MQCHS_DISCONNECTED}})
}
