package mqttclients_test

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

var updateRefusals = flag.Bool("update-refusals", false, "rewrite "+refusalsFile)

// refusalsFile has a paragraph for each cause and protocol, with the client's error, the log's warnings and the findings of top.
const refusalsFile = "testdata/refusals.txt"

// refusalCause is one reason to refuse a login. Each protocol's channel is named CH.
type refusalCause struct {
	name       string
	only       string // the protocols that have the cause; blank for all
	ini        string
	attributes string // of the channel
	mqsc       string
	passwords  bool          // CONNAUTH requires them
	earlier    *hello        // a client that is connected already
	prepare    func(*server) // runs before mqsc
	client     hello
}

var anyServer = &tls.Config{InsecureSkipVerify: true} // the test certificates name no host

var refusalCauses = []refusalCause{
	{name: "no TLS", attributes: "SSLCIPH(ANY_TLS12_OR_HIGHER)"},
	{name: "no certificate", attributes: "SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(REQUIRED)", client: hello{tls: anyServer}},
	{name: "another cipher", attributes: "SSLCIPH(ANY_TLS13) SSLCAUTH(OPTIONAL)",
		client: hello{tls: &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12}}},
	{name: "blocked address", passwords: true, client: as("device", ""),
		mqsc: "SET CHLAUTH(CH) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)"},
	{name: "blocked user", mqsc: "SET CHLAUTH(CH) TYPE(BLOCKUSER) USERLIST('device')"},
	{name: "no user", only: "AMQP MQTT", attributes: "MCAUSER(' ')"}, // an MQ client always asserts one
	{name: "no password", passwords: true},
	{name: "wrong password", passwords: true, client: hello{user: "device", password: "wrong"}},
	{name: "plaintext password", ini: "Channels:\n PasswordProtection=ALWAYS\n", passwords: true, client: as("device", "")},
	{name: "directory is down", client: as("device", ""), mqsc: `DEFINE AUTHINFO(LDAP) AUTHTYPE(IDPWLDAP) CONNAME('DOWN') SHORTUSR('uid') +
BASEDNU('dc=example') USRFIELD('uid') SECCOMM(NO) FAILDLAY(0)
ALTER QMGR CONNAUTH(LDAP)
REFRESH SECURITY TYPE(CONNAUTH)`},
	{name: "no authority", attributes: "MCAUSER('stranger')"},
	{name: "MaxChannels", ini: "Channels:\n MaxChannels=1\n", earlier: &hello{id: "first"}},
	{name: "MAXINST", only: "MQ AMQP", attributes: "MAXINST(0)"},
	{name: "id of another user", only: "AMQP MQTT", passwords: true, earlier: new(as("other", "c")), client: as("device", "")},
	{name: "invalid id", only: "AMQP MQTT", client: hello{id: "a\tb"}},
	{name: "JAASCFG", only: "MQTT", attributes: "JAASCFG('login')"},
	{name: "SSLKEYR", only: "MQTT", attributes: "SSLKEYR('own')"},
	{name: "PROTOCOL", only: "MQTT", attributes: "PROTOCOL(MQTTV3)"},
	{name: "no WebSocketOrigins", only: "WebSocket", ini: "MQTT:\n WebSocketOrigins=\n", client: hello{origin: pageOrigin}},
	{name: "another origin", only: "WebSocket", client: hello{origin: "https://other.example.com"}},
	{name: "PROTOCOL", only: "WebSocket", attributes: "PROTOCOL(MQTTV3,MQTTV311)"},
	{name: "asserted administrator", only: "MQTT", attributes: "MCAUSER(' ') USECLTID(YES)", client: hello{id: "mqm"},
		mqsc: "SET CHLAUTH(CH) TYPE(BLOCKUSER) USERLIST('nobody')"},
	{name: "asserted user with a password", only: "AMQP MQTT WebSocket", attributes: "MCAUSER(' ') USECLTID(YES)", client: hello{id: "device"},
		prepare: func(s *server) { s.requirePasswords(auth.CheckAdmins, "device") }},
	{name: "asserted user who was deleted", only: "AMQP MQTT WebSocket", attributes: "MCAUSER(' ') USECLTID(YES)",
		client: hello{id: "device"}, prepare: func(s *server) {
			s.requirePasswords(auth.CheckAdmins, "device")
			must(s.t, qmdir.EditUsers(s.DataDir, s.Name, func(table *auth.Users) error { table.Delete("device"); return nil }))
			s.MQSC("REFRESH SECURITY")
		}},
	{name: "lost SUB", only: "MQTT", prepare: leaveSession, client: hello{durable: true},
		mqsc: "SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHRMV(SUB)"},
	{name: "queue of the session in use", only: "MQTT", client: hello{durable: true}, prepare: func(s *server) {
		leaveSession(s)
		_, err := s.Connect().Open(s.t.Context(), s.Attr("DISPLAY SUB('c:t') DEST", "DEST"), mq.Input)
		must(s.t, err)
	}},
	{name: "forbidden will", only: "MQTT", client: hello{will: &message{topic: "t"}},
		mqsc: "SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHRMV(PUB)"},
}

// leaveSession returns once the queue manager has closed the session's queue.
func leaveSession(s *server) { s.resume("c").subscribe(1, "t").disconnect() }

// loginProtocols connect a client, which stays until the test ends.
var loginProtocols = []struct {
	name, channelType string
	login             func(s *server, h hello) error
}{
	{"MQ", "SVRCONN", func(s *server, h hello) error {
		o := s.ClientOptions("CH")
		o.ApplName, o.User, o.Password, o.TLS = h.id, h.user, h.password, h.tls
		conn, err := mq.Connect(s.t.Context(), o)
		if err != nil {
			return errors.New(cmp.Or(reasonName.FindString(err.Error()), err.Error()))
		}
		s.t.Cleanup(func() { conn.Close() })
		return nil
	}},
	{"AMQP", "AMQP", func(s *server, h hello) error {
		o, scheme := &amqp.ConnOptions{ContainerID: h.id, TLSConfig: h.tls}, "amqp://"
		if h.tls != nil {
			scheme = "amqps://"
		}
		if h.user != "" {
			o.SASLType = amqp.SASLTypePlain(h.user, h.password)
		}
		conn, err := amqp.Dial(s.t.Context(), scheme+s.addr, o)
		if err == nil {
			s.t.Cleanup(func() { conn.Close() })
			if _, err = conn.NewSession(s.t.Context(), nil); err != nil { // go-amqp reports a refusal that follows open only now
				<-conn.Done()
				err = conn.Err()
			}
		}
		if e, ok := errors.AsType[*amqp.Error](err); ok {
			return fmt.Errorf("%s: %s", e.Condition, e.Description)
		}
		return err
	}},
	{"MQTT", "MQTT", loginWithMQTT},
	{"WebSocket", "MQTT", func(s *server, h hello) error {
		s.webSockets = true
		return loginWithMQTT(s, h)
	}},
}

func loginWithMQTT(s *server, h hello) error {
	c, err := s.tryConnect(h)
	if c != nil && c.connack.code() != 0 {
		return fmt.Errorf("%w: %s", err, c.connack.props.ReasonString)
	}
	return err
}

func TestRefusedLogins(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	stored, err := os.ReadFile(refusalsFile)
	must(t, err)
	want := map[string]string{}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(string(stored)), "\n\n") {
		title, result, _ := strings.Cut(paragraph, "\n")
		want[title] = result
	}
	var all []string
	for _, cause := range refusalCauses {
		for _, p := range loginProtocols {
			if cause.only != "" && !strings.Contains(cause.only+" ", p.name+" ") {
				continue
			}
			title := cause.name + ", " + p.name
			t.Run(title, func(t *testing.T) {
				s := cause.start(t, p.channelType)
				if cause.earlier != nil {
					must(t, p.login(s, *cause.earlier))
				}
				got := s.refusalOf(strings.Count(want[title], "\nlog: "), func() error {
					h := cause.client
					h.id = cmp.Or(h.id, "c")
					return p.login(s, h)
				})
				if all = append(all, title+"\n"+got+"\n"); got != want[title] && !*updateRefusals {
					t.Errorf("got\n%s\nwant\n%s", got, want[title])
				}
			})
		}
	}
	for _, reason := range []discard.Reason{discard.QMgrUnavailable, discard.ClientIDInUse, discard.InvalidConnect} {
		if !strings.Contains(string(stored), reason.Text()) && !*updateRefusals {
			t.Errorf("no refusal says: %s", reason.Text())
		}
	}
	if strings.Contains(strings.Join(all, ""), discard.CallFailed.Text()) {
		t.Error("a refusal has no reason of its own, so top gives no remedy for it")
	}
	if *updateRefusals {
		must(t, os.WriteFile(refusalsFile, []byte(strings.Join(all, "\n")), 0o644))
	}
}

func (c refusalCause) start(t *testing.T, channelType string) *server {
	o := testnet.Options{Embedded: true, INI: originsINI + c.ini}
	s := &server{Node: testnet.Start(t, "QM", o), t: t, addr: testnet.FreeAddr(t), version: 5}
	for _, user := range []string{"device", "other"} {
		s.MQSC(`SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('%[1]s') AUTHADD(CONNECT)
SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('%[1]s') AUTHADD(PUB,SUB)`, user)
	}
	if channelType == "SVRCONN" {
		s.MQSC("DEFINE CHANNEL(CH) CHLTYPE(SVRCONN) MCAUSER('device')")
	} else {
		s.MQSC("DEFINE CHANNEL(CH) CHLTYPE(%s) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('device')\nSTART CHANNEL(CH)", channelType, portOf(s.addr))
	}
	if strings.Contains(c.attributes, "SSLCIPH") {
		s.UseCertificate("one")
	}
	if c.prepare != nil {
		c.prepare(s)
	}
	if c.passwords {
		s.requirePasswords(auth.CheckAll, "device", "other")
	}
	s.MQSC("ALTER CHANNEL(CH) CHLTYPE(%s) %s\n%s", channelType, c.attributes,
		strings.Replace(c.mqsc, "DOWN", testnet.ConnName(testnet.FreeAddr(t)), 1))
	return s
}

var (
	portNumber   = regexp.MustCompile(`(127\.0\.0\.1)(:\d+|\(\d+\))`)
	reasonName   = regexp.MustCompile(`MQRC_\w+`)
	inboxName    = regexp.MustCompile(`(SYSTEM\.MQTT\.SESSION\.)\w+`)
	assertedUser = regexp.MustCompile(` \(asserted user "[^"]*"\)`) // an MQ client asserts the user of its process
	ageAndRemedy = regexp.MustCompile(`, last \S+ ago|; [^;()]*$`)
)

// refusalOf describes what a login that must fail leaves behind. An MQ client can have its reply before the log has all entries.
func (s *server) refusalOf(entries int, login func() error) string {
	before := len(s.Log())
	err := login()
	if err == nil {
		s.t.Fatal("the client was admitted")
	}
	var logged, findings []string
	testnet.Eventually(s.t, fmt.Sprint(entries, " warnings in the log"), func() bool {
		logged = nil
		for line := range strings.Lines(s.Log()[before:]) {
			var entry map[string]any
			must(s.t, json.Unmarshal([]byte(line), &entry))
			if entry["level"] == "info" || entry[obs.FieldAMQ] == nil {
				continue
			}
			text := fmt.Sprintf("log: %v %v", entry[obs.FieldAMQ], entry["message"])
			text = assertedUser.ReplaceAllString(text, "")
			if cause := entry["error"]; cause != nil {
				text += fmt.Sprint(": ", cause)
			}
			logged = append(logged, text)
		}
		return len(logged) >= max(entries, 1)
	})
	var top struct{ Findings []diagnosis.Finding }
	must(s.t, json.Unmarshal([]byte(s.fetch("/qmgrd/top")), &top))
	for _, f := range top.Findings {
		if strings.HasPrefix(f.Problem, "Refused") {
			findings = append(findings, fmt.Sprintf("top: %s: %s", f.Name, ageAndRemedy.ReplaceAllString(f.Cause, "")))
		}
	}
	if findings == nil {
		s.t.Error("qmgrd top omits the refusal")
	}
	lines := slices.Concat([]string{"reply: " + err.Error()}, logged, findings)
	return inboxName.ReplaceAllString(portNumber.ReplaceAllString(strings.Join(lines, "\n"), "$1"), "$1*")
}
