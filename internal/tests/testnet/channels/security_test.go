package channels_test

import (
	"net"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func grant(n *testnet.Node, user, object, authorities string) {
	n.MQSC("SET AUTHREC %s PRINCIPAL('%s') AUTHADD(%s)", object, user, authorities)
}

func TestChannelAuthenticationMapsAndBlocksPartners(t *testing.T) {
	p := newPair(t, "SHORTTMR(0)")
	const rule = "SET CHLAUTH(A.B) TYPE(QMGRMAP) QMNAME(A) ACTION(REPLACE) "
	p.b.MQSC(rule + "USERSRC(NOACCESS)")
	p.a.Put("R", "guarded")
	p.b.WaitLog("AMQ9777", "QMGRMAP")
	p.a.WaitLog("AMQ9558")
	if strings.Contains(p.a.Log(), "QMGRMAP") {
		t.Error("the blocked partner was told the rule")
	}
	p.b.MQSC(rule + "USERSRC(MAP) MCAUSER('mover')")
	p.b.WaitLog("AMQ9557", "2035")
	grant(p.b, "mover", "OBJTYPE(QMGR)", "CONNECT,SETALL")
	p.b.WaitLog("AMQ9511", "2035")
	holds(t, p.b, "Q")
	holds(t, p.b, "DLQ")
	grant(p.b, "mover", "PROFILE(Q) OBJTYPE(QUEUE)", "PUT,SETALL")
	p.delivered("guarded")
	p.b.WaitFor(chstatus, "MCAUSER(mover)")
}

func TestDefaultChannelsAdmitNoPartner(t *testing.T) {
	p := newPair(t, "")
	p.b.MQSC("ALTER QMGR CHLAUTH(DISABLED)")
	for _, name := range []string{"SYSTEM.DEF.RECEIVER", "SYSTEM.AUTO.RECEIVER", "SYSTEM.DEF.REQUESTER"} {
		p.a.MQSC("DELETE CHANNEL(%[1]s)\nDEFINE CHANNEL(%[1]s) CHLTYPE(SDR) LIKE(A.B) XMITQ(B) CONNAME('%[2]s')", name, p.b.ConnName())
		refused(t, p.a, "PING CHANNEL("+name+")", "denies access")
		p.b.WaitLog("AMQ9777E", name, "defaults")
	}
}

func TestClientAdmittedWithoutItsExitIsLogged(t *testing.T) {
	t.Parallel()
	n := testnet.Start(t, "A", testnet.Options{INI: "Security:\n FailClosed=NO\n"})
	n.MQSC("ALTER CHANNEL(%s) CHLTYPE(SVRCONN) SCYEXIT('check(Entry)')", testnet.ClientChannel)
	const clients = 30
	for range clients {
		n.Connect().Close()
	}
	n.WaitLog("AMQ9535W", "SCYEXIT(check(Entry))")
	if got := strings.Count(n.Log(), "AMQ9535W"); got >= clients {
		t.Errorf("%d warnings for %d clients", got, clients)
	}
}

func TestContextAuthorityChecksTheMessagesUser(t *testing.T) {
	p := newPair(t, "")
	p.alterReceiver("PUTAUT(CTX)")
	grant(p.b, "allowed", "OBJTYPE(QMGR)", "SETALL")
	grant(p.b, "allowed", "PROFILE(Q) OBJTYPE(QUEUE)", "PUT,SETALL")
	var batch []*mq.Message
	for _, user := range []string{"allowed", "denied"} {
		m := persistent(string(transmission(user, user)))
		m.Format = mqi.MQFMT_XMIT_Q_HEADER
		batch = append(batch, m)
	}
	p.a.PutMessage("B", batch...)
	p.delivered("allowed")
	deadLetter(t, p.b, mqi.MQRC_NOT_AUTHORIZED)
}

func TestTLSAuthenticatesBothEnds(t *testing.T) {
	p := newPair(t, "")
	const ping = "PING CHANNEL(A.B)"
	p.a.UseCertificate("one")
	p.b.UseCertificate("self")
	p.alterReceiver("SSLCIPH(ANY_TLS12_OR_HIGHER) SSLPEER('CN=other')")
	refused(t, p.a, ping, "AMQ9631")
	p.alterSender("SSLCIPH(ANY_TLS12_OR_HIGHER) SSLPEER('CN=other')")
	refused(t, p.a, ping, "AMQ9633")
	p.b.UseCertificate("two")
	refused(t, p.a, ping, "CN=two and")
	p.alterSender("SSLPEER('CN=two')")
	refused(t, p.a, ping, "AMQ9636")
	p.alterReceiver("SSLPEER('CN=one')")
	for _, spec := range []string{"ECDHE_ECDSA_AES_256_GCM_SHA384", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"} {
		cipher := "SSLCIPH(" + spec + ")"
		p.alterSender("%s", cipher)
		p.alterReceiver(cipher)
		p.start()
		p.transfer("secret")
		p.b.WaitFor(chstatus, cipher, "CN=one")
		p.stop()
	}
	p.b.MQSC("SET CHLAUTH(A.B) TYPE(SSLPEERMAP) SSLPEER('CN=one') USERSRC(NOACCESS)")
	refused(t, p.a, ping, "AMQ9558")
}

func TestLoopbackOnlyRefusesOtherAddresses(t *testing.T) {
	p := newPair(t, "")
	// The unspecified address would reach B, but is not a loopback address.
	p.alterSender("CONNAME('%s')", strings.Replace(p.b.ConnName(), "127.0.0.1", "0.0.0.0", 1))
	refused(t, p.a, "PING CHANNEL(A.B)", "QMGRD_LOOPBACK_ONLY")
}

func TestPartnerThatClosesDuringTheHandshakeIsNoCertificateError(t *testing.T) {
	p := newPair(t, "SSLCIPH(ANY_TLS12_OR_HIGHER)")
	p.a.UseCertificate("one")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			c.Close()
		}
	}()
	p.alterSender("CONNAME('%s')", testnet.ConnName(l.Addr().String()))
	refused(t, p.a, "PING CHANNEL(A.B)", "closed the connection during the TLS handshake")
}
