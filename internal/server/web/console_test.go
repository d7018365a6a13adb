package web

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth/peercred"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// putter returns a function that does an MQPUT1 as an administrator.
func (h *httpsRig) putter() func(mqi.OD, mqi.MD, []byte) {
	c, err := h.opt.Manager.Connect(h.t.Context(), h.opt.Admins.Identify(peercred.Peer{}), qmgr.ConnectOptions{})
	check(h.t, err)
	h.t.Cleanup(c.Break)
	return func(od mqi.OD, md mqi.MD, data []byte) {
		pmo := mqi.DefaultPMO()
		check(h.t, c.Put1(h.t.Context(), &od, &md, &pmo, data))
	}
}

func (h *httpsRig) wantBrowsed(query, bodies string) (page messagePage) {
	h.t.Helper()
	_, text := h.want(200, "admin", "GET", "/qmgrd/messages?"+query, "")
	check(h.t, json.Unmarshal([]byte(text), &page))
	got := ""
	for _, m := range page.Messages {
		got += m.Body
	}
	if got != bodies {
		h.t.Fatalf("%s: bodies %q, want %q", query, got, bodies)
	}
	return page
}

func TestConsoleRetriesOnlyTheChosenMessage(t *testing.T) {
	h := newHTTPS(t)
	put, od, md := h.putter(), mqi.DefaultOD(), mqi.DefaultMD()
	od.ObjectName, md.Format, md.MsgID = "Q", mqi.MQFMT_STRING, mqi.ID{1}
	md, dlh := xmitq.Bury(&md, xmitq.DeadLetter{Reason: 2085, DestQName: "TARGET"}, 1208)
	for _, body := range []byte("abcd") {
		put(od, md, append(dlh[:len(dlh):len(dlh)], body))
	}
	cursor := h.wantBrowsed("queue=Q&limit=2", "ab").Next
	h.wantBrowsed("queue=Q&from=skip3", "d")
	chosen := h.wantBrowsed("queue=Q&from="+cursor, "cd").Messages[0]
	retry := "/qmgrd/message/retry?queue=Q&messageId=" + chosen.ID + "&token=" + chosen.Token

	h.want(404, "admin", "POST", retry, "") // no destination yet
	command(t, h.Server, "DEFINE QLOCAL(TARGET)")
	h.want(404, "admin", "POST", "/qmgrd/message/retry?queue=Q&messageId=02&token="+chosen.Token, "")
	h.wantBrowsed("queue=Q", "abcd")
	h.want(204, "admin", "POST", retry, "")
	h.want(404, "admin", "POST", retry, "")
	h.want(404, "admin", "GET", "/qmgrd/messages?queue=Q&from="+cursor, "")
	h.wantBrowsed("queue=Q", "abd")

	h.want(400, "admin", "POST", "/qmgrd/message/retry?queue=TARGET&messageId="+chosen.ID, "") // not a dead letter
	if m := h.wantBrowsed("queue=TARGET", "c").Messages[0]; m.ID != chosen.ID || m.Reason != "" {
		t.Errorf("delivered %+v", m)
	}
}

func TestConsoleRefusesBadParameters(t *testing.T) {
	h := newHTTPS(t)
	for _, path := range strings.Fields(`queues?limit=1001 queues?from=-1 queues?sort=size topics?limit=0 log?problems=1
		messages?queue=Q&from=00 messages?queue=Q&from=skip10001 messages?queue=SYSTEM.DEFAULT.MODEL.QUEUE`) {
		h.want(400, "admin", "GET", "/qmgrd/"+path, "")
	}
}

func TestConsoleShowsOnlyItsLoginPageWithoutCredentials(t *testing.T) {
	h := newHTTPS(t)
	if _, page := h.want(200, "", "GET", "/console/", ""); !strings.Contains(page, "login.js") || strings.Contains(page, "QM1") {
		t.Error(page)
	}
	h.want(401, "", "GET", "/console/app/main.js", "")
	h.want(404, "", "GET", "/console/login/..%2Fapp%2Fmain.js", "")
}

// The queue manager is filled in-process, because a million topics would take minutes over a connection.
func TestConsolePagesInABrowser(t *testing.T) {
	if os.Getenv("QMGRD_BROWSER_TEST") == "" {
		t.Skip("run by make e2e-console")
	}
	queues, topics := 10_000, 20_000
	if testtier.FullSize() {
		topics = 1_000_000
	}
	h := newHTTPS(t)
	for i := range queues {
		command(t, h.Server, fmt.Sprintf("DEFINE QLOCAL(MANY.%d)", i))
	}
	put, od := h.putter(), mqi.DefaultOD()
	od.Version, od.ObjectType = 4, mqi.MQOT_TOPIC
	for i := range topics {
		od.ObjectString = fmt.Sprint("many/", i)
		put(od, mqi.DefaultMD(), nil)
	}
	browser := exec.CommandContext(t.Context(), "node", "../../../e2e/console/paging.js", h.url, fmt.Sprint(queues), fmt.Sprint(topics))
	browser.Stdout, browser.Stderr = os.Stdout, os.Stderr
	check(t, browser.Run())
}

func TestUsualAddressesLeadToTheConsole(t *testing.T) {
	h := newHTTPS(t)
	for path, want := range map[string]string{"/": "/console/", "/console": "/console/",
		"/ibmmq/console": "/ibmmq/console/", "/ibmmq/console/": "/console/"} {
		if resp, _ := h.send("", "GET", path, ""); resp.Header.Get("Location") != want {
			t.Errorf("%s: %d %v", path, resp.StatusCode, resp.Header)
		}
	}
}

func TestConsoleFindsQueuesByGenericName(t *testing.T) {
	s := newServer(t)
	command(t, s, "DEFINE QLOCAL(ORDERS)")
	command(t, s, "DEFINE QLOCAL(OLD.ORDERS)")
	for match, want := range map[string]int{"order": 2, "ord*": 1, "*.orders": 1, "*order*": 2, "o*s": 2, "(*": 0, "%ff*": 0} {
		if w := request(s, true, "GET", "/qmgrd/queues?match="+match, "", ""); !strings.Contains(w.Body.String(), fmt.Sprintf(`"total":%d,`, want)) {
			t.Errorf("%s: %s", match, w.Body)
		}
	}
}
