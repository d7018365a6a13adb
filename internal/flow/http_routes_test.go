package flow_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"
	"github.com/eclipse/paho.mqtt.golang/packets"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// openPort starts an AMQP or MQTT channel whose clients have all authority, and connects to it.
func (s server) openPort(kind string) net.Conn {
	addr := testnet.FreeAddr(s.t)
	_, port, _ := net.SplitHostPort(addr)
	s.MQSC(`SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT,INQ)
		SET AUTHREC OBJTYPE(QUEUE) PROFILE(%[3]s) PRINCIPAL('app') AUTHADD(ALLMQI)
		SET AUTHREC OBJTYPE(TOPIC) PROFILE(SYSTEM.BASE.TOPIC) PRINCIPAL('app') AUTHADD(ALLMQI)
		DEFINE CHANNEL(%[1]s) CHLTYPE(%[1]s) LOCLADDR('127.0.0.1') PORT(%[2]s) MCAUSER('app')
		START CHANNEL(%[1]s) CHLTYPE(%[1]s)`, kind, port, requestQueue)
	conn, err := net.Dial("tcp", addr)
	s.check(err)
	s.t.Cleanup(func() { conn.Close() })
	return conn
}

// The routes inside the core are in TestEveryRouteFollowsTheQueueRules, those of flows in TestAFlowCannotForgeARequest, and those of the
// command line in the script flow_calls.
func TestNoInterfaceReachesTheQueueOfRequests(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s, partner := startServer(t), testnet.Start(t, "QM2", testnet.Options{})
	s.run(fixtureObjects() + flowScript("FO", webFanOut(0)) + strings.ReplaceAll(`STOP FLOW(FO)
		DEFINE QALIAS(ALIAS) TARGET(#); DEFINE QLOCAL(STREAMED) STREAMQ(#) STRMQOS(MUSTDUP)
		DEFINE SUB(S) TOPICSTR('t') DEST(#); ALTER TOPIC(SYSTEM.BASE.TOPIC) PMSGDLV(ALLAVAIL)`, "#", requestQueue))
	put := func(queue string) string {
		return fmt.Sprint(s.Connect().Put1(t.Context(), queue, mq.NewText("forged"), mq.PutOptions{}))
	}
	deadLetter := func() string {
		header := s.Get("DLQ").Body
		return fmt.Sprint(binary.NativeEndian.Uint32(header[8:])) // its Reason
	}
	for _, route := range []struct {
		name string
		try  func() string // returns the refusal
	}{
		{"MQPUT1", func() string { return put(requestQueue) }},
		{"alias", func() string { return put("ALIAS") }},
		{"STREAMQ", func() string { return put("STREAMED") }},
		{"REST", func() string {
			const url = "http://qmgrd/ibmmq/rest/v3/messaging/qmgr/QM1/queue/" + requestQueue + "/message"
			request, _ := http.NewRequest("POST", url, strings.NewReader("x"))
			request.Header = http.Header{"Content-Type": {"text/plain"}, "Ibm-Mq-Rest-Csrf-Token": {"1"}}
			response, err := s.HTTP().Do(request)
			s.check(err)
			defer response.Body.Close()
			text, _ := io.ReadAll(response.Body)
			return string(text)
		}},
		{"AMQP", func() string {
			conn, err := amqp.NewConn(t.Context(), s.openPort("AMQP"), &amqp.ConnOptions{SASLType: amqp.SASLTypeAnonymous()})
			s.check(err)
			defer conn.Close()
			session, err := conn.NewSession(t.Context(), nil)
			s.check(err)
			sender, err := session.NewSender(t.Context(), requestQueue, &amqp.SenderOptions{TargetCapabilities: []string{"queue"}})
			s.check(err)
			return fmt.Sprint(sender.Send(t.Context(), amqp.NewMessage([]byte("forged")), nil))
		}},
		{"MQTT and a subscription", func() string {
			conn := s.openPort("MQTT")
			s.check((&packets.ConnectPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Connect}, ProtocolName: "MQTT",
				ProtocolVersion: 4, ClientIdentifier: "c", CleanSession: true}).Write(conn))
			s.check((&packets.PublishPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Publish, Qos: 1}, TopicName: "t",
				MessageID: 1, Payload: []byte("forged")}).Write(conn))
			return deadLetter()
		}},
		{"remote queue and channel", func() string {
			testnet.Channel(partner, s.Node, "")
			partner.MQSC("DEFINE QREMOTE(THERE) RNAME(%s) RQMNAME(QM1)", requestQueue)
			partner.Put("THERE", "forged")
			return deadLetter()
		}},
	} {
		if got := route.try(); !strings.Contains(got, "2035") || s.Depth(requestQueue) > 0 {
			t.Errorf("%s: got %q, and the depth is %d", route.name, got, s.Depth(requestQueue))
		}
	}
}
