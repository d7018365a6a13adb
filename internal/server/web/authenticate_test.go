package web

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	testPassword = "passw0rd"
	loginPath    = "/ibmmq/rest/v2/login"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// httpsRig is an HTTPS port with the users admin, app (CONNECT) and monitor (CONNECT and DSP).
type httpsRig struct {
	*Server
	t      *testing.T
	url    string
	keyDir string
	keys   *tlsconfig.Keys
	client *tls.Config
	users  *auth.Users
}

func (h *httpsRig) Users() (*auth.Users, error)  { return auth.ParseUsers(h.users.Format()) }
func (h *httpsRig) Account(string) auth.Account  { return auth.Account{} }
func (h *httpsRig) HasGroup(string) bool         { return false }
func (h *httpsRig) ReloadTLS() ([]string, error) { return nil, h.keys.Load(h.keyDir, "") }

func newHTTPS(t *testing.T) *httpsRig { return newHTTPSAt(t, clock.Real()) }

func newHTTPSAt(t *testing.T, now clock.Clock) *httpsRig {
	h := &httpsRig{t: t, users: auth.NewUsers(), keyDir: t.TempDir(), client: &tls.Config{InsecureSkipVerify: true}}
	for user, group := range map[string]string{"admin": "mqm", "app": "apps", "monitor": "apps"} {
		check(t, h.users.Set(user, testPassword, []string{group}))
	}
	options := newServer(t, func(o *qmgr.Options) { o.Security = h }).opt
	options.RequireLogin = true
	options.Clock = now
	h.keys = &tlsconfig.Keys{Log: options.Log}
	options.CheckLoginIssuer = h.keys.CheckLoginIssuer
	h.Server = New(options)
	h.pacer.Clock = clock.Real() // the sockets are real
	command(t, h.Server, "DEFINE QLOCAL(Q)")
	command(t, h.Server, "SET AUTHREC OBJTYPE(QMGR) GROUP('apps') AUTHADD(CONNECT)")
	command(t, h.Server, "SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('monitor') AUTHADD(CONNECT,DSP)")
	command(t, h.Server, "SET AUTHREC OBJTYPE(QUEUE) PROFILE('**') PRINCIPAL('monitor') AUTHADD(DSP)")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	h.url = "https://" + l.Addr().String()
	generated := selfSigned(t, t.TempDir(), "generated")
	served := make(chan error)
	go func() {
		served <- h.Serve(tls.NewListener(l, h.keys.HTTPS(func() (*tls.Certificate, error) { return generated, nil })))
	}()
	t.Cleanup(func() {
		check(t, h.Shutdown(context.Background()))
		check(t, <-served)
	})
	return h
}

func selfSigned(t *testing.T, dir, name string) *tls.Certificate {
	cert, err := tlsconfig.SelfSigned(dir, name, []string{"127.0.0.1"}, time.Now())
	check(t, err)
	return cert
}

// send makes a request. The user is "", NAME or NAME:PASSWORD. Headers are name and value pairs; "" removes one.
func (h *httpsRig) send(user, method, path, body string, headers ...string) (*http.Response, string) {
	h.t.Helper()
	r, err := http.NewRequest(method, h.url+path, strings.NewReader(body))
	check(h.t, err)
	if user != "" {
		parts := strings.Split(user+":"+testPassword, ":")
		r.SetBasicAuth(parts[0], parts[1])
	}
	r.Header.Set("ibm-mq-rest-csrf-token", "x")
	for i := 0; i < len(headers); i += 2 {
		if r.Header.Set(headers[i], headers[i+1]); headers[i+1] == "" {
			r.Header.Del(headers[i])
		}
	}
	resp, err := (&http.Transport{TLSClientConfig: h.client, DisableKeepAlives: true}).RoundTrip(r)
	check(h.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	check(h.t, err)
	return resp, string(text)
}

func (h *httpsRig) want(status int, user, method, path, body string, headers ...string) (*http.Response, string) {
	h.t.Helper()
	resp, text := h.send(user, method, path, body, headers...)
	if resp.StatusCode != status {
		h.t.Fatalf("%s %s as %q with %q: %d, want %d: %.300s", method, path, user, headers, resp.StatusCode, status, text)
	}
	return resp, text
}

func (h *httpsRig) logIn(user string) (cookie string) {
	h.t.Helper()
	resp, _ := h.want(204, "", "POST", loginPath, fmt.Sprintf(`{"username":%q,"password":%q}`, user, testPassword))
	c := resp.Cookies()[0]
	if c.Name != "LtpaToken2" || !c.Secure || !c.HttpOnly || c.SameSite != http.SameSiteStrictMode {
		h.t.Errorf("cookie %s", c)
	}
	return c.Name + "=" + c.Value
}

func runCommand(text string) string {
	return fmt.Sprintf(`{"type":"runCommand","parameters":{"command":%q}}`, text)
}

// Routes that match none of these are expected to be closed to all but administrators.
var (
	openToAnyone  = regexp.MustCompile(`^(GET /\{\$\}|GET /healthz|GET /readyz|GET (/ibmmq)?/console/(\{\$\}|login/.*)|POST .*/login)$`)
	openToApp     = regexp.MustCompile(`^/$|/login$|/admin/qmgr|/admin/installation|/console/app/|^GET /qmgrd/(manual|moment|permitted)`)
	openToMonitor = regexp.MustCompile(`^GET /(metrics|qmgrd/status|qmgrd/top|qmgrd/queues.*|qmgrd/topics.*|qmgrd/attributes|qmgrd/overview)$` +
		`|^POST /qmgrd/(network|consequences)$|^GET /qmgrd/(export|changes)$`)
)

func TestEveryRouteChecksItsCaller(t *testing.T) {
	h := newHTTPS(t)
	command(t, h.Server, "ALTER QMGR DEADQ(Q)")
	if len(h.patterns) < 40 {
		t.Fatalf("only %d routes", len(h.patterns))
	}
	wildcard, body := regexp.MustCompile(`\{\w+\.*\}`), runCommand("ALTER QLOCAL(Q) DESCR(X)")
	for _, pattern := range h.patterns {
		if _, listed := access.RouteRule(pattern); !listed {
			t.Errorf("%s has no row in access.Routes", pattern)
		}
		method, path, ok := strings.Cut(pattern, " ")
		if !ok {
			method, path = "GET", pattern+"unknown"
		}
		path = strings.NewReplacer("{qm}", "QM1", "{$}", "").Replace(path)
		if path = wildcard.ReplaceAllString(path, "Q"); method != "DELETE" {
			path += "?queue=Q&topic=t&ack=no&wait=1"
		}
		if strings.Contains(path, "/message/retry") {
			path += "&messageId=01"
		}
		if strings.HasPrefix(path, "/qmgrd/history") { // it refuses parameters that it does not know
			path = strings.TrimSuffix(path, "&topic=t&ack=no&wait=1")
		}
		public := openToAnyone.MatchString(pattern)
		app := public || openToApp.MatchString(pattern)
		for user, allowed := range map[string]bool{"": public, "app": app, "monitor": app || openToMonitor.MatchString(pattern), "admin": true} {
			resp, text := h.send(user, method, path, body)
			refusal := http.StatusForbidden
			if user == "" {
				refusal = http.StatusUnauthorized
			}
			if code := resp.StatusCode; allowed && (code == 401 || code == 403 || code == 500) || !allowed && code != refusal {
				t.Errorf("%s as %q: %d %.200s", pattern, user, code, text)
			}
			if !strings.Contains(resp.Header.Get("Content-Security-Policy"), "default-src 'none'") ||
				resp.Header.Get("X-Content-Type-Options") != "nosniff" {
				t.Errorf("%s as %q: headers %v", pattern, user, resp.Header)
			}
		}
		if method != "GET" {
			h.want(403, "admin", method, path, body, "Origin", "https://other.example")
			if !public {
				h.want(403, "admin", method, path, body, "ibm-mq-rest-csrf-token", "")
			}
		}
	}
}

func TestMonitoringUserIsReadOnly(t *testing.T) {
	h := newHTTPS(t)
	if _, text := h.want(200, "monitor", "POST", mqscPath, runCommand("DISPLAY QLOCAL(Q) CURDEPTH")); !strings.Contains(text, "CURDEPTH(0)") {
		t.Error(text)
	}
	h.want(403, "app", "POST", mqscPath, runCommand("DISPLAY QLOCAL(Q)"))
	_, text := h.want(200, "monitor", "POST", mqscPath, "DELETE QLOCAL(Q)\n", "Content-Type", "text/plain")
	if !strings.Contains(text, "AMQ8135E") || !h.opt.Manager.Defined(qmgr.ClassQueue, "Q") {
		t.Error(text)
	}
}

func TestLoginEnds(t *testing.T) {
	now := clock.NewFake(time.Now())
	h := newHTTPSAt(t, now)
	expired := h.logIn("admin")
	now.Advance(loginLifetime)
	loggedOut, changed, deleted, kept := h.logIn("admin"), h.logIn("app"), h.logIn("monitor"), h.logIn("admin")
	if _, text := h.want(200, "", "GET", loginPath, "", "Cookie", changed); !strings.Contains(text, `"name":"app"`) {
		t.Error(text)
	}
	h.want(204, "", "DELETE", loginPath, "", "Cookie", loggedOut)
	check(t, h.users.Set("app", "another password", []string{"apps"}))
	h.users.Delete("monitor")
	command(t, h.Server, "REFRESH SECURITY")
	for _, cookie := range []string{loggedOut, changed, deleted, expired, loginCookie + "=unknown"} {
		h.want(401, "", "GET", loginPath, "", "Cookie", cookie)
	}
	h.want(200, "", "GET", "/qmgrd/export", "", "Cookie", kept)
}

func TestFailedLoginsAreFindingsForEachUser(t *testing.T) {
	h := newHTTPS(t)
	for _, user := range []string{"app:wrong", "app:wrong", "admin:wrong", "nobody:wrong"} {
		h.want(401, user, "GET", loginPath, "")
	}
	_, body := h.want(200, "admin", "GET", "/qmgrd/top", "")
	for _, want := range []string{`count 2, [^"]*user app:`, `count 1, [^"]*user admin:`, `count 1, [^"]*user \(unknown name\):`,
		`problems#a-user-is-refused`} {
		if !regexp.MustCompile(want).MatchString(body) {
			t.Errorf("no %s in %s", want, body)
		}
	}
	if _, body := h.want(200, "monitor", "GET", "/qmgrd/top", ""); strings.Contains(body, "user admin") {
		t.Errorf("a user who is no administrator sees the name: %s", body)
	}
}

func TestWrongPasswordsAreRefusedThenLimited(t *testing.T) {
	now := clock.NewFake(time.Now())
	h := newHTTPSAt(t, now)
	command(t, h.Server, "ALTER QMGR CONNAUTH(' ')")
	command(t, h.Server, "REFRESH SECURITY")
	for range maxUserFailures / 2 {
		if resp, _ := h.want(401, "app:wrong", "GET", loginPath, ""); resp.Header.Get("WWW-Authenticate") == "" {
			t.Error("no challenge")
		}
		h.want(401, "", "POST", loginPath, `{"username":"app","password":"wrong"}`)
	}
	if resp, _ := h.want(429, "app", "GET", loginPath, ""); resp.Header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
	h.want(200, "admin", "GET", loginPath, "")
	now.Advance(failureWindow)
	h.want(200, "app", "GET", loginPath, "")
}

func TestClientCertificateNamesTheUser(t *testing.T) {
	h := newHTTPS(t)
	selfSigned(t, filepath.Join(h.keyDir, "own"), "QM1")
	use := func(cert *tls.Certificate) { h.client.Certificates = []tls.Certificate{*cert} }
	root := selfSigned(t, filepath.Join(h.keyDir, "trust", "0"), "root")
	app := selfSigned(t, filepath.Join(h.keyDir, "trust", "1"), "app")
	command(t, h.Server, "REFRESH SECURITY TYPE(SSL)")
	check(t, h.keys.LoadLoginIssuers(filepath.Join(h.keyDir, "trust", "0", "tls.crt"), h.keyDir))
	use(root) // trusted, but not in the password file
	h.want(401, "", "GET", loginPath, "")
	use(app)
	h.want(401, "", "GET", loginPath, "")
	check(t, h.keys.LoadLoginIssuers(filepath.Join(h.keyDir, "trust", "1", "tls.crt"), h.keyDir))
	resp, text := h.want(200, "", "GET", loginPath, "")
	if name := resp.TLS.PeerCertificates[0].Subject.CommonName; name != "QM1" || !strings.Contains(text, `"name":"app"`) {
		t.Errorf("server %s: %s", name, text)
	}
	check(t, os.RemoveAll(filepath.Join(h.keyDir, "trust", "1")))
	check(t, h.keys.LoadLoginIssuers(filepath.Join(h.keyDir, "trust", "0", "tls.crt"), h.keyDir))
	command(t, h.Server, "REFRESH SECURITY TYPE(SSL)")
	h.want(401, "", "GET", loginPath, "")
}
