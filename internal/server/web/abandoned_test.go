package web

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// leavingCaller is the context of a request whose caller goes after the server has asked for it several times.
// So a check at the beginning alone does not end the work.
type leavingCaller struct {
	context.Context
	leave     func()
	questions atomic.Int32 // that are left
}

func (c *leavingCaller) Err() error {
	if c.questions.Add(-1) < 0 {
		c.leave()
	}
	return c.Context.Err()
}

// allocationsOf serves a request, and counts the allocations as a measure of its work.
func allocationsOf(ctx context.Context, s *Server, route, body string) (n uint64, w *httptest.ResponseRecorder) {
	method, path, _ := strings.Cut(route, " ")
	ctx = exchange.WithIdentity(ctx, auth.System("mqm"))
	r := httptest.NewRequestWithContext(ctx, method, "http://localhost"+path, strings.NewReader(body))
	r.Header.Set("ibm-mq-rest-csrf-token", "")
	r.Header.Set("Content-Type", "application/json")
	if strings.HasPrefix(body, "DISPLAY") {
		r.Header.Set("Content-Type", "text/plain")
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	defer func() {
		if p := recover(); p != nil && p != http.ErrAbortHandler {
			panic(p)
		}
		runtime.ReadMemStats(&after)
		n = after.Mallocs - before.Mallocs
	}()
	w = httptest.NewRecorder()
	// A write counts as a question, because a stream asks a context of its own.
	s.http.Handler.ServeHTTP(afterWrite{duplexRecorder{w}, func() { _ = ctx.Err() }}, r)
	return n, w
}

type duplexRecorder struct{ *httptest.ResponseRecorder }

func (duplexRecorder) EnableFullDuplex() error { return nil }

type noFlows struct{ FlowAdmin }

func (noFlows) BeginScript(ctx context.Context) (context.Context, func()) { return ctx, func() {} }

// A caller that closes only its sending half ends the request's context, and still reads the reply.
func TestInterruptedExportDoesNotLookComplete(t *testing.T) {
	s := newServer(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, leave := context.WithCancel(exchange.WithIdentity(r.Context(), auth.System("mqm")))
		defer leave()
		s.http.Handler.ServeHTTP(afterWrite{w, leave}, r.WithContext(ctx))
	}))
	defer server.Close()
	reply, err := http.Get(server.URL + "/qmgrd/export?all=true")
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	script, err := io.ReadAll(reply.Body)
	if reply.StatusCode != http.StatusOK || !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("status %d, error %v, and the script ends with %q", reply.StatusCode, err, script[max(0, len(script)-200):])
	}
}

// afterWrite sends each write at once, and then calls a function.
type afterWrite struct {
	http.ResponseWriter
	then func()
}

func (w afterWrite) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w afterWrite) Write(p []byte) (int, error) {
	defer w.then()
	n, err := w.ResponseWriter.Write(p)
	return n, errors.Join(err, http.NewResponseController(w.ResponseWriter).Flush())
}

func TestReadOnlyWorkEndsWithItsCaller(t *testing.T) {
	testtier.Long(t)
	s := newServer(t)
	m := s.opt.Manager
	conn, err := m.Connect(t.Context(), auth.System("mqm"), qmgr.ConnectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	errorLog, err := obs.OpenErrorLog(dir, "QM1", "9", 0, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	defer errorLog.Close()
	s.opt.ErrorLog = filepath.Join(dir, "AMQERR01.LOG")
	s.opt.Changes = changelog.New(dir, changelog.FileSize, time.Now, func(err error) { t.Error(err) })
	defer s.opt.Changes.Close()
	s = New(s.opt)
	var script strings.Builder
	for i := range 3000 {
		errorLog.Write("AMQ5051I", fmt.Sprint("Entry ", i), nil)
		s.opt.Changes.Discarded(changelog.Actor{}, "QLOCAL", fmt.Sprint("Q", i), 1)
		qmgrtest.MustRun(t, m, "mqm", fmt.Sprintf("SET CHLAUTH(C%d) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)", i))
		for _, format := range []string{"DEFINE SUB(S%d) TOPICSTR('t/%[1]d') DESTCLAS(MANAGED)", "DEFINE CHANNEL(C%d) CHLTYPE(RCVR)"} {
			qmgrtest.MustRun(t, m, "mqm", fmt.Sprintf(format, i))
		}
		od := mqi.DefaultOD()
		od.Version, od.ObjectType, od.ObjectString = 4, mqi.MQOT_TOPIC, fmt.Sprint("t/", i)
		if err := conn.Put1(t.Context(), &od, new(mqi.DefaultMD()), new(mqi.DefaultPMO()), nil); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&script, "DEFINE QLOCAL(Q%d) %400s\n", i, "REPLACE") // a script is checked at each read
	}
	qmgrtest.MustRun(t, m, "mqm", "DEFINE SUB(UNUSED) TOPICSTR('t') DESTCLAS(MANAGED)")
	s.opt.Diff = diff.New(m, func() []executor.Command { return admin.Commands() })
	s.opt.Apply, s.opt.FlowAdmin = apply.New(m, s.opt.Diff), noFlows{}
	s.opt.SecurityFindings = func(ctx context.Context) ([]audit.Finding, error) {
		definitions := append(m.Definitions("*", objdef.ClassChannel), m.QmgrDef())
		return audit.Check(ctx, audit.Input{Definitions: definitions,
			Account: func(string) auth.Account { return auth.Account{} }, Users: auth.NewUsers()})
	}
	scripts, err := json.Marshal([]diff.Script{{Name: "queues", Text: []byte(script.String())}})
	if err != nil {
		t.Fatal(err)
	}
	const command = "POST " + mqscPath
	for _, c := range []struct{ route, body string }{
		{"GET /qmgrd/security", ""},
		{"GET /qmgrd/export", ""},
		{"GET /qmgrd/top", ""},
		{"GET /qmgrd/overview", ""},
		{"GET /qmgrd/branches?topic=t&unfold=yes", ""},
		{"GET /metrics", ""},
		{"GET /qmgrd/changes", ""},
		{"GET /qmgrd/explain?topic=other", ""},
		{"GET /qmgrd/log/entries", ""},
		{command, "DISPLAY SBSTATUS(*) DURABLE(NO)"},
		{"GET /ibmmq/rest/v1/admin/qmgr/QM1/queue?attributes=*", ""},
		{"POST /qmgrd/diff", string(scripts)},
		{"POST /qmgrd/drift", string(scripts)},
		{"POST /qmgrd/apply", `{"mode":"dry-run","scripts":` + string(scripts) + "}"},
		{command, `{"type":"runCommand","parameters":{"command":"DISPLAY QLOCAL(*) ALL"}}`},
		{command, "DISPLAY QLOCAL(*) ALL"},
		{command + "?json=yes", "DISPLAY QLOCAL(*) ALL"},
		{command, "DISPLAY QSTATUS(*) WHERE(CURDEPTH GT 1)"},
		{command, "DISPLAY TPSTATUS('#') TYPE(SUB) WHERE(NUMMSGS GT 1)"},
	} {
		whole, w := allocationsOf(t.Context(), s, c.route, c.body)
		ctx, leave := context.WithCancel(t.Context())
		caller := &leavingCaller{Context: ctx, leave: leave}
		caller.questions.Store(4)
		abandoned, _ := allocationsOf(caller, s, c.route, c.body)
		leave()
		if w.Code != http.StatusOK || abandoned > whole/2 {
			t.Errorf("%s %.40s: status %d after %d allocations, and %d without its caller", c.route, c.body, w.Code, whole, abandoned)
		}
	}
	// Allocations do not show these passes, or the caller must stay for the first rows. So it goes after many questions, which only
	// the pass itself can ask. Few may follow, and the reply must not look complete.
	for _, c := range []struct {
		route, body string
		questions   int32
	}{
		{"GET /qmgrd/queues", "", 1000},
		{"GET /qmgrd/queues/history", "", 1000},
		{"GET /qmgrd/log?match=none", "", 1000},
		{command, "DISPLAY CHLAUTH(*) WHERE(DESCR EQ 'none')", 1000},
		{command, "DISPLAY SUB(*) WHERE(TOPICSTR EQ 't/0')", 1000},
		{command, `{"type":"runCommand","parameters":{"command":"DISPLAY SUB(*) WHERE(TOPICSTR EQ 't/0')"}}`, 1000},
		{command, "DISPLAY SBSTATUS(*) WHERE(TOPICSTR LK 't/1*')", 3500},      // 1111 rows match, which is more than a reply holds
		{command, "DISPLAY TPSTATUS('t/#') TYPE(SUB) WHERE(NUMMSGS EQ 0)", 7}, // it asks once for each page
	} {
		ctx, leave := context.WithCancel(t.Context())
		caller := &leavingCaller{Context: ctx, leave: leave}
		caller.questions.Store(c.questions)
		_, w := allocationsOf(caller, s, c.route, c.body)
		leave()
		complete := w.Code == http.StatusOK && (json.Valid(w.Body.Bytes()) || strings.Contains(w.Body.String(), "All valid MQSC"))
		if left := caller.questions.Load(); left >= 0 || left < -20 || complete {
			t.Errorf("%s %.60s: %d questions are left, and the reply looks complete: %t", c.route, c.body, left, complete)
		}
	}
}
