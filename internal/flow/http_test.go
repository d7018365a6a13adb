package flow_test

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

const webEcho = "IN HTTPINPUT URLPATH('/a/*') DOMAIN(JSON) CLNTWAIT(5) MAXMSGL(100); N COMPUTE MODULE(M) CMPMODE(LEMSG); OUT HTTPREPLY; IN > N > OUT"

// request starts an HTTP request. Its result waits for the reply, which must have a status and some texts.
func (r *rig) request(path, body string, header ...string) func(status int, wanted ...string) string {
	w, request, done := httptest.NewRecorder(), httptest.NewRequest("POST", path, strings.NewReader(body)), make(chan struct{})
	request.ContentLength = -1
	for pair := range slices.Chunk(header, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	go func(user auth.Identity) {
		defer close(done)
		r.engine.ServeFlow(w, request, request.URL.Path, user)
	}(r.user)
	synctest.Wait()
	return func(status int, wanted ...string) string {
		r.Helper()
		<-done
		text := fmt.Sprint(w.Header(), w.Body)
		r.equal("status of "+text, w.Code, status)
		r.contains(text, wanted...)
		return text
	}
}

func TestHTTPNodes(t *testing.T) {
	scenario(t, "request and reply", func(r *rig) {
		r.module("COMPUTE", "M", `SET OutputRoot.HTTPReplyHeader.Location = InputLocalEnvironment.HTTP.Input.QueryString.q;
			SET OutputRoot.JSON.Data = ROW(InputBody.Data AS body, InputRoot.HTTPInputHeader AS seen);
			SET OutputLocalEnvironment.Destination.HTTP.ReplyStatusCode = 201;`)
		r.flow("F", webEcho)
		text := r.request("/a/b?q=x", "\"\xe9\"", "Content-Type", "text/plain; charset=ISO-8859-1", "Authorization", "secret", "Cookie", "secret",
			"X-Remote-User", "secret")(201, "Location:[x]", `"body":"é"`, `"X-Remote-User":"admin"`, "application/json; charset=utf-8")
		r.equal("credentials reach the flow", strings.Contains(text, "secret"), false)
		r.request("/a/b?q=x%0D%0AInjected:1", "1")(500, "node OUT failed")
		r.request("/a/b", "{")(500, "BIP5009")
		r.request("/a/b", strings.Repeat(" ", 99)+"1")(201)
		r.request("/a/b", strings.Repeat(" ", 100)+"1")(413)
		r.request("/b", "")(404)
		r.rejects(flowScript("G", webEcho), "flow F already serves")
	})
	scenario(t, "a reply cannot act on the origin", func(r *rig) {
		r.module("COMPUTE", "M", "SET OutputRoot.HTTPReplyHeader = InputRoot.HTTPInputHeader; SET OutputRoot.BLOB.BLOB = X'31';")
		r.flow("F", webEcho)
		for _, media := range []string{"TEXT/html", "text/javascript", "image/svg+xml"} {
			text := r.request("/a/", "", "Content-Type", media, "Set-Cookie", "bad", "Content-Security-Policy", "bad")(200, "[text/plain]", "Policy:[sandbox]")
			r.equal("reserved headers are sent", strings.Contains(text, "bad"), false)
		}
	})
	scenario(t, "callers need a grant", func(r *rig) {
		r.flow("F", webEcho, "N PASSTHRU; HTTPUSER('ann'); HTTPGRP('shop')")
		r.as("ann", func() { r.request("/a/", "[ 1 ]")(200, "[ 1 ]") })
		r.as("bob", func() {
			r.request("/a/", "1")(403)
			r.user.Groups = []string{"shop"}
			r.request("/a/", "1")(200)
		})
	})
	scenario(t, "waiting is limited", func(r *rig) {
		r.flow("F", webEcho, "N PASSTHRU; OUT MQOUTPUT QNAME(HELD)")
		var waiting []func(int, ...string) string
		for range 256 {
			waiting = append(waiting, r.request("/a/", "1"))
		}
		r.request("/a/", "1")(503)
		for _, await := range waiting {
			await(504)
		}
		r.flow("LATE", "IN MQINPUT QNAME(HELD); OUT HTTPREPLY; IN > OUT")
		r.discarded(discard.FlowClientGone, 256)
		r.request("/a/", "[2]")(200, "[2]")
		r.want("BO", r.put("HELD", "persistent", correlated(mqi.ID{1})).body)
		r.flow("F", webEcho, "N PASSTHRU; OUT PASSTHRU; T HTTPREPLY; IN.TIMEOUT > T")
		r.request("/a/", "[3]")(200, "[3]")
	})
	scenario(t, "success is reported only after the commit", func(r *rig) {
		r.flow("F", webEcho, "N MQOUTPUT QNAME(O.OUT) TRANMODE(YES); T THROW; OUT > T")
		r.request("/a/", "1")(500)
		r.want("O.OUT")
	})
	scenario(t, "aggregation", func(r *rig) {
		r.flow("FI", fanIn(0), "OUTQ HTTPREPLY; TMOQ HTTPREPLY")
		r.flow("FO", fanOut(5), "IN HTTPINPUT URLPATH('/t') DOMAIN(XMLNSC); CSENT MQGET QNAME(GATE) WAITINT(100); CSENT.NOMSG > CR")
		await := r.request("/t", "<Go/>")
		r.want("R.A") // not before the aggregation is stored
		r.pass(1)
		r.reply("BA")
		await(200, "B=b A=a")
		r.drain("R.C")
		r.flow("BACK", backEnds)
		first, second := r.request("/t", replyBody("x")), r.request("/t", replyBody("y"))
		first(200, "A=x", "B=x", "C=x")
		second(200, "A=y", "B=y", "C=y")
		r.finished()
	})
}
