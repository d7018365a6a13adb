package web

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/peercred"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const (
	messageV2 = "/ibmmq/rest/v2/messaging/qmgr/QM1/queue/Q/message"
	messageV3 = "/ibmmq/rest/v3/messaging/qmgr/QM1/queue/Q/message"
)

func TestTextMessagesAreConvertedToUTF8(t *testing.T) {
	s := newServer(t)
	command(t, s, "DEFINE QLOCAL(Q)")
	conn, err := s.opt.Manager.Connect(t.Context(), s.opt.Admins.Identify(peercred.Peer{}), qmgr.ConnectOptions{})
	check(t, err)
	defer conn.Break()
	for _, c := range []struct {
		ccsid        int32
		domain, body string
		status       int
	}{
		{819, "", "caf\xe9", 200},
		{37, "jms_text", "\x83\x81\x86\x51", 200},
		{1208, "jms_text", "café", 200},
		{1208, "jms_map", "<map/>", 422},
	} {
		od, md, pmo, body := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO(), []byte(c.body)
		od.ObjectName, md.Format, md.CodedCharSetID = "Q", mqi.MQFMT_STRING, c.ccsid
		if c.domain != "" {
			body, err = mqi.JoinProps(&md, body, []mqi.Property{{Name: proptext.Domain, Value: mqi.PropString(c.domain), PD: mqi.DefaultPD()}})
			check(t, err)
		}
		check(t, conn.Put1(t.Context(), &od, &md, &pmo, body))
		if w := request(s, true, "DELETE", messageV2, "", ""); w.Code != c.status || w.Code == 200 && w.Body.String() != "café" {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
	if w := request(s, true, "GET", messageV2+"list", "", ""); strings.Count(w.Body.String(), "messageId") != 1 {
		t.Errorf("only the map message should remain: %s", w.Body)
	}
}

func TestVersion3KeepsPropertiesAndIdentifiers(t *testing.T) {
	h := newHTTPS(t)
	const markup = "<script>alert(1)</script>"
	props := []string{`colour;"r;e,d \"<b>\"";string`, "size;-7;integer", "ok;true;boolean", "ratio;0.1;float"}
	long := strings.Repeat("x", 30)
	ids := []string{long + "1", long + "'2", "order-7", "ID:" + strings.Repeat("ab", 24)}
	for _, id := range ids {
		h.want(201, "admin", "POST", messageV3, markup, hdrCorrelID, id, hdrProperties, strings.Join(props, ", "))
	}
	if _, list := h.want(200, "admin", "GET", messageV3+"list", ""); !strings.Contains(list, `"correlationId":"order-7","format":"MQSTR"`) {
		t.Error(list)
	}
	for _, id := range slices.Backward(ids) {
		resp, text := h.want(200, "admin", "DELETE", messageV3+"?correlationId="+id, "")
		got := resp.Header
		if text != markup || got.Get(hdrCorrelID) != id || !slices.Equal(got.Values(hdrProperties), props) ||
			!strings.HasPrefix(got.Get(hdrMsgID), "ID:414d51") || !strings.HasPrefix(got.Get("Content-Type"), "text/plain") {
			t.Errorf("%s: %v %s", id, got, text)
		}
	}
	for _, bad := range []string{"a", "a;300;byte", "a;1;date", "a b;1;long", "jms.Cid;1;string", "a;1;long,a;2;long"} {
		h.want(400, "admin", "POST", messageV3, "x", hdrProperties, bad)
	}
	h.want(400, "admin", "POST", messageV2, "x", hdrCorrelID, "order-7")
	h.want(201, "admin", "POST", messageV3, "x", hdrCorrelID, "ab")
	h.want(200, "admin", "DELETE", messageV2+"?correlationId=ab", "")
	h.want(204, "admin", "GET", messageV3, "")
}

func TestOversizedMessageIsRefusedUnread(t *testing.T) {
	s := newServer(t)
	command(t, s, "DEFINE QLOCAL(Q) MAXMSGL(10)")
	ctx, w := exchange.WithIdentity(t.Context(), auth.System("root")), httptest.NewRecorder()
	r := httptest.NewRequestWithContext(ctx, "POST", messageV2, iotest.ErrReader(iotest.ErrTimeout))
	r.Header.Set("ibm-mq-rest-csrf-token", "")
	r.ContentLength = 11
	s.http.Handler.ServeHTTP(w, r)
	if !strings.Contains(w.Body.String(), `"reasonCode":2030`) {
		t.Error(w.Body)
	}
}

func TestJSONCommandsAsToolsSendThem(t *testing.T) {
	s := newServer(t)
	command(t, s, "DEFINE CHANNEL(C) CHLTYPE(SVRCONN)")
	const start = `{"type":"runCommandJSON",`
	for _, c := range [][2]string{
		{start + `"command":"alter","qualifier":"channel","name":"C","parameters":{"descr":"caf` + "\xe9" + `"}}`, "not UTF-8"},
		{start + `"command":"alter","qualifier":"channel","name":"C","parameters":{"descr":"café"}}`, `"overallReasonCode":0`},
		{"\ufeff" + start + `"command":"display","qualifier":"channel","name":"C"}`, `"descr":"café"`},
		{start + `"command":"display","qualifier":"cmdserv"}`, `[{"completionCode":0,"reasonCode":0,"message":["Command server status: STOPPED"]}]`},
	} {
		if w := request(s, true, "POST", mqscPath, "application/json", c[0]); !strings.Contains(w.Body.String(), c[1]) {
			t.Errorf("%s: %s", c[0], w.Body)
		}
	}
}
