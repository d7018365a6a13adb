package authtest

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestSettingsThatAreNotInEffectAreReported(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	const connAuth, keys, lists = "a change of CONNAUTH", "a change of the keys or certificates", "a change of the revocation lists"
	other := filepath.Join(t.TempDir(), "ssl")
	r.ca.Install(filepath.Dir(other), "elsewhere")
	for _, c := range []struct {
		change        func()
		text, refresh string
	}{
		{func() { r.MQSC("ALTER QMGR CONNAUTH(FILE)") }, connAuth, "REFRESH SECURITY TYPE(CONNAUTH)"},
		{func() { r.MQSC("ALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) CHCKCLNT(OPTIONAL)") }, connAuth, "REFRESH SECURITY TYPE(CONNAUTH)"},
		{func() { r.MQSC("ALTER QMGR CONNAUTH(' ')") }, connAuth, "REFRESH SECURITY TYPE(CONNAUTH)"},
		{func() { r.write("ssl/qm.pem", r.ca.Issue("QM1", nil).PEM) }, keys, refreshKeys},
		{func() { r.write("ssl/trust/more.pem", NewCA(t).PEM()) }, keys, refreshKeys},
		{func() { r.write("ssl/second.pem", r.ca.Issue("second", nil).PEM) }, keys, refreshKeys},
		{func() { r.MQSC("ALTER QMGR CERTLABL('second')") }, keys, refreshKeys},
		{func() { r.write("ssl/crl/ca.crl", r.ca.CRL()) }, lists, refreshKeys},
		{func() { r.write("ssl/crl/ca.crl", r.ca.CRL(r.ca.Issue("thief", nil))) }, lists, refreshKeys},
		{func() { check(t, os.Remove(filepath.Join(r.Dir(), "ssl/crl/ca.crl"))) }, lists, refreshKeys},
		{func() { r.MQSC("ALTER QMGR SSLKEYR('%s') CERTLABL('qm')", other) }, keys, refreshKeys},
	} {
		r.reportsNothing()
		c.change()
		r.reports("Not in effect", c.text+" is not in effect yet; run "+c.refresh)
		r.MQSC("%s", c.refresh)
	}
	r.MQSC("ALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) DESCR('no effect')")
	trust := filepath.Join(other, "trust.pem")
	WriteFile(t, trust, r.ca.PEM()+"\n")
	r.reportsNothing()

	WriteFile(t, trust, "damaged")
	r.reports("Keys unreadable", "keys and certificates cannot be read")
	r.admits(r.overTLS())
	WriteFile(t, trust, r.ca.PEM())
	r.reportsNothing()
}

func (r *rig) installCertificate(file string, from, until time.Duration) {
	validity := func(c *x509.Certificate) { c.NotBefore, c.NotAfter = time.Now().Add(from), time.Now().Add(until) }
	r.write(file, r.ca.Issue("QM1", nil, validity).PEM)
	r.MQSC(refreshKeys)
}

func TestCertificateExpiryIsReported(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	r := newRig(t, "")
	r.installCertificate("ssl/qm.pem", -year, 31*day)
	r.reportsNothing()
	r.installCertificate("ssl/qm.pem", -year, 29*day)
	r.reports("{false certificate qm Expires soon", "CN=QM1) expires at")
	r.installCertificate("ssl/qm.pem", day, year)
	r.reports("{true certificate qm Not valid", "CN=QM1) is not valid until")
	r.installCertificate("ssl/qm.pem", -year, -day)
	r.reports("{true certificate qm Not valid", "CN=QM1) expired at")
	r.installCertificate("ssl/qm.pem", -year, year)
	r.reportsNothing()

	r.installCertificate("ssl/spare.pem", -year, -day)
	r.WaitTop("{false certificate spare Not valid")
	r.MQSC("ALTER CHANNEL(TLS) CHLTYPE(SVRCONN) CERTLABL('Spare')")
	r.WaitTop("{true certificate spare Not valid")

	for i := range 8 {
		r.installCertificate(fmt.Sprintf("ssl/unused%d.pem", i), -year, -time.Duration(i+2)*day)
	}
	warnings := r.Status().Warnings
	if len(warnings) != 4 || !strings.Contains(warnings[0], "spare") || !strings.Contains(warnings[3], "6 more") {
		t.Errorf("warnings of nine certificates: %q", warnings)
	}
}

func TestFailedHandshakesCountAsRefusals(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	const secure = "SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(OPTIONAL)"
	ports := map[string]string{"AMQP": r.startChannel("AMQP", secure), "MQTT": r.startChannel("MQTT", secure), "HTTPS": r.https,
		"--listen": r.Addr}
	for _, addr := range ports { // neither a port check nor a complete handshake counts
		r.dial(addr, nil).Close()
		nc := r.dial(addr, r.ca.Client()).(*tls.Conn)
		check(t, nc.Handshake())
		nc.Close()
	}
	refused := func(object string, count int, cause string) {
		t.Helper()
		r.WaitTop(fmt.Sprintf("%s Refused with 2393 MQCONN by a client got MQRC_SSL_INITIALIZATION_ERROR, count %d", object, count),
			cause, discard.TLSFailed.Remedy())
	}
	stranger := r.ca.Client()
	stranger.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return new(NewCA(t).Issue("stranger", nil).Certificate), nil
	}
	for object, addr := range ports {
		_, _ = r.dial(addr, stranger).Read(make([]byte, 1))
		refused(object, 1, "unknown authority")
	}

	r.installCertificate("ssl/qm.pem", -year, -time.Hour)
	for object, addr := range ports {
		if r.dial(addr, r.ca.Client()).(*tls.Conn).Handshake() == nil {
			t.Fatalf("%s: the expired certificate was accepted", object)
		}
		refused(object, 2, "handshake with 127.0.0.1: ")
	}
	r.WaitTop("certificate qm Not valid")
	named := r.overTLS()
	named.TLS.ServerName = "TLS.chl.mq.ibm.com"
	r.refuses(named)
	refused("object TLS", 1, "")
}

func TestTopReportsWhatTheAlertRulesDo(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer taken.Close()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	r.MQSC("DEFINE LISTENER(TAKEN) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(%s) CONTROL(QMGR)", port)
	r.Restart()
	r.WaitTop("listener TAKEN Not listening")

	r.MQSC(`DEFINE AUTHINFO(DOWN) AUTHTYPE(IDPWLDAP) CONNAME('%s') SHORTUSR('uid') BASEDNU('dc=example') SECCOMM(NO) CHCKLOCL(NONE)
ALTER QMGR CONNAUTH(DOWN)
REFRESH SECURITY`, testnet.ConnName(testnet.FreeAddr(t)))
	r.refuses(mq.Options{User: "clerk", Password: Password})
	r.WaitTop("Directory unavailable", "connection refused")
}
