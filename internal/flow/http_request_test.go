package flow_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// web stands for every server of a rig. Its answer may wait in virtual time.
type web struct {
	mu     sync.Mutex
	calls  []webCall
	answer func(c webCall) (*http.Response, error) // nil echoes the body
}

type webCall struct {
	*http.Request
	body string
}

func (c webCall) key() string { return c.Header.Get("Idempotency-Key") }

func (w *web) RoundTrip(r *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(r.Body)
	c := webCall{r, string(body)}
	w.mu.Lock()
	w.calls = append(w.calls, c)
	answer := w.answer
	w.mu.Unlock()
	if answer == nil {
		return webResponse(200, c.body), nil
	}
	return answer(c)
}

func (w *web) answers(answer func(c webCall) (*http.Response, error)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answer = answer
}

func (w *web) always(status int, body string, header ...string) {
	w.answers(func(webCall) (*http.Response, error) { return webResponse(status, body, header...), nil })
}

// takes makes every answer an echo after some seconds.
func (w *web) takes(seconds float64) {
	w.answers(func(c webCall) (*http.Response, error) { return c.echoAfter(seconds) })
}

func (c webCall) echoAfter(seconds float64) (*http.Response, error) {
	select {
	case <-time.After(time.Duration(seconds * float64(time.Second))):
		return webResponse(200, c.body), nil
	case <-c.Context().Done():
		return nil, c.Context().Err()
	}
}

func (w *web) refuses() {
	w.answers(func(webCall) (*http.Response, error) { return nil, errors.New("connection refused") })
}

func webResponse(status int, body string, header ...string) *http.Response {
	r := &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body)), ContentLength: -1}
	for pair := range slices.Chunk(header, 2) {
		r.Header.Add(pair[0], pair[1])
	}
	return r
}

// called returns and forgets the calls so far, of which there must be n.
func (r *rig) called(n int) []webCall {
	r.Helper()
	r.web.mu.Lock()
	calls := r.web.calls
	r.web.calls = nil
	r.web.mu.Unlock()
	r.equal("calls", len(calls), n)
	return calls
}

const (
	webStep = `IN MQINPUT QNAME(F.IN) DOMAIN(JSON); PRE COMPUTE MODULE(Copy)
		CALL HTTPREQ URL('https://a.example/x') DOMAIN(JSON) TIMEOUT(10)
		POST COMPUTE MODULE(Copy); OUT MQOUTPUT QNAME(O.OUT); IN > PRE > CALL > POST > OUT`
	stepFails   = "WHY COMPUTE MODULE(Caught); FAILED MQOUTPUT QNAME(O.CATCH.IN); CALL.FAILURE > WHY > FAILED"
	stepPrepare = "PRE COMPUTE MODULE(Prepare) CMPMODE(LEMSG)"
	// prepare lets a message set the fields of Destination.HTTP and the headers.
	prepare = `SET OutputRoot.Properties = InputRoot.Properties; SET OutputRoot.HTTPRequestHeader = InputRoot.JSON.Data.header;
		SET OutputLocalEnvironment.Destination.HTTP = InputRoot.JSON.Data.to; SET OutputRoot.JSON.Data.a = 1;`
)

func (r *rig) showModule(text string) {
	r.module("COMPUTE", "Show", "SET OutputRoot.BLOB.BLOB = CAST("+text+" AS BLOB CCSID 1208);")
}

func TestHTTPRequestAsAStep(t *testing.T) {
	t.Parallel()
	scenario(t, "the response replaces the message", func(r *rig) {
		r.showModule(`CAST(InputRoot.HTTPResponseHeader."X-Original-HTTP-Status-Code" + 1 AS CHARACTER) ||
			InputRoot.HTTPResponseHeader.Etag || InputRoot.JSON.Data.name ||
			InputLocalEnvironment.WrittenDestination.HTTP.StatusCode || FIELDNAME(InputRoot.*[2])`)
		r.web.always(201, "{\"name\":\"\xe9\"}", "ETag", "v1", "Content-Type", "application/json; charset=ISO-8859-1",
			"X-Original-HTTP-Status-Code", "999")
		r.flow("F", webStep, "POST COMPUTE MODULE(Show)")
		r.put("F.IN", `{"a":1}`)
		r.equal("persistence", r.want("O.OUT", "202v1é201HTTPResponseHeader")[0].Persistence, mqi.MQPER_PERSISTENT)
		c := r.called(1)[0]
		r.equal("request", []any{c.Method, c.URL, c.body, c.Header.Get("Content-Type")},
			`[POST https://a.example/x {"a":1} application/json; charset=utf-8]`)
		r.mqsc("DISPLAY FLSTATUS(F) ALL", "CALLS(1)", "CALLERRS(0)", "CALLING(0)", "MSGSIN(1)")
	})
	scenario(t, "OUTLOC keeps the message", func(r *rig) {
		r.web.always(200, `{"price":7}`)
		for at, read := range map[string]string{
			"OutputLocalEnvironment.Rate": "InputLocalEnvironment.Rate", "Environment.Rate": "Environment.Rate",
			"OutputRoot.JSON.Data.rate": "InputRoot.JSON.Data.rate",
		} {
			r.showModule("InputRoot.MQMD.SourceQueue || InputRoot.JSON.Data.a || CAST(" + read + ".Data.price AS CHARACTER)")
			r.flow("F", webStep, "CALL HTTPREQ URL('https://a.example') METHOD(GET) DOMAIN(JSON) OUTLOC('"+at+"')",
				"POST COMPUTE MODULE(Show)")
			r.put("F.IN", `{"a":"b"}`)
			r.want("O.OUT", "F.INb7")
			r.equal("body of a GET", r.called(1)[0].body, "")
		}
	})
	scenario(t, "other statuses go to ERROR, or fail", func(r *rig) {
		r.web.always(503, "not JSON")
		r.flow("F", webStep, "ERR MQOUTPUT QNAME(HELD); CALL.ERROR > ERR")
		r.put("F.IN", `{}`)
		r.want("HELD", "not JSON")
		r.called(1)
		r.contains(r.findings(), "node CALL", "status 503")
		r.flow("F", webStep, stepFails)
		r.put("F.IN", `{}`)
		r.want("O.CATCH.IN", "JSON 3162")
	})
	scenario(t, "no answer goes to FAILURE", func(r *rig) {
		r.flow("F", webStep, stepFails)
		r.web.refuses()
		r.put("F.IN", `{}`)
		r.want("O.CATCH.IN", "JSON 3150")
		r.web.takes(60)
		r.put("F.IN", `{}`)
		r.pass(9)
		r.want("O.CATCH.IN")
		r.pass(1)
		r.want("O.CATCH.IN", "JSON 3151")
		r.called(2)
	})
	scenario(t, "a backout repeats the call with its key", func(r *rig) {
		r.flow("F", webStep, "BOOM THROW; OUT > BOOM")
		r.put("F.IN", `{}`)
		r.pass(60)
		first := r.called(3)
		r.equal("keys of the retries", []string{first[1].key(), first[2].key()}, []string{first[0].key(), first[0].key()})
		r.flow("F", webStep, "IN > CALL")
		r.put("F.IN", `{}`)
		twice := r.called(2)
		r.equal("distinct keys", len(slices.Compact([]string{"", first[0].key(), twice[0].key(), twice[1].key()})), 4)
	})
	scenario(t, "earlier messages are committed before a call", func(r *rig) {
		for range 5 {
			r.send("F.IN", `{}`)
		}
		var committed []int
		r.web.answers(func(c webCall) (*http.Response, error) {
			committed = append(committed, r.committedOn("O.OUT"))
			return webResponse(200, "{}"), nil
		})
		r.flow("F", webStep)
		r.equal("outputs at each call", committed, []int{0, 1, 2, 3, 4})
	})
	scenario(t, "a call can be the end of a flow, but a lookup loses nothing", func(r *rig) {
		r.flow("F", "IN MQINPUT QNAME(F.IN); CALL HTTPREQ URL('https://a.example'); IN > CALL")
		r.put("F.IN", "x")
		r.want("BO")
		r.flow("F", "IN MQINPUT QNAME(F.IN); CALL HTTPREQ URL('https://a.example') METHOD(GET) OUTLOC('Environment.A')",
			"P PASSTHRU; IN > CALL > P")
		r.put("F.IN", "x")
		r.want("BO", "x")
	})
	scenario(t, "a forced stop cancels the call", func(r *rig) {
		r.web.takes(1000)
		r.flow("F", webStep, "CALL HTTPREQ URL('https://a.example') TIMEOUT(900)")
		r.put("F.IN", `{}`)
		r.mqsc("STOP FLOW(F) MODE(FORCE)")
		r.equal("backout count", r.want("F.IN", `{}`)[0].BackoutCount, 0)
	})
	scenario(t, "the trace context is passed on", func(r *rig) {
		const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
		r.module("COMPUTE", "Prepare", prepare)
		r.flow("F", webStep, stepPrepare, "WEB HTTPINPUT URLPATH('/a') DOMAIN(JSON); REPLY HTTPREPLY",
			"CALL2 HTTPREQ URL('https://a.example'); WEB > CALL2 > REPLY")
		for sent, want := range map[string]string{parent: parent + "a=b", "no context": ""} {
			header := mqi.RFH2{Encoding: mqi.MQENC_NATIVE, CodedCharSetID: 1208, Format: mqi.MQFMT_STRING, NameValueCCSID: 1208,
				Folders: []string{"<usr><traceparent>" + sent + "</traceparent><tracestate>a=b</tracestate></usr>"}}
			data, err := header.Append(nil, mqi.Coding{Encoding: mqi.MQENC_NATIVE, CCSID: 1208})
			r.check(err)
			r.put("F.IN", string(data)+"{}", func(md *mqi.MD) { md.Format = mqi.MQFMT_RF_HEADER_2 })
			r.request("/a", "{}", "Traceparent", sent, "Tracestate", "a=b", "X-Private", "x")(200, "{}")
			for _, c := range r.called(2) {
				r.equal("context", c.Header.Get("Traceparent")+c.Header.Get("Tracestate")+c.Header.Get("X-Private"), want)
			}
		}
	})
}

// committedOn counts the messages that a consumer could get now. It waits for nothing.
func (r *rig) committedOn(queue string) (n int) {
	for m := range r.qm.Lookup("QUEUE", queue).Queue.Messages() {
		if m.Available {
			n++
		}
	}
	return n
}

func TestAMessageChoosesOnlyAmongTheNamedPlaces(t *testing.T) {
	t.Parallel()
	const node = "CALL HTTPREQ URL('https://a.example/rooms/{city}') ALLOW('https://b.example/v1') MAXMSGL(100) "
	for kind, attributes := range map[string]string{"step": "", "leg": "REPLYQ(F.REPLY)"} {
		scenario(t, kind, func(r *rig) {
			r.module("COMPUTE", "Prepare", prepare)
			r.flow("F", webStep, stepPrepare, node+attributes, stepFails)
			for input, want := range map[string]string{
				`"to":{"Parameters":{"city":"a/b c"},"QueryString":{"q":"x&y=1","n":2}}`:  "POST https://a.example/rooms/a%2Fb%20c?q=x%26y%3D1&n=2",
				`"to":{"RequestURL":"https://b.example/v1/x?a=1","QueryString":{"b":""}}`: "POST https://b.example/v1/x?a=1&b=",
				`"to":{"RequestLine":{"RequestURI":"//c.example/y","Method":"delete"}}`:   "DELETE https://a.example//c.example/y",
				`"header":{"X-Original-HTTP-URL":"https://a.example/h","Host":"c.example",` +
					`"Transfer-Encoding":"chunked","Content-Length":"1"},"to":{"RequestURL":"https://b.example/v1"}`: "POST https://a.example/h",

				`"to":{}`:                                         "",
				`"to":{"Parameters":{"city":".."}}`:               "",
				`"to":{"RequestURL":"https://c.example/"}`:        "",
				`"to":{"RequestURL":"http://a.example/"}`:         "",
				`"to":{"RequestURL":"https://b.example/v1/../x"}`: "",
				`"to":{"RequestURL":"https://b.example/v1","RequestLine":{"RequestURI":"/v2"}}`:                "",
				`"to":{"RequestLine":{"RequestURI":"https://c.example/"}}`:                                     "",
				`"to":{"RequestLine":{"RequestURI":"@c.example/"}}`:                                            "",
				`"to":{"RequestLine":{"RequestURI":"/ HTTP/1.1\r\nA: b"}}`:                                     "",
				`"to":{"RequestURL":"https://a.example","RequestLine":{"Method":"CONNECT"}}`:                   "",
				`"header":{"X-Original-HTTP-URL":"https://c.example/"}`:                                        "",
				`"to":{"RequestURL":"https://a.example"},"header":{"A":"b\r\nAuthorization: x"}`:               "",
				`"to":{"RequestURL":"https://a.example"},"header":{"A: b\r\nAuthorization":"x"}`:               "",
				`"to":{"RequestURL":"https://a.example"},"header":{"Content-Type":"a/b\r\nC: d"}`:              "",
				`"to":{"RequestURL":"https://a.example"},"header":{"A":"` + strings.Repeat("x", 70_000) + `"}`: "",
			} {
				r.put("F.IN", "{"+input+"}")
				if failed := len(r.drain("O.CATCH.IN")) > 0; failed != (want == "") {
					r.Fatalf("%.200s: failed is %t", input, failed)
				}
				if want == "" {
					r.called(0)
					continue
				}
				c := r.called(1)[0]
				r.equal("request", fmt.Sprint(c.Method, " ", c.URL), want)
				r.equal("headers besides Content-Type, User-Agent and the key", len(c.Header)-3, 0)
			}
		})
	}
}

func TestHTTPRequestDefinitions(t *testing.T) {
	scenario(t, "mistakes", func(r *rig) {
		for attributes, want := range map[string]string{
			"":                                    "URL is required",
			"URL('a.example')":                    "not of the form",
			"URL('https://u:p@a.example')":        "use CREDS",
			"URL('https://a.example') TIMEOUT(0)": "from 1 to",
			"URL('https://a.example') ALLOW('https://*.example')":             "no wildcard",
			"URL('https://a.example') CREDS('../qm.ini')":                     "without a path",
			"URL('http://a.example') CREDS(A)":                                "CREDS needs a URL with https",
			"URL('https://a.example') FOLDER(A)":                              "FOLDER needs REPLYQ",
			"URL('https://a.example') REPLYQ(NONE)":                           "reply queue NONE is not defined",
			"URL('https://a.example') REPLYQ(BO) OUTLOC('Environment.A')":     "OUTLOC cannot be used",
			"URL('https://a.example') REPLYQ(BO); P PASSTHRU; CALL.ERROR > P": "ERROR cannot be wired",
		} {
			r.rejects(flowScript("F", "IN MQINPUT QNAME(F.IN); IN > CALL; CALL HTTPREQ "+attributes), want)
		}
		r.flow("F", "IN MQINPUT QNAME(F.IN); IN > CALL; CALL HTTPREQ URL('https://a.example')")
		r.mqsc("DISPLAY FNODE(CALL) FLOW(F) ALL", "TIMEOUT(120)", "MAXCALLS(16)", "METHOD(POST)")
	})
	scenario(t, "the queue of requests cannot lead elsewhere", func(r *rig) {
		r.mqsc("DEFINE QALIAS(" + requestQueue + ") TARGET(HELD)")
		r.rejects(flowScript("FO", webFanOut(0)), "must be a predefined local queue")
	})
}
