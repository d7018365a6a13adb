//go:build linux

package test

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func (r *rig) defineChannels() {
	r.MQSC("ALTER QMGR CHLAUTH(DISABLED)")
	for _, name := range []string{"CD", "VARIABLE", "INI", "TABLE", "SECURE"} {
		r.MQSC("DEFINE CHANNEL(%s) CHLTYPE(SVRCONN) LIKE(%s)", name, testnet.ClientChannel)
	}
}

func (r *rig) writeTable(file, channel, more string) {
	host, port, _ := net.SplitHostPort(r.Addr)
	r.write(file, fmt.Sprintf(`{"channel": [{"name": %q, "type": "clientConnection", %s
		"clientConnection": {"queueManager": %q, "connection": [{"host": %q, "port": %s}]}}]}`, channel, more, r.Name, host, port))
}

func TestChannelComesFromTheFirstSource(t *testing.T) {
	testtier.Long(t)
	r := newRig(t, "asan")
	r.defineChannels()
	r.writeTable("table.json", "TABLE", `"exits": {"security": {"name": ""}},`)
	r.writeTable("exits.json", "TABLE", `"exits": {"send": [{"name": "exit(entry)"}]},`)
	r.write("binary.tab", "AMQR")
	r.write("configured/mqclient.ini", "# comment\nTCP:\n KeepAlive=Yes\nCHANNELS:\n ServerConnectionParms = INI/TCP/"+r.ConnName())
	if stderr := r.run("channel_sources"); strings.Count(stderr, "TCP.KeepAlive has no effect") != 1 {
		t.Errorf("want one notice about KeepAlive:\n%s", stderr)
	}
}

// runAndExpect runs a scenario that must print each text on standard error.
func (r *rig) runAndExpect(scenario string, texts ...string) {
	r.t.Helper()
	stderr := r.run(scenario)
	for _, text := range texts {
		if !strings.Contains(stderr, text) {
			r.t.Errorf("standard error lacks %q:\n%s", text, stderr)
		}
	}
}

func TestDebugOutputNamesTheConnectionOrTheMistake(t *testing.T) {
	testtier.Long(t)
	r := newRig(t, "asan")
	r.defineChannels()
	r.write("word.ini", "CHANNELS:\n DefRecon=TRUE")
	r.write("unit.ini", "CHANNELS:\n DefRecon=YES\n MQReconnectTimeout=5s")
	r.runAndExpect("wrong_settings", "connected to LIBMQM locally", "as a client: channel CD at "+r.Addr+", no TLS",
		"has another name", "host(port)", "DefRecon=TRUE in mqclient.ini", "MQReconnectTimeout=5s in mqclient.ini is not a number of seconds")
}

func TestMessageLongerThanTheChannelAllows(t *testing.T) {
	testtier.Long(t)
	runEach(t, "channel_limit", (*rig).defineChannels)
}

func TestClientLibraryNeverConnectsLocally(t *testing.T) {
	testtier.Long(t)
	r := newRig(t, "plain")
	r.defineChannels()
	r.install("plain/lib64/libmqic.so", "libmqm.so")
	r.run("client_library")
}

func TestPasswordIsChecked(t *testing.T) {
	testtier.Long(t)
	r := newRig(t, "asan")
	r.defineChannels()
	r.check(qmdir.EditUsers(r.DataDir, r.Name, func(u *auth.Users) error {
		return u.Set("chief", "a long password", []string{auth.AdminGroup})
	}))
	r.MQSC("ALTER QMGR CONNAUTH(SYSTEM.DEFAULT.AUTHINFO.IDPWOS)\nREFRESH SECURITY TYPE(CONNAUTH)\nREFRESH SECURITY")
	r.runAndExpect("credentials", "AMQERR01.LOG")
}

func TestTLSIsVerifiedOrRefused(t *testing.T) {
	testtier.Long(t)
	r := newRig(t, "asan")
	r.defineChannels()
	ca := authtest.NewCA(t)
	ca.Install(r.Dir(), "server")
	r.MQSC("ALTER CHANNEL(SECURE) CHLTYPE(SVRCONN) SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(REQUIRED)\nREFRESH SECURITY TYPE(SSL)")
	own := ca.Issue("program", nil)
	block, _ := pem.Decode([]byte(ca.PEM()))
	authorities, err := x509.ParseCertificates(block.Bytes)
	r.check(err)
	store, err := pkcs12.Modern.Encode(own.PrivateKey, own.Leaf, authorities, "secret")
	r.check(err)
	r.write("store.p12", string(store))
	database, err := auth.EncodeKeyDB([]auth.KeyEntry{{Label: "ca", Cert: authorities[0]},
		{Label: "own", Role: auth.RolePersonal, Cert: own.Leaf, Key: own.PrivateKey.(crypto.Signer)}}, "stashed secret")
	r.check(err)
	r.write("stashed.kdb", string(database))
	r.write("stashed.sth", string(keyfile.EncodeStash("stashed secret")))
	r.write("keys.pem", own.PEM+ca.PEM())
	r.write("keys.kdb", own.PEM+ca.PEM())
	r.write("distrusting.pem", own.PEM)
	r.writeTable("secure.json", "SECURE", `"transmissionSecurity": {"cipherSpecification": "ANY_TLS13"},`)
	r.writeTable("unchecked.json", "TABLE", `"transmissionSecurity": {"certificatePeerName": "CN=server"},`)
	r.runAndExpect("tls", "channel SECURE at "+r.Addr+", TLS 1.3 with TLS_", "connected without TLS", "is a directory")
}

func TestBlankNameFindsTheConnectionToTheDefault(t *testing.T) {
	testtier.Long(t)
	r := newRig(t, "asan")
	r.check(paths.SetDefault(r.DataDir, r.Name))
	r.run("default_queue_manager")
}

func TestTokenIsChecked(t *testing.T) {
	testtier.Long(t)
	r, issuer := newRig(t, "asan"), authtest.StartIssuer(t)
	r.defineChannels()
	r.MQSC(`DEFINE AUTHINFO(TOKENS) AUTHTYPE(IDPWOS) ADOPTCTX(YES) FAILDLAY(0)
ALTER QMGR CONNAUTH(TOKENS)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('checkout') AUTHADD(CONNECT)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(Q) PRINCIPAL('checkout') AUTHADD(ALLMQI)`)
	r.Stop()
	authtest.WriteFile(t, filepath.Join(r.Dir(), "issuer.pem"), issuer.CA.PEM())
	authtest.WriteFile(t, filepath.Join(r.Dir(), "qm.ini"), fmt.Sprintf("JWKS:\nIssuerName=%[1]s\nEndpoint=%[1]s/certs\n"+
		"UserClaim=preferred_username\nAudience=orders\nSSL:\nHTTPSKeyStore=issuer.pem\n", issuer.Name))
	r.Start()
	r.env = append(r.env, "TOKEN="+issuer.Sign(issuer.Key, nil))
	r.run("tokens")
}
