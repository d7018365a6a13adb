package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// routeUsers all have routePassword. The first has no authority.
var routeUsers = []string{"stranger", "messaging", "readonly", "admin"}

const (
	routePassword  = "one line"
	routeAuthority = `DEFINE QLOCAL(Q)
ALTER QMGR DEADQ(Q)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('messaging') AUTHADD(CONNECT)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(Q) PRINCIPAL('messaging') AUTHADD(PUT,GET,BROWSE,INQ)
SET AUTHREC OBJTYPE(TOPIC) PROFILE(SYSTEM.BASE.TOPIC) PRINCIPAL('messaging') AUTHADD(PUB,SUB)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('readonly') AUTHADD(CONNECT,DSP)
SET AUTHREC OBJTYPE(QUEUE) PROFILE('**') PRINCIPAL('readonly') AUTHADD(DSP)
`
)

// httpsPort is the HTTPS port of a queue manager.
type httpsPort struct {
	t         *testing.T
	addr      string
	transport *http.Transport
	cookies   map[string]*http.Cookie // by user
}

func startHTTPS(t *testing.T) *httpsPort {
	p := &httpsPort{t: t, addr: testnet.FreeAddr(t), cookies: map[string]*http.Cookie{},
		transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	t.Cleanup(p.transport.CloseIdleConnections)
	data := startWithScript(t, routeAuthority, "--http", p.addr)
	for _, user := range []string{"stranger", "messaging", "readonly", "admin -g mqm"} {
		if _, err := qmgrd(data, strings.NewReader(routePassword+"\n"), strings.Fields("user add QM1 "+user)...); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := tool("runmqsc", data, strings.NewReader("REFRESH SECURITY"), "QM1"); err != nil {
		t.Fatalf("%v\n%s", err, out)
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

// outcome returns the status with which a request was refused or has failed, or else "admitted".
func (p *httpsPort) outcome(method, path string, caller routeCaller) string {
	body := ""
	if strings.HasSuffix(path, "/mqsc") || path == api.TracePath || path == api.DeadLettersPath { // the last two refuse it, and so end
		body = `{"type":"runCommand","parameters":{"command":"DISPLAY QLOCAL(Q)"}}`
	}
	if strings.HasPrefix(path, "/qmgrd/") {
		path += "?queue=Q&topic=t&ack=no&wait=1&messageId=01&mode=none" // with this mode, an admitted stop does nothing
	}
	resp, _ := p.send(method, path, body, func(r *http.Request) {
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
	if s := resp.StatusCode; s == http.StatusUnauthorized || s == http.StatusForbidden || s >= http.StatusInternalServerError {
		return fmt.Sprint(s)
	}
	return "admitted"
}

const (
	anyCaller = "anonymous stranger messaging readonly admin"
	anyUser   = "stranger messaging readonly admin"
	restBase  = "/ibmmq/rest/vN"
)

// admittedUsers lists the routes that admit each set of users. It is written apart from access.Routes, so that a slip there opens nothing.
var admittedUsers = map[string][]string{
	anyCaller: {"GET /{$}|/healthz|/readyz|/console/{$}|/ibmmq/console/{$}|/console/login/{file}", "POST " + restBase + "/login"},
	anyUser: {"GET|DELETE " + restBase + "/login", "GET /unknown|/console/app/{file}|/qmgrd/manual|/qmgrd/manual/text|/qmgrd/manual/figure|/qmgrd/moment",
		"GET /qmgrd/permitted",
		"GET|POST|PUT|PATCH|DELETE /flows/{path...}", // no flow has the path, and only version 1 has the resources that follow
		"GET /ibmmq/rest/v2/admin/qmgr/{qm}/queue|/ibmmq/rest/v2/admin/qmgr/{qm}/queue/{q}",
		"GET /ibmmq/rest/v3/admin/qmgr/{qm}/queue|/ibmmq/rest/v3/admin/qmgr/{qm}/queue/{q}"},
	"messaging readonly admin": {"GET " + restBase + "/admin/qmgr", "GET " + restBase + "/admin/qmgr/{qm}",
		"GET " + restBase + "/admin/installation", "GET " + restBase + "/admin/installation/{name}", "GET /qmgrd/history|/qmgrd/history/depth"},
	"readonly admin": {"GET /ibmmq/rest/v1/admin/qmgr/{qm}/queue|/ibmmq/rest/v1/admin/qmgr/{qm}/queue/{q}",
		"POST " + restBase + "/admin/action/qmgr/{qm}/mqsc", "POST /qmgrd/network|/qmgrd/consequences", "GET /qmgrd/export|/qmgrd/changes",
		"GET /metrics|/qmgrd/status|/qmgrd/top|/qmgrd/attributes|/qmgrd/overview",
		"GET /qmgrd/queues|/qmgrd/queues/history|/qmgrd/topics|/qmgrd/topics/history"},
	"messaging admin": {"GET|POST|DELETE " + restBase + "/messaging/qmgr/{qm}/queue/{q}/message",
		"GET " + restBase + "/messaging/qmgr/{qm}/queue/{q}/messagelist", "POST " + restBase + "/messaging/qmgr/{qm}/topic/{topic}/message",
		"GET /qmgrd/messages|/qmgrd/message|/qmgrd/message/data|/qmgrd/retained",
		"POST /qmgrd/messages/search|/qmgrd/messages/count|/qmgrd/messages/download",
		"POST /qmgrd/messages/move|/qmgrd/messages/retry|/qmgrd/messages/delete|/qmgrd/message/retry",
		"POST /qmgrd/put|/qmgrd/get|/qmgrd/select|/qmgrd/request|/qmgrd/publish|/qmgrd/subscribe|/qmgrd/undeliverable"},
}

// requestsOf returns the method and a path for each route of a row, in each version of the REST API.
func requestsOf(row access.Row) (requests []string) {
	fill, wildcard := strings.NewReplacer("{qm}", "QM1", "{$}", "", "{file}", "index.html"), regexp.MustCompile(`\{[^}]*\}`)
	for _, route := range row.Expand() {
		route = wildcard.ReplaceAllString(fill.Replace(route), "Q")
		for _, version := range []string{"v1", "v2", "v3"} {
			requests = append(requests, strings.Replace(route, restBase, "/ibmmq/rest/"+version, 1))
		}
	}
	return slices.Compact(requests)
}

// wantedOutcome is outcome for a route that admits users. A forged request may only read, and may not run a flow.
func wantedOutcome(method, path, users string, caller routeCaller) string {
	reads := method == http.MethodGet
	switch {
	case caller.credentials == "cookie from another site" && (!reads || strings.HasPrefix(path, "/flows/")):
		return "403"
	case users == anyCaller:
		return "admitted"
	case caller.user == "":
		return "401"
	case caller.credentials == "cookie without the CSRF header" && !reads, !slices.Contains(strings.Fields(users), caller.user):
		return "403"
	}
	return "admitted"
}

// A route that admittedUsers lacks must admit only administrators. A test of package web checks that access.Routes has every route.
func TestEachRouteAdmitsItsCallers(t *testing.T) {
	testtier.Long(t)
	usersOf := map[string]string{}
	for _, row := range access.Routes {
		for _, request := range requestsOf(row) {
			usersOf[request] = "admin"
		}
	}
	for users, routes := range admittedUsers {
		for _, request := range requestsOf(access.Row{Names: routes}) {
			usersOf[request] = users
		}
	}
	callers := []routeCaller{{"", "none"}, {"", "unknown cookie"},
		{"admin", "cookie without the CSRF header"}, {"admin", "cookie from another site"}}
	for _, user := range routeUsers {
		callers = append(callers, routeCaller{user, "password"}, routeCaller{user, "cookie"})
	}
	p := startHTTPS(t)
	for _, request := range slices.Sorted(maps.Keys(usersOf)) {
		method, path, _ := strings.Cut(request, " ")
		for _, caller := range callers {
			if got, want := p.outcome(method, path, caller), wantedOutcome(method, path, usersOf[request], caller); got != want {
				t.Errorf("%s as %v: %s, want %s", request, caller, got, want)
			}
		}
	}
}
