package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestManualBackoutIsInTheChangeLog(t *testing.T) {
	s, ctx := newServer(t), t.Context()
	s.opt.Changes = changelog.New(t.TempDir(), changelog.FileSize, time.Now, func(err error) { t.Error(err) })
	s = New(s.opt)
	defer s.opt.Changes.Close()
	c, err := s.opt.Manager.Connect(ctx, auth.System("app"), qmgr.ConnectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	x := qmgr.XID{Format: 1, Global: "g", Branch: "b"}
	od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
	od.ObjectName, pmo.Options = "SYSTEM.DEFAULT.LOCAL.QUEUE", mqi.MQPMO_SYNCPOINT
	if c.XAOpen(ctx, "QM1") != qmgr.XAOK || c.XAStart(ctx, x, qmgr.TMNoFlags) != qmgr.XAOK || c.Put1(ctx, &od, &md, &pmo, nil) != nil ||
		c.XAEnd(ctx, x, qmgr.TMSuccess) != qmgr.XAOK || c.XAPrepare(ctx, x) != qmgr.XAOK {
		t.Fatal("the transaction is not prepared")
	}
	w := request(s, true, http.MethodPost, fmt.Sprint("/qmgrd/transactions?action=backout&number=", s.opt.Manager.Transactions()[0].Number), "", "")
	page, err := s.opt.Changes.Read(changelog.Query{Limit: 9})
	if err != nil || len(page.Entries) != 1 || page.Entries[0].Messages != 1 || page.Entries[0].User != "someone" {
		t.Errorf("%s: %+v, %v", w.Body, page, err)
	}
}

func TestAuthorityOverTheQueueManagerOpensNeitherTraceNorDrift(t *testing.T) {
	s := newServer(t)
	qmgrtest.MustRun(t, s.opt.Manager, "mqm", "SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('someone') AUTHADD(ALL)")
	for path, method := range map[string]string{"trace": http.MethodPost, "drift": http.MethodPost} {
		if w := request(s, false, method, "/qmgrd/"+path, "", ""); w.Code != http.StatusForbidden {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

// streamRecorder can take a streamed reply.
type streamRecorder struct{ *httptest.ResponseRecorder }

func (streamRecorder) EnableFullDuplex() error { return nil }

// A kill between two commits must not leave a removal without an entry.
func TestRemovalIsInTheChangeLogBeforeItsFirstCommit(t *testing.T) {
	for _, c := range []struct {
		depth      int
		path, body string
		want       string // each entry's action and count, and the messages that were on the queue when it was written
	}{
		{250, "/qmgrd/messages/delete?queue=Q", `{"all":true}`, "begin-discard 0 250;discard 250 0;"},
		{2, "/qmgrd/messages/delete?queue=Q", `{"all":true,"limit":0}`, ""},
		{2, "/qmgrd/messages/delete?queue=Q", `{"all":true,"text":"none"}`, ""},
		{10_001, "", "", "begin-discard 0 10001;discard 10001 0;"},
		{2, "", "", "discard 2 0;"},
	} {
		var queue *qmgr.Queue
		var stored []int
		log := changelog.New(t.TempDir(), changelog.FileSize, func() time.Time {
			if queue != nil {
				n := 0
				for range queue.Messages() {
					n++
				}
				stored = append(stored, n)
			}
			return time.Now()
		}, func(err error) { t.Error(err) })
		defer log.Close()
		s := newServer(t, func(o *qmgr.Options) { o.Changes = log })
		s.opt.Changes = log
		s = New(s.opt)
		qmgrtest.MustRun(t, s.opt.Manager, "mqm", "DEFINE QLOCAL(Q) MAXDEPTH(20000)")
		conn, err := s.opt.Manager.Connect(t.Context(), auth.System("app"), qmgr.ConnectOptions{})
		check(t, err)
		for range c.depth {
			od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
			od.ObjectName = "Q"
			check(t, conn.Put1(t.Context(), &od, &md, &pmo, nil))
		}
		queue = s.opt.Manager.Lookup(qmgr.ClassQueue, "Q").Queue
		if c.path == "" {
			qmgrtest.MustRun(t, s.opt.Manager, "mqm", "CLEAR QLOCAL(Q)")
		} else {
			r := httptest.NewRequestWithContext(exchange.WithIdentity(t.Context(), auth.System("mqm")), http.MethodPost,
				"http://localhost"+c.path, strings.NewReader(c.body))
			r.Header.Set("ibm-mq-rest-csrf-token", "")
			r.Header.Set("Content-Type", "application/json")
			w := streamRecorder{httptest.NewRecorder()}
			if s.http.Handler.ServeHTTP(w, r); w.Code != http.StatusOK {
				t.Fatalf("%s: %d %s", c.body, w.Code, w.Body)
			}
		}
		page, err := log.Read(changelog.Query{Object: "Q", Limit: 9})
		check(t, err)
		got := ""
		for i, e := range page.Entries[1:] { // after the definition
			got += fmt.Sprintf("%s %d %d;", e.Action, e.Messages, stored[i])
		}
		if got != c.want {
			t.Errorf("%d messages, %q: %q, want %q", c.depth, c.body, got, c.want)
		}
	}
}
