// Package mqttclients_test tests MQTT channels from the side of their clients.
package mqttclients_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/leaks"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) {
	testnet.RunChild()
	testnet.Economize()
	leaks.VerifyTestMain(m)
}

// server is a queue manager with the running channel MQTT, whose clients run as the user device.
type server struct {
	*testnet.Node
	t          *testing.T
	addr       string
	version    byte // the protocol level of its clients
	webSockets bool // its clients use them
}

// setup takes the port. It can be repeated.
const setup = `SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHADD(PUB,SUB)
DEFINE CHANNEL(MQTT) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('device') REPLACE
START CHANNEL(MQTT) CHLTYPE(MQTT)`

func newServer(t *testing.T, version byte) *server {
	t.Parallel()
	return startServer(t, "QM", version, testnet.Options{Embedded: true})
}

func startServer(t *testing.T, name string, version byte, o testnet.Options) *server {
	if *overWebSockets {
		o.INI += originsINI
	}
	s := &server{Node: testnet.Start(t, name, o), t: t, addr: testnet.FreeAddr(t), version: version, webSockets: *overWebSockets}
	s.MQSC(setup, portOf(s.addr))
	return s
}

var versionNames = map[byte]string{3: "3.1", 4: "3.1.1", 5: "5"}

// eachVersion runs a test with a new queue manager for each protocol version.
func eachVersion(t *testing.T, test func(*testing.T, *server)) {
	t.Parallel()
	for version, name := range versionNames {
		t.Run(name, func(t *testing.T) { test(t, newServer(t, version)) })
	}
}

// choose returns what the protocol version calls for.
func (s *server) choose(before5, with5 byte) byte {
	if s.version == 5 {
		return with5
	}
	return before5
}

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal(t testing.TB, what string, got, want any) {
	t.Helper()
	if g, w := fmt.Sprint(got), fmt.Sprint(want); g != w {
		t.Fatalf("%s: got %.300q, want %.300q", what, g, w)
	}
}

func contains(t testing.TB, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			t.Fatalf("%q is missing in\n%.3000s", text, out)
		}
	}
}

func (s *server) refuses(command string, texts ...string) {
	s.t.Helper()
	out, err := s.TryMQSC(command)
	if err == nil {
		s.t.Fatalf("%s succeeded", command)
	}
	contains(s.t, out, texts...)
}

func (s *server) fetch(path string) string { return string(s.Request(http.MethodGet, path)) }

// count returns the number of rows of a DISPLAY command.
func (s *server) count(display, keyword string) int {
	out, _ := s.TryMQSC(display)
	return strings.Count(out, " "+keyword+"(")
}

const sessionQueues = "DISPLAY QLOCAL(SYSTEM.MQTT.SESSION.*)"

// sessions returns the numbers of the queues and subscriptions of sessions.
func (s *server) sessions() [2]int {
	return [2]int{s.count(sessionQueues, "QUEUE"), s.count("DISPLAY SUB(*) WHERE(SUBTYPE EQ API)", "SUBID")}
}

func (s *server) awaitSessions(queues, subscriptions int) {
	s.t.Helper()
	testnet.Eventually(s.t, fmt.Sprint(queues, " queues and ", subscriptions, " subscriptions"), func() bool {
		return s.sessions() == [2]int{queues, subscriptions}
	})
}

func (s *server) wantListening(want bool) {
	s.t.Helper()
	nc, err := net.Dial("tcp", s.addr)
	if err == nil {
		nc.Close()
	}
	equal(s.t, "listening", err == nil, want)
}

// publishFromMQ publishes as an MQ application.
func (s *server) publishFromMQ(topic string, m *mq.Message) error {
	conn := s.Connect()
	defer conn.Close()
	return conn.Publish(s.t.Context(), topic, m, mq.PubOptions{})
}

func persistent(text string) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = mq.Persistent
	return m
}

// requirePasswords makes CONNAUTH check passwords. Each user's password is "secret".
func (s *server) requirePasswords(check string, users ...string) {
	must(s.t, qmdir.EditUsers(s.DataDir, s.Name, func(table *auth.Users) (err error) {
		for _, user := range users {
			err = errors.Join(err, testnet.SetUser(table, user, "secret"))
		}
		return err
	}))
	s.MQSC(`DEFINE AUTHINFO(PW) AUTHTYPE(IDPWOS) CHCKCLNT(%s) ADOPTCTX(YES) FAILDLAY(0)
ALTER QMGR CONNAUTH(PW)
REFRESH SECURITY TYPE(CONNAUTH)`, check)
}
