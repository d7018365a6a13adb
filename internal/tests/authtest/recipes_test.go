package authtest

import (
	"crypto/x509"
	"math/big"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/guide"
	"github.com/qmgrd/qmgrd/mq"
)

// recipe returns the MQSC in the block of a guide that contains a text.
func recipe(t *testing.T, page, text string) string {
	return strings.Join(regexp.MustCompile(`(?m)^[A-Z]+ .*\n`).FindAllString(guide.Find(t, page, text), -1), "")
}

func TestReceiverRecipeAdmitsOnlyItsPartner(t *testing.T) {
	t.Parallel()
	b, a := newRig(t, ""), &rig{t: t, Node: testnet.Start(t, "A", testnet.Options{})}
	b.MQSC("DEFINE CHANNEL(A.B) CHLTYPE(RCVR)\n%s", recipe(t, "channels.md", "SSLPEER('CN=A')"))
	a.MQSC(`DEFINE QLOCAL(QM1) USAGE(XMITQ)
DEFINE QREMOTE(ORDERS) RNAME(ORDERS) RQMNAME(QM1)
DEFINE CHANNEL(A.B) CHLTYPE(SDR) XMITQ(QM1) CONNAME('%s')`, b.ConnName())
	const ping = refreshKeys + "\nPING CHANNEL(A.B)"
	a.fails(ping)
	b.WaitLog("does not use TLS")
	a.write("ssl/trust.pem", b.ca.PEM())
	a.fails("ALTER CHANNEL(A.B) CHLTYPE(SDR) SSLCIPH(ANY_TLS13)\n" + ping)
	b.WaitLog("sent no certificate")
	b.ca.Install(a.Dir(), "stranger")
	a.fails(ping)
	b.WaitLog("NOACCESS")
	b.ca.Install(a.Dir(), "A")
	a.MQSC(refreshKeys + "\nSTART CHANNEL(A.B)")
	a.Put("ORDERS", "hi")
	b.WaitDepth("ORDERS", 1)
	if report := b.local("", "GET", "/qmgrd/security", ""); strings.Contains(report, "A.B") {
		t.Errorf("the check objects to the recipe: %s", report)
	}
}

func TestSerialNumberRecipeBlocksOneCertificate(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.MQSC("DEFINE CHANNEL(APP.SVRCONN) CHLTYPE(SVRCONN) LIKE(TLS) SSLCAUTH(REQUIRED)\n%s", recipe(t, "security.md", "SERIALNUMBER"))
	client := func(own ...Certificate) mq.Options {
		return mq.Options{Channel: "APP.SVRCONN", TLS: r.ca.Client(own...)}
	}
	r.admits(client(r.ca.Issue("app", nil)))
	r.denies(client(r.ca.Issue("app", nil, func(c *x509.Certificate) { c.SerialNumber = big.NewInt(0x0A1B) })), "NOACCESS")
	r.refuses(client(), "sent no certificate")
}

func TestAuthorityRecipesAdmitOnlyTheirUser(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, c := range [][3]string{{"monitoring.md", "monitor", "/metrics"}, {"http.md", "monitor", "/qmgrd/queues"},
		{"transactions.md", "tm", "/ibmmq/rest/v3/admin/qmgr"}} {
		r, page, user, path := newRig(t, ""), c[0], c[1], c[2]
		r.addUser(user)
		r.send(403, r.browser(), r.request(user, "GET", path, nil))
		r.MQSC("%s", recipe(t, page, "PRINCIPAL('"+user+"')"))
		r.send(200, r.browser(), r.request(user, "GET", path, nil))
		r.send(401, r.browser(), r.request("", "GET", path, nil))
		r.post(403, r.browser(), user, ordersPath, "hi")
	}
}

func TestKeytoolRecipeGivesAWorkingKeyRepository(t *testing.T) {
	testtier.Long(t)
	if _, err := exec.LookPath("keytool"); err != nil && os.Getenv("REQUIRE_JAVA") != "1" {
		t.Skip("keytool is not installed")
	}
	t.Parallel()
	r := newRig(t, "")
	r.ca = NewCA(t)
	cert := r.ca.Issue("QM1", nil)
	keyStore, err := pkcs12.Modern.Encode(cert.PrivateKey, cert.Leaf, []*x509.Certificate{r.ca.root.Leaf}, "old-password")
	check(t, err)
	r.write("ssl/source", string(keyStore))
	const makeJKS = "keytool -importkeystore -srckeystore source -srcstorepass old-password " +
		"-destkeystore key.jks -deststoretype JKS -deststorepass old-password\n"
	shell := exec.CommandContext(t.Context(), "sh", "-ec", makeJKS+guide.Find(t, "migrating.md", "keytool"))
	shell.Dir, shell.Stdin = r.Dir()+"/ssl", strings.NewReader("old-password\n")
	out, err := testnet.CombinedOutput(shell)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	r.MQSC("ALTER CHANNEL(TLS) CHLTYPE(SVRCONN) SSLCAUTH(REQUIRED)\n%s", recipe(t, "migrating.md", "KEYRPWD("))
	r.admits(certified(r))
	r.refuses(r.overTLS(), "sent no certificate")
}
