package flow_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// backEnd is a server on loopback that counts its requests by path.
type backEnd struct {
	*httptest.Server
	mu   sync.Mutex
	seen map[string]int
}

// newBackEnd starts a server, with TLS unless config is nil.
func newBackEnd(t testing.TB, config *tls.Config, serve http.HandlerFunc) *backEnd {
	b := &backEnd{seen: map[string]int{}}
	b.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.mu.Lock()
		b.seen[r.URL.Path]++
		b.mu.Unlock()
		serve(w, r)
	}))
	b.Config.ErrorLog = log.New(io.Discard, "", 0)
	if b.TLS = config; config != nil {
		b.StartTLS()
	} else {
		b.Start()
	}
	t.Cleanup(func() {
		b.CloseClientConnections()
		b.Close()
	})
	return b
}

func (b *backEnd) count(path string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.seen[path]
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	_, _ = w.Write(body)
}

// answerRaw sends bytes instead of a response, and closes the connection.
func answerRaw(w http.ResponseWriter, text string) {
	if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
		_, _ = io.WriteString(conn, text)
		conn.Close()
	}
}

func misbehave(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	block := bytes.Repeat([]byte("x"), 1<<15)
	sendEndlessly := func(to io.Writer) {
		for err := error(nil); err == nil; {
			_, err = to.Write(block)
		}
	}
	switch strings.TrimPrefix(r.URL.Path, "/") {
	case "hangs":
		<-r.Context().Done()
	case "stalls":
		_, _ = w.Write(block)
		<-r.Context().Done()
	case "endless":
		sendEndlessly(w)
	case "bomb":
		w.Header().Set("Content-Encoding", "gzip")
		sendEndlessly(gzip.NewWriter(w))
	case "promises":
		answerRaw(w, "HTTP/1.1 200 OK\r\nContent-Length: 9000000000\r\n\r\n")
	case "headers":
		answerRaw(w, "HTTP/1.1 200 OK\r\n"+strings.Repeat("A: b\r\n", 20_000)+"\r\n")
	case "closes":
		answerRaw(w, "")
	case "midway":
		answerRaw(w, "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf")
	case "garbage":
		answerRaw(w, r.Header.Get("Authorization")+"\r\n\r\n")
	case "busy":
		w.WriteHeader(http.StatusTooManyRequests)
	case "down":
		w.WriteHeader(http.StatusServiceUnavailable)
	case "redirects":
		http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
	}
}

// outcome writes the status of a response with its cause, or the text of the innermost exception.
const outcome = `DECLARE e REFERENCE TO InputExceptionList.*[<]; WHILE e.*[<].Number IS NOT NULL DO MOVE e LASTCHILD; END WHILE;
	DECLARE status CHARACTER CAST(InputRoot.HTTPResponseHeader."X-Original-HTTP-Status-Code" AS CHARACTER);
	SET OutputRoot.BLOB.BLOB = CAST(COALESCE(status || ' ' || COALESCE(InputRoot.HTTPResponseHeader."X-Qmgrd-Error", ''),
		CAST(e.Number AS CHARACTER) || ' ' || e.Text) AS BLOB CCSID 1208);`

// callFlow defines a flow that calls for each message on the queue NAME, and puts the outcome on NAME.OUT.
func callFlow(name, attributes string, isLeg bool) string {
	items := "IN MQINPUT QNAME(#); SHOW COMPUTE MODULE(Outcome); OUT MQOUTPUT QNAME(#.OUT); IN > CALL; SHOW > OUT;" +
		"CALL HTTPREQ " + attributes
	if isLeg {
		items += " REPLYQ(#.REPLY); REPLY MQINPUT QNAME(#.REPLY); REPLY > SHOW"
	} else {
		items += "; CALL > SHOW; CALL.ERROR > SHOW; CALL.FAILURE > SHOW"
	}
	const queues = "DEFINE QLOCAL(#) REPLACE; DEFINE QLOCAL(#.OUT) REPLACE; DEFINE QLOCAL(#.REPLY) REPLACE\n"
	return moduleScript("COMPUTE", "Outcome", outcome) + strings.ReplaceAll(queues+flowScript(name, items), "#", name)
}

// expect checks the next outcome of a callFlow.
func (s server) expect(name, prefix, text string) {
	s.t.Helper()
	if got := string(s.Get(name + ".OUT").Body); !strings.HasPrefix(got, prefix) || !strings.Contains(got, text) {
		s.t.Errorf("%s: got %q, want %q with %q", name, got, prefix, text)
	}
}

func TestBadBackEnds(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cases := []struct {
		path, leg, step, cause string
		retried                bool
	}{
		{"refuses", "502", "3150", "connection refused", true},
		{"hangs", "504", "3151", "TIMEOUT", false},
		{"stalls", "504", "3151", "TIMEOUT", false},
		{"endless", "502", "3150", "MAXMSGL", false},
		{"bomb", "502", "3150", "MAXMSGL", false},
		{"promises", "502", "3150", "MAXMSGL", false},
		{"headers", "502", "3150", "headers are longer", false},
		{"closes", "502", "3150", "closed the connection", false},
		{"midway", "502", "3150", "closed the connection", false},
		{"garbage", "502", "3150", "not valid HTTP", false},
		{"busy", "429", "429", "", true},
		{"down", "503", "503", "", false},
		{"redirects", "307", "307", "", false},
	}
	s, bad := startServer(t), newBackEnd(t, nil, misbehave)
	for _, c := range cases {
		server, timeout := bad.URL, 50 // only the cases that wait for it have a short one
		if c.path == "refuses" {
			server = "http://" + testnet.FreeAddr(t)
		}
		if c.retried || c.leg == "504" {
			timeout = 4
		}
		attributes := fmt.Sprintf("URL('%s/%s') TIMEOUT(%d)", server, c.path, timeout)
		s.run(callFlow("L"+strings.ToUpper(c.path), attributes, true) + callFlow("S"+strings.ToUpper(c.path), attributes, false))
	}
	for _, c := range cases {
		s.Put("L"+strings.ToUpper(c.path), "x")
		s.Put("S"+strings.ToUpper(c.path), "x")
	}
	for _, c := range cases {
		s.expect("L"+strings.ToUpper(c.path), c.leg, c.cause)
		s.expect("S"+strings.ToUpper(c.path), c.step, c.cause)
		if calls := bad.count("/" + c.path); c.path != "refuses" && (calls < 2 || calls > 2 && !c.retried) {
			t.Errorf("%s has had %d calls from the leg and the step", c.path, calls)
		}
	}
	if bad.count("/elsewhere") > 0 {
		t.Error("a redirect was followed")
	}
	s.WaitTop("flow LBOMB Flow errors", "node CALL", "MAXMSGL")
	s.run(callFlow("LAST", "URL('"+bad.URL+"/hangs') TIMEOUT(86400)", true))
	s.Put("LAST", "x")
	s.WaitFor("DISPLAY FLSTATUS(LAST) ALL", "CALLING(1)")
	s.Quiesce() // it would fail if it waited for the call
}

func TestEndlessResponsesStayWithinTheMemoryBudget(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const limit, calls = 128, 128 // MiB; without the budget, these calls would hold 512
	s := server{testnet.Start(t, "QM1", testnet.Options{Process: true, MemoryLimit: limit}), t}
	bad := newBackEnd(t, nil, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = w.Write(make([]byte, 4<<20-1000))
		<-r.Context().Done()
	})
	good := newBackEnd(t, nil, echo)
	hanging := "URL('" + bad.URL + "') TIMEOUT(86400) MAXCALLS(128)"
	s.run(callFlow("BAD", hanging, true) + callFlow("WORSE", hanging, true) + callFlow("GOOD", "URL('"+good.URL+"')", true))
	for _, name := range []string{"BAD", "WORSE"} {
		s.Put(name, strings.Split(strings.Repeat("x", calls/2), "")...)
	}
	testnet.Eventually(t, "all calls to hang", func() bool { return bad.count("/") == calls })
	for range 20 {
		s.Put("GOOD", strings.Repeat("x", 200_000))
		s.expect("GOOD", "200", "")
	}
	for range 3 { // these exceed the node's share of the memory, as the calls that hang do
		s.Put("GOOD", strings.Repeat("x", 3<<20))
		s.expect("GOOD", "200", "")
	}
	t.Logf("peak: %d of %d MiB", s.PeakUnderLimit(), limit)
}

// net/http would send the second request again, because it has an Idempotency-Key and its connection was reused.
func TestAPostIsNotReplayedOnABrokenConnection(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	var used sync.Map // the connections that have had a request
	b := newBackEnd(t, nil, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if _, reused := used.LoadOrStore(r.RemoteAddr, true); reused || r.Header.Get("Idempotency-Key") == "" {
			answerRaw(w, "")
		}
	})
	s := startServer(t)
	for _, isLeg := range []bool{true, false} {
		for _, body := range []string{"x", ""} {
			s.run(callFlow("F", "URL('"+b.URL+"') MAXCALLS(1)", isLeg))
			for broken := false; !broken; { // on a busy machine, an idle connection may be closed before it is reused
				before := b.count("/")
				s.Put("F", body, body)
				first, second := string(s.Get("F.OUT").Body), string(s.Get("F.OUT").Body)
				if calls := b.count("/") - before; calls != 2 {
					t.Fatalf("two requests were sent %d times, with the outcomes %q and %q", calls, first, second)
				}
				broken = strings.Contains(first+second, "closed the connection")
			}
		}
	}
}

func TestCallsVerifyTheServerAndPresentOnlyTheirLabel(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	ca, stranger := authtest.NewCA(t), authtest.NewCA(t)
	s := server{testnet.New(t, "QM1", testnet.Options{Process: true, INI: "SSL:\nHTTPSKeyStore=suppliers.pem\n"}), t}
	authtest.WriteFile(t, filepath.Join(s.Dir(), "suppliers.pem"), ca.PEM())
	stranger.Install(s.Dir(), "QM1") // the key repository trusts it for channels, but not for calls
	s.Start()
	serve := func(own authtest.Certificate, maxVersion uint16) *backEnd {
		config := &tls.Config{Certificates: []tls.Certificate{own.Certificate}, ClientAuth: tls.RequestClientCert,
			MinVersion: tls.VersionTLS10, MaxVersion: maxVersion}
		return newBackEnd(t, config, func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(200 + len(r.TLS.PeerCertificates)) })
	}
	good := ca.Issue("supplier", nil)
	for _, c := range []struct {
		server                   *backEnd
		attributes, status, text string
	}{
		{serve(good, 0), "", "200", ""},
		{serve(good, 0), "CERTLABL('qm')", "201", ""},
		{serve(good, 0), "CERTLABL('none') TIMEOUT(4)", "502", "CERTLABL(none)"},
		{serve(stranger.Issue("supplier", nil), 0), "TIMEOUT(4)", "502", "HTTPSKeyStore"},
		{serve(ca.Issue("other", nil, func(c *x509.Certificate) { c.IPAddresses = nil }), 0), "TIMEOUT(4)", "502", "127.0.0.1"},
		{serve(ca.Issue("old", nil, func(c *x509.Certificate) { c.NotAfter = c.NotBefore.AddDate(0, 0, 1) }), 0),
			"TIMEOUT(4)", "502", "expired"},
		{serve(good, tls.VersionTLS11), "TIMEOUT(4)", "502", "protocol version"},
	} {
		s.run(callFlow("F", "URL('"+c.server.URL+"') "+c.attributes, true))
		s.Put("F", "x")
		if s.expect("F", c.status, c.text); c.status == "502" && c.server.count("/") > 0 {
			t.Errorf("the request was sent despite %q", c.text)
		}
	}
	plain := strings.Replace(newBackEnd(t, nil, echo).URL, "http:", "https:", 1)
	s.run(callFlow("F", "URL('"+plain+"') TIMEOUT(4)", true))
	s.Put("F", "x")
	s.expect("F", "502", "does not speak TLS")
}

func TestCredentialsReachOnlyTheirServer(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const secret, renewed = "s3cret-first", "s3cret-second"
	credentials := t.TempDir()
	ini := "Flows:\nCredentialsDirectory=" + credentials + "\n"
	s := server{testnet.Start(t, "QM1", testnet.Options{Process: true, INI: ini}), t}
	seen := make(chan string, 10)
	serve := func(w http.ResponseWriter, r *http.Request) {
		sent := r.Header.Get("Authorization")
		seen <- sent
		w.Header().Set("Authorization", sent)
		switch r.URL.Path {
		case "/refuses":
			w.Header().Set("X-Refused", sent)
			http.Error(w, "bad token: "+sent, http.StatusUnauthorized)
		case "/garbage":
			answerRaw(w, strings.TrimPrefix(sent, "Bearer ")+"\r\n\r\n")
		}
	}
	home, other := newBackEnd(t, nil, serve), newBackEnd(t, nil, serve)
	const items = `IN MQINPUT QNAME(IN); PRE COMPUTE MODULE(Choose) CMPMODE(LEMSG); OUT MQOUTPUT QNAME(OUT); IN > PRE > STEP; PRE > LEG
		SEE TRACE TRDEST(FILE) TRTEXT('${Root} ${LocalEnvironment} ${ExceptionList}')
		STEP > SEE > OUT; STEP.ERROR > SEE; STEP.FAILURE > SEE
		STEP HTTPREQ %[1]s; LEG HTTPREQ %[1]s REPLYQ(OUT)`
	script := "DEFINE QLOCAL(IN) REPLACE; DEFINE QLOCAL(OUT) REPLACE\n" + moduleScript("COMPUTE", "Choose", `SET OutputRoot = InputRoot;
		SET OutputLocalEnvironment.Destination.HTTP.RequestURL = CAST(InputRoot.BLOB.BLOB AS CHARACTER CCSID 1208);`) +
		flowScript("F", fmt.Sprintf(items, "URL('"+home.URL+"') ALLOW('"+other.URL+"') CREDS('supplier')"))
	shown := s.MQSC("%s", script)
	if !strings.Contains(shown, "its calls will fail: CREDS(supplier)") {
		t.Errorf("START FLOW does not warn of the missing file:\n%s", shown)
	}
	nextEvent := s.Trace("queue=OUT")
	for i, c := range []struct{ file, url, want string }{
		{secret, home.URL, "Bearer " + secret}, {renewed, home.URL + "/refuses", "Bearer " + renewed},
		{secret, home.URL + "/garbage", "Bearer " + secret}, {secret, other.URL, ""},
	} {
		authtest.WriteFile(t, filepath.Join(credentials, "supplier"), "Authorization: Bearer "+c.file+"\r\n")
		s.Put("IN", c.url)
		s.WaitDepth("OUT", 2*(i+1))
		for range 2 {
			if got := <-seen; got != c.want {
				t.Errorf("%s got %q, want %q", c.url, got, c.want)
			}
			shown += fmt.Sprintf("%+v", nextEvent())
		}
	}
	for _, m := range s.DrainMessages("OUT") {
		shown += fmt.Sprintf("%s %v", m.Body, m)
	}
	shown += s.MQSC("DISPLAY FNODE(*) ALL; DISPLAY FLSTATUS(F) ALL; DISPLAY FLSTATUS(F) TYPE(NODE) ALL") + s.Log() +
		fmt.Sprintf("%+v", s.Apply(strings.ReplaceAll(script, "CREDS(", "TIMEOUT(9) CREDS("), apply.DryRun, false))
	for _, path := range []string{"/qmgrd/export", "/qmgrd/top", "/qmgrd/status", "/metrics"} {
		shown += string(s.Request(http.MethodGet, path))
	}
	s.Stop()
	s.check(filepath.WalkDir(s.Dir(), func(path string, entry fs.DirEntry, err error) error { // the store, the history and all logs
		if err == nil && entry.Type().IsRegular() {
			var data []byte
			data, err = os.ReadFile(path)
			shown += string(data)
		}
		return err
	}))
	if at := strings.Index(shown, "s3cret"); at >= 0 {
		t.Errorf("the credentials are in %q", shown[max(0, at-200):at+20])
	}
	if !strings.Contains(shown, "bad token: Bearer ******") {
		t.Error("the refusal has not arrived")
	}
}

// The service closes a connection when it is reused. A call that may be repeated is sent again, and any other fails only once.
func TestCallsAvoidConnectionsThatTheServerCloses(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	var used sync.Map
	b := newBackEnd(t, nil, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if _, reused := used.LoadOrStore(r.RemoteAddr, true); reused {
			used.Clear() // a later connection may have the same port
			answerRaw(w, "")
		}
	})
	s := startServer(t)
	for i, attributes := range []string{"METHOD(POST)", "METHOD(PUT)", "METHOD(DELETE)", "REPEAT(YES)", "METHOD(PATCH)"} {
		allowed := 0 // the last start remembers what the first has found
		if i == 0 {
			allowed = 1
		}
		s.run(callFlow("F", "URL('"+b.URL+"') "+attributes, false))
		s.Put("F", slices.Repeat([]string{"x"}, 20)...)
		failed := 0
		for range 20 {
			if !strings.HasPrefix(string(s.Get("F.OUT").Body), "200") {
				failed++
			}
		}
		if failed > allowed {
			t.Errorf("%s: %d of 20 calls have failed", attributes, failed)
		}
		if shown, want := s.MQSC("DISPLAY FLSTATUS(F) CALLS"), fmt.Sprintf("CALLS(%d)", b.count("/")); !strings.Contains(shown, want) {
			t.Errorf("%s: the service has seen %s, but the status is %s", attributes, want, shown)
		}
	}
}

func TestHeadersArriveAsTheyAreWritten(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := startServer(t)
	s.check(os.Mkdir(filepath.Join(s.Dir(), "credentials"), 0o700))
	authtest.WriteFile(t, filepath.Join(s.Dir(), "credentials", "pay"), "x-API-key: q8Zr/4kTx0Lw9aBcD1eFg==\n")
	s.run(fixtureObjects() + moduleScript("COMPUTE", "Headers", `SET OutputRoot.HTTPRequestHeader = ROW('"urn:get"' AS SOAPAction,
		'shop' AS "user-agent", 'order-1' AS "Idempotency-Key", 'replaced' AS "X-Api-Key"); SET OutputRoot.JSON.Data.a = 1;`) +
		flowScript("F", "IN MQINPUT QNAME(F.IN); H COMPUTE MODULE(Headers); IN > H > CALL;"+
			"CALL HTTPREQ URL('http://"+l.Addr().String()+"') CREDS('pay') REPLYQ(HELD)"))
	s.Put("F.IN", "x")
	s.check(l.(*net.TCPListener).SetDeadline(time.Now().Add(testnet.Timeout)))
	conn, err := l.Accept()
	s.check(err)
	defer conn.Close()
	var raw strings.Builder
	request, err := http.ReadRequest(bufio.NewReader(io.TeeReader(conn, &raw)))
	s.check(err)
	_, _ = io.Copy(io.Discard, request.Body)
	for _, line := range []string{`SOAPAction: "urn:get"`, "user-agent: shop", "Idempotency-Key: order-1",
		"x-API-key: q8Zr/4kTx0Lw9aBcD1eFg=="} {
		name, _, _ := strings.Cut(line, ":")
		if !strings.Contains(raw.String(), "\r\n"+line+"\r\n") || len(request.Header.Values(name)) != 1 {
			t.Errorf("the request should have %s, and no other such header:\n%s", line, &raw)
		}
	}
	_, err = io.WriteString(conn, "HTTP/1.1 401 No\r\nContent-Length: 26\r\n\r\n"+`q8Zr\/4kTx0Lw9aBcD1eFg%3D.`)
	s.check(err)
	if response := string(s.Get("HELD").Body); !strings.Contains(response, `q8Zr\/****************%3D.`) {
		t.Errorf("the escaped secret is not masked: %q", response)
	}
}

func TestARefreshAddsASupplierWithoutChangingThePort(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	ca, address := authtest.NewCA(t), testnet.FreeAddr(t)
	s := server{testnet.Start(t, "QM1", testnet.Options{Process: true, INI: "HTTPS:\nAddress=" + address + "\n"}), t}
	presented := func() string {
		conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true})
		s.check(err)
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].Subject.CommonName
	}
	install := func(label string, usage x509.ExtKeyUsage) {
		own := ca.Issue(label, nil, func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{usage} })
		authtest.WriteFile(t, filepath.Join(s.Dir(), "ssl", label+".pem"), own.PEM)
	}
	b := newBackEnd(t, &tls.Config{Certificates: []tls.Certificate{ca.Issue("supplier", nil).Certificate},
		ClientAuth: tls.RequireAnyClientCert}, echo)
	s.run(callFlow("F", "URL('"+b.URL+"') CERTLABL('buyer')", false))
	install("buyer", x509.ExtKeyUsageClientAuth)
	authtest.WriteFile(t, filepath.Join(s.Dir(), "suppliers.pem"), ca.PEM())
	ini, err := os.ReadFile(filepath.Join(s.Dir(), "qm.ini"))
	s.check(err)
	authtest.WriteFile(t, filepath.Join(s.Dir(), "qm.ini"), string(ini)+"\nSSL:\nHTTPSKeyStore=suppliers.pem\n")
	s.MQSC("REFRESH SECURITY TYPE(SSL)")
	s.Put("F", "x")
	s.expect("F", "200", "")
	if name := presented(); name != "QM1" {
		t.Errorf("the port presents %s instead of its generated certificate", name)
	}
	install("server", x509.ExtKeyUsageServerAuth)
	shown := s.MQSC("REFRESH SECURITY TYPE(SSL)")
	if name := presented(); name != "server" || !strings.Contains(shown, "the HTTPS port and listeners now present certificate server") {
		t.Errorf("the port presents %s, and the refresh has said:\n%s", name, shown)
	}
}
