package authtest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/leaks"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) {
	testnet.RunChild()
	testnet.Economize()
	leaks.VerifyTestMain(m)
}

const (
	refreshKeys = "REFRESH SECURITY TYPE(SSL)"
	loginPath   = "/ibmmq/rest/v3/login"
	mqscPath    = "/ibmmq/rest/v3/admin/action/qmgr/QM1/mqsc"
	ordersPath  = "/ibmmq/rest/v3/messaging/qmgr/QM1/queue/ORDERS/message"
)

// rig is a queue manager whose channels APP and TLS let anybody put to ORDERS, as user shop.
type rig struct {
	*testnet.Node
	t     *testing.T
	ca    *CA
	https string
}

func newRig(t *testing.T, ini string) *rig {
	r := &rig{t: t, ca: NewCA(t), https: testnet.FreeAddr(t)}
	ini = "HTTPS:\nAddress=" + r.https + "\nClientCAFile=logins.pem\nAutoConfig:\nMQSCConfig=start.mqsc\n" + ini + "\n"
	r.Node = testnet.New(t, "QM1", testnet.Options{INI: ini})
	r.write("logins.pem", r.ca.PEM())
	r.ca.Install(r.Dir(), "QM1")
	r.write("start.mqsc", "")
	r.Start()
	r.MQSC(`DEFINE QLOCAL(ORDERS)
DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('shop')
DEFINE CHANNEL(TLS) CHLTYPE(SVRCONN) MCAUSER('shop') SSLCIPH(ANY_TLS12_OR_HIGHER) SSLCAUTH(OPTIONAL)
DEFINE AUTHINFO(FILE) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED) ADOPTCTX(YES) FAILDLAY(0)
ALTER QMGR AUTHOREV(ENABLED) CMDEV(NODISPLAY) CONFIGEV(ENABLED) CHLEV(ENABLED)`)
	r.grant("PRINCIPAL('shop')")
	return r
}

func (r *rig) write(name, content string) { WriteFile(r.t, filepath.Join(r.Dir(), name), content) }

func (r *rig) read(name string) string {
	data, err := os.ReadFile(filepath.Join(r.Dir(), name))
	check(r.t, err)
	return string(data)
}

func (r *rig) addINI(text string) { r.write("qm.ini", r.read("qm.ini")+text+"\n") }

func (r *rig) grant(entity string) {
	r.MQSC("SET AUTHREC OBJTYPE(QMGR) %[1]s AUTHADD(CONNECT,INQ)\nSET AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) %[1]s AUTHADD(PUT)", entity)
}

func (r *rig) addUser(name string, groups ...string) {
	check(r.t, qmdir.EditUsers(r.DataDir, r.Name, func(u *auth.Users) error { return testnet.SetUser(u, name, Password, groups...) }))
	r.MQSC("REFRESH SECURITY")
}

func as(user string) mq.Options { return mq.Options{User: user, Password: Password} }

func (r *rig) overTLS(own ...Certificate) mq.Options {
	return mq.Options{Channel: "TLS", TLS: r.ca.Client(own...)}
}

func (r *rig) connect(o mq.Options) (*mq.Conn, error) {
	o.Addr, o.Channel = r.Addr, cmp.Or(o.Channel, "APP")
	return mq.Connect(r.t.Context(), o)
}

func (r *rig) put(o mq.Options) error {
	c, err := r.connect(o)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Put1(r.t.Context(), "ORDERS", mq.NewText("hi"), mq.PutOptions{})
}

func (r *rig) admits(o mq.Options) {
	r.t.Helper()
	if err := r.put(o); err != nil {
		r.t.Fatalf("user %q: %v", o.User, err)
	}
}

// refuses expects a put to fail, and new log entries with the texts.
func (r *rig) refuses(o mq.Options, logged ...string) error {
	r.t.Helper()
	before := len(r.Log())
	err := r.put(o)
	if err == nil {
		r.t.Fatalf("user %q was admitted, despite %q", o.User, logged)
	}
	for _, text := range logged {
		testnet.Eventually(r.t, text+" in the log", func() bool { return strings.Contains(r.Log()[before:], text) })
	}
	return err
}

func (r *rig) denies(o mq.Options, logged ...string) {
	r.t.Helper()
	if err := r.refuses(o, logged...); !errors.Is(err, mq.NotAuthorized) {
		r.t.Fatalf("user %q: %v, want 2035", o.User, err)
	}
}

// postpones expects the refusal of an outage, after which clients try again.
func (r *rig) postpones(o mq.Options, logged ...string) {
	r.t.Helper()
	if err := r.refuses(o, logged...); !errors.Is(err, mq.Reason(mqi.MQRC_Q_MGR_NOT_AVAILABLE)) {
		r.t.Fatalf("user %q: %v, want 2059", o.User, err)
	}
}

// admitsSoon waits for a probe to find the directory again.
func (r *rig) admitsSoon(o mq.Options) {
	r.t.Helper()
	testnet.Eventually(r.t, "a login", func() bool { return r.put(o) == nil })
}

// status is that of a request with the browser's cookie.
func (r *rig) status(browser *http.Client) int {
	resp, err := browser.Do(r.request("", "GET", loginPath, nil))
	check(r.t, err)
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode
}

func decode[T any](t *testing.T, text string) (v T) {
	check(t, json.Unmarshal([]byte(text), &v))
	return v
}

func contains(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, w := range wanted {
		if !strings.Contains(text, w) {
			t.Fatalf("%q is missing from:\n%s", w, text)
		}
	}
}

func (r *rig) fails(script string, wanted ...string) {
	r.t.Helper()
	out, err := r.TryMQSC(script)
	if err == nil {
		r.t.Fatalf("succeeded:\n%s", out)
	}
	contains(r.t, out, wanted...)
}

func (r *rig) browser(own ...Certificate) *http.Client {
	jar, _ := cookiejar.New(nil)
	c := &http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: r.ca.Client(own...)}, Timeout: testnet.Timeout}
	r.t.Cleanup(c.CloseIdleConnections)
	return c
}

func (r *rig) request(user, method, path string, body io.Reader) *http.Request {
	req, err := http.NewRequest(method, "https://"+r.https+path, body)
	check(r.t, err)
	req.Header = http.Header{"Ibm-Mq-Rest-Csrf-Token": {"1"}, "Content-Type": {"text/plain"}}
	if user != "" {
		req.SetBasicAuth(user, Password)
	}
	return req
}

func (r *rig) send(status int, c *http.Client, req *http.Request) string {
	r.t.Helper()
	resp, err := c.Do(req)
	check(r.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status {
		r.t.Fatalf("%s %s: status %d, want %d: %v %s", req.Method, req.URL, resp.StatusCode, status, err, text)
	}
	return string(text)
}

func (r *rig) post(status int, c *http.Client, user, path, body string) string {
	r.t.Helper()
	return r.send(status, c, r.request(user, "POST", path, strings.NewReader(body)))
}

func (r *rig) logIn(user string) *http.Client {
	c := r.browser()
	r.post(204, c, "", loginPath, fmt.Sprintf(`{"username":%q,"password":%q}`, user, Password))
	return c
}

// local sends a request to the local socket.
func (r *rig) local(user, method, path, body string) string {
	r.t.Helper()
	req := r.request(user, method, path, strings.NewReader(body))
	req.URL.Scheme = "http"
	return r.send(200, r.HTTP(), req)
}

func (r *rig) withoutPasswords() { r.MQSC("ALTER QMGR CONNAUTH(' ')\nREFRESH SECURITY") }

// keepsSecret searches the logs, the events, the export, the displays and MQINQ.
func (r *rig) keepsSecret(secrets ...string) {
	r.t.Helper()
	r.withoutPasswords()
	inquired, err := r.Connect().Inquire(r.t.Context(), mq.Selector(mqi.MQCA_SSL_KEY_REPO_PASSWORD))
	check(r.t, err)
	places := map[string]string{"the log": r.Log(), "the error log": r.read("errors/AMQERR01.LOG"), "MQINQ": fmt.Sprint(inquired),
		"the export": r.local("", "GET", "/qmgrd/export?all=true", ""), "DISPLAY": r.MQSC("DISPLAY QMGR ALL\nDISPLAY AUTHINFO(*) ALL"),
		"the check": r.local("", "GET", "/qmgrd/security", "")}
	for _, kind := range []string{"QMGR", "COMMAND", "CONFIG", "CHANNEL"} {
		places["the events"] += strings.Join(r.Drain("SYSTEM.ADMIN."+kind+".EVENT"), "")
	}
	contains(r.t, places["the events"], "ALTER QMGR")
	for place, text := range places {
		for _, secret := range append(secrets, "$base64$") {
			if i := strings.Index(strings.ToLower(text), strings.ToLower(secret)); i >= 0 {
				r.t.Errorf("%q is in %s, after %q", secret, place, text[max(0, i-200):i])
			}
		}
	}
}
