package dlq_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/dlq"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

var bg = context.Background()

const inOut = mqi.MQOO_INPUT_SHARED | mqi.MQOO_OUTPUT

// deadRig has a dead-letter queue with messages of several kinds on it.
type deadRig struct {
	*qmgrtest.Rig
	c    *qmgr.Conn
	said []string // of the handler, until it has ended
	n    byte
}

func newDeadRig(t testing.TB) *deadRig {
	r := &deadRig{Rig: qmgrtest.NewRig(t, func(o *qmgr.Options) { o.User = "app" })}
	var err error
	r.c, err = r.Manager.Connect(bg, auth.Identity{User: "app", Admin: true}, qmgr.ConnectOptions{})
	wantRC(t, err, 0)
	for _, q := range []string{"DLQ", "A", "B", "REPLY", "KEPT"} {
		r.OK("DEFINE QLOCAL(" + q + ")")
	}
	r.OK("DEFINE QLOCAL(FULL) MAXDEPTH(0)")
	r.OK("ALTER QMGR DEADQ(DLQ)")
	return r
}

// bury puts a message on the dead-letter queue.
func (r *deadRig) bury(text, queue string, why mqi.RC, change ...func(*mqi.MD)) mqi.MD {
	r.T.Helper()
	md := mqi.DefaultMD()
	md.Format, md.Priority, md.Persistence = mqi.MQFMT_STRING, 0, 0
	r.n++
	md.MsgID, md.CorrelID = mqi.ID{1, r.n, 7}, mqi.ID{9}
	md.UserIdentifier, md.PutApplName, md.PutDate, md.PutTime = "sender", "prog", "20260101", "12000000"
	md.PutApplType = mqi.MQAT_UNIX
	for _, f := range change {
		f(&md)
	}
	wantRC(r.T, qmgrtest.Dispose(r.c, &md, []byte(text), queue, "", why, false), 0)
	return md
}

// handle runs the handler with a rule table that ends by itself.
func (r *deadRig) handle(rules string) {
	r.T.Helper()
	wantRC(r.T, r.run(bg, "WAIT(NO)\n"+rules), 0)
}

func (r *deadRig) run(ctx context.Context, rules string) error {
	return runHandler(ctx, r.Manager, rules, func(text string) {
		r.said = append(r.said, text)
	})
}

func runHandler(ctx context.Context, m *qmgr.Manager, rules string, say func(string)) error {
	table, err := dlq.ParseTable(strings.NewReader(rules))
	if err != nil {
		return err
	}
	return dlq.Run(ctx, m, auth.Identity{User: "op", Admin: true}, "", table,
		dlq.Reporter{Line: func(_ dlq.Outcome, text string) { say(text) }})
}

func wantRC(t testing.TB, err error, want mqi.RC) {
	t.Helper()
	if _, got := mqi.Reason(err); got != want {
		t.Fatalf("reason %d, want %d (%v)", got, want, err)
	}
}

func (r *deadRig) openQ(name string, options int32) qmgr.Handle {
	r.T.Helper()
	od := mqi.DefaultOD()
	od.ObjectName = name
	h, err := r.c.Open(bg, &od, options)
	wantRC(r.T, err, 0)
	return h
}

func (r *deadRig) get(h qmgr.Handle) (string, mqi.MD) {
	r.T.Helper()
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	body, _, err := r.c.Get(bg, h, &md, &gmo, 1<<20)
	wantRC(r.T, err, 0)
	return string(body), md
}

func (r *deadRig) depth(name string) int {
	return r.Manager.Lookup(qmgr.ClassQueue, name).Queue.Use().Depth
}

func (r *deadRig) wantDepths(want map[string]int) {
	r.T.Helper()
	for q, n := range want {
		if d := r.depth(q); d != n {
			r.T.Errorf("%s holds %d messages, want %d (%s)", q, d, n, strings.Join(r.said, "; "))
		}
	}
}

func TestDeadLetterForwardedToItsOwnQueueStays(t *testing.T) {
	for _, target := range []string{"FWDQ(DLQ)", "FWDQ(DLQ) FWDQM(QM1)", "FWDQ(ALIAS)"} {
		r := newDeadRig(t)
		r.OK("DEFINE QALIAS(ALIAS) TARGET(DLQ)")
		r.bury("text", "A", mqi.MQRC_Q_FULL)
		ctx, cancel := context.WithCancel(bg)
		err := runHandler(ctx, r.Manager, "WAIT(NO)\nACTION(FWD) "+target+"\nACTION(DISCARD)",
			func(text string) {
				if r.said = append(r.said, text); len(r.said) > 1 {
					cancel()
				}
			})
		cancel()
		if err != nil || len(r.said) != 1 || !strings.Contains(r.said[0], "to the input queue") {
			t.Errorf("%s: %v, %q", target, err, r.said)
		}
		r.wantDepths(map[string]int{"DLQ": 1})
	}
}

func TestDeadLetterActions(t *testing.T) {
	for _, tc := range []struct {
		rules string
		want  map[string]int
	}{
		{"REASON(2053) ACTION(DISCARD)", map[string]int{"DLQ": 0}},
		{"REASON(MQRC_PUT_INHIBITED) ACTION(DISCARD)", map[string]int{"DLQ": 1}},
		{"ACTION(IGNORE)\nACTION(DISCARD)", map[string]int{"DLQ": 1}},
		{"DESTQ(A) ACTION(RETRY)", map[string]int{"DLQ": 0, "A": 1}},
		{"DESTQ(?) DESTQM(QM1) FORMAT(MQSTR) USERID(sen*) APPLNAME(*) APPLTYPE(MQAT_UNIX) MSGTYPE(MQMT_DATAGRAM) ACTION(RETRY)",
			map[string]int{"A": 1}},
		{"USERID(other) ACTION(RETRY)", map[string]int{"DLQ": 1}},
		{"ACTION(FWD) FWDQ(B)", map[string]int{"DLQ": 0, "B": 1}},
		{"ACTION(FWD) FWDQ(&REPLYQ) FWDQM(&REPLYQM) HEADER(NO)", map[string]int{"DLQ": 0, "REPLY": 1}},
		{"ACTION(FWD) FWDQ(&DESTQ) FWDQM(&DESTQM)", map[string]int{"DLQ": 0, "A": 1}},
		// An action that fails leaves the message to the next rule that fits.
		{"ACTION(FWD) FWDQ(FULL)\nACTION(FWD) FWDQ(NONE)\nDESTQ(Z) ACTION(DISCARD)\nACTION(FWD) FWDQ(KEPT)",
			map[string]int{"DLQ": 0, "KEPT": 1}},
		{"ACTION(FWD) FWDQ(FULL)", map[string]int{"DLQ": 1, "FULL": 0}},
	} {
		r := newDeadRig(t)
		r.bury("x", "A", mqi.MQRC_Q_FULL, func(md *mqi.MD) { md.ReplyToQ, md.ReplyToQMgr = "REPLY", "QM1" })
		r.handle(tc.rules)
		for q := range tc.want {
			if r.depth(q) != tc.want[q] {
				t.Errorf("%s: %s holds %d, want %d", tc.rules, q, r.depth(q), tc.want[q])
			}
		}
		if len(r.said) == 0 && !strings.Contains(tc.rules, "PUT_INHIBITED") {
			t.Errorf("%s: nothing was said", tc.rules)
		}
	}
}

// What RETRY and HEADER(NO) put is the message as it was, context and all; FWD keeps the header.
func TestDeadLetterMessage(t *testing.T) {
	r := newDeadRig(t)
	sent := r.bury("the text", "A", mqi.MQRC_Q_FULL)
	r.handle("ACTION(RETRY)")
	s, md := r.get(r.openQ("A", inOut))
	if s != "the text" || md.Format != mqi.MQFMT_STRING || md.MsgID != sent.MsgID || md.CorrelID != sent.CorrelID ||
		md.UserIdentifier != "sender" || md.PutApplName != "prog" || md.PutDate != "20260101" || md.Encoding != sent.Encoding {
		t.Errorf("%q %+v", s, md)
	}
	r.bury("the text", "A", mqi.MQRC_Q_FULL)
	r.handle("ACTION(FWD) FWDQ(B)")
	s, md = r.get(r.openQ("B", inOut))
	inner, d, body, err := xmitq.Exhume(&md, []byte(s))
	if err != nil || string(body) != "the text" || d.DestQName != "A" || d.Reason != 2053 || inner.Format != mqi.MQFMT_STRING ||
		md.UserIdentifier != "sender" {
		t.Errorf("%+v %+v %v", d, md, err)
	}
}

func TestDiscardRuleIsCounted(t *testing.T) {
	r := newDeadRig(t)
	md := mqi.DefaultMD()
	md.Priority, md.Persistence = 0, mqi.MQPER_NOT_PERSISTENT
	if err := qmgrtest.Dispose(r.c, &md, nil, "Q", "", mqi.MQRC_Q_FULL, false); err != nil {
		t.Fatal(err)
	}
	r.handle("ACTION(DISCARD)")
	if n := r.Manager.Discards().Count(discard.DeadLetterRule); n != 1 {
		t.Errorf("%d are counted", n)
	}
}

// A message without MQDLH stays, and so does one in use.
func TestDeadLetterForeign(t *testing.T) {
	r := newDeadRig(t)
	md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
	wantRC(t, r.c.Put(bg, r.openQ("DLQ", inOut), &md, &pmo, []byte("no header")), 0)
	r.handle("ACTION(DISCARD)")
	r.wantDepths(map[string]int{"DLQ": 1})
}

// RETRY tries again after RETRYINT, RETRY times; the handler goes on meanwhile and ends with WAIT(NO) when nothing is left.
func TestDeadLetterRetries(t *testing.T) {
	r := newDeadRig(t)
	r.bury("x", "FULL", mqi.MQRC_Q_FULL)
	r.bury("y", "A", mqi.MQRC_Q_FULL)
	ended := make(chan error, 1)
	go func() {
		ended <- r.run(bg, "WAIT(NO) RETRYINT(10)\nACTION(RETRY) RETRY(3)\nACTION(FWD) FWDQ(KEPT) HEADER(NO)")
	}()
	tries := 0
	for {
		select {
		case err := <-ended:
			wantRC(t, err, 0)
			r.wantDepths(map[string]int{"DLQ": 0, "A": 1, "KEPT": 1, "FULL": 0})
			for _, s := range r.said {
				if strings.Contains(s, "failed with reason 2053 (MQRC_Q_FULL)") {
					tries++
				}
			}
			if tries != 3 {
				t.Errorf("%d tries: %q", tries, r.said)
			}
			return
		case <-time.After(time.Millisecond):
			r.Clock.Advance(time.Second)
		}
	}
}

// WAIT(YES) waits for more until the context ends; WAIT(n) for n seconds.
func TestDeadLetterWait(t *testing.T) {
	r := newDeadRig(t)
	ctx, cancel := context.WithCancel(bg)
	ended := make(chan error, 1)
	go func() { ended <- r.run(ctx, "ACTION(RETRY)") }()
	r.bury("x", "A", mqi.MQRC_Q_FULL)
	for r.depth("A") == 0 {
		time.Sleep(time.Millisecond)
	}
	r.bury("x", "B", mqi.MQRC_Q_FULL)
	for r.depth("B") == 0 {
		time.Sleep(time.Millisecond)
	}
	cancel()
	wantRC(t, <-ended, 0)

	go func() { ended <- r.run(bg, "WAIT(5)\nACTION(RETRY)") }()
	for {
		select {
		case err := <-ended:
			wantRC(t, err, 0)
			return
		case <-time.After(time.Millisecond):
			r.Clock.Advance(time.Second)
		}
	}
}

func TestDeadLetterHandlerRefusals(t *testing.T) {
	r := newDeadRig(t)
	wantRC(t, r.run(bg, "INPUTQM(OTHER)\nACTION(DISCARD)"), mqi.MQRC_Q_MGR_NAME_ERROR)
	wantRC(t, r.run(bg, "INPUTQ(NONE)\nACTION(DISCARD)"), mqi.MQRC_UNKNOWN_OBJECT_NAME)
	r.OK("ALTER QMGR DEADQ(' ')")
	r.OK("ALTER QLOCAL(SYSTEM.DEAD.LETTER.QUEUE) GET(DISABLED)") // the default without a DEADQ
	wantRC(t, r.run(bg, "WAIT(NO)\nACTION(DISCARD)"), mqi.MQRC_GET_INHIBITED)
}

// Undeliverable: exception report, DISCARD_MSG, unit of work, nowhere to put it.
func TestUndeliverable(t *testing.T) {
	r := newDeadRig(t)
	reply := r.openQ("REPLY", inOut)
	ask := func(report int32) func(*mqi.MD) {
		return func(md *mqi.MD) {
			md.Report, md.ReplyToQ, md.ReplyToQMgr, md.UserIdentifier = report, "REPLY", "QM1", "app"
		}
	}
	sent := r.bury("text", "A", mqi.MQRC_Q_FULL, ask(mqi.MQRO_EXCEPTION_WITH_DATA))
	s, md := r.get(reply)
	if s != "text" || md.Feedback != int32(mqi.MQRC_Q_FULL) || md.MsgType != mqi.MQMT_REPORT || md.CorrelID != sent.MsgID {
		t.Errorf("%q %+v", s, md)
	}
	r.wantDepths(map[string]int{"DLQ": 1})
	r.bury("text", "A", mqi.MQRC_Q_FULL, ask(mqi.MQRO_EXCEPTION|mqi.MQRO_DISCARD_MSG))
	if s, md = r.get(reply); s != "" || md.Feedback != int32(mqi.MQRC_Q_FULL) {
		t.Errorf("%q %+v", s, md)
	}
	r.bury("text", "A", mqi.MQRC_Q_FULL, ask(mqi.MQRO_DISCARD_MSG))
	r.wantDepths(map[string]int{"DLQ": 1, "REPLY": 0})

	m := mqi.DefaultMD()
	m.Priority, m.Persistence = 0, 0
	wantRC(t, qmgrtest.Dispose(r.c, &m, nil, "A", "", mqi.MQRC_Q_FULL, true), 0)
	r.wantDepths(map[string]int{"DLQ": 2})
	wantRC(t, r.c.Backout(bg), 0)
	r.wantDepths(map[string]int{"DLQ": 1})
	r.OK("ALTER QLOCAL(DLQ) PUT(DISABLED)")
	wantRC(t, qmgrtest.Dispose(r.c, &m, nil, "A", "", mqi.MQRC_Q_FULL, false), mqi.MQRC_PUT_INHIBITED)
	r.OK("ALTER QMGR DEADQ(' ')")
	wantRC(t, qmgrtest.Dispose(r.c, &m, nil, "A", "", mqi.MQRC_Q_FULL, false), mqi.MQRC_UNKNOWN_OBJECT_NAME)
}

// PUTAUT(CTX): what the message's user may not put stays, or goes by the next rule. The handler must itself have the right to act
// for others.
func TestDeadLetterPutAuthority(t *testing.T) {
	r := qmgrtest.NewRig(t)
	for _, q := range []string{"DLQ", "OPEN", "CLOSED"} {
		r.OK("DEFINE QLOCAL(" + q + ")")
	}
	r.OK("ALTER QMGR DEADQ(DLQ)")
	r.OK("SET AUTHREC PROFILE(OPEN) OBJTYPE(QUEUE) PRINCIPAL('joe') AUTHADD(PUT,PASSALL)")
	admin, err := r.Manager.Connect(bg, auth.Identity{User: "op", Admin: true}, qmgr.ConnectOptions{})
	wantRC(t, err, 0)
	defer admin.Break()
	bury := func() {
		t.Helper()
		md := mqi.DefaultMD()
		md.Priority, md.Persistence, md.UserIdentifier, md.PutDate = 0, 0, "joe", "20260101"
		wantRC(t, qmgrtest.Dispose(admin, &md, nil, "X", "", mqi.MQRC_Q_FULL, false), 0)
	}
	handle := func(rules string) {
		t.Helper()
		wantRC(t, runHandler(bg, r.Manager, "WAIT(NO)\n"+rules, func(string) {}), 0)
	}
	depth := func(q string) int { return r.Manager.Lookup(qmgr.ClassQueue, q).Queue.Use().Depth }
	bury()
	handle("ACTION(FWD) FWDQ(CLOSED) PUTAUT(CTX)")
	if depth("DLQ") != 1 || depth("CLOSED") != 0 {
		t.Error("put with the authority of the handler")
	}
	handle("ACTION(FWD) FWDQ(CLOSED) PUTAUT(CTX)\nACTION(FWD) FWDQ(OPEN) PUTAUT(CTX)")
	if depth("DLQ") != 0 || depth("OPEN") != 1 {
		t.Errorf("DLQ %d, OPEN %d", depth("DLQ"), depth("OPEN"))
	}
	bury()
	handle("ACTION(FWD) FWDQ(CLOSED) PUTAUT(DEF)")
	if depth("CLOSED") != 1 {
		t.Error("PUTAUT(DEF) does not put with the authority of the handler")
	}
}

// The dead-letter queue is opened as it says itself: DEFSOPT(EXCL) or NOSHARE keep a second handler, and applications, away.
func TestDeadLetterOpen(t *testing.T) {
	r := newDeadRig(t)
	in := r.openQ("DLQ", mqi.MQOO_INPUT_SHARED)
	r.handle("ACTION(DISCARD)")
	r.OK("ALTER QLOCAL(DLQ) DEFSOPT(EXCL)")
	wantRC(t, r.run(bg, "WAIT(NO)\nACTION(DISCARD)"), mqi.MQRC_OBJECT_IN_USE)
	wantRC(t, r.c.Close(bg, in, 0), 0)
	r.handle("ACTION(DISCARD)")
}
