package flowimport

import (
	"fmt"
	"strings"
	"testing"
)

func TestRequestNodeBecomesAStep(t *testing.T) {
	r := importArchive(t, tree{"F.msgflow": flowXML(input, output("out"), output("bad"),
		node("WSRequest", "h", `URLSpecifier="https://a.example/x" httpMethod="PUT" timeoutForServer="5" messageDomainProperty="JSON" `+
			`keyAlias="me" httpVersion="1.1" protocol="TLS" replaceInputMsgWithWSResponse="false" `+
			`responseMsgLocationInTree="OutputLocalEnvironment.r" `+
			`requestMsgLocationInTree="InputRoot.unused"`),
		wire("in", "h"), wire("h", "out"), wireFrom("h", "OutTerminal.error", "bad"), wireFrom("h", "OutTerminal.failure", "bad"))})
	wantAll(t, r.Script(), "NTYPE(HTTPREQ)", "URL('https://a.example/x')", "METHOD(PUT)", "TIMEOUT(5)", "DOMAIN(JSON)", "CERTLABL('me')",
		"OUTLOC('OutputLocalEnvironment.r')", "FROM('h') FTERM(ERROR) TO('bad')", "FROM('h') FTERM(FAILURE) TO('bad')")
	if len(r.Problems) > 0 {
		t.Error(r.Problems)
	}
}

func TestCallsAndTimersNameWhatDiffers(t *testing.T) {
	call := func(attrs string) string { return node("WSRequest", "h", `URLSpecifier="http://a.example" `+attrs) }
	for _, c := range []struct {
		part, want string
		refused    bool
	}{
		{call(``), "raises an exception, because the Error terminal is not wired", false},
		{call(`errorAction="throwException"`) + wireFrom("h", "OutTerminal.error", "c"), "its Error terminal are left out", false},
		{call(`followRedirection="true"`), "followRedirection is ignored; a status of 3xx", false},
		{call(`httpProxyLocation="p:80"`), "httpProxyLocation is ignored", false},
		{call(`retryMechanism="shortRetry"`), "retryMechanism is ignored", false},
		{call(`hostnameChecking="false"`), "verifies the server's name", false},
		{call(`requestCompressionType="gzip"`), "requestCompressionType is ignored", false},
		{call(``) + node("WSInput", "web", `URLSpecifier="/a"`), "HTTPInputHeader is not forwarded", false},
		{call(``), "m.esql:3:1: warning: a URL that ESQL sets", false},
		{call(``), "m.esql:5:1: warning: an HTTPREQ node does not read Destination.HTTP.ProxyURL", false},
		{node("WSRequest", "h", `URLSpecifier="[iib.user-hotel-url]/rooms"`), "--var hotel_url=VALUE", false},
		{call(`useWholeInputMsgAsRequest="false" requestMsgLocationInTree="InputRoot.a"`), "requestMsgLocationInTree", true},
		{call(`replaceInputMsgWithHTTPError="false" errorMsgLocationInTree="OutputRoot.a"`), "errorMsgLocationInTree", true},
		{node("WSRequest", "h", `URLSpecifier="placeholder"`), "the URL is not of the form", true},
		{node("WSRequest", "h", ``), "URL is required", true},
		{node("HTTPAsyncRequest", "h", `URLSpecifier="http://a.example"`), "asyncResponseCorrelator must be set", true},
		{node("HTTPAsyncRequest", "h", `URLSpecifier="http://a.example" asyncResponseCorrelator="x"`), "nothing reads queue HTTP.p.x",
			false},
		{node("HTTPAsyncRequest", "h", `URLSpecifier="http://a.example" asyncResponseCorrelator="x"`),
			"m.esql:4:1: warning: UserContext", false},
		{call(``) + node("TimeoutNotification", "t", `uniqueIdentifier="id"`), "uniqueIdentifier is ignored", false},
		{call(``) + node("TimeoutNotification", "t", `operationMode="controlled"`), "only automatic is", true},
	} {
		r := importArchive(t, tree{"F.msgflow": flowXML(input, compute, c.part, wire("in", "c"), wire("c", "h")),
			"m.esql": module("SET Environment.url = InputLocalEnvironment.Destination.HTTP.RequestURL;\n" +
				"SET OutputLocalEnvironment.Destination.HTTP.RequestURL = 'x';\n" +
				"SET OutputLocalEnvironment.Destination.HTTP.UserContext = X'01';\n" +
				"SET OutputLocalEnvironment.Destination.HTTP.ProxyURL = 'x';")})
		wantAll(t, r.Problems, c.want)
		if (len(r.LeftOut) > 0) != c.refused || strings.Contains(fmt.Sprint(r.Problems), "m.esql:2:") {
			t.Errorf("%s gave %v", c.part, r.Problems)
		}
	}
}

func TestAsynchronousCallsBecomeLegs(t *testing.T) {
	request := func(name string) string {
		return node("HTTPAsyncRequest", name, `URLSpecifier="http://a.example" asyncResponseCorrelator="`+name+`"`) +
			wire("control", name) + node("AggregateRequest", name+"-sent", `folderName="`+name+`"`) + wire(name, name+"-sent")
	}
	response := func(name string) string {
		return node("HTTPAsyncResponse", name, `messageDomainProperty="JSON" asyncRequestCorrelator="`+name+`"`)
	}
	inFolder(t, under("App/", tree{
		"A.msgflow": flowXML(input, node("AggregateControl", "control", `aggregateName="X"`), wire("in", "control"),
			request("a"), request("b"), request("c")),
		"B.msgflow": flowXML(node("AggregateReply", "reply", `aggregateName="X"`), output("out"), output("bad"), wire("reply", "out"),
			response("a"), wire("a", "reply"), response("c"), wire("c", "out"),
			response("b"), wire("b", "reply"), wireFrom("b", "OutTerminal.error", "bad"), wireFrom("b", "OutTerminal.failure", "bad")),
	}))
	wantAll(t, importScript(t, "App"), "DEFINE QLOCAL('HTTP.App.a')", "NTYPE(HTTPREQ) DOMAIN(JSON) REPLYQ('HTTP.App.a')",
		"QNAME('HTTP.App.a')",
		"FROM('a') FTERM(OUT) TO('reply')", "FROM('b') FTERM(OUT) TO('b.Status')", "FROM('b.Status') FTERM(TRUE) TO('reply')",
		"FROM('b.Status') FTERM(FALSE) TO('bad')", "FROM('b.Status') FTERM(FAILURE) TO('bad')",
		"FROM('c.Status') FTERM(FALSE) TO('c.Error')")
}

func TestAutomaticTimerIsImported(t *testing.T) {
	inFolder(t, tree{"F.msgflow": flowXML(node("TimeoutNotification", "t", `timeoutInterval="60" transactionMode="no"`), output("out"),
		wire("t", "out"))})
	wantAll(t, importScript(t, "."), "NTYPE(TIMER) INTERVAL(60) TRANMODE(NO)")
}
