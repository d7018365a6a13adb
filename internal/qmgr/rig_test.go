package qmgr

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/store"
)

var bg = context.Background()

// rig is the queue manager of a test. Its clock stands still, and its store is in memory.
//
// Without options it has no objects and no background work, and tests add objects with define.
// With started it is what crtmqm and strmqm give, and tests use MQSC.
type rig struct {
	t     testing.TB
	opt   Options // of the next open
	st    store.Store
	clk   *clock.Fake
	log   logBuffer
	ports *fakePorts
	fault *faultStore // between the queue manager and st
	group *fakeGroup  // nil unless inGroup

	m     *Manager // nil after end
	c     *Conn
	piped mqsc.Executor // nil unless started

	// The options set these.
	started     bool
	unconnected bool
	exists      bool   // dir has a queue manager already
	dir         string // blank for a store in memory
	changes     []func(*Options)
}

type rigOption func(*rig)

// started creates the default objects, and starts the components.
func started(r *rig) { r.started = true }

// unconnected leaves out the connection c, for a test that counts connections or quiesces the queue manager.
func unconnected(r *rig) { r.unconnected = true }

// onDisk gives the rig a store that outlasts a restart.
func onDisk(r *rig) { r.dir = filepath.Join(r.t.TempDir(), "QM1") }

// inDirectory is onDisk for a test that looks at the files.
func inDirectory(dir string) rigOption { return func(r *rig) { r.dir = dir } }

// fromFiles opens the queue manager that is in a directory.
func fromFiles(dir string) rigOption { return func(r *rig) { r.dir, r.exists = dir, true } }

// inGroup makes the queue manager the only member of a queue-sharing group.
func inGroup(r *rig) {
	r.group = newFakeGroup()
	r.opt.Sharing = r.group
}

// plain turns off flow control, the fast paths and the store's wait for a group commit.
func plain(r *rig) { r.opt.NoFlowControl, r.opt.NoFastPaths = true, true }

// with changes the queue manager's options, after the rig has set them.
func with(change func(*Options)) rigOption {
	return func(r *rig) { r.changes = append(r.changes, change) }
}

// when applies an option only if a condition holds.
func when(condition bool, option rigOption) rigOption {
	if condition {
		return option
	}
	return func(*rig) {}
}

func newRig(t testing.TB, options ...rigOption) *rig {
	t.Helper()
	r := &rig{t: t, ports: &fakePorts{}}
	r.opt = Options{Name: "QM1", Components: AdminCommands, Log: new(zerolog.New(&r.log))}
	for _, option := range options {
		option(r)
	}
	if r.started {
		r.clk = clock.NewFake(testTime)
		r.opt.User, r.opt.Dir, r.opt.Version, r.opt.Listeners = admin.User, "/data/QM1", "test", r.ports
	} else {
		r.clk = clock.NewFake(time.Date(2026, 3, 4, 5, 6, 7, 80e6, time.UTC))
		r.opt.User, r.opt.Trace = "app", &trace.Hub{}
	}
	r.opt.Clock, r.opt.Store = r.clk, r.openStore()
	for _, change := range r.changes {
		change(&r.opt)
	}
	r.st = r.opt.Store
	if r.dir != "" {
		t.Cleanup(func() { _ = r.st.Close(store.Preempt, nil) }) // the queue manager's stop may have closed it
	}
	if !r.exists {
		r.create()
	}
	r.open()
	if !r.started {
		t.Cleanup(r.stop)
	}
	return r
}

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) create() {
	r.t.Helper()
	if r.started {
		r.check(Create(r.opt))
		return
	}
	var tx store.Tx
	tx.Set(store.TableObjects, storeKey(ClassQmgr, objdef.QmgrName), r.newDef("QMGR", objdef.QmgrName).Encode(0))
	r.check(r.st.Commit(bg, &tx))
}

// openStore opens the rig's files, or a new store in memory.
func (r *rig) openStore() store.Store {
	r.t.Helper()
	if r.dir == "" {
		return store.OpenMem()
	}
	o := store.Options{Dir: r.dir, FS: vfs.OS()}
	if !r.opt.NoFlowControl {
		o.JoinDelay = 200 * time.Microsecond
	}
	st, err := store.Start(o)
	r.check(err)
	return st
}

// open opens a new queue manager on r.opt.Store. It does not stop the last one.
func (r *rig) open() {
	r.t.Helper()
	o := r.opt
	r.fault = &faultStore{Store: o.Store}
	o.Store = r.fault
	var err error
	r.m, err = Open(o)
	r.check(err)
	r.adopt()
}

// adopt connects to r.m, which has just been opened, and starts it if the rig is a started one.
func (r *rig) adopt() {
	r.t.Helper()
	if !r.started {
		r.c = r.connect()
		return
	}
	m := r.m
	r.t.Cleanup(func() { m.cancel(); m.stopMessaging(); m.wg.Wait() }) // a test may have stopped it, or left it damaged
	r.check(m.Start(bg))
	r.piped = NewScript(m, admin)
	if !r.unconnected {
		r.c = r.connectAs("app")
	}
}

// connect connects an application whose gets see its own puts on shared queues.
func (r *rig) connect() *Conn {
	r.t.Helper()
	return r.connectWith("app", ConnectOptions{ApplName: "amqsput", Caller: seesOwnPuts})
}

// connectAs connects an application of an administrator with that user name.
func (r *rig) connectAs(user string) *Conn {
	r.t.Helper()
	return r.connectWith(user, ConnectOptions{ApplName: "amqspub"})
}

func (r *rig) connectWith(user string, o ConnectOptions) *Conn {
	r.t.Helper()
	c, err := r.m.Connect(bg, auth.Identity{User: user, UID: 1001, Admin: true}, o)
	r.check(err)
	return c
}

func (r *rig) stop() {
	if r.m != nil {
		r.end(store.Immediate)
	}
}

// end stops the queue manager and closes its store.
func (r *rig) end(mode store.StopMode) {
	r.t.Helper()
	ctx, cancel := contextDone()
	defer cancel()
	r.check(r.m.Stop(ctx, mode))
	r.m = nil
}

// reopen opens the queue manager on the rig's files, after its end.
func (r *rig) reopen() {
	r.t.Helper()
	r.st = r.openStore()
	r.opt.Store = r.st
	r.open()
}

func (r *rig) restart(mode store.StopMode) {
	r.t.Helper()
	r.end(mode)
	r.reopen()
}

// newDef returns a definition; kv are keywords and values.
func (r *rig) newDef(kind attr.Kind, name string, kv ...string) *Def {
	r.t.Helper()
	d, err := objdef.New(kind, name)
	if err != nil {
		r.t.Fatal(err)
	}
	for i := 0; i < len(kv); i += 2 {
		if _, ok := d.Schema.Index(kv[i]); !ok {
			r.t.Fatalf("%s has no %s", kind, kv[i])
		}
		d.Set(kv[i], kv[i+1])
	}
	return d
}

// store puts a definition into effect without the checks of a command.
func (r *rig) store(d *Def) *Object {
	r.t.Helper()
	change := r.m.catalog.Begin()
	defer change.End()
	key := Key{Class: objdef.ClassOf(d.Kind), Name: d.Name}
	objects, err := change.Latch(bg, key)
	if err == nil {
		change.Put(objects[0], d)
		change.Write = func(tx *store.Tx) error { return r.st.Commit(bg, tx) } // past r.fault
		err = change.Apply()
	}
	if err != nil {
		r.t.Fatal(err)
	}
	return objects[0]
}

// define makes an object in the running manager and in the store.
func (r *rig) define(kind attr.Kind, name string, kv ...string) *Object {
	r.t.Helper()
	return r.store(r.newDef(kind, name, kv...))
}

// alter changes attributes of a running object.
func (r *rig) alter(class Class, name string, kv ...string) {
	r.t.Helper()
	d := r.m.Lookup(class, name).Def().Clone()
	for i := 0; i < len(kv); i += 2 {
		d.Set(kv[i], kv[i+1])
	}
	r.store(d)
}

const inOut = mqi.MQOO_INPUT_SHARED | mqi.MQOO_OUTPUT | mqi.MQOO_BROWSE | mqi.MQOO_INQUIRE | mqi.MQOO_SET

func (r *rig) openQ(c *Conn, name string, opts int32) Handle {
	r.t.Helper()
	od := mqi.DefaultOD()
	od.ObjectName = name
	h, err := c.Open(bg, &od, opts)
	if err != nil {
		r.t.Fatal(err)
	}
	return h
}

// temporary makes a temporary dynamic queue that others may open, and goes with the handle.
func (r *rig) temporary(name string) Handle {
	r.t.Helper()
	r.define("QMODEL", "TEMP", "DEFTYPE", "TEMPDYN", "SHARE", "YES")
	od := mqi.DefaultOD()
	od.ObjectName, od.DynamicQName = "TEMP", name
	h, err := r.c.Open(bg, &od, inOut)
	wantRC(r.t, err, 0)
	return h
}

// put puts a text with descriptor changes.
func (r *rig) put(c *Conn, h Handle, text string, opts int32, change ...func(*mqi.MD)) mqi.MD {
	r.t.Helper()
	md, err := tryPut(c, h, text, opts, change...)
	if err != nil {
		r.t.Fatal(err)
	}
	return md
}

func tryPut(c *Conn, h Handle, text string, opts int32, change ...func(*mqi.MD)) (mqi.MD, error) {
	md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
	for _, f := range change {
		f(&md)
	}
	pmo.Options = opts
	err := c.Put(bg, h, &md, &pmo, []byte(text))
	return md, err
}

// get gets a message and returns its text and descriptor.
func tryGet(c *Conn, h Handle, opts int32, change ...func(*mqi.MD, *mqi.GMO)) (string, mqi.MD, error) {
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	md.Version, gmo.Version = 2, 2
	gmo.Options = opts
	gmo.WaitInterval = 0
	for _, f := range change {
		f(&md, &gmo)
	}
	data, _, err := c.Get(bg, h, &md, &gmo, 1<<20)
	return string(data), md, err
}

func (r *rig) get(c *Conn, h Handle, opts int32, change ...func(*mqi.MD, *mqi.GMO)) (string, mqi.MD) {
	r.t.Helper()
	s, md, err := tryGet(c, h, opts, change...)
	if err != nil {
		r.t.Fatal(err)
	}
	return s, md
}

// fataler is what testing.TB and rapid.T share.
type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

// provoked are the reason codes that tests have had from calls, by the verb that gave them.
var provoked struct {
	sync.Mutex
	by map[string]map[mqi.RC]bool
}

// reasonOf is mqi.Reason of what a call answered; it remembers it.
func reasonOf(err error) (mqi.CC, mqi.RC) {
	cc, rc := mqi.Reason(err)
	var e *mqi.Error
	if errors.As(err, &e) {
		provoked.Lock()
		defer provoked.Unlock()
		if provoked.by == nil {
			provoked.by = map[string]map[mqi.RC]bool{}
		}
		if provoked.by[e.Op] == nil {
			provoked.by[e.Op] = map[mqi.RC]bool{}
		}
		provoked.by[e.Op][rc] = true
	}
	return cc, rc
}

// wantRC fails unless err carries the reason code (0: no error).
func wantRC(t fataler, err error, rc mqi.RC) {
	t.Helper()
	if _, got := reasonOf(err); got != rc {
		t.Fatalf("reason %d, want %d (%v)", got, rc, err)
	}
}

func (r *rig) depth(name string) int { return r.m.Lookup(ClassQueue, name).Queue.depth() }

// faultStore refuses units on demand.
type faultStore struct {
	store.Store
	fail func(*store.Tx) error
}

type refusedTicket struct{ err error }

func (f refusedTicket) Wait(context.Context) error { return f.err }

func (f *faultStore) Submit(t *store.Tx) store.Ticket {
	if f.fail != nil {
		if err := f.fail(t); err != nil {
			return refusedTicket{err}
		}
	}
	return f.Store.Submit(t)
}

// handleRows are the handles of one queue, or of all when queue is blank.
func (m *Manager) handleRows(queue string) []map[string]string {
	var queues []*Queue
	for _, o := range m.localQueues(nil) {
		if queue == "" || o.Name == queue {
			queues = append(queues, o.Queue)
		}
	}
	return slices.Collect(HandleRows(queues))
}
