package flow_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

const (
	requestQueue = objdef.HTTPRequestQueue
	// statuses writes the folders of an aggregated message as "A=200 B=502".
	statuses = `DECLARE line CHARACTER ''; FOR reply AS InputRoot.ComIbmAggregateReplyBody.*[] DO
		SET line = line || FIELDNAME(reply) || '=' ||
			COALESCE(CAST(reply.HTTPResponseHeader."X-Original-HTTP-Status-Code" AS CHARACTER), 'MQ') || ' ';
		END FOR; SET OutputRoot.MQMD.CorrelId = InputRoot.Properties.ReplyIdentifier;
		SET OutputRoot.BLOB.BLOB = CAST(TRIM(line) AS BLOB CCSID 1208);`
	showStatuses = "MAP COMPUTE MODULE(Statuses); TMAP COMPUTE MODULE(Statuses)"
)

// webFanOut has one HTTP leg, A.
func webFanOut(timeout int) string {
	return fmt.Sprintf("IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC); CTL AGGRCTL AGGRNAME(T) TIMEOUT(%d); IN > CTL; %s", timeout, webLeg("A", ""))
}

func webNode(name, attributes string) string {
	return fmt.Sprintf("%[1]s HTTPREQ URL('https://%[1]s.example/') DOMAIN(XMLNSC) REPLYQ(F.REPLY) FOLDER(%[1]s) %s", name, attributes)
}

func webLeg(name, attributes string) string { return webNode(name, attributes) + "; CTL > " + name }

// webPair starts a fan-in that reports statuses, and webFanOut with extra items.
func (r *rig) webPair(timeout int, extra ...string) {
	r.Helper()
	r.module("COMPUTE", "Statuses", statuses)
	r.flow("FI", fanIn(0), showStatuses)
	r.flow("FO", webFanOut(timeout), strings.Join(extra, ";"))
}

func (r *rig) webFinished() {
	r.Helper()
	r.finished()
	r.equal("requests", r.depth(requestQueue), 0)
}

func TestHTTPRequestAsALeg(t *testing.T) {
	t.Parallel()
	scenario(t, "legs run at the same time, beside an MQ leg", func(r *rig) {
		r.web.takes(0.2)
		r.flow("FI", fanIn(0))
		r.flow("FO", webFanOut(0), "B HTTPREQ URL('https://b.example') DOMAIN(XMLNSC) REPLYQ(F.REPLY); BR AGGRREQ FOLDER(B)",
			"CQ MQOUTPUT QNAME(R.C) REQUEST(YES) REPLYQ(F.REPLY); CR AGGRREQ FOLDER(C); CTL > CQ > CR > B > BR")
		r.put("F.IN", replyBody("x"))
		r.mqsc("DISPLAY FLSTATUS(FO) ALL", "WAITING(2)", "CALLING(2)", "MSGSOUT(3)")
		r.reply("C")
		r.pass(0.2)
		result := r.drain("O.OUT")[0]
		r.contains(result.body, "A=x", "B=x", "C=c")
		r.mqsc("DISPLAY FLSTATUS(FO) ALL", "WAITING(0)", "CALLING(0)", "CALLS(2)")
		var calls float64
		r.engine.Samples(func(s obs.Sample) {
			if s.Name == "qmgrd_flow_node_calls_total" {
				calls += s.Value
			}
		})
		r.equal("calls in the metrics", calls, 2)
		r.webFinished()
	})
	scenario(t, "a folder has the response's domain and headers", func(r *rig) {
		r.web.always(200, `{"price":"7"}`, "X-Odd", `<a b="c">&amp;</Field>é😀`)
		r.showModule(`InputRoot.ComIbmAggregateReplyBody.A.JSON.Data.price ||
			InputRoot.ComIbmAggregateReplyBody.A.HTTPResponseHeader."X-Odd"`)
		r.module("COMPUTE", "Strip", "SET OutputRoot = InputRoot; DELETE FIELD OutputRoot.MQRFH2;")
		r.flow("FO", webFanOut(0), strings.Replace(webNode("A", ""), "XMLNSC", "JSON", 1), webLeg("B", ""))
		for _, step := range []string{"PASSTHRU", "COMPUTE MODULE(Strip)"} {
			r.flow("FI", fanIn(0), "MAP COMPUTE MODULE(Show); STEP "+step)
			r.start()
			r.want("O.OUT", `7<a b="c">&amp;</Field>é😀`)
		}
	})
	scenario(t, "nothing leaves before the fan-out commits", func(r *rig) {
		for _, mode := range []string{"YES", "NO"} {
			r.webPair(0, "IN MQINPUT QNAME(F.IN) TRANMODE("+mode+"); G "+gate+"; A > G")
			r.start()
			r.called(0)
			r.put("GATE", "go")
			r.called(1)
			r.want("O.OUT", "A=200")
			r.webPair(0, "IN MQINPUT QNAME(F.IN) TRANMODE("+mode+"); BOOM THROW; CTL > BOOM")
			r.start()
			r.pass(60)
			r.called(0)
		}
	})
	scenario(t, "a fan-out outside syncpoint commits its aggregation with its requests", func(r *rig) {
		r.webPair(0, "IN MQINPUT QNAME(F.IN) TRANMODE(NO); BOOM THROW; IN > BOOM")
		r.start()
		r.pass(60)
		r.called(0)
		r.mqsc("DISPLAY AGGRSTATUS(T)", "OPEN(0)")
	})
	scenario(t, "429, 503 and a refusal are retried with one key", func(r *rig) {
		r.webPair(0, webNode("A", "REPEAT(YES)"))
		r.web.refuses()
		r.start()
		r.contains(r.findings(), "flow FO Flow errors", "node A", "connection refused")
		r.mqsc("DISPLAY FLSTATUS(FO) TYPE(NODE) ALL WHERE(FNODE EQ A)", "connection refused")
		r.web.always(503, "")
		r.pass(1)
		r.web.always(429, "", "Retry-After", "30")
		r.pass(2)
		r.web.answers(nil)
		r.pass(29)
		r.want("O.OUT")
		r.pass(1)
		r.want("O.OUT", "A=200")
		calls := r.called(4)
		r.equal("keys", calls[3].key(), regexp.MustCompile(`^[0-9a-f]{48}$`).FindString(calls[0].key()))
		r.equal("findings", r.findings(), "")
	})
	scenario(t, "a refusal stays the cause if TIMEOUT cuts the next connection short", func(r *rig) {
		r.webPair(0, webNode("A", "TIMEOUT(20)"))
		r.web.refuses()
		r.start()
		r.web.takes(100)
		r.pass(21)
		r.want("O.OUT", "A=502")
		r.called(2)
		r.webFinished()
	})
	scenario(t, "retries end within TIMEOUT and before the deadline", func(r *rig) {
		r.web.refuses()
		for _, c := range []struct{ aggregation, call int }{{0, 20}, {20, 600}} {
			r.webPair(c.aggregation, webNode("A", fmt.Sprintf("TIMEOUT(%d)", c.call)))
			r.start()
			r.pass(19)
			r.want("O.OUT")
			r.pass(0.9)
			r.want("O.OUT", "A=502")
		}
	})
	scenario(t, "other statuses are final", func(r *rig) {
		r.webPair(0)
		for _, status := range []int{204, 302, 404, 500, 502, 504} {
			r.web.always(status, "", "Location", "https://a.example/next")
			r.start()
			r.want("O.OUT", fmt.Sprint("A=", status))
			r.called(1)
		}
	})
	scenario(t, "a hanging back end delays no other leg and no stop", func(r *rig) {
		r.web.answers(func(c webCall) (*http.Response, error) {
			c.arrives()
			return c.echoAfter(map[string]float64{"A.example": 1e6}[c.URL.Host])
		})
		r.webPair(0, webNode("A", "MAXCALLS(256)"), webLeg("B", ""))
		r.startMany(300)
		r.equal("calls of A and B", []int{r.node("FO", "A", "CALLING"), r.node("FO", "B", "CALLS")}, []int{256, 300})
		began := time.Now()
		r.mqsc("STOP FLOW(FO)")
		r.equal("time of the stop", time.Since(began), "0s")
		r.pass(120)
		r.equal("results", r.depth("O.OUT"), 256)
		r.contains(r.findings(), "flow FO Flow stopped", requestQueue)
		r.mqsc("START FLOW(FO)")
		r.pass(120)
		for _, m := range r.drain("O.OUT") {
			r.equal("result", m.body, "B=200 A=504")
		}
		r.called(600)
		r.webFinished()
	})
	scenario(t, "a request past its deadline is not sent", func(r *rig) {
		r.web.takes(20)
		r.webPair(10, webNode("A", "MAXCALLS(1)"))
		r.startMany(3)
		r.pass(20)
		r.called(1)
		r.discarded(discard.FlowRequestLate, 2)
		r.equal("timeouts", len(r.drain("O.TMO")), 3)
		r.contains(r.drain("O.UNK")[0].body, "Status-Code: 200")
		r.webFinished()
	})
}

func TestALegRepeatsNoCall(t *testing.T) {
	t.Parallel()
	scenario(t, "while the reply queue is full or disabled", func(r *rig) {
		r.webPair(0)
		for _, blocked := range []string{"MAXDEPTH(0)", "PUT(DISABLED)"} {
			r.mqsc("ALTER QLOCAL(F.REPLY) " + blocked)
			r.start()
			r.pass(300)
			r.contains(r.findings(), "node A", "a response waits")
			r.mqsc("STOP FLOW(FO); START FLOW(FO); ALTER QLOCAL(F.REPLY) MAXDEPTH(9) PUT(ENABLED)")
			r.pass(1)
			r.want("O.OUT", "A=200")
			r.called(1)
		}
	})
	scenario(t, "if its connection ends during the call, and while the response waits", func(r *rig) {
		r.webPair(0)
		r.web.takes(10)
		r.mqsc("ALTER QLOCAL(F.REPLY) PUT(DISABLED)")
		r.start()
		for range 3 {
			connections := r.mqsc("DISPLAY CONN(*) WHERE(APPLTAG EQ FO)", " CONN(")
			for _, id := range regexp.MustCompile(` CONN\((\w+)\)`).FindAllStringSubmatch(connections, -1) {
				r.mqsc("STOP CONN(" + id[1] + ")")
			}
			r.pass(6)
		}
		r.mqsc("ALTER QLOCAL(F.REPLY) PUT(ENABLED)")
		r.pass(5)
		r.want("O.OUT", "A=200")
		r.called(1)
		r.webFinished()
		r.mqsc("DISPLAY FLSTATUS(FO) ALL", "CALLING(0)")
	})
	scenario(t, "if the fan-in fails", func(r *rig) {
		r.webPair(0)
		r.flow("FI", fanIn(0), showStatuses, "BOOM THROW; STEP > BOOM")
		r.start()
		r.pass(60)
		r.equal("responses set aside", r.depth("BO"), 1)
		r.called(1)
	})
	scenario(t, "if the headers of the response exceed MAXPROPL", func(r *rig) {
		r.webPair(0)
		r.mqsc("ALTER QMGR MAXPROPL(1000)")
		r.web.always(200, "x", "X-Long", strings.Repeat("x", 1000))
		r.start()
		r.want("O.OUT", "A=502")
	})
	scenario(t, "if the response is too long for its queue, or that is gone", func(r *rig) {
		r.webPair(0)
		r.mqsc("ALTER QLOCAL(F.REPLY) MAXMSGL(1000)")
		r.web.always(200, strings.Repeat("x", 1000))
		r.start()
		r.want("O.OUT", "A=502")
		r.web.always(204, "", "X-Long", strings.Repeat("x", 1000))
		r.start()
		r.want("O.OUT", "A=502")
		r.web.takes(1)
		r.start()
		r.mqsc("STOP FLOW(FI); DELETE QLOCAL(F.REPLY)")
		r.pass(1)
		r.contains(r.drain("DLQ")[0].body, "F.REPLY", "<Go/>")
		r.called(3)
	})
	scenario(t, "in a deployment under traffic", func(r *rig) {
		r.web.takes(100)
		r.webPair(0)
		r.startMany(50)
		for range 3 {
			began := time.Now()
			r.contains(r.deploy(flowScript("FO", webFanOut(0)+";"+webNode("A", "TIMEOUT(200)")), false), "Flow FO is running")
			r.equal("pause", time.Since(began), "0s")
			r.pass(30)
		}
		r.pass(310) // four rounds of MAXCALLS, whatever the deployments
		r.equal("responses", r.endedOnce(50), 50)
		r.called(50)
		r.webFinished()
	})
	scenario(t, "but after a forced stop or a restart, with the same key", func(r *rig) {
		r.webPair(0)
		for _, stop := range []func(){
			r.restart,
			func() { r.mqsc("STOP FLOW(FO) MODE(FORCE); START FLOW(FO)") },
			func() { r.mqsc("STOP FLOW(FO); STOP FLOW(FO) MODE(FORCE); START FLOW(FO)") },
		} {
			r.web.takes(100)
			r.start()
			r.web.answers(nil)
			began := time.Now()
			stop()
			r.equal("time of the stop", time.Since(began), "5s")
			r.want("O.OUT", "A=200")
			calls := r.called(2)
			r.equal("key", calls[1].key(), calls[0].key())
		}
	})
}

// leaveRequests stops the fan-out with two requests on their queue.
func (r *rig) leaveRequests() {
	r.Helper()
	r.web.refuses()
	r.webPair(0)
	r.startMany(2)
	r.mqsc("STOP FLOW(FO)")
	r.called(2)
	r.web.answers(nil)
}

func TestRequestsOfAChangedNode(t *testing.T) {
	t.Parallel()
	renamed := strings.ReplaceAll(webFanOut(0), webLeg("A", ""), webLeg("B", ""))
	moved := strings.Replace(webFanOut(0), "A.example", "other.example", 1)
	scenario(t, "wait for a stopped flow, and survive its script", func(r *rig) {
		r.leaveRequests()
		r.restart()
		r.mqsc("DISPLAY FLSTATUS(FO) ALL", "STATUS(STOPPED)", "WAITING(2)")
		r.mqsc("DEFINE FLOW(FO) REPLACE")
		r.pass(600)
		r.mqsc("DELETE FLOW(FO)")
		r.pass(20)
		r.flow("FO", webFanOut(0))
		r.want("O.OUT", "A=200", "A=200")
	})
	for name, script := range map[string]string{
		"deleted": "DELETE FLOW(FO)", "renamed": flowScript("FO", renamed), "moved": flowScript("FO", moved),
	} {
		scenario(t, name+" by commands", func(r *rig) {
			r.leaveRequests()
			out := r.mqsc(script)
			r.equal("a warning", strings.Contains(out, "2 waiting HTTP requests have lost their node"), name != "moved")
			r.pass(60)
			r.want("O.OUT", "A=502", "A=502")
			r.called(0)
			r.webFinished()
		})
		scenario(t, name+" by a deployment", func(r *rig) {
			r.leaveRequests()
			r.contains(r.deploy(script, false), "node A", "2 waiting requests", "--force")
			r.mqsc("DISPLAY FNODE(A) FLOW(FO) URL", "A.example")
			r.deploy(script, true)
			r.pass(60)
			r.want("O.OUT", "A=502", "A=502")
			r.called(0)
		})
	}
	scenario(t, "need no force if the old place stays allowed", func(r *rig) {
		r.leaveRequests()
		allowing := strings.Replace(moved, "FOLDER", "ALLOW('https://a.example') FOLDER", 1)
		r.contains(r.deploy(flowScript("FO", allowing), false), "Flow FO is running")
		r.pass(0)
		r.want("O.OUT", "A=200", "A=200")
	})
	scenario(t, "are no longer counted after CLEAR QLOCAL", func(r *rig) {
		r.leaveRequests()
		r.mqsc("CLEAR QLOCAL("+requestQueue+"); DISPLAY FLSTATUS(FO) ALL", "WAITING(0)")
		r.web.takes(10)
		r.mqsc("START FLOW(FO)")
		r.start()
		r.mqsc("DISPLAY FLSTATUS(FO) ALL", "WAITING(1)")
	})
}

func TestAFlowCannotForgeARequest(t *testing.T) {
	t.Parallel()
	for name, items := range map[string]string{
		"MQOUTPUT":              "OUT MQOUTPUT QNAME(" + requestQueue + ")",
		"MQOUTPUT beside a leg": "OUT MQOUTPUT QNAME(" + requestQueue + "); L HTTPREQ URL('https://a.example') REPLYQ(HELD); IN > L",
		"MQOUTPUT to an alias":  "OUT MQOUTPUT QNAME(ALIAS)",
		"MQREPLY":               "OUT MQREPLY",
		"BOQNAME":               "OUT MQOUTPUT QNAME(NONE)",
		"REPLYQ":                "OUT HTTPREQ URL('https://a.example') REPLYQ(ALIAS)",
	} {
		scenario(t, name, func(r *rig) {
			r.webPair(0)
			r.mqsc("STOP FLOW(FO); DEFINE QALIAS(ALIAS) TARGET(" + requestQueue + "); ALTER QLOCAL(R.A) BOQNAME(" + requestQueue + ")")
			r.flow("X", "IN MQINPUT QNAME(R.A)", items, "IN > OUT")
			r.put("R.A", "forged", func(md *mqi.MD) { md.ReplyToQ = requestQueue })
			r.pass(20)
			r.equal("requests and dead letters", []int{r.depth(requestQueue), r.depth("DLQ")}, []int{0, 1})
		})
	}
}
