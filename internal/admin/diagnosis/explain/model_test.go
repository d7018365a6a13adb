package explain_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

type generator struct{ *rand.Rand }

func (g generator) of(choices ...string) string { return choices[g.IntN(len(choices))] }

// rarely returns one of the choices in a quarter of the calls.
func (g generator) rarely(choices ...string) string {
	if g.IntN(4) > 0 {
		return ""
	}
	return " " + g.of(choices...)
}

func (g generator) queue() string {
	return g.of("L0", "L1", "L2", "L3", "A0", "A1", "A2", "R0", "R1", "R2", "AT", "X0", "MISSING")
}

func (g generator) topic() string { return g.of("a", "a/b", "a/b/c", "a/x", "z") }

func (g generator) limits() string {
	return g.rarely("MAXDEPTH(0)", "MAXDEPTH(1)", "MAXDEPTH(2)", "MAXDEPTH(3)") + g.rarely("MAXMSGL(100)", "MAXMSGL(600)") +
		g.rarely("PUT(DISABLED)", "DEFPSIST(YES)", "NPMCLASS(HIGH)")
}

// configuration returns commands, some of which the queue manager refuses.
func (g generator) configuration() (script []string) {
	add := func(format string, args ...any) { script = append(script, fmt.Sprintf(format, args...)) }
	add("ALTER QMGR AUTHOREV(ENABLED) INHIBTEV(ENABLED) LOCALEV(ENABLED) REMOTEEV(ENABLED) PERFMEV(ENABLED) MAXMSGL(32768) DEADQ(%s)%s",
		g.of("DLQ", "DLQ", "' '", "MISSING"), g.rarely("DEFXMITQ(X0)", "DEFXMITQ(L0)", "DEFXMITQ(MISSING)"))
	add("DEFINE QLOCAL(DLQ)%s", g.limits())
	for _, name := range []string{"X0", "QM2"} {
		add("DEFINE QLOCAL(%s) USAGE(XMITQ)%s", name, g.limits())
	}
	for i := range 4 {
		add("DEFINE QLOCAL(L%d)%s%s", i, g.limits(), g.rarely("STREAMQ("+g.queue()+") STRMQOS("+g.of("BESTEF", "MUSTDUP")+")"))
	}
	for i := range 3 {
		add("DEFINE QALIAS(A%d) TARGET(%s)%s", i, g.queue(), g.rarely("PUT(DISABLED)", "DEFPSIST(YES)"))
		add("DEFINE QREMOTE(R%d) RNAME(%s) RQMNAME(%s)%s%s", i, g.of("FAR", "FAR", "' '"), g.of("QM2", "QM2", "QM3", "R0"),
			g.rarely("XMITQ(X0)", "XMITQ(L0)", "XMITQ(MISSING)"), g.rarely("PUT(DISABLED)"))
	}
	for i, topic := range []string{"a", "a/b"} {
		add("DEFINE TOPIC(T%d) TOPICSTR('%s') PMSGDLV(%s) NPMSGDLV(%s) USEDLQ(%s)%s%s", i, topic, g.of("ALL", "ALLDUR", "ALLAVAIL"),
			g.of("ALL", "ALLDUR", "ALLAVAIL"), g.of("YES", "NO"), g.rarely("WILDCARD(BLOCK)"), g.rarely("PUB(DISABLED)", "PUBSCOPE(QMGR)", "SUBSCOPE(QMGR)"))
	}
	add("DEFINE QALIAS(AT) TARGET(%s) TARGTYPE(TOPIC)", g.of("T0", "T1", "MISSING"))
	for i := range 7 {
		add("DEFINE SUB(S%d) TOPICSTR('%s') DEST(%s)%s%s", i, g.of(g.topic(), "a/#", "a/+", "a/b/#"), g.of(g.queue(), "L0", "L1"),
			g.rarely("SELECTOR('region = ''north''')", "SELECTOR('region IS NULL')"), g.rarely("REQONLY(YES)", "SUBLEVEL(3)", "SUBSCOPE(QMGR)", "DESTQMGR(QM2)"))
	}
	if g.IntN(10) > 0 {
		add("SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('bob') AUTHADD(CONNECT)")
	}
	for range 3 {
		add("SET AUTHREC OBJTYPE(QUEUE) PROFILE(%s) %s AUTHADD(%s)", g.of("L*", "A*", "R*", "'**'", "L1"), g.of("PRINCIPAL('bob')", "GROUP('staff')"), g.of("PUT", "PUT", "GET"))
	}
	add("SET AUTHREC OBJTYPE(TOPIC) PROFILE(%s) PRINCIPAL('bob') AUTHADD(PUB)", g.of("T0", "T1"))
	return script
}

func (g generator) request(t *testing.T) explain.Request {
	r := explain.Request{User: auth.System("root"), MD: mqi.DefaultMD(), Body: make([]byte, []int{1, 1, 1, 150, 500, 40_000}[g.IntN(6)])}
	if g.IntN(2) == 0 {
		r.Topic = g.topic()
	} else {
		r.Queue, r.QMgr = g.queue(), strings.TrimSpace(g.rarely("QM1", "QM2", "QM3", "R1"))
	}
	if g.IntN(3) == 0 {
		r.User = auth.Identity{User: "bob", UID: -1, Groups: []string{"staff"}}
	}
	r.MD.Persistence, r.MD.CodedCharSetID = int32(g.IntN(3)), 1208
	if g.IntN(2) == 0 {
		var err error
		r.Body, err = mqi.JoinProps(&r.MD, r.Body, []mqi.Property{{Name: "region", Value: mqi.PropString(g.of("north", "North")), PD: mqi.DefaultPD()}})
		if err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func put(t *testing.T, m *qmgr.Manager, r explain.Request) mqi.RC {
	c, err := m.Connect(t.Context(), r.User, qmgr.ConnectOptions{})
	if err == nil {
		defer c.Break()
		od, pmo := mqi.DefaultOD(), mqi.DefaultPMO()
		od.Version, od.ObjectName, od.ObjectQMgrName, od.ObjectString = 4, r.Queue, r.QMgr, r.Topic
		if r.Topic != "" {
			od.ObjectType = mqi.MQOT_TOPIC
		}
		err = c.Put1(t.Context(), &od, &r.MD, &pmo, r.Body)
	}
	_, rc := mqi.Reason(err)
	return rc
}

// state is everything that a put could change.
func state(m *qmgr.Manager, log *bytes.Buffer) string {
	topics, subs := m.TreeCounts()
	text := fmt.Sprint(topics, subs, log.Len(), m.Status().Store.Commits, m.Discards().Refusals(), m.Discards().Losses(), m.Activity().Published)
	for _, q := range m.QueueMetrics(nil) {
		text += fmt.Sprint(q.QueueActivity, q.Bytes, q.Uncommitted, q.LastPut)
	}
	return text
}

// copies counts the messages on each queue, and those that each subscription has been sent.
func copies(m *qmgr.Manager) map[string]int {
	counts := map[string]int{}
	for _, q := range m.QueueMetrics(func(name string) bool { return !strings.HasPrefix(name, "SYSTEM.") }) {
		counts[q.Name] = q.Depth
	}
	return counts
}

// tracedPuts returns the queue and subscription of each put that a trace has seen since the last call.
func tracedPuts(t *testing.T, reader *trace.Reader) (puts []string) {
	for !reader.Idle() {
		e := reader.Next(t.Context(), nil)
		if (e.Op == trace.Put || e.Op == trace.DeadLetter) && !strings.HasPrefix(e.Queue, "SYSTEM.") {
			puts = append(puts, e.Queue+" "+e.Subscription)
		}
	}
	return puts
}

func TestExplainPredictsThePutAndChangesNothing(t *testing.T) {
	seeds, reasons, exclusions := testtier.Rounds(15, 1000), map[mqi.RC]int{}, map[string]int{}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g, log, hub := generator{rand.New(rand.NewPCG(uint64(seed), 0))}, new(bytes.Buffer), new(trace.Hub)
			m := qmgrtest.Start(t, qmgr.Options{Log: new(zerolog.New(zerolog.SyncWriter(log))), Trace: hub})
			script := slices.DeleteFunc(g.configuration(), func(command string) bool { return qmgrtest.Run(m, "root", command) != nil })
			reader, err := hub.Open(trace.Filter{}, time.Now)
			if err != nil {
				t.Fatal(err)
			}
			for range 20 {
				request := g.request(t)
				before, want := state(m, log), copies(m)
				got := explain.Put(t.Context(), &diagnosis.Examiner{Manager: m}, request)
				checkSteps(t, got)
				if state(m, log) != before || !reader.Idle() {
					t.Fatalf("explain has changed the queue manager: %v", got.Steps)
				}
				var predicted []string
				for _, d := range got.Destinations {
					want[d.Queue]++
					predicted = append(predicted, d.Queue+" "+d.Subscription)
				}
				rc := put(t, m, request)
				if traced := tracedPuts(t, reader); rc != mqi.RC(got.Reason) || !maps.Equal(copies(m), want) || !slices.Equal(traced, predicted) {
					t.Fatalf("%s\nthe put gave %d and %q, but explain said %v", strings.Join(script, "\n"), rc, traced, got.Steps)
				}
				reasons[rc]++
				for _, e := range got.Excluded {
					exclusions[e.Cause]++
				}
			}
		})
	}
	if t.Log(reasons, exclusions); len(reasons) < 10 || len(exclusions) < 5 {
		t.Error("the configurations are not varied enough")
	}
}

// checkSteps wants a line for each copy, and no other line twice.
func checkSteps(t *testing.T, got *explain.Result) {
	t.Helper()
	copies := 0
	for i, step := range got.Steps {
		switch {
		case step.Stage == "Deliver":
			copies++
		case step.Stage != "Exclude" && i > 0 && step == got.Steps[i-1]:
			t.Fatalf("a step is repeated: %v", got.Steps)
		}
	}
	if copies != len(got.Destinations) {
		t.Fatalf("there are %d copies, but the steps are %v", len(got.Destinations), got.Steps)
	}
}

func TestExpiryOfAQueueIsExplainedOnce(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{}, "DEFINE QLOCAL(Q) CAPEXPRY(100)",
		"DEFINE SUB(A) TOPICSTR('t') DEST(Q)", "DEFINE SUB(B) TOPICSTR('t') DEST(Q)")
	request := explain.Request{Topic: "t", User: auth.System("root"), MD: mqi.DefaultMD()}
	got := explain.Put(t.Context(), &diagnosis.Examiner{Manager: m}, request)
	if strings.Count(fmt.Sprint(got.Steps), "CAPEXPRY(100)") != 1 || len(got.Destinations) != 2 {
		t.Errorf("the steps are %v", got.Steps)
	}
}
