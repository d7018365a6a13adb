package amqpclients_test

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

func (s *server) userOf(clientID string) string {
	return s.Attr("DISPLAY CHSTATUS(AMQP) CLIENTID('"+clientID+"')", "MCAUSER")
}

func (s *server) refusalOf(clientID string) error {
	r := openRaw(s, codec.Open{ContainerID: clientID})
	defer r.nc.Close()
	return r.expectClose()
}

func TestIdentityWithoutPasswords(t *testing.T) {
	s := newServer(t)
	_, err := s.tryDial(&amqp.ConnOptions{ContainerID: "unchecked", SASLType: amqp.SASLTypePlain("root", "anything")})
	must(t, err)
	equal(t, "user", s.userOf("unchecked"), "app")

	s.MQSC("ALTER CHANNEL(AMQP) CHLTYPE(AMQP) USECLTID(YES)\nSET AUTHREC OBJTYPE(QMGR) PRINCIPAL('sensor') AUTHADD(CONNECT)")
	s.dial("sensor")
	equal(t, "user", s.userOf("sensor"), "sensor")
	wantError(t, s.refusalOf("stranger"), "amqp:unauthorized-access")

	s.MQSC("ALTER CHANNEL(AMQP) CHLTYPE(AMQP) USECLTID(NO) MCAUSER(' ')")
	wantError(t, s.refusalOf("app"), "amqp:unauthorized-access")
	_, err = s.tryDial(&amqp.ConnOptions{SASLType: amqp.SASLTypePlain("app", "anything")})
	wantError(t, err, "SASL")
	s.WaitLog("supplies a user ID")

	s.MQSC("SET CHLAUTH(AMQP) TYPE(ADDRESSMAP) ADDRESS('127.*') MCAUSER('app')\nALTER CHANNEL(AMQP) CHLTYPE(AMQP) MAXINST(3)")
	s.dial("mapped")
	equal(t, "user", s.userOf("mapped"), "app")
	wantError(t, s.refusalOf("fourth"), "amqp:resource-limit-exceeded", "MAXINST")

	s.MQSC("SET CHLAUTH('*') TYPE(BLOCKADDR) ADDRLIST('127.0.0.1')")
	if _, err = s.tryDial(nil); err == nil {
		t.Error("a blocked address was admitted")
	}
	s.WaitLog("AMQ9786E")
}

func TestPasswordsAndOwnership(t *testing.T) {
	s := newServer(t)
	s.MQSC(`SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('eve') AUTHADD(CONNECT)
SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('eve') AUTHADD(SUB,RESUME)`)
	s.requirePasswords("app", "eve")
	login := func(user, password string) (*client, error) {
		return s.tryDial(&amqp.ConnOptions{ContainerID: "id", SASLType: amqp.SASLTypePlain(user, password)})
	}
	_, err := login("app", "wrong")
	wantError(t, err, "SASL PLAIN auth failed")
	s.WaitLog("AMQ5540E", "password")
	wantError(t, s.refusalOf("anonymous"), "amqp:unauthorized-access")

	durable := &amqp.ReceiverOptions{Name: "sub", SourceExpiryPolicy: amqp.ExpiryPolicyNever}
	owner, err := login("app", "secret")
	must(t, err)
	owner.receiver("t", durable)
	if _, err = login("eve", "secret"); err == nil {
		t.Fatal("another user took the client id")
	}
	s.WaitLog("another user is connected")
	s.MQSC("STOP CHANNEL(AMQP) CLIENTID('id')")
	eve, err := login("eve", "secret")
	must(t, err)
	_, err = eve.session.NewReceiver(s.ctx, "t", durable)
	wantError(t, err, "amqp:unauthorized-access")
}

func TestPasswordProtection(t *testing.T) {
	t.Parallel()
	s := startServer(t, testnet.Options{Embedded: true, INI: "Channels:\n PasswordProtection=ALWAYS\n"})
	_, err := s.tryDial(&amqp.ConnOptions{SASLType: amqp.SASLTypePlain("app", "secret")})
	wantError(t, err, "SASL")
	s.WaitLog("a password needs TLS")
}

func TestTLS(t *testing.T) {
	s := newServer(t)
	s.UseCertificate("one")
	s.MQSC("ALTER CHANNEL(AMQP) CHLTYPE(AMQP) SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(REQUIRED) SSLPEER('CN=two')")
	dial := func(name string) (*client, error) {
		config := &tls.Config{InsecureSkipVerify: true} // the test certificates name no host
		if name != "" {
			cert, err := tls.LoadX509KeyPair("../../../auth/tlsconfig/testdata/"+name+".pem", "../../../auth/tlsconfig/testdata/"+name+".key")
			must(t, err)
			config.Certificates = []tls.Certificate{cert}
		}
		return s.tryDial(&amqp.ConnOptions{TLSConfig: config})
	}
	wantError(t, s.refusalOf("plain"), "amqp:unauthorized-access")
	s.WaitLog("was refused", "SSLCIPH")
	for name, attribute := range map[string]string{"": "SSLCAUTH", "one": "SSLPEER"} {
		if _, err := dial(name); err == nil {
			t.Errorf("%s was not enforced", attribute)
		}
		s.WaitLog("was refused", attribute)
	}
	s.WaitLog("AMQ9637E", "sent no certificate")
	s.WaitLog("AMQ9636E", "SSLPEER")
	c, err := dial("two")
	must(t, err)
	c.send("Q", text("over TLS"))
}

func TestSecurityCheckReportsAnonymousAccess(t *testing.T) {
	s := newServer(t)
	reported := func() bool {
		return strings.Contains(s.fetch("/qmgrd/security"), "CHANNEL('AMQP') admits clients without")
	}
	equal(t, "with MCAUSER", reported(), true)
	s.MQSC("ALTER CHANNEL(AMQP) CHLTYPE(AMQP) MCAUSER(' ')")
	equal(t, "without an identity", reported(), false)
	s.MQSC("SET CHLAUTH(AMQP) TYPE(ADDRESSMAP) ADDRESS('*') MCAUSER('app')")
	equal(t, "with a mapping", reported(), true)
	s.requirePasswords("app")
	equal(t, "with passwords", reported(), false)
}
