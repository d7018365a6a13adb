package authtest

import (
	"crypto/x509"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"
)

func TestRefreshNeverLosesWorkingKeys(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	working := r.read("ssl/qm.pem")
	keeps := func(before string, wanted ...string) {
		t.Helper()
		r.fails(before+"\n"+refreshKeys, append(wanted, "AMQ8996E", "previous keys remain")...)
		r.admits(r.overTLS())
		r.send(200, r.browser(), r.request("", "GET", "/healthz", nil))
	}
	r.write("ssl/qm.pem", "")
	keeps("", "no private key")
	r.write("ssl/qm.pem", r.ca.PEM()+working)
	keeps("", "does not match")
	r.write("ssl/qm.pem", working)
	r.write("ssl/other.pem", r.ca.Issue("other", nil).PEM)
	r.MQSC("ALTER QMGR CERTLABL('qm')\nALTER CHANNEL(TLS) CHLTYPE(SVRCONN) CERTLABL('other')\n" + refreshKeys)
	r.write("ssl/qm.pem", "")
	keeps("", "CERTLABL(qm)")
	r.write("ssl/qm.pem", working)
	r.write("ssl/other.pem", "")
	keeps("", "CERTLABL(other)")
	keeps("ALTER QMGR SSLKEYR('mistyped/key')", "mistyped/key")
	keeps("ALTER QMGR SSLKEYR('old/key.kdb')", "key.kdb does not exist")

	r.MQSC("ALTER QMGR SSLKEYR(' ')\n" + refreshKeys)
	r.refuses(r.overTLS(), "no certificate")
	for file, tool := range map[string]string{"key.kdb": "key.kdb does not exist", "key.jks": "keytool -importkeystore"} {
		contains(t, r.MQSC("ALTER QMGR SSLKEYR('old/%s')\n"+refreshKeys, file), "AMQ8995W", tool)
		r.WaitLog("AMQ8995W", tool)
	}
}

func TestExpiryIsReported(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	for days, warning := range map[int]string{31: "", 29: "expires at", -1: "expired at"} {
		end := time.Now().AddDate(0, 0, days)
		r.write("ssl/qm.pem", r.ca.Issue("QM1", nil, func(c *x509.Certificate) { c.NotAfter = end }).PEM)
		if out := r.MQSC(refreshKeys); strings.Contains(out, "AMQ8995W") != (warning != "") {
			t.Errorf("%d days: %s", days, out)
		}
		r.WaitLog(warning)
		contains(t, r.local("", "GET", "/qmgrd/security", ""), warning)
		m := regexp.MustCompile(`qmgrd_certificate_expiry_timestamp_seconds\{.*"qm".* (.*)`).FindStringSubmatch(r.local("", "GET", "/metrics", ""))
		if v, _ := strconv.ParseFloat(m[1], 64); int64(v) != end.Unix() {
			t.Errorf("%s, want %d", m[0], end.Unix())
		}
	}
}

func TestKeyrpwdOpensTheKeyRepository(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.ca = NewCA(t)
	cert := r.ca.Issue("QM1", nil)
	keyStore, err := pkcs12.Modern.Encode(cert.PrivateKey, cert.Leaf, nil, "store-password")
	check(t, err)
	r.write("server.p12", string(keyStore))
	r.fails("ALTER QMGR SSLKEYR('server.p12') KEYRPWD('mistyped-secret')\n"+refreshKeys, "from KEYRPWD is wrong")
	r.MQSC("ALTER QMGR SSLKEYR('server.p12') KEYRPWD('store-password')\n" + refreshKeys)
	r.admits(r.overTLS())
	r.Restart()
	r.admits(r.overTLS())
	r.MQSC("ALTER QMGR KEYRPWD('mistyped-secret')")
	r.keepsSecret("store-password", "mistyped-secret")
	r.write("password", "store-password\n")
	r.addINI("SSL:\nKeyPasswordFile=" + r.Dir() + "/password")
	r.Restart()
	r.admits(r.overTLS())
}

func TestSslcrlnlAdmitsWhatACRLFileClears(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	good, revoked := r.ca.Issue("good", nil), r.ca.Issue("revoked", nil)
	r.write("ssl/ca.crl", NewCA(t).CRL())
	r.MQSC("ALTER QMGR SSLCRLNL(CRLS)\n" + refreshKeys)
	r.refuses(r.overTLS(good), "no CRL file covers")
	r.write("ssl/ca.crl", r.ca.CRL(revoked))
	r.MQSC(refreshKeys)
	r.admits(r.overTLS(good))
	r.refuses(r.overTLS(revoked), "is revoked")
}

func TestExpiryCoversTrustedAndGeneratedCertificates(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.write("ssl/trust/old.pem", r.ca.Issue("partner", nil, func(c *x509.Certificate) { c.NotAfter = time.Now().AddDate(0, 0, 9) }).PEM)
	contains(t, r.MQSC(refreshKeys), "trusted CN=partner", "expires at")
	r.write("ssl/trust/new.pem", r.ca.Issue("partner", nil).PEM)
	if out := r.MQSC(refreshKeys); strings.Contains(out, "AMQ8995W") {
		t.Errorf("a renewed certificate is reported: %s", out)
	}
	r.write("ssl/qm.pem", "")
	r.Restart()
	contains(t, r.local("", "GET", "/metrics", ""), `label="trusted CN=Test CA"`, `label="generated for HTTPS"`)
}

func TestFutureCertificateIsReportedAndNotPreferred(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.write("ssl/next.pem", r.ca.Issue("QM1", nil, func(c *x509.Certificate) { c.NotBefore = time.Now().AddDate(0, 0, 9) }).PEM)
	contains(t, r.MQSC(refreshKeys), "AMQ8995W", "certificate next", "not valid until")
	contains(t, r.findings(), "not valid until")
	r.admits(r.overTLS())
}

func TestFailedDownloadOfAListKeepsRevocations(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	revoked := r.ca.Issue("revoked", nil)
	r.write("ssl/list.pem", r.ca.CRL(revoked))
	r.MQSC(refreshKeys)
	for _, download := range []string{"", "<html>Not found</html>"} {
		r.write("ssl/list.pem", download)
		r.fails(refreshKeys, "list.pem")
		r.refuses(r.overTLS(revoked), "is revoked")
	}
	r.write("ssl/list.pem", r.ca.CRL())
	r.MQSC(refreshKeys)
	r.admits(r.overTLS(revoked))
}

func TestMistypedKeyRepositoryIsRefusedUnlessStored(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	const warning = "does not name the keys in use"
	use := func(name string) string {
		return r.MQSC("ALTER QMGR SSLKEYR('%s/%s')\n"+refreshKeys, r.Dir(), name) + r.local("", "GET", "/qmgrd/security", "")
	}
	for _, name := range []string{"ssl", "ssl/key", "ssl/qm", "ssl/qm.pem"} {
		if out := use(name); strings.Contains(out, warning) {
			t.Errorf("%s: %s", name, out)
		}
		r.admits(r.overTLS())
	}
	for _, name := range []string{"ssl/typo", "ssl/typo.kdb", "ssl/typo.pem"} {
		r.fails("ALTER QMGR SSLKEYR('"+r.Dir()+"/"+name+"')", "names no directory, key store or key", "correct the name")
	}
	contains(t, r.MQSC("DISPLAY QMGR SSLKEYR"), "ssl/qm.pem")

	r.MQSC("ALTER QMGR SSLKEYR('%s/later/typo')", r.Dir()) // before the directory has keys
	r.write("later/qm.pem", r.read("ssl/qm.pem"))
	if out := use("later/typo"); strings.Count(out, warning) != 2 || !strings.Contains(out, "CN=QM1") {
		t.Errorf("the refresh and the check must both warn: %s", out)
	}
	r.Stop()
	before := len(r.Log())
	r.Start()
	contains(t, r.Log()[before:], warning)
	r.admits(r.overTLS())
}
