package qmgr

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

var updateRecorded = flag.Bool("update", false, "rewrite "+recordedFile)

// recordedFile has a section for each row of recordedWays, with the lines of each observer in their order.
const recordedFile = "testdata/recorded.txt"

var observers = []string{"trace", "history", "spans"}

// Each way to put, get, expire and discard gives the trace, the history and spans their lines.
func TestEveryWayIsRecorded(t *testing.T) {
	if *updateRecorded {
		var sections []string
		for _, way := range recordedWays {
			sections = append(sections, "== "+way.name+"\n"+way.run(t, observers...))
		}
		if err := os.WriteFile(recordedFile, []byte(strings.Join(sections, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	checkRecorded(t, observers...)
}

// An observer gets the same lines when it is the only one, so none depends on the interest of another.
func TestEveryWayIsRecordedForEachObserverAlone(t *testing.T) {
	testtier.Long(t)
	for _, observer := range observers {
		t.Run(observer, func(t *testing.T) { checkRecorded(t, observer) })
	}
}

// checkRecorded runs the table with some of the observers.
func checkRecorded(t *testing.T, on ...string) {
	text, err := os.ReadFile(recordedFile)
	if err != nil {
		t.Fatal(err)
	}
	sections := map[string]string{}
	for _, section := range strings.Split("\n"+string(text), "\n== ")[1:] {
		name, lines, _ := strings.Cut(section, "\n")
		sections[name] = lines
	}
	if len(sections) != len(recordedWays) {
		t.Errorf("%s has %d sections for %d rows", recordedFile, len(sections), len(recordedWays))
	}
	for _, way := range recordedWays {
		t.Run(way.name, func(t *testing.T) {
			var want strings.Builder
			for line := range strings.Lines(sections[way.name]) {
				if slices.Contains(on, strings.Fields(line)[0]) {
					want.WriteString(line)
				}
			}
			if got := way.run(t, on...); got != want.String() {
				t.Errorf("got\n%swant\n%s", got, &want)
			}
		})
	}
}

// recordedWay is one row of the table.
type recordedWay struct {
	name    string
	mqsc    string             // commands, one on each line, beside DEFINE QLOCAL(Q)
	before  func(*recordedRig) // its events do not count; may be nil
	do      func(*recordedRig)
	onDisk  bool
	inGroup bool
	chooses bool // the history takes the nonpersistent messages of the queue CHOSEN and the topic "chosen"
}

// recordedRig is a queue manager with observers. Its connection c is the application amqspub.
type recordedRig struct {
	*rig
	group *pathGroup // nil unless inGroup
	spans spanLog
}

// run returns the lines of the observers that are on.
func (way recordedWay) run(t *testing.T, on ...string) string {
	r, hub := &recordedRig{}, &trace.Hub{}
	r.rig = newRig(t, started, when(way.onDisk, onDisk), func(base *rig) {
		base.opt.Trace, base.opt.Distributor = hub, &neighbor{}
		if way.inGroup {
			r.group = &pathGroup{fakeGroup: newFakeGroup()}
			base.opt.Sharing = r.group
		}
	}, when(slices.Contains(on, "history"), with(func(o *Options) { o.History = way.startHistory(t, o) })))
	for command := range strings.Lines("DEFINE QLOCAL(Q)\n" + way.mqsc) {
		r.ok(strings.TrimSpace(command))
	}
	if way.inGroup {
		r.define("QLOCAL", "SHARED", "QSGDISP", "SHARED")
	}
	if way.before != nil {
		way.before(r)
	}
	r.clk.Advance(time.Millisecond)
	since := r.clk.Now()
	var reader *trace.Reader
	if slices.Contains(on, "trace") {
		reader, _ = hub.Open(trace.Filter{}, r.clk.Now)
		defer reader.Close()
	}
	if slices.Contains(on, "spans") {
		hub.Follow(&r.spans)
	}
	way.do(r)

	var lines []string
	for reader != nil && !reader.Idle() {
		lines = append(lines, "trace   "+eventLine(reader.Next(bg, nil)))
	}
	if h := r.opt.History; h != nil {
		answer, err := h.Reader(bg).Events(bg, history.Query{Since: since})
		r.check(err)
		for _, e := range answer.Events {
			lines = append(lines, "history "+e.Text+messageFacts(e.MsgID, e.Persistent))
		}
	}
	var out strings.Builder
	for _, line := range append(lines, r.spans.take()...) {
		if !strings.Contains(line, "SYSTEM.ADMIN.") { // the events of a stop and a start
			out.WriteString(generatedNames.ReplaceAllString(line, "$1*") + "\n")
		}
	}
	return out.String()
}

func (way recordedWay) startHistory(t *testing.T, o *Options) *history.History {
	var settings history.Settings
	if way.chooses {
		filter, err := pubsub.ParseFilter("chosen", pubsub.SchemeTopic)
		wantRC(t, err, 0)
		settings = history.Settings{Queues: []string{"CHOSEN"}, Topics: []*pubsub.Filter{filter}}
	}
	h := history.New(history.Options{Settings: settings, Dir: t.TempDir(), FS: vfs.OS(), Clock: o.Clock, Memory: 1 << 30,
		MemoryShort: func() bool { return false }, Report: func(err error) { t.Error(err) }})
	h.Start(history.Source{Topics: func() int { return 0 }, EachQueue: func(bool, func(history.Activity)) {}})
	t.Cleanup(func() { _ = h.Close() })
	return h
}

// generatedNames matches what differs from run to run.
var generatedNames = regexp.MustCompile(`(unit=|SYSTEM\.MANAGED\.\w+\.)\w+`)

func messageFacts(msgID string, persistent bool) (facts string) {
	if msgID != "" {
		facts += " +id"
	}
	if persistent {
		facts += " +persistent"
	}
	return facts
}

// eventLine is Event.Text without the time, the identifiers and the explanation.
func eventLine(e *trace.Event) string {
	short := *e
	short.MsgID, short.CorrelID, short.Connection, short.Why = "", "", "", ""
	_, text, _ := strings.Cut(short.Text(), " ")
	return text + messageFacts(e.MsgID, e.Persistent)
}

// spanLog is a trace.Follower for which every message is sampled.
type spanLog struct {
	mu    sync.Mutex
	lines []string
}

func (*spanLog) ContextOf(string, mqi.MD, []byte, []byte) (trace.Context, bool) {
	return trace.Context{Parent: "parent"}, true
}

func (*spanLog) Wants(string) bool { return true }

func (l *spanLog) Record(_ time.Time, e trace.Event) {
	if e.Op == trace.Browse || e.Op == trace.Clear { // the exporter has no span for these
		return
	}
	line := "spans   " + eventLine(&e)
	if s := e.Sampled.Setting; s != "" && s != "QMGR" {
		line += fmt.Sprintf(" OTELTRAC(%s)", s)
	}
	if e.Sampled.Partner != "" {
		line += " partner=" + e.Sampled.Partner
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, line)
}

func (l *spanLog) take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.lines)
}

// neighbor is a forwarder that can have proxy subscriptions.
type neighbor struct{ forwarder }

func (*neighbor) ProxiesAdded(pubsub.Peer, []pubsub.Pattern) {}

// pathGroup is a group whose other member is QM2.
type pathGroup struct {
	*fakeGroup
	direct bool // that member takes the puts without storing them
}

func (g *pathGroup) PutForChannel(qmgr string) bool { return qmgr == "QM2" }

func (g *pathGroup) Commit(u backend.Unit) error {
	if !g.direct {
		return g.fakeGroup.Commit(u)
	}
	u.Direct()
	return nil
}
