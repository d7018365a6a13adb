package temporary

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

const ownChannels = `DEFINE QLOCAL(Q)
DEFINE QLOCAL(CLOSED)
DEFINE CHANNEL(A) CHLTYPE(SVRCONN)
DEFINE CHANNEL(B) CHLTYPE(SVRCONN) MCAUSER('app')
DEFINE CHANNEL(OFF) CHLTYPE(SVRCONN) MCAUSER('nobody')
`

// tryPut takes a channel, a queue and an optional user.
func tryPut(t *testing.T, s *Server, attempt string) error {
	words := strings.Fields(attempt)
	o := mq.Options{Addr: s.Address, Channel: words[0]}
	if len(words) > 2 {
		o.User, o.Password = words[2], "anything"
	}
	c, err := mq.Connect(t.Context(), o)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Put1(t.Context(), words[1], mq.NewText("x"), mq.PutOptions{})
}

func TestClientsAreAdmittedUnlessTheScriptRefusesThem(t *testing.T) {
	const (
		backstop = "SET CHLAUTH(*) TYPE(ADDRESSMAP) ADDRESS(*) USERSRC(NOACCESS) ACTION(REPLACE)\n"
		allowB   = "SET CHLAUTH(B) TYPE(ADDRESSMAP) ADDRESS(*) USERSRC(CHANNEL)"
		grant    = "SET AUTHREC OBJTYPE(QUEUE) PROFILE(Q) PRINCIPAL('app') AUTHADD(PUT)\n"
		connect  = "SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT)"
	)
	plain, dev := Options{Standalone: true}, Options{Standalone: true, Dev: true}
	for name, c := range map[string]struct {
		options                   Options
		script, admitted, refused string
	}{
		"no security":       {plain, "", "A Q, A Q somebody, B Q, B Q somebody, SYSTEM.DEF.SVRCONN Q", "OFF Q"},
		"mqtest":            {Options{}, "", "TEST.SVRCONN Q", "A Q, B Q"},
		"rules":             {plain, backstop + allowB + " CHCKCLNT(REQUIRED)", "B Q app, TEST.SVRCONN Q", "A Q, B Q"},
		"enabled rules":     {plain, backstop + allowB + "\nALTER QMGR CHLAUTH(ENABLED)", "B Q", "A Q, TEST.SVRCONN Q"},
		"disabled rules":    {plain, backstop + "ALTER QMGR CHLAUTH(DISABLED)", "A Q", "OFF Q"},
		"a mapped user":     {plain, "SET CHLAUTH(A) TYPE(ADDRESSMAP) ADDRESS(*) USERSRC(MAP) MCAUSER('guest')", "B Q", "A Q"},
		"a blocked user":    {plain, "SET CHLAUTH(*) TYPE(BLOCKUSER) USERLIST('app') ACTION(REPLACE)", "A Q", "B Q"},
		"a blocked address": {plain, "SET CHLAUTH(*) TYPE(BLOCKADDR) ADDRLIST('127.0.0.1')", "TEST.SVRCONN Q", "A Q"},
		"records":           {plain, grant + connect, "B Q, TEST.SVRCONN CLOSED", "A Q, A Q app, B CLOSED"},
		"passwords": {plain, "DEFINE AUTHINFO(P) AUTHTYPE(IDPWOS) CHCKCLNT(OPTIONAL) FAILDLAY(0)\nALTER QMGR CONNAUTH(P)",
			"B Q", "B Q app"},
		"dev": {dev, "ALTER QLOCAL(DEV.QUEUE.1) MAXDEPTH(9)\nSTOP LISTENER(SYSTEM.LISTENER.TCP.1)\nSTART LISTENER(DEV.LISTENER.TCP)",
			"DEV.APP.SVRCONN DEV.QUEUE.1, DEV.APP.SVRCONN Q app, DEV.ADMIN.SVRCONN Q admin, DEV.ADMIN.SVRCONN Q, A Q", "OFF Q"},
		"dev with security": {dev, grant + backstop, "DEV.APP.SVRCONN DEV.QUEUE.1, DEV.APP.SVRCONN Q app, DEV.ADMIN.SVRCONN CLOSED admin",
			"DEV.APP.SVRCONN CLOSED, B Q"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startWith(t, c.options, ownChannels+c.script)
			check := func() {
				for attempt := range strings.SplitSeq(c.admitted, ", ") {
					if err := tryPut(t, s, attempt); err != nil {
						t.Errorf("%s: %v", attempt, err)
					}
				}
				for attempt := range strings.SplitSeq(c.refused, ", ") {
					err := tryPut(t, s, attempt)
					if refusal, ok := errors.AsType[*mq.Error](err); !ok || int(refusal.Reason) != int(mqi.MQRC_NOT_AUTHORIZED) {
						t.Errorf("%s: got %v, want 2035", attempt, err)
					}
				}
			}
			check()
			must(t, s.Restart(false))
			check()
		})
	}
}

func TestReportsHaveTheClientsAuthority(t *testing.T) {
	s := start(t, ownChannels)
	c, err := mq.Connect(t.Context(), mq.Options{Addr: s.Address, Channel: "B"})
	must(t, err)
	defer c.Close()
	q, m := open(t, c, "Q"), mq.NewText("x")
	m.Report, m.ReplyTo = mqi.MQRO_COD_WITH_DATA, "Q"
	must(t, q.Put(t.Context(), m, mq.PutOptions{}))
	expect(t, "the message and its report", drain(t, q), "x x")
}

func TestDevListensOnlyOnTheGivenLoopbackAddress(t *testing.T) {
	for _, address := range []string{":0", "0.0.0.0:0", "[::]:0", "192.0.2.1:0", "host.invalid:0", "1414", "127.0.0.1"} {
		s, err := Start(t.Context(), Options{Standalone: true, Listen: address, Log: io.Discard})
		if err == nil {
			s.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "needs a loopback address") {
			t.Errorf("%s: %v", address, err)
		}
	}
	port := freePort(t)
	s := startWith(t, Options{Standalone: true, Dev: true, Listen: fmt.Sprint("localhost:", port)}, "START LISTENER(DEV.LISTENER.TCP)")
	status, err := qmdir.StatusOf(t.Context(), s.Data, s.QueueManager)
	if err != nil || len(status.Listeners) != 1 || status.Listeners[0].Address != fmt.Sprint("127.0.0.1:", port) {
		t.Errorf("%+v, %v", status, err)
	}
}
