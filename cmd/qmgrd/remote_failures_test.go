package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// standInServer serves HTTPS, and counts the requests other than the greeting without credentials.
func standInServer(t *testing.T, cert authtest.Certificate, handler http.HandlerFunc) (url string, others *atomic.Int32) {
	others = new(atomic.Int32)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" || r.Header.Get("Authorization")+r.Header.Get("Cookie") != "" {
			others.Add(1)
		}
		handler(w, r)
	}))
	server.TLS, server.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{cert.Certificate}}, log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL, others
}

func greetsAs(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"name":%q,"status":"live"}`, name) }
}

func TestUnverifiedServerGetsNoCredentials(t *testing.T) {
	ca, r := authtest.NewCA(t), &remoteRig{t: t, home: t.TempDir()}
	r.write("password", remotePassword)
	r.write("ca.pem", ca.PEM())
	good := ca.Issue("QM1", nil)
	expired := ca.Issue("QM1", nil, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Hour) })
	elsewhere, redirected := standInServer(t, good, greetsAs("QM1"))
	pin := func(c authtest.Certificate) string { return "--fingerprint " + tlsconfig.Fingerprint(&c.Certificate) }
	for name, c := range map[string]struct {
		cert         authtest.Certificate
		handler      http.HandlerFunc
		trust, error string
	}{
		"public":   {good, greetsAs("QM1"), "", "its certificate is not trusted"},
		"other-ca": {authtest.NewCA(t).Issue("QM1", nil), greetsAs("QM1"), "--tls-ca ca.pem", "its certificate is not trusted"},
		"changed":  {ca.Issue("QM1", nil), greetsAs("QM1"), pin(good), "its certificate is not the pinned one"},
		"expired":  {expired, greetsAs("QM1"), pin(expired), "its certificate expired"},
		"host": {ca.Issue("QM1", nil, func(c *x509.Certificate) { c.IPAddresses = nil }), greetsAs("QM1"), "--tls-ca ca.pem",
			"Use one of its names"},
		"name":        {good, greetsAs("QM1"), "--tls-ca ca.pem --tls-name other", "certificate is valid for localhost, not other"},
		"pinned-name": {good, greetsAs("QM1"), pin(good) + " --tls-name other", "certificate is valid for localhost, not other"},
		"qmgr":        {good, greetsAs("QM2"), "--tls-ca ca.pem", `it is queue manager "QM2", not QM1`},
		"redirect": {good, http.RedirectHandler(elsewhere+"/moved", http.StatusTemporaryRedirect).ServeHTTP,
			"--tls-ca ca.pem", "it redirects to"},
	} {
		url, others := standInServer(t, c.cert, c.handler)
		r.must(fmt.Sprintf("qmgrd context add %s --url %s --qmgr QM1 --user ops --password-file password %s", name, url, c.trust), "")
		for _, line := range []string{"qmgrd status @%s", "qmgrd put @%s Q", "runmqsc @%s", "runmqsc -u ops @%s"} {
			got := r.run(fmt.Sprintf(line, name), "PING QMGR\n")
			if got.code != 20 || !strings.Contains(got.stderr, c.error) || !strings.Contains(got.stderr, "the request was not sent") {
				t.Errorf(line+": %v", name, got)
			}
		}
		if others.Load()+redirected.Load() != 0 {
			t.Errorf("%s: the server got %d requests, and the redirect's target %d", name, others.Load(), redirected.Load())
		}
	}
}

// The server greets, and then loses each request as a broken link or a gateway does.
func TestLostReplySaysWhatMayHaveChanged(t *testing.T) {
	cert, r := authtest.NewCA(t).Issue("QM1", nil), &remoteRig{t: t, home: t.TempDir()}
	r.write("password", remotePassword)
	r.write("flow.mqsc", remoteFlow)
	for name, lose := range map[string]http.HandlerFunc{
		"closed": func(w http.ResponseWriter, _ *http.Request) {
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				conn.Close()
			}
		},
		"gateway": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Connection", "close")
			w.WriteHeader(http.StatusBadGateway)
		},
	} {
		var posts atomic.Int32
		url, _ := standInServer(t, cert, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/healthz" || strings.HasSuffix(r.URL.Path, "/login") {
				greetsAs("QM1")(w, r)
				return
			}
			if r.Method == http.MethodPost {
				posts.Add(1)
			}
			_ = http.NewResponseController(w).EnableFullDuplex() // the body of a get does not end
			lose(w, r)
		})
		r.must(fmt.Sprintf("qmgrd context add %s --url %s --user ops --password-file password --fingerprint %s", name, url,
			tlsconfig.Fingerprint(&cert.Certificate)), "")
		for line, outcome := range map[string]string{
			"runmqsc @%s":                     "commands without a reply may have run",
			"qmgrd put @%s Q":                 "the change may have been made",
			"qmgrd publish @%s topic":         "the change may have been made",
			"qmgrd flow deploy @%s flow.mqsc": "the change may have been made",
			"qmgrd apply @%s flow.mqsc":       "apply again to finish it, or undo it with: qmgrd changes",
			"qmgrd dlqhandler @%s":            "the change may have been made",
			"qmgrd get @%s Q":                 "only messages that were printed have been removed",
			"qmgrd browse @%s Q":              "nothing was changed",
			"qmgrd diff @%s flow.mqsc":        "nothing was changed",
			"qmgrd top @%s --once":            "nothing was changed",
			"qmgrd trace @%s":                 "nothing was changed",
			"qmgrd backup @%s -o backup":      "nothing was changed",
			"qmgrd support @%s -o support":    "nothing was changed",
		} {
			posts.Store(0)
			got := r.run(fmt.Sprintf(line, name), "CLEAR QLOCAL(Q)\n")
			if got.code != 20 || !strings.Contains(got.stderr, "the connection to @"+name) || !strings.Contains(got.stderr, outcome) {
				t.Errorf(line+": %v", name, got)
			}
			if posts.Load() > 1 {
				t.Errorf(line+": the request was repeated", name)
			}
		}
	}
}

// Each command has had a reply, and waits for more input or output when its link breaks.
func TestBrokenLinkEndsAWaitingCommand(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.furnish()
	for _, c := range []struct{ line, input, begun, outcome string }{
		{"runmqsc @ops", "CLEAR QLOCAL(WORK)\n", "AMQ8022I", "commands without a reply may have run"},
		{"qmgrd put @ops WORK --json", "a\n", "messageId", "(accepted before the error: 1 message)\n"},
		{"qmgrd get @ops ORDERS --wait 3600", "", "second", "only messages that were printed have been removed"},
		{"qmgrd subscribe @ops prices/tea", "", "3.50", "only messages that were printed have been removed"},
		{"qmgrd trace @ops", "", "Tracing", "nothing was changed"},
	} {
		cmd := r.command(c.line)
		input, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		running := r.start(cmd)
		fmt.Fprint(input, c.input)
		testnet.Eventually(t, c.line, func() bool { return strings.Contains(running.stdout.String()+running.stderr.String(), c.begun) })
		r.link.Cut()
		got := running.wait()
		r.link.Heal()
		if got.code < 10 || !strings.Contains(got.stderr, "the connection to @ops") || !strings.Contains(got.stderr, c.outcome) {
			t.Errorf("%s: %v", c.line, got)
		}
	}
}

// The link discards messages that the queue manager has sent, and then breaks.
func TestRemoteGetLosesNoUnprintedMessage(t *testing.T) {
	testtier.Long(t)
	const count, size = 400, 5000 // a quarter is more than one piece of the reply
	r := newRemoteRig(t)
	r.mqsc("DEFINE QLOCAL(Q)")
	var bodies strings.Builder
	for i := range count {
		fmt.Fprintf(&bodies, "%0*d\n", size, i)
	}
	for persistent, passes := range map[bool]int64{false: count * size / 4, true: count * size / 2} {
		r.must(fmt.Sprint("qmgrd put QM1 Q --persistent=", persistent), bodies.String())
		limit := r.link.ReplyBytes() + passes
		r.link.LimitReplies(passes)
		get := r.start(r.command("qmgrd get @ops Q"))
		testnet.Eventually(t, "the link to fall silent with messages on their way", func() bool {
			return r.link.ReplyBytes() >= limit && get.stdout.String() != "" &&
				!strings.Contains(r.mqsc("DISPLAY QSTATUS(Q) UNCOM"), "UNCOM(NO)")
		})
		r.link.Cut()
		got := get.wait()
		r.link.Heal()
		if got.code == 0 || !strings.Contains(got.stderr, "only messages that were printed have been removed") {
			t.Errorf("exit code %d: %s", got.code, got.stderr)
		}
		testnet.Eventually(t, "the backout", func() bool { return strings.Contains(r.mqsc("DISPLAY QSTATUS(Q) IPPROCS"), "IPPROCS(0)") })
		left := r.must("qmgrd get QM1 Q", "")
		all := bodies.String()
		if !strings.HasPrefix(all, got.stdout) || !strings.HasSuffix(all, left) || len(got.stdout)+len(left) < len(all) {
			t.Errorf("of %d messages, %d were printed and %d are left", count, strings.Count(got.stdout, "\n"), strings.Count(left, "\n"))
		}
	}
}

func TestRemoteTopReconnects(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	top := r.start(r.command("qmgrd top @ops --json --interval 100ms"))
	defer func() { _ = top.Process.Kill(); top.wait() }()
	shows := func(text string) {
		t.Helper()
		testnet.Eventually(t, text, func() bool { return strings.Contains(top.stdout.String()+top.stderr.String(), text) })
	}
	testnet.Eventually(t, "enough refreshes for a login", func() bool { return strings.Count(top.stdout.String(), "\n") > 5 })
	r.link.Cut()
	shows("reconnecting")
	r.mqsc("DEFINE QLOCAL(AFTER.CUT)")
	r.link.Heal()
	shows("AFTER.CUT")
	r.must("qmgrd stop -w -i QM1", "") // which also ends the login
	r.must("qmgrd start QM1 --detach --http "+r.https, "")
	r.mqsc("DEFINE QLOCAL(AFTER.RESTART)")
	shows("AFTER.RESTART")
}

func TestRemoteTopSaysWhyItCannotReconnect(t *testing.T) {
	cert, r := authtest.NewCA(t).Issue("QM1", nil), &remoteRig{t: t, home: t.TempDir()}
	r.write("password", remotePassword)
	var requests atomic.Int32
	url, _ := standInServer(t, cert, func(w http.ResponseWriter, req *http.Request) {
		switch n := requests.Add(1); {
		case n <= 2: // the greeting and one refresh
			greetsAs("QM1")(w, req)
		case n == 3:
			w.WriteHeader(http.StatusBadGateway)
		default:
			greetsAs("QM2")(w, req)
		}
	})
	r.must(fmt.Sprintf("qmgrd context add ops --url %s --qmgr QM1 --user ops --password-file password --fingerprint %s", url,
		tlsconfig.Fingerprint(&cert.Certificate)), "")
	top := r.start(r.command("qmgrd top @ops --json --interval 100ms"))
	testnet.Eventually(t, "several attempts", func() bool { return requests.Load() > 6 })
	_ = top.Process.Kill()
	if got := top.wait(); strings.Count(got.stderr, "a gateway returned") != 1 || strings.Count(got.stderr, `queue manager "QM2"`) != 1 {
		t.Error(got)
	}
}
