package flow_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestMain(m *testing.M) { testnet.Main(m) }

// rig is a queue manager in a synctest bubble. Time passes only in pass, and every step waits until the flows are idle.
type rig struct {
	*testing.T
	qm          *qmgr.Manager
	engine      *flow.Engine
	conn        *qmgr.Conn
	store       store.Store
	dir         string // of the store, if it is on disk
	killAt      int    // the commit at which the process kills itself
	memory      int64  // the budget; 0 is the default
	user        auth.Identity
	env         map[string]string
	log, trace  buffer
	changes     *changelog.Log // may be nil
	alarm       alarm.Alarm
	noFastPaths bool
	web         web    // answers the calls of HTTPREQ nodes
	startup     string // a script that runs before the flows start
}

// reusable is a memory store that survives a restart of its queue manager.
type reusable struct{ store.Store }

func (reusable) Close(store.StopMode, func(store.QID) bool) error { return nil }

type buffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *buffer) Close() error { return nil }

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// scenario runs a subtest on a new queue manager with the fixture's queues and modules.
func scenario(t *testing.T, name string, test func(r *rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := &rig{T: t, store: reusable{store.OpenMem()}, user: auth.System("admin"), env: map[string]string{}}
			r.check(qmgr.Create(r.options()))
			r.open()
			defer func() {
				if r.close(); t.Failed() {
					t.Logf("log:\n%.3000s", r.log.String())
				}
			}()
			r.mqsc(fixtureObjects())
			test(r)
		})
	})
}

// useDisk starts again with a real store.
func (r *rig) useDisk() {
	r.close()
	r.dir, r.store = r.TempDir(), nil
	r.check(qmgr.Create(r.options()))
	r.open()
	r.mqsc(fixtureObjects())
}

func (r *rig) options() qmgr.Options {
	if r.store == nil {
		var err error
		r.store, err = store.Start(store.Options{Dir: r.dir, FS: vfs.OS(), SegmentSize: 1 << 20})
		r.check(err)
	}
	if r.killAt > 0 {
		r.store = &killingStore{Store: r.store, remaining: r.killAt}
	}
	r.engine = flow.New(flow.Options{
		Identity: r.user, MaxSteps: 100_000, Memory: r.memory, NoFastPaths: r.noFastPaths,
		HTTP:      httpcall.Environment{Transport: func(_, _ string) http.RoundTripper { return &r.web }},
		LookupEnv: func(name string) (string, bool) { v, ok := r.env[name]; return v, ok },
		OpenTrace: func() (io.WriteCloser, error) { return &r.trace, nil },
	})
	return qmgr.Options{Name: "QM1", Store: r.store, Clock: clock.Real(), Log: new(zerolog.New(&r.log)), User: "admin", Changes: r.changes,
		Alarm: &r.alarm, Components: append(executor.With(append(admin.Commands(), r.engine.Commands()...)), r.engine)}
}

func (r *rig) open() {
	var err error
	r.qm, err = qmgr.Open(r.options())
	r.check(err)
	r.check(r.qm.Start(r.Context()))
	if r.startup != "" {
		r.mqsc(r.startup)
	}
	r.engine.Autostart(r.Context())
	r.conn, err = r.qm.Connect(r.Context(), r.user, qmgr.ConnectOptions{})
	r.check(err)
	synctest.Wait()
}

func (r *rig) close() {
	r.conn.Break()
	r.check(r.qm.Stop(context.Background(), store.Quiesce))
	if r.dir != "" {
		r.store = nil
	}
}

func (r *rig) restart() {
	r.close()
	r.open()
}

func (r *rig) compat(on bool) {
	if on {
		r.env["MQSI_AGGR_COMPAT_MODE"] = "ON"
		r.restart()
	}
}

func (r *rig) check(err error) {
	if r.Helper(); err != nil {
		r.Fatal(err)
	}
}

func (r *rig) pass(seconds float64) {
	time.Sleep(time.Duration(seconds * float64(time.Second)))
	synctest.Wait()
}

func withSources(t testing.TB, script string) io.Reader {
	return mqsc.AttachSources(strings.NewReader(script), paths.OpenBeside(""), func(err error) { t.Error(err) })
}

func (r *rig) try(script string) (string, bool) { return r.tryWith(script, mqsc.RunOptions{}) }

func (r *rig) tryWith(script string, o mqsc.RunOptions) (string, bool) {
	var out strings.Builder
	result, err := mqsc.Run(r.Context(), withSources(r, script), &out, executor.For(r.qm).NewScript(r.user), o)
	r.check(err)
	synctest.Wait()
	return out.String(), result.ExitCode() == 0
}

// mqsc runs a script that must succeed and print every wanted text.
func (r *rig) mqsc(script string, wanted ...string) string {
	r.Helper()
	out, ok := r.try(script)
	if !ok {
		r.Fatalf("the script failed:\n%s", regexp.MustCompile(`(?m)^AMQ\d+I.*\n`).ReplaceAllString(out, ""))
	}
	r.contains(out, wanted...)
	return out
}

func (r *rig) rejects(script string, wanted ...string) {
	r.Helper()
	out, ok := r.try(script)
	if ok {
		r.Fatalf("%s succeeded", script)
	}
	r.contains(out, wanted...)
}

func (r *rig) contains(text string, wanted ...string) {
	r.Helper()
	for _, w := range wanted {
		if !strings.Contains(text, w) {
			r.Fatalf("no %q in:\n%.1500s", w, text)
		}
	}
}

func (r *rig) logged(wanted ...string) {
	r.Helper()
	r.contains(r.log.String(), wanted...)
}

func (r *rig) equal(what string, got, want any) {
	if r.Helper(); fmt.Sprint(got) != fmt.Sprint(want) {
		r.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// sum adds up an attribute over the output of a command.
func (r *rig) sum(command, key string) (total int) {
	r.Helper()
	for _, m := range regexp.MustCompile(` `+key+`\((\d+)\)`).FindAllStringSubmatch(r.mqsc(command, key), -1) {
		n, _ := strconv.Atoi(m[1])
		total += n
	}
	return total
}

func (r *rig) depth(queues string) int {
	return r.sum("DISPLAY QLOCAL("+queues+") CURDEPTH", "CURDEPTH")
}

func (r *rig) node(flow, node, key string) int {
	r.Helper()
	return r.sum("DISPLAY FLSTATUS("+flow+") TYPE(NODE) ALL WHERE(FNODE EQ "+node+")", key)
}

type msg struct {
	mqi.MD
	body string
}

// send puts a persistent message without waiting for the flows.
func (r *rig) send(queue, body string, edits ...func(*mqi.MD)) msg {
	r.Helper()
	od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
	od.ObjectName, pmo.Options = queue, mqi.MQPMO_SET_IDENTITY_CONTEXT
	md.Version, md.Persistence, md.Format, md.CodedCharSetID = 2, mqi.MQPER_PERSISTENT, mqi.MQFMT_STRING, 1208
	for _, edit := range edits {
		edit(&md)
	}
	r.check(r.conn.Put1(r.Context(), &od, &md, &pmo, []byte(body)))
	return msg{md, body}
}

func (r *rig) put(queue, body string, edits ...func(*mqi.MD)) msg {
	r.Helper()
	defer synctest.Wait()
	return r.send(queue, body, edits...)
}

func correlated(id mqi.ID) func(*mqi.MD) { return func(md *mqi.MD) { md.CorrelID = id } }

func nonpersistent(md *mqi.MD) { md.Persistence = mqi.MQPER_NOT_PERSISTENT }

func (r *rig) drain(queue string) (list []msg) {
	r.Helper()
	od := mqi.DefaultOD()
	od.ObjectName = queue
	h, err := r.conn.Open(r.Context(), &od, mqi.MQOO_INPUT_SHARED)
	r.check(err)
	for {
		md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
		md.Version = 2
		data, _, err := r.conn.Get(r.Context(), h, &md, &gmo, 1<<20)
		if _, rc := mqi.Reason(err); rc == mqi.MQRC_NO_MSG_AVAILABLE {
			r.check(r.conn.Close(r.Context(), h, 0))
			return list
		}
		r.check(err)
		list = append(list, msg{md, string(data)})
	}
}

// want drains a queue, which must hold exactly these bodies.
func (r *rig) want(queue string, bodies ...string) []msg {
	r.Helper()
	list := r.drain(queue)
	var got []string
	for _, m := range list {
		got = append(got, m.body)
	}
	if !slices.Equal(got, bodies) {
		r.Fatalf("%s holds %q, want %q", queue, got, bodies)
	}
	return list
}

// module defines an ESQL module from the statements of its Main.
func (r *rig) module(kind, name, statements string) {
	r.Helper()
	r.mqsc(moduleScript(kind, name, statements))
}

func moduleScript(kind, name, statements string) string {
	source := "CREATE " + kind + " MODULE " + name + " CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN\n" + statements + "\nRETURN TRUE; END; END MODULE;"
	return "DEFINE ESQL(" + name + ") REPLACE SOURCE('" + strings.Join(mqsc.SourceLines([]byte(source)), "") + "')\n"
}

// flowScript expands a short notation. Items are separated by semicolons or lines: "NAME TYPE attributes" defines a
// node, "A.TERMINAL > B > C.TERMINAL" a chain of wires, and "ADDINST(n)" the pool.
func flowScript(name, items string) string {
	nodes, wires := "STOP FLOW("+name+") IGNSTATE(YES)\nDEFINE FLOW("+name+") REPLACE\n", ""
	for _, item := range strings.FieldsFunc(items, func(c rune) bool { return c == ';' || c == '\n' }) {
		words, chain := strings.Fields(item), strings.Split(strings.TrimSpace(item), " > ")
		for i := 1; i < len(chain); i++ {
			from, out, _ := strings.Cut(chain[i-1], ".")
			to, in, _ := strings.Cut(chain[i], ".")
			wires += fmt.Sprintf("DEFINE FWIRE(%s) FROM(%s) FTERM(%s) TO(%s) TTERM(%s)\n", name, from, cmp.Or(out, "OUT"), to, cmp.Or(in, "IN"))
		}
		if len(words) == 1 {
			nodes += fmt.Sprintf("ALTER FLOW(%s) %s\n", name, item)
		} else if len(chain) == 1 && len(words) > 1 {
			nodes += fmt.Sprintf("DEFINE FNODE(%s) FLOW(%s) NTYPE(%s) %s REPLACE\n", words[0], name, words[1], strings.Join(words[2:], " "))
		}
	}
	return nodes + wires + "START FLOW(" + name + ")\n"
}

func (r *rig) flow(name string, items ...string) string {
	r.Helper()
	return r.mqsc(flowScript(name, strings.Join(items, ";")))
}
