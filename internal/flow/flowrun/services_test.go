package flowrun

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"
)

// callFlow makes flow F call a web service, between its module and its output.
func callFlow(attrs string) string {
	return moduleFlow("JSON", copyMessage+"SET OutputLocalEnvironment.Destination.HTTP.Parameters.id = InputRoot.JSON.Data.id;") + `
ALTER FNODE(M) FLOW(F) CMPMODE(LEMSG)
DEFINE FNODE(CALL) FLOW(F) NTYPE(HTTPREQ) URL('https://a.example/rooms/{id}') CREDS('absent') DOMAIN(JSON) ` + attrs + `
DELETE FWIRE(F) FROM(M) TO(OUT)
DEFINE FWIRE(F) FROM(M) TO(CALL)
DEFINE FWIRE(F) FROM(CALL) TO(OUT)
`
}

func service(address string, status int, body string, after time.Duration) Service {
	u, _ := url.Parse(address) // the tests' addresses are valid
	return Service{URL: u, Status: status, Body: []byte(body), After: after}
}

func serving(services ...Service) func(*Spec) { return func(s *Spec) { s.Services = services } }

func TestStepCallsTheServiceWithTheLongestURL(t *testing.T) {
	r := run(t, callFlow(""), `{"id":"a b"}`, serving(service("https://a.example", 200, `{"from":"root"}`, 0),
		service("https://a.example/rooms/a", 200, `{"from":"other"}`, 0), service("https://a.example/rooms/", 201, `{"from":"rooms"}`,
			time.Second)))
	wantInOrder(t, r, `0s POST https://a.example/rooms/a%20b Content-Type="application/json`, `Idempotency-Key="<key1>" (call of F CALL)`,
		`{"id":"a b"}`, "1s POST https://a.example/rooms/a%20b status=201\n1s OUT", `{"from":"rooms"}`)
	if notes := strings.Join(r.Notes, ""); strings.Contains(notes, "CREDS") {
		t.Errorf("the run has looked for credentials: %s", notes)
	}
}

func TestStepIsRepeatedWithItsKeyAfterABackout(t *testing.T) {
	refusing := service("https://a.example", 0, "", 0)
	refusing.Refuses = true
	r := run(t, callFlow("TIMEOUT(5)"), `{"id":1}`, serving(refusing, service("https://a.example", 200, "{}", 5*time.Second),
		service("https://a.example", 500, "", 0)))
	wantInOrder(t, r, "<key1>", "/1 refused", "<key1>", "5s POST https://a.example/rooms/1 timed out", "<key1>", "status=500",
		"the ERROR terminal is not wired", "5s BO")
}

func TestRunLastsUntilACallTimesOut(t *testing.T) {
	script := callFlow("TIMEOUT(86400) REPLYQ(BO)")
	wantInOrder(t, run(t, script, `{"id":1}`), "24h0m0s POST https://a.example/rooms/1 timed out", "24h0m0s BO", "status=504")
	r := run(t, script, `{"id":1}`, func(s *Spec) { s.For = time.Hour })
	wantInOrder(t, r, "end POST https://a.example/rooms/1 has no answer yet")
}

func TestConcurrentCallsAlwaysGiveTheSameTranscript(t *testing.T) {
	transcript := func() string {
		r := run(t, callFlow("TIMEOUT(4) MAXCALLS(3) REPLYQ(BO)"), "", func(s *Spec) {
			s.Inputs = nil
			for i := range 8 {
				s.Inputs = append(s.Inputs, Input{Queue: "IN", Body: fmt.Appendf(nil, `{"id":%d}`, i)})
			}
			busy := service("https://a.example", 503, "", time.Second)
			s.Services = []Service{busy, busy, busy, service("https://a.example", 200, "{}", time.Second), service("https://a.example",
				200, "{}", time.Hour)}
		})
		wantInOrder(t, r, "status=503", "status=200", "rooms/7 timed out")
		return r.Transcript(true)
	}
	first := transcript()
	for range 10 {
		if next := transcript(); next != first {
			t.Fatalf("one run gave\n%s\nand another\n%s", first, next)
		}
	}
}

func TestServiceThatNoNodeCouldCallIsRefused(t *testing.T) {
	r := run(t, callFlow(""), `{"id":1}`, serving(service("http://a.example", 200, "{}", 0)))
	if !strings.Contains(fmt.Sprint(r.Err), "no HTTPREQ node whose URL or ALLOW has the server of http://a.example") {
		t.Error(r.Err)
	}
}

func TestACallThatNoServiceMatchesIsNoted(t *testing.T) {
	for address, want := range map[string]int{"https://a.example/room": 1, "https://a.example/rooms": 0} {
		r := run(t, callFlow("TIMEOUT(5)"), `{"id":1}`, serving(service(address, 500, "", 0)))
		if got := strings.Count(strings.Join(r.Notes, ""), "matches the call of F CALL to https://a.example/rooms/1,"); got != want {
			t.Errorf("with %s the notes are %q", address, r.Notes)
		}
	}
}

func TestPathIntoAFailedResponseAdvisesToTestTheStatus(t *testing.T) {
	script := moduleFlow("JSON", "SET OutputRoot.JSON.Data.price = InputRoot.JSON.Data.price;") + `
DEFINE FNODE(CALL) FLOW(F) NTYPE(HTTPREQ) URL('https://a.example/rooms') DOMAIN(JSON)
DELETE FWIRE(F) FROM(IN) TO(M)
DEFINE FWIRE(F) FROM(IN) TO(CALL)
DEFINE FWIRE(F) FROM(CALL) TO(M)
DEFINE FWIRE(F) FROM(CALL) FTERM(ERROR) TO(M)
`
	r := run(t, script, `{"id":1}`, serving(service("https://a.example", 500, `{"price":1}`, 0)))
	wantInOrder(t, r, "status=500", "the body has the domain BLOB; test the status first")
}
