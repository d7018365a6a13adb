package amqpclients_test

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func (s *server) wantListening(want bool) {
	s.t.Helper()
	listening := func() bool {
		nc, err := net.Dial("tcp", s.addr)
		if err == nil {
			nc.Close()
		}
		return err == nil
	}
	if want {
		equal(s.t, "listening", listening(), true)
	} else { // a child process of another test can hold the socket between fork and exec
		testnet.Eventually(s.t, "the port is closed", func() bool { return !listening() })
	}
}

func (s *server) fetch(path string) string {
	s.t.Helper()
	response, err := s.HTTP().Get("http://qm" + path)
	must(s.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(s.t, err)
	return string(body)
}

func TestStopWarnsThatItCannotQuiesce(t *testing.T) {
	s := newServer(t)
	for mode, warns := range map[string]bool{"MODE(QUIESCE)": true, "MODE(FORCE)": false, "": false} {
		out := s.MQSC("START CHANNEL(AMQP)\nSTOP CHANNEL(AMQP) %s", mode)
		equal(t, "a warning about "+mode, strings.Contains(out, "AMQ8989W"), warns)
	}
}

func TestStartAndStop(t *testing.T) {
	s := newServer(t)
	s.MQSC("START SERVICE(SYSTEM.AMQP.SERVICE)\nSTART CHANNEL(AMQP) CHLTYPE(AMQP)")
	s.refuses("DELETE CHANNEL(AMQP)", "AMQ9514E")
	s.MQSC("DEFINE CHANNEL(TWIN) CHLTYPE(AMQP) LIKE(AMQP)")
	s.refuses("START CHANNEL(TWIN)", "AMQ9218E", "address already in use")
	s.Restart()
	c := s.dial("c")
	s.MQSC("STOP CHANNEL(AMQP) CHLTYPE(AMQP)")
	<-c.conn.Done()
	wantError(t, c.conn.Err(), "amqp:connection:forced", "the channel was stopped")
	equal(t, "status", s.Attr("DISPLAY CHSTATUS(AMQP)", "STATUS"), "STOPPED")
	s.refuses("STOP CHANNEL(AMQP)", "AMQ9533W")
	s.Restart()
	s.wantListening(false)
	s.MQSC("START CHANNEL(AMQP)")
	s.wantListening(true)
	s.MQSC("STOP SERVICE(SYSTEM.AMQP.SERVICE)\nDELETE CHANNEL(AMQP)")
	s.wantListening(false)
}

// Tests that start processes do not run in parallel. Until a child has called exec, it holds the other tests' ports.
func TestAnUpgradeOpensNoPort(t *testing.T) {
	testtier.Long(t)
	s := &server{Node: testnet.Start(t, "QM", testnet.Options{Release: testnet.SecondRelease}), t: t, addr: testnet.FreeAddr(t)}
	s.MQSC("DEFINE CHANNEL(AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%s)", portOf(s.addr))
	s.refuses("START CHANNEL(AMQP)")
	s.Upgrade()
	s.wantListening(false)
	s.refuses("DISPLAY CHSTATUS(*) CHLTYPE(AMQP)", "AMQ8420I")
	s.MQSC("START CHANNEL(AMQP)")
	s.wantListening(true)
}

func TestStatusMetricsAndPCF(t *testing.T) {
	s := newServer(t)
	s.MQSC("DEFINE QLOCAL(REPLIES)")
	c := s.dial("first")
	s.dial("second")
	c.send("Q", text("1"), text("2"))
	c.next(c.receiver("Q", nil))
	contains := func(out string, texts ...string) { t.Helper(); wantError(t, errors.New(out), texts...) }
	contains(s.MQSC("DISPLAY CHSTATUS(*) CHLTYPE(AMQP)"), "STATUS(RUNNING)", "CONNECTIONS(2)", "PORT("+portOf(s.addr)+")")
	contains(s.MQSC("DISPLAY CHSTATUS(AMQP) CHLTYPE(AMQP) CLIENTID('*')"), "CLIENTID(first)", "CLIENTID(second)", "CONNAME(127.0.0.1)",
		"MCAUSER(app)", "MSGRCVD(2)", "MSGSNT(1)")
	contains(s.MQSC("DISPLAY CONN(*) WHERE(CHANNEL EQ AMQP) CLIENTID"), "CLIENTID(second)")
	contains(s.fetch("/qmgrd/export"), "DEFINE CHANNEL('AMQP')", "PORT("+portOf(s.addr)+")")
	contains(s.fetch("/metrics"), `qmgrd_amqp_connections{channel="AMQP",qmgr="QM"} 2`, `qmgrd_amqp_messages_received_total{channel="AMQP",qmgr="QM"} 2`)

	run := func(code int32, params ...mqi.CFParam) mqi.CFMsg {
		t.Helper()
		request := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: 1, Command: code, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST,
			Params: append([]mqi.CFParam{mqi.CFString(mqi.MQCACH_CHANNEL_NAME, "AMQP"), mqi.CFInt(mqi.MQIACH_CHANNEL_TYPE, mqi.MQCHT_AMQP)}, params...)}
		body, err := request.Append(nil, mqi.NativeCoding(1208))
		must(t, err)
		m := mq.NewMessage(body)
		m.Type, m.Format, m.ReplyTo = mq.Request, mqi.MQFMT_ADMIN, "REPLIES"
		s.PutMessage("SYSTEM.ADMIN.COMMAND.QUEUE", m)
		m = s.Get("REPLIES")
		reply, _, err := mqi.ParseCF(m.Body, mqi.Coding{Encoding: m.Encoding, CCSID: m.CCSID})
		must(t, err)
		equal(t, "reason", reply.Reason, mqi.RC(0))
		return reply
	}
	first := mqi.CFString(mqi.MQCACH_CLIENT_ID, "first")
	reply := run(mqi.MQCMD_INQUIRE_CHANNEL_STATUS, first)
	equal(t, "messages received", reply.Find(mqi.MQIACH_MSGS_RCVD).Int(), int64(2))
	run(mqi.MQCMD_PURGE_CHANNEL, first)
	reply = run(mqi.MQCMD_INQUIRE_CHANNEL_STATUS)
	equal(t, "connections", reply.Find(mqi.MQIACF_CONNECTION_COUNT).Int(), int64(1))
	run(mqi.MQCMD_STOP_CHANNEL)
	s.wantListening(false)
	run(mqi.MQCMD_START_CHANNEL)
	s.wantListening(true)
}
