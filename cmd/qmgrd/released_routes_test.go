package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// routeUsers all have the password that installation.run types. The first has no authority.
var routeUsers = []string{"stranger", "messaging", "readonly", "admin"}

const (
	routePassword  = "one line"
	routeAuthority = `SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('messaging') AUTHADD(CONNECT)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(Q) PRINCIPAL('messaging') AUTHADD(PUT,GET,BROWSE,INQ)
SET AUTHREC OBJTYPE(TOPIC) PROFILE(SYSTEM.BASE.TOPIC) PRINCIPAL('messaging') AUTHADD(PUB,SUB)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('readonly') AUTHADD(CONNECT,DSP)
SET AUTHREC OBJTYPE(QUEUE) PROFILE('**') PRINCIPAL('readonly') AUTHADD(DSP)
`
)

// httpsPort is the HTTPS port of one release's queue manager.
type httpsPort struct {
	t         *testing.T
	addr      string
	transport *http.Transport
	cookies   map[string]*http.Cookie // by user
}

func startHTTPS(t *testing.T, program string) *httpsPort {
	in := install(t, program, "")
	p := &httpsPort{t: t, addr: testnet.FreeAddr(t), cookies: map[string]*http.Cookie{},
		transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	t.Cleanup(p.transport.CloseIdleConnections)
	if err := os.WriteFile(filepath.Join(in.dir, "authority.mqsc"), []byte(routeAuthority), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"create QM1", "user add QM1 stranger", "user add QM1 messaging", "user add QM1 readonly",
		"user add QM1 admin -g mqm", "start QM1 --detach --mqsc setup.mqsc --mqsc authority.mqsc --http " + p.addr} {
		if result := in.run(t, "qmgrd "+command); !strings.HasPrefix(result, "exit code 0\n") {
			t.Fatalf("%s: %s", command, result)
		}
	}
	return p
}

func (p *httpsPort) send(method, path, body string, prepare func(*http.Request)) (*http.Response, []byte) {
	ctx, cancel := context.WithTimeout(p.t.Context(), 4*testnet.Timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, "https://"+p.addr+path, strings.NewReader(body))
	if err != nil {
		p.t.Fatal(err)
	}
	prepare(r)
	resp, err := p.transport.RoundTrip(r)
	if err != nil {
		p.t.Fatalf("%s %s: %v", method, path, err)
	}
	defer resp.Body.Close()
	reply, _ := io.ReadAll(resp.Body) // a stream that has not read its request may end with a reset
	return resp, reply
}

func (p *httpsPort) cookieOf(user string) *http.Cookie {
	if p.cookies[user] == nil {
		credentials := fmt.Sprintf(`{"username":%q,"password":%q}`, user, routePassword)
		resp, reply := p.send("POST", "/ibmmq/rest/v2/login", credentials, func(*http.Request) {})
		if len(resp.Cookies()) != 1 {
			p.t.Fatalf("the login of %s: %s", user, reply)
		}
		p.cookies[user] = resp.Cookies()[0]
	}
	return p.cookies[user]
}

type routeCaller struct{ user, credentials string }

// outcome returns the status of a request, and the identifier and reason code of its error.
func (p *httpsPort) outcome(method, path string, caller routeCaller) string {
	body := ""
	if strings.HasSuffix(path, "/mqsc") || path == api.TracePath || path == api.DeadLettersPath { // the last two refuse it, and so end
		body = `{"type":"runCommand","parameters":{"command":"DISPLAY QLOCAL(Q)"}}`
	}
	if strings.HasPrefix(path, "/qmgrd/") {
		path += "?queue=Q&topic=t&ack=no&wait=1&messageId=01&mode=none" // with this mode, an admitted stop does nothing
	}
	resp, reply := p.send(method, path, body, func(r *http.Request) {
		r.Header.Set("ibm-mq-rest-csrf-token", "x")
		if strings.HasPrefix(caller.credentials, "cookie") {
			r.AddCookie(p.cookieOf(caller.user))
		}
		switch caller.credentials {
		case "password":
			r.SetBasicAuth(caller.user, routePassword)
		case "unknown cookie":
			r.Header.Set("Cookie", "LtpaToken2=unknown")
		case "cookie without the CSRF header":
			r.Header.Del("ibm-mq-rest-csrf-token")
		case "cookie from another site":
			r.Header.Set("Sec-Fetch-Site", "cross-site")
		}
	})
	if len(resp.Cookies()) > 0 { // a logout
		delete(p.cookies, caller.user)
	}
	var refusal struct {
		Error []struct {
			MsgID      string
			ReasonCode int
		}
	}
	_ = json.Unmarshal(reply, &refusal) // other replies have no error
	return fmt.Sprint(resp.StatusCode, refusal.Error)
}

// everyRoute returns the method and a path for each row of access.Routes. A test of package web checks that no route lacks a row.
func everyRoute() []string {
	routes := []string{"GET /unknown"}
	fill := strings.NewReplacer("{qm}", "QM1", "{$}", "", "{file}", "index.html")
	version, wildcard := regexp.MustCompile(`/ibmmq/rest/[^/]*`), regexp.MustCompile(`\{[^}]*\}`)
	for _, row := range access.Routes {
		for _, route := range row.Expand() {
			for _, v := range []string{"v1", "v2", "v3"} {
				routes = append(routes, wildcard.ReplaceAllString(fill.Replace(version.ReplaceAllString(route, "/ibmmq/rest/"+v)), "Q"))
			}
		}
	}
	return slices.Compact(routes)
}

// releasedEquivalents gives each path that is newer than the release one that must admit the same callers.
var releasedEquivalents = map[string]string{api.DeployPath: api.DiffPath, "/qmgrd/messages/count": "/qmgrd/messages/search",
	api.SupportPath: api.BackupPath}

// newRoutes have no equivalent in the release. Each lists the users that it admits, and their outcome; the topic has no retained publication.
var newRoutes = map[string]struct{ users, outcome string }{
	"GET " + api.BranchesPath: {"admin", "200 []"},
	"GET /qmgrd/retained":     {"admin messaging", "404 [{MQWB9130E 0}]"},

	"GET /qmgrd/manual":        {"admin messaging readonly stranger", "200 []"},
	"GET /qmgrd/manual/text":   {"admin messaging readonly stranger", "200 []"},
	"GET /qmgrd/manual/figure": {"admin messaging readonly stranger", "404 [{MQWB9130E 0}]"},
}

// equivalentOutcome is outcome for the release. The network view admits the callers of top, but is protected like any POST.
func (p *httpsPort) equivalentOutcome(method, path string, caller routeCaller) string {
	route, isNew := newRoutes[method+" "+path]
	switch forged := strings.HasPrefix(caller.credentials, "cookie "); {
	case isNew && slices.Contains(strings.Fields(route.users), caller.user):
		return route.outcome
	case isNew && caller.user != "":
		return "403 [{MQWB9300E 2035}]"
	case method == http.MethodPost && path == api.ExplainPath && (forged || caller.user != "admin"):
		path = api.RoutePath
	case method == http.MethodPost && path == api.ExplainPath:
		return "400 [{MQWB9104E 0}]" // the request names both a queue and a topic
	case path == api.RequestPath: // it opens the queue as a put does, and then finds that reply-to is missing
		return strings.Replace(p.outcome(method, api.PutPath, caller), "200 []", "400 [{MQWB9104E 0}]", 1)
	case path == api.NetworkPath && forged:
		path = api.RoutePath
	case path == api.NetworkPath:
		method, path = http.MethodGet, api.TopPath
	}
	return p.outcome(method, cmp.Or(releasedEquivalents[path], path), caller)
}

func TestRoutesAdmitTheReleasedCallers(t *testing.T) {
	testtier.Long(t)
	released, current := startHTTPS(t, testnet.Released(t, testnet.SixthRelease)), startHTTPS(t, filepath.Join(binDir, "qmgrd"))
	callers := []routeCaller{{"", "none"}, {"", "unknown cookie"},
		{"admin", "cookie without the CSRF header"}, {"admin", "cookie from another site"}}
	for _, user := range routeUsers {
		callers = append(callers, routeCaller{user, "password"}, routeCaller{user, "cookie"})
	}
	routes, successes := everyRoute(), map[routeCaller]int{}
	for _, route := range routes {
		method, path, _ := strings.Cut(route, " ")
		for _, caller := range callers {
			want, got := released.equivalentOutcome(method, path, caller), current.outcome(method, path, caller)
			if got != want {
				t.Errorf("%s as %v: %s, but the release replies %s", route, caller, got, want)
			}
			if got[0] == '2' {
				successes[caller]++
			}
		}
	}
	t.Logf("%d routes and %d callers; successes: %v", len(routes), len(callers), successes)
	for _, credentials := range []string{"cookie", "password"} {
		least, most := successes[routeCaller{"stranger", credentials}], successes[routeCaller{"admin", credentials}]
		for _, user := range []string{"messaging", "readonly"} {
			if n := successes[routeCaller{user, credentials}]; n <= least || n >= most {
				t.Errorf("the authority of %s has no effect with a %s", user, credentials)
			}
		}
	}
}
