package mqttclients_test

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"
	v5 "github.com/eclipse/paho.golang/packets"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func as(user, id string) hello { return hello{id: id, user: user, password: "secret", durable: true} }

func TestAClientNeedsAnIdentity(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) MCAUSER(' ')")
		s.wantDenial(hello{id: "device"})
		s.wantDenial(as("device", "c")) // nothing checks the password
		s.WaitLog("AMQ9245E")

		s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) MCAUSER('device') JAASCFG('MQXRConfig')")
		s.wantDenial(as("device", "c"))
		s.requirePasswords(auth.CheckOptional, "alice")
		s.wantDenial(hello{id: "c"})
		s.wantDenial(hello{id: "c", user: "alice"})
		s.wantDenial(hello{id: "c", user: "alice", password: "wrong"})
		s.wantDenial(as("alice", "c"))
		s.WaitLog("user alice has neither PUB nor SUB")
		s.MQSC("SET AUTHREC PROFILE('OTHER.*') OBJTYPE(TOPIC) PRINCIPAL('alice') AUTHADD(SUB)")
		s.connect(as("alice", "c"))
		contains(t, s.MQSC("DISPLAY CHSTATUS(MQTT) CLIENTID('c')"), "MCAUSER(alice)")

		s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) JAASCFG(' ') USECLTID(YES) MCAUSER('other')")
		s.dial("device").subscribe(0, "t")
		s.MQSC("SET CHLAUTH(MQTT) TYPE(BLOCKUSER) USERLIST('nobody')") // the default rule blocks administrators
		s.wantDenial(hello{id: "mqm"})
		s.WaitLog("only asserts")
		s.MQSC("SET CHLAUTH(MQTT) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)")
		s.wantDenial(hello{id: "device"})
	})
}

func TestEmptyCredentialsCountAsNone(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		empty := hello{id: "c", emptyFields: true}
		s.connect(empty).disconnect()
		s.requirePasswords(auth.CheckOptional, "device")
		s.connect(empty)
		contains(t, s.MQSC("DISPLAY CHSTATUS(MQTT) CLIENTID('c')"), "MCAUSER(device)")
		s.wantDenial(hello{id: "c", user: "device", emptyFields: true})
		s.wantDenial(hello{id: "c", password: "secret", emptyFields: true})

		s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) JAASCFG('login')")
		s.wantDenial(empty)
		s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) JAASCFG(' ') MCAUSER(' ')")
		s.wantDenial(empty)
		s.MQSC(`ALTER CHANNEL(MQTT) CHLTYPE(MQTT) MCAUSER('device')
ALTER AUTHINFO(PW) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED)
REFRESH SECURITY TYPE(CONNAUTH)`)
		s.wantDenial(empty)
	})
}

func TestAUserStaysWithinItsAuthority(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *server) {
		s.requirePasswords(auth.CheckAll, "device", "guest")
		s.MQSC(`DEFINE TOPIC(OPEN) TOPICSTR('open')
SET AUTHREC PROFILE(OPEN) OBJTYPE(TOPIC) PRINCIPAL('guest') AUTHADD(PUB,SUB)
SET AUTHREC PROFILE('UNUSED.*') OBJTYPE(TOPIC) PRINCIPAL('guest') AUTHADD(PUB)`)
		owner := s.connect(as("device", "owner"))
		owner.send(message{topic: "secret", body: "kept", qos: 1, retain: true})
		owner.subscribe(1, "#").expect("kept")

		denied := s.choose(0x80, 0x87)
		guest := as("guest", "guest")
		equal(t, "SUBACK", s.connect(guest).trySubscribe(v5.SubOptions{}, nil, "open/#", "secret", "#", "+/x", "$share/open/secret"),
			[]byte{0, denied, denied, denied, denied})
		for _, m := range []message{{topic: "secret", body: "forged"}, {topic: "secret", retain: true}, {topic: " open"}, {topic: "$SYS/MQ/x"}} {
			s.connect(guest).wantPublishRefused(m, 0x87, "MQRC_")
		}
		s.wantDenial(as("guest", "owner"))
		s.wantDenial(hello{id: "owner", user: "guest", password: "secret"})
		guest.will = &message{topic: "secret", body: "forged"}
		s.wantDenial(guest)

		guest.will.topic = "open/will"
		c := s.connect(guest)
		s.MQSC("SET AUTHREC PROFILE(OPEN) OBJTYPE(TOPIC) PRINCIPAL('guest') AUTHRMV(PUB,SUB)")
		c.vanish()
		s.WaitLog("the will of MQTT client", "2035")
		s.wantDenial(as("guest", "guest"))
		s.WaitLog("grant SUB again")

		owner.expectNothing()
		owner.disconnect()
		s.Restart()
		s.wantDenial(hello{id: "owner", user: "guest", password: "secret"})
		s.connect(as("device", "late")).subscribe(1, "secret").expect("kept")
	})
}

func TestRefusalsLeaveNothingBehind(t *testing.T) {
	s := newServer(t, 5)
	s.MQSC("DEFINE TOPIC(SHUT) TOPICSTR('shut')")
	s.dial("member").subscribe(1, "$share/g/shut")
	s.MQSC("ALTER TOPIC(SHUT) SUB(DISABLED)")
	c := s.resume("c")
	if code := c.trySubscribe(v5.SubOptions{}, nil, "$share/g/shut")[0]; code < 0x80 {
		t.Errorf("a new member joined despite SUB(DISABLED), with code %d", code)
	}
	s.MQSC("SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHRMV(PUB,SUB)")
	equal(t, "SUBACK", c.trySubscribe(v5.SubOptions{}, nil, "t", "$share/g/t"), []byte{0x87, 0x87})
	equal(t, "queues and subscriptions", s.sessions(), [2]int{1, 1})
	for range 100 {
		c.write(c.publishPacket(message{topic: "t"}))
	}
	c.ping()
	if n := strings.Count(s.Log(), "AMQ8077W"); n == 0 || n > 20 {
		t.Errorf("102 refusals caused %d log entries", n)
	}
}

func TestARefusedClientKeepsItsSession(t *testing.T) {
	s := newServer(t, 5)
	s.resume("c").subscribe(1, "t").disconnect()
	s.dial("p").publish("t", 1, "kept")
	s.MQSC("SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHRMV(SUB)")
	s.wantDenial(hello{id: "c", durable: true, props: &v5.Properties{SessionExpiryInterval: new(uint32(0))}})
	s.MQSC("SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHADD(SUB)")
	s.resume("c").expect("kept")
	s.refuses("ALTER QLOCAL("+s.Attr("DISPLAY SUB('c:t') DEST", "DEST")+") MSGDLVSQ(PRIORITY)", "MQTT session")
	s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) SSLKEYR('own')")
	s.wantRefusal(hello{id: "later"}, 3, 0x88)
}

func TestOtherProtocolsGainNoExemptions(t *testing.T) {
	s, amqpAddr := newServer(t, 4), testnet.FreeAddr(t)
	s.resume("c").subscribe(1, "t").disconnect()
	s.MQSC(`DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('device')
DEFINE CHANNEL(AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('device')
START CHANNEL(AMQP)`, portOf(amqpAddr))
	wantReason := func(err error, reason string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), reason) {
			t.Fatalf("got %v, want %s", err, reason)
		}
	}
	_, err := mq.Connect(t.Context(), s.ClientOptions("APP"))
	wantReason(err, "2035")
	_, err = mq.Connect(t.Context(), s.ClientOptions("MQTT"))
	wantReason(err, "2539")
	if conn, err := amqp.Dial(t.Context(), "amqp://"+amqpAddr, nil); err == nil {
		defer conn.Close()
		<-conn.Done()
		wantReason(conn.Err(), "2035")
	}

	s.MQSC(`SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('device') AUTHADD(CONNECT)
SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHADD(RESUME)`)
	conn, err := mq.Connect(t.Context(), s.ClientOptions("APP"))
	must(t, err)
	defer conn.Close()
	_, err = conn.Open(t.Context(), s.Attr("DISPLAY SUB('c:t') DEST", "DEST"), mq.Input)
	wantReason(err, "2035")
	_, err = conn.Subscribe(t.Context(), mq.SubOptions{Name: "c:t", Topic: "t", Durable: true})
	wantReason(err, "2429")
	wantReason(conn.Publish(t.Context(), " t", mq.NewText("m"), mq.PubOptions{}), "2085")
}

func TestTLS(t *testing.T) {
	s := newServer(t, 4)
	s.UseCertificate("one")
	s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) SSLCIPH(ANY_TLS12_OR_HIGHER)")
	config := &tls.Config{InsecureSkipVerify: true} // the test certificates name no host
	s.wantDenial(hello{id: "plain"})
	s.connect(hello{id: "c", tls: config}).subscribe(1, "t").publish("t", 1, "over TLS")
	s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) SSLCAUTH(REQUIRED)")
	if _, err := s.tryConnect(hello{id: "c", tls: config}); err == nil {
		t.Error("SSLCAUTH was not enforced")
	}
}

func TestSecurityCheckReportsAnonymousAccess(t *testing.T) {
	s := newServer(t, 4)
	reported := func() bool {
		return strings.Contains(s.fetch("/qmgrd/security"), "CHANNEL('MQTT') admits clients without")
	}
	equal(t, "with MCAUSER, which has no CONNECT", reported(), true)
	s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) JAASCFG('X')")
	equal(t, "with JAASCFG", reported(), false)
	s.MQSC("ALTER CHANNEL(MQTT) CHLTYPE(MQTT) JAASCFG(' ') MCAUSER(' ')")
	equal(t, "without MCAUSER", reported(), false)
}
