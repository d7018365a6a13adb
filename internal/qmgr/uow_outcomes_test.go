package qmgr

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// unitRig is a queue manager on which the connection app runs one unit of work. The connection c observes it.
type unitRig struct {
	*rig
	app         *Conn
	initq       Handle
	persistence func(*mqi.MD)
	storeFails  atomic.Bool // the next write fails, unless it changes a definition
}

var errStoreRefuses = errors.New("the store refuses")

func newUnitRig(t *testing.T, options ...rigOption) *unitRig {
	r := &unitRig{persistence: persistent}
	log := changelog.New(t.TempDir(), 1<<20, testTime.UTC, func(err error) { t.Error(err) })
	t.Cleanup(func() { _ = log.Close() })
	r.rig = newRig(t, append(options, started, with(func(o *Options) {
		o.Changes = log
		o.Store = &faultStore{Store: o.Store, fail: func(tx *store.Tx) error {
			definition := slices.ContainsFunc(tx.Entries(), func(e store.Entry) bool { return e.Table == store.TableObjects })
			if !definition && r.storeFails.CompareAndSwap(true, false) {
				return errStoreRefuses
			}
			return nil
		}}
	}))...)
	r.app = r.connectAs("app")
	for _, text := range []string{"QLOCAL(IN)", "QLOCAL(OUT)", "QLOCAL(INIT)", "PROCESS(P) APPLICID(run)"} {
		r.ok("DEFINE " + text)
	}
	for _, kind := range []string{"FIRST", "EVERY", "DEPTH"} {
		r.ok("DEFINE QLOCAL(" + kind + ") TRIGGER TRIGTYPE(" + kind + ") TRIGDPTH(1) INITQ(INIT) PROCESS(P)")
	}
	r.initq = openFor(t, r.c, "INIT", mqi.MQOO_INPUT_SHARED)
	if r.group != nil {
		r.define("QLOCAL", "SHARED", "QSGDISP", "SHARED")
		r.put(r.c, "SHARED", "shared", 0)
	}
	return r
}

func (r *unitRig) put(c *Conn, queue, text string, options int32) {
	r.t.Helper()
	_, err := tryPut(c, openFor(r.t, c, queue, mqi.MQOO_OUTPUT), text, options, r.persistence)
	wantRC(r.t, err, 0)
}

func (r *unitRig) get(queue string) {
	r.t.Helper()
	_, _, err := tryGet(r.app, openFor(r.t, r.app, queue, mqi.MQOO_INPUT_SHARED), syncGet)
	wantRC(r.t, err, 0)
}

func (r *unitRig) publish(text string, options int32) {
	r.t.Helper()
	wantRC(r.t, tryPub(r.app, "t", text, syncPut|options, r.persistence), 0)
}

// receive passes c a retained publication from QM2 or, without a text, a global clear.
func (r *unitRig) receive(c *Conn, stamp int64, text string) {
	r.t.Helper()
	head := &msghead.Head{MD: mqi.DefaultMD(), PutNanos: stamp}
	head.MD.Persistence, head.MD.Priority = mqi.MQPER_PERSISTENT, 0
	p := &RemotePublication{Topic: "t", head: head, body: []byte(text), flags: forwardRetain, level: pubsub.MaxSubLevel,
		version: &record.Version{Mark: record.Mark{Origin: "QM2", Stamp: stamp}, Cleared: text == ""}}
	if text == "" {
		p.flags |= forwardReplay | forwardRemoved
	}
	_, err := c.ReceivePublication(p, Attempt{Expiry: -1, Route: func(string, []pubsub.Peer) []pubsub.Forward { return nil }})
	wantRC(r.t, err, 0)
}

// state describes everything that a unit of work can change, and omits what is empty.
func (r *unitRig) state() string {
	r.t.Helper()
	var facts []string
	add := func(name, value string) {
		if value != "" && value != "0" {
			facts = append(facts, name+"="+value)
		}
	}
	var triggered []string
	for _, text := range r.takeAll(r.initq) {
		triggered = append(triggered, strings.TrimRight(text[8:][:mqi.MQ_Q_NAME_LENGTH], " \x00"))
	}
	for _, queue := range []string{"IN", "OUT", "FIRST", "EVERY", "DEPTH"} {
		add(queue, strings.Join(r.takeAll(openFor(r.t, r.c, queue, mqi.MQOO_INPUT_SHARED)), ","))
		add(queue+".uncommitted", fmt.Sprint(r.m.Lookup(ClassQueue, queue).Queue.depth()))
	}
	slices.Sort(triggered)
	add("triggered", strings.Join(triggered, ","))
	if r.m.Lookup(ClassQueue, "DEPTH").Def().Get("TRIGGER") == "NO" {
		add("NOTRIGGER", "DEPTH")
	}
	if r.m.Lookup(ClassSub, "S") != nil {
		add("NUMMSGS", r.field("DISPLAY SBSTATUS(S) NUMMSGS", "NUMMSGS"))
	}
	add("discards", fmt.Sprint(r.m.Discards().Count(discard.Generated)))
	add("pending", fmt.Sprint(r.m.subs.retain.Pending()))
	if r.m.subs.retain.Pending() == 0 { // otherwise the subscription would wait
		queue, _ := r.managed(r.c, "t", 0)
		add("retained", r.all(r.c, queue))
	}
	page, err := r.opt.Changes.Read(changelog.Query{Limit: changelog.MaxEntries})
	wantRC(r.t, err, 0)
	for _, e := range page.Entries {
		if e.Type == "TOPICSTR" {
			add("logged", e.Name+" by "+e.Actor.User)
		}
	}
	add("transactions", fmt.Sprint(len(r.m.Transactions())))
	return strings.Join(facts, " ")
}

// takeAll gets the messages of a queue, and marks each with one "!" for each backout.
func (r *unitRig) takeAll(h Handle) (texts []string) {
	for {
		text, md, err := tryGet(r.c, h, 0)
		if err != nil {
			wantRC(r.t, err, mqi.MQRC_NO_MSG_AVAILABLE)
			return texts
		}
		texts = append(texts, text+strings.Repeat("!", int(md.BackoutCount)))
	}
}

// unitProtocol is one way in which a unit of work becomes durable.
type unitProtocol struct {
	name    string
	inGroup bool
	begin   func(*unitRig) // before the work; may be nil
	prepare func(*unitRig) bool
	commit  func(*unitRig) bool
	backout func(*unitRig)
	refuse  func(*unitRig)      // makes the first write fail: that of prepare, or else that of commit
	retry   func(*unitRig) bool // commits although the write after the prepare fails once; nil if there is no prepare
}

func unitProtocols() []unitProtocol {
	commit := func(r *unitRig) bool { return r.app.Commit(bg) == nil }
	backout := func(r *unitRig) { wantRC(r.t, r.app.Backout(bg), 0) }
	storeRefuses := func(r *unitRig) { r.storeFails.Store(true) }
	groupRefuses := func(r *unitRig) { r.group.refusal = backend.ErrUnavailable }
	getShared := func(r *unitRig) { r.get("SHARED") }
	commitBy := func(path string) func(*unitRig) bool {
		return func(r *unitRig) bool {
			want := path
			if len(r.app.work.retained) > 0 && path == "group" { // even nonpersistent ones are prepared
				want = "both"
			}
			committed := commit(r)
			if committed && r.group.path != want {
				r.t.Errorf("the commit took the path %q", r.group.path)
			}
			return committed
		}
	}
	twice := func(commit func(*unitRig) bool) func(*unitRig) bool {
		return func(r *unitRig) bool {
			storeRefuses(r)
			return !commit(r) && commit(r)
		}
	}
	xaCommit := func(r *unitRig) bool { return r.app.XACommit(bg, xid("1"), TMNoFlags) == XAOK }
	state := StateEntry{Table: store.TableChannels, Key: []byte("state"), Value: []byte("1")}
	heldCommit := func(r *unitRig) bool { return r.m.ResolveHeld("C", true, state) == nil }
	return []unitProtocol{
		{name: "local", commit: commit, backout: backout, refuse: storeRefuses},
		{name: "group", inGroup: true, begin: getShared, commit: commitBy("group"), backout: backout, refuse: groupRefuses},
		{name: "both", inGroup: true, commit: commitBy("both"), backout: backout, refuse: groupRefuses,
			begin: func(r *unitRig) {
				getShared(r)
				wantRC(r.t, r.app.SetState(state.Table, state.Key, state.Value), 0) // persistent, whatever the work is
			},
			retry: func(r *unitRig) bool {
				r.group.decided = func() { storeRefuses(r) }
				committed := commit(r)
				r.eventually("the retry", func() bool {
					r.clk.Advance(sharedRetryInterval)
					return r.group.forgot.Load() > 0
				})
				return committed
			}},
		{name: "receipts", inGroup: true, commit: commitBy("receipts"), backout: backout, refuse: storeRefuses,
			begin: func(r *unitRig) {
				getShared(r)
				r.app.DeliverFirst()
			}},
		{name: "XA", commit: xaCommit, refuse: storeRefuses, retry: twice(xaCommit),
			begin: func(r *unitRig) {
				wantXA(r.t, r.app.XAOpen(bg, ""), XAOK)
				wantXA(r.t, r.app.XAStart(bg, xid("1"), TMNoFlags), XAOK)
			},
			prepare: func(r *unitRig) bool {
				wantXA(r.t, r.app.XAEnd(bg, xid("1"), TMSuccess), XAOK)
				return r.app.XAPrepare(bg, xid("1")) == XAOK
			},
			backout: func(r *unitRig) { wantXA(r.t, r.app.XARollback(bg, xid("1")), XAOK) }},
		{name: "held", commit: heldCommit, refuse: storeRefuses, retry: twice(heldCommit),
			prepare: func(r *unitRig) bool { return r.app.Hold("C", state) == nil },
			backout: func(r *unitRig) { wantRC(r.t, r.m.ResolveHeld("C", false, state), 0) }},
	}
}

// unitWork is work with one kind of effect, and the state that each outcome leaves.
type unitWork struct {
	name      string
	before    func(*unitRig) // may be nil
	work      func(*unitRig)
	committed string
	backedOut string
	refused   string
	except    map[string]string // by protocol and outcome
}

var unitWorks = []unitWork{
	{name: "move",
		before: func(r *unitRig) { r.put(r.c, "IN", "request", 0) },
		work: func(r *unitRig) {
			r.get("IN")
			r.put(r.app, "OUT", "reply", syncPut)
		},
		committed: "OUT=reply", backedOut: "IN=request!", refused: "IN=request",
		except: map[string]string{
			"held/backout": "IN=request",  // no application has had the messages of a channel's batch
			"both/refused": "IN=request!", // the local part was prepared, and is rolled back like an XA branch
		}},
	{name: "triggers",
		work: func(r *unitRig) {
			for _, queue := range []string{"FIRST", "EVERY", "DEPTH"} {
				r.put(r.app, queue, "m", syncPut)
			}
		},
		committed: "FIRST=m EVERY=m DEPTH=m triggered=DEPTH,EVERY,FIRST NOTRIGGER=DEPTH",
		backedOut: "triggered=DEPTH,FIRST NOTRIGGER=DEPTH", // as in IBM MQ
	},
	{name: "publication",
		before:    func(r *unitRig) { r.ok("DEFINE SUB(S) TOPICSTR('t') DEST(OUT)") },
		work:      func(r *unitRig) { r.publish("news", 0) },
		committed: "OUT=news NUMMSGS=1"},
	{name: "retained",
		before:    func(r *unitRig) { r.pub("t", "old", mqi.MQPMO_RETAIN, persistent) },
		work:      func(r *unitRig) { r.publish("new", mqi.MQPMO_RETAIN) },
		committed: "retained=new", backedOut: "retained=old", refused: "retained=old"},
	{name: "late copy",
		work: func(r *unitRig) {
			r.publish("new", mqi.MQPMO_RETAIN)
			r.ok("DEFINE SUB(S) TOPICSTR('t') DEST(DEPTH)")
		},
		committed: "DEPTH=new triggered=DEPTH NOTRIGGER=DEPTH NUMMSGS=1 retained=new"},
	{name: "discard",
		work: func(r *unitRig) {
			r.put(r.app, "OUT", "m", syncPut)
			r.app.DiscardOnCommit(discard.Event{Reason: discard.Generated, Count: 1, Object: "IN"})
		},
		committed: "OUT=m discards=1"},
	{name: "global clear",
		before: func(r *unitRig) {
			r.receive(r.c, 1, "old")
			wantRC(r.t, r.c.Commit(bg), 0)
		},
		work:      func(r *unitRig) { r.receive(r.app, 2, "") },
		committed: "logged=t by QM2", backedOut: "retained=old", refused: "retained=old"},
}

// The same work has the same effects, whichever protocol commits it, backs it out or fails to write it.
func TestEveryWayToEndUnitOfWork(t *testing.T) {
	for _, w := range unitWorks {
		for _, p := range unitProtocols() {
			for outcome, want := range map[string]string{"commit": w.committed, "retry": w.committed, "backout": w.backedOut, "refused": w.refused} {
				if outcome == "retry" && p.retry == nil {
					continue
				}
				cell := p.name + "/" + outcome
				if other, differs := w.except[cell]; differs {
					want = other
				}
				t.Run(w.name+"/"+cell, func(t *testing.T) {
					r := newUnitRig(t, when(p.inGroup, inGroup))
					p.run(r, w, outcome)
					if got := r.state(); got != want {
						t.Errorf("got %q, want %q", got, want)
					}
				})
			}
		}
	}
}

func (p unitProtocol) run(r *unitRig, w unitWork, outcome string) {
	if p.name == "group" { // persistent local work would make it "both"
		r.persistence = func(md *mqi.MD) { md.Persistence = mqi.MQPER_NOT_PERSISTENT }
	}
	for _, step := range []func(*unitRig){w.before, p.begin, w.work} {
		if step != nil {
			step(r)
		}
	}
	if outcome == "refused" {
		p.refuse(r)
	}
	ok := p.prepare == nil || p.prepare(r)
	switch {
	case !ok:
	case outcome == "backout":
		p.backout(r)
	case outcome == "retry":
		ok = p.retry(r)
	default:
		ok = p.commit(r)
	}
	if ok == (outcome == "refused") {
		r.t.Fatalf("success: %t", ok)
	}
	if p.inGroup {
		r.group.refusal = nil
		want := map[string]string{"backout": "shared", "refused": "shared"}[outcome]
		if got := r.all(r.c, openFor(r.t, r.c, "SHARED", mqi.MQOO_INPUT_SHARED)); got != want {
			r.t.Errorf("the shared queue has %q, want %q", got, cmp.Or(want, "nothing"))
		}
	}
}

// A member ends while a unit of work with a global clear waits for the group's decision.
func TestRestartWithPreparedGlobalClear(t *testing.T) {
	for outcome, want := range map[bool]string{true: "", false: "old"} {
		dir := t.TempDir()
		r := newUnitRig(t, inGroup, inDirectory(dir))
		t.Cleanup(func() { _ = r.st.Close(store.Preempt, nil) })
		r.dir = dir
		r.receive(r.c, 1, "old")
		wantRC(t, r.c.Commit(bg), 0)
		r.get("SHARED")
		r.receive(r.app, 2, "")
		r.group.refusal = &backend.Pending{Wait: func() error { return backend.ErrUnknown }}
		wantRC(t, r.app.Commit(bg), mqi.MQRC_CALL_INTERRUPTED)
		r.restart(store.Preempt)
		var committed []string
		if outcome {
			committed = []string{r.m.xa.waiting()[0].xid.Global}
		}
		wantRC(t, r.m.ResolveShared(committed), 0)
		queue, _ := r.managed(r.c, "t", 0)
		if got := r.all(r.c, queue); got != want || len(r.m.Transactions()) > 0 {
			t.Errorf("committed %t: retained %q, want %q; prepared: %v", outcome, got, want, r.m.Transactions())
		}
	}
}

// A unit of work whose only messages are shared has nothing to write locally, and still counts its copies.
func TestCopyOnSharedQueueIsCounted(t *testing.T) {
	r := newUnitRig(t, inGroup)
	r.ok("DEFINE SUB(S) TOPICSTR('t') DEST(SHARED)")
	r.pub("t", "at once", 0)
	r.publish("committed", 0)
	wantRC(t, r.app.Commit(bg), 0)
	r.publish("backed out", 0)
	wantRC(t, r.app.Backout(bg), 0)
	if got := r.state(); got != "NUMMSGS=2" {
		t.Errorf("got %q", got)
	}
}

// No protocol commits or prepares a unit of work from which a failed asynchronous put is missing.
func TestNoWayCommitsWithoutLostPut(t *testing.T) {
	for _, p := range unitProtocols() {
		p.refuse = func(r *unitRig) {
			full := openFor(r.t, r.app, "IN", mqi.MQOO_OUTPUT)
			_, err := tryPut(r.app, full, "lost", syncPut|mqi.MQPMO_ASYNC_RESPONSE, persistent)
			wantRC(r.t, err, mqi.MQRC_Q_FULL)
		}
		t.Run(p.name, func(t *testing.T) {
			r := newUnitRig(t, when(p.inGroup, inGroup))
			r.ok("ALTER QLOCAL(IN) MAXDEPTH(0)")
			p.run(r, unitWork{work: func(r *unitRig) { r.put(r.app, "OUT", "m", syncPut) }}, "refused")
			if got := r.state(); got != "" {
				t.Errorf("got %q", got)
			}
		})
	}
}

func TestHeldUnitKeepsRetainedPublicationAcrossRestart(t *testing.T) {
	r := newRig(t, started, onDisk)
	state := StateEntry{Table: store.TableChannels, Key: []byte("state")}
	r.pub("t", "new", syncPut|mqi.MQPMO_RETAIN, persistent)
	wantRC(t, r.c.Hold("C", state), 0)
	r.restart(store.Preempt)
	before, _ := r.managed(r.c, "t", 0)
	wantRC(t, r.m.ResolveHeld("C", true, state), 0)
	after, _ := r.managed(r.c, "t", 0)
	if got := r.all(r.c, before) + " " + r.all(r.c, after); got != "new new" {
		t.Errorf("the subscriptions got %q", got)
	}
}
