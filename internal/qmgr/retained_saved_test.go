package qmgr

import (
	"errors"
	"fmt"
	goruntime "runtime"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/store"
)

// savedRig is a queue manager on a simulated disk, and the model of its retained publications.
type savedRig struct {
	*rig
	power  *crashfs.FS
	faults *errfs.FS
	store  store.Options
	want   map[string]string
}

func newSavedRig(t *testing.T, spillAll bool) *savedRig {
	r := &savedRig{power: crashfs.New(t.TempDir()), want: map[string]string{}}
	r.faults = errfs.New(r.power)
	r.store = store.Options{Dir: "/d/QM", FS: r.faults, SegmentSize: 256 << 10, Clock: clock.NewFake(testTime), SpillAll: spillAll}
	st, err := store.Start(r.store)
	wantRC(t, err, 0)
	t.Cleanup(func() { _ = r.st.Close(store.Preempt, nil) })
	r.rig = newRig(t, started, with(func(o *Options) { o.Store = st }))
	r.ok("ALTER QLOCAL(" + RetainedQueue + ") NPMCLASS(HIGH)")
	return r
}

func (r *savedRig) retain(topic, text string, change ...func(*mqi.MD)) {
	r.t.Helper()
	r.pub(topic, text, mqi.MQPMO_RETAIN, change...)
	r.want[topic] = text
}

func (r *savedRig) clear(filter string, topics ...string) {
	r.ok("CLEAR TOPICSTR('" + filter + "') CLRTYPE(RETAINED)")
	for _, topic := range topics {
		delete(r.want, topic)
	}
}

func (r *savedRig) stop(mode store.StopMode) error {
	ctx, cancel := contextDone()
	defer cancel()
	return r.m.Stop(ctx, mode)
}

func (r *savedRig) tryStart() (err error) {
	if r.opt.Store, err = store.Start(r.store); err != nil {
		return err
	}
	r.st = r.opt.Store
	if r.m, err = Open(r.opt); err != nil {
		return errors.Join(err, r.st.Close(store.Immediate, func(store.QID) bool { return true })) // as the daemon does
	}
	r.adopt()
	return nil
}

func (r *savedRig) restart(mode store.StopMode) {
	r.t.Helper()
	wantRC(r.t, r.stop(mode), 0)
	wantRC(r.t, r.tryStart(), 0)
}

// cutPower loses some of what was not synced. With crashfs.All it is a kill.
func (r *savedRig) cutPower(keep crashfs.Keep, seed int) {
	r.power.CrashAt(1)
	if r.m != nil && r.m.Serving() {
		_ = r.stop(store.Preempt)
	}
	var err error
	r.power, err = r.power.Crash(keep, uint64(seed), r.t.TempDir())
	wantRC(r.t, err, 0)
	r.faults = errfs.New(r.power)
	r.store.FS = r.faults
}

// check fails if a publication is not the current one, or if complete is set and one is missing.
func (r *savedRig) check(complete bool) {
	r.t.Helper()
	all, _ := pubsub.ParseFilter("#", pubsub.SchemeTopic)
	found := 0
	for at := range r.m.subs.tree.AllRetained(all) {
		var msg retain.Message
		if err := r.m.subs.retain.ReadCurrent(&at, &msg); err != nil || !msg.Found || string(msg.Body) != r.want[at.Topic] {
			r.t.Errorf("%.20s has %.20q, want %.20q: %v", at.Topic, msg.Body, r.want[at.Topic], err)
		}
		found++
	}
	if complete && found != len(r.want) {
		r.t.Errorf("%d publications, want %d", found, len(r.want))
	}
}

func (r *savedRig) wantLogged(texts ...string) {
	r.t.Helper()
	lacksAny := func(line string) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(line, text) })
	}
	if len(slices.DeleteFunc(strings.Split(r.log.String(), "\n"), lacksAny)) != 1 {
		r.t.Errorf("the log has no single entry with %q:\n%s", texts, &r.log)
	}
}

func TestCleanStopSavesNonpersistentRetainedPublications(t *testing.T) {
	r := newSavedRig(t, false)
	for i, size := range []int{0, 5, retain.InlineBody + 1, 20_000, 100_000, 7} {
		r.retain(fmt.Sprint("size/", i), strings.Repeat("x", size))
	}
	for _, topic := range []string{"$other", "/", strings.Repeat("t", 5000), "replaced", "cleared", "branch/1", "branch/2"} {
		r.retain(topic, "first")
	}
	r.retain("persistent", "old", persistent)
	r.retain("persistent", "new")
	r.retain("brief", "brief", func(md *mqi.MD) { md.Expiry = 100 })
	r.retain("long", "long", func(md *mqi.MD) { md.Expiry = 1000 })
	q, _ := r.managed(r.c, "size/1", 0)
	_, before, err := tryGet(r.c, q, 0)
	wantRC(t, err, 0)

	wantRC(t, r.stop(store.Quiesce), 0)
	r.clk.Advance(time.Minute)
	delete(r.want, "brief")
	wantRC(t, r.tryStart(), 0)
	r.check(true)
	q, _ = r.managed(r.c, "size/1", 0)
	if text, md, err := tryGet(r.c, q, 0); err != nil || text != "xxxxx" || md.Persistence != before.Persistence || md.PutTime != before.PutTime {
		t.Errorf("a subscriber gets %q with %+v: %v", text, md, err)
	}
	r.pass(41 * time.Second)
	delete(r.want, "long")
	r.retain("replaced", "second")
	r.clear("cleared", "cleared")
	r.clear("branch/#", "branch/1", "branch/2")
	r.check(true)
	r.restart(store.Immediate)
	r.check(true)
	if strings.Contains(r.log.String(), RetainedQueue) {
		t.Errorf("the log reports a loss: %s", &r.log)
	}
}

func TestStopLogsTheRetainedPublicationsThatItDiscards(t *testing.T) {
	for class, mode := range map[string]store.StopMode{"NORMAL": store.Quiesce, "HIGH": store.Preempt} {
		r := newSavedRig(t, false)
		r.retain("a", "a")
		r.retain("b", "b")
		r.restart(store.Immediate)
		clear(r.want)
		r.retain("c", "c", persistent)
		r.ok("ALTER QLOCAL(" + RetainedQueue + ") NPMCLASS(" + class + ")")
		r.restart(mode)
		r.check(true)
		r.wantLogged("AMQ7493W", RetainedQueue, `"messages":2`)
	}
}

func TestSavedRetainedPublicationsOutlastAFailedOrUnfinishedStart(t *testing.T) {
	r := newSavedRig(t, false)
	r.retain("a", "a")
	wantRC(t, r.stop(store.Immediate), 0)
	r.opt.Name = ""
	if r.tryStart() == nil {
		t.Fatal("the start has succeeded")
	}
	r.opt.Name, r.opt.Configured = "QM1", func() bool { return false }
	wantRC(t, r.tryStart(), 0)
	r.ok("ALTER QLOCAL(" + RetainedQueue + ") NPMCLASS(NORMAL)") // a later command of the script would set HIGH again
	r.restart(store.Immediate)
	r.check(true)
}

// watchedStash calls stashed after each record.
type watchedStash struct {
	store.Store
	stashed func(head, body []byte)
}

func (s *watchedStash) Stash(head, body []byte) error {
	defer s.stashed(head, body)
	return s.Store.Stash(head, body)
}

func (r *savedRig) watchStash(stashed func(head, body []byte)) {
	wantRC(r.t, r.stop(store.Immediate), 0)
	st, err := store.Start(r.store)
	wantRC(r.t, err, 0)
	r.st, r.opt.Store = st, &watchedStash{st, stashed}
	r.open()
}

func TestRetainedPublicationsAreSavedInSmallParts(t *testing.T) {
	r, records := newSavedRig(t, false), 0
	r.watchStash(func(head, body []byte) {
		if records++; len(head)+len(body) > 80<<10 || r.st.Stats().MemoryBytes > 16<<10 {
			t.Errorf("a record has %d bytes, and the store holds %d in memory", len(head)+len(body), r.st.Stats().MemoryBytes)
		}
	})
	for i := range 2000 {
		r.retain(fmt.Sprint("t/", i), strings.Repeat("x", i%700))
	}
	r.restart(store.Immediate)
	r.check(true)
	if records < 10 || records > 40 {
		t.Errorf("%d records", records)
	}
}

func TestSavedRetainedBodiesSpillAgainIfMemoryIsTight(t *testing.T) {
	r := newSavedRig(t, false)
	defer goruntime.KeepAlive(make([]byte, 128<<20))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(300 << 20))
	debug.FreeOSMemory()
	for i := range 20 {
		r.retain(fmt.Sprint("t/", i), strings.Repeat(fmt.Sprint(i%10), 1<<20))
	}
	r.restart(store.Immediate)
	r.check(true)
	info, err := r.power.Stat("/d/QM/spill")
	if err != nil || !membudget.Tight() || info.Size() < 40<<20 {
		t.Errorf("the bodies are not in the spill file: %v", err)
	}
}

func TestChangeDuringTheStopDiscardsTheSavedRetainedPublications(t *testing.T) {
	branch, _ := pubsub.ParseFilter("t/#", pubsub.SchemeTopic)
	submit := func(s *retain.Store, topic string) error {
		ticket, pending := s.Submit(&store.Tx{}, []*retain.Change{{Topic: topic}}, func(uint64) {})
		defer s.Committed(pending)
		return ticket.Wait(bg)
	}
	for name, c := range map[string]struct {
		change func(*retain.Store) error
		lost   bool
	}{
		"clear":       {func(s *retain.Store) error { return submit(s, "t/a") }, true},
		"bulk clear":  {func(s *retain.Store) error { return s.ClearMany(branch, "t/a") }, true},
		"other topic": {func(s *retain.Store) error { return submit(s, "t/b") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := newSavedRig(t, false)
			r.watchStash(func(_, _ []byte) { wantRC(t, c.change(r.m.subs.retain), 0) })
			r.retain("t/a", "a")
			if _, reported := errors.AsType[*store.KeepError](r.stop(store.Immediate)); reported != c.lost {
				t.Errorf("a loss is reported: %t", reported)
			}
			if c.lost {
				clear(r.want)
			}
			wantRC(t, r.tryStart(), 0)
			r.check(true)
		})
	}
}

func TestStopOnAFullDiskReportsTheRetainedPublicationsThatItLoses(t *testing.T) {
	r := newSavedRig(t, false)
	r.retain("a", "old")
	r.restart(store.Immediate)
	r.retain("a", strings.Repeat("new", 100_000))
	r.faults.SetRoom(0)
	if _, reported := errors.AsType[*store.KeepError](r.stop(store.Immediate)); !reported {
		t.Error("the stop reports no loss")
	}
	r.wantLogged("AMQ7492E", RetainedQueue)
	wantRC(t, r.tryStart(), 0)
	r.check(false)
}

// newSweptRig has restored some publications, and has since replaced or cleared most of them. With inPlace they stay in the spill file.
func newSweptRig(t *testing.T, inPlace bool) *savedRig {
	r := newSavedRig(t, inPlace)
	for _, topic := range []string{"same", "replaced", "now persistent", "cleared", "branch/1", "branch/2"} {
		r.retain(topic, "old")
	}
	r.retain("was persistent", "old", persistent)
	r.restart(store.Immediate)
	r.retain("replaced", strings.Repeat("new", 30_000))
	r.retain("now persistent", "new", persistent)
	r.retain("was persistent", "new")
	r.clear("cleared", "cleared")
	r.clear("branch/#", "branch/1", "branch/2")
	return r
}

// checkRestored is check, and then verifies that a power cut does not bring back a publication that has been replaced since the start.
func (r *savedRig) checkRestored(complete bool) {
	r.check(complete)
	for _, topic := range []string{"same", "replaced", "was persistent"} {
		r.retain(topic, "newest")
		delete(r.want, topic)
	}
	r.cutPower(crashfs.None, 0)
	wantRC(r.t, r.tryStart(), 0)
	r.check(true)
}

func TestCrashAtEachStepOfSavingRetainedPublications(t *testing.T) {
	testtier.Long(t)
	for name, keep := range map[string]crashfs.Keep{"kill": crashfs.All, "power cut": crashfs.None, "torn writes": crashfs.Random} {
		for _, inPlace := range []bool{false, true} {
			for step, crashed := 1, true; crashed; step++ {
				crashed = false
				t.Run(fmt.Sprint(name, " ", inPlace, " ", step), func(t *testing.T) {
					r := newSweptRig(t, inPlace)
					r.power.CrashAt(step)
					started := r.stop(store.Immediate) == nil && !r.power.Dead() && r.tryStart() == nil && !r.power.Dead()
					r.power.CrashAt(0)
					if crashed = !started || r.power.Dead(); crashed {
						r.cutPower(keep, step)
						wantRC(t, r.tryStart(), 0)
					}
					r.checkRestored(!crashed)
				})
			}
		}
	}
}

func TestFailedCallAtEachStepOfSavingRetainedPublications(t *testing.T) {
	testtier.Long(t)
	full := []errfs.Kind{errfs.Open, errfs.Write, errfs.Allocate, errfs.Rename, errfs.Durable}
	for _, call := range append(full, errfs.Sync, errfs.SyncDir, errfs.DurableSync) {
		for _, inPlace := range []bool{false, true} {
			for n, hits := 1, 1; hits > 0; n++ {
				hits = 0
				t.Run(fmt.Sprint(call, " ", inPlace, " ", n), func(t *testing.T) {
					r, rule := newSweptRig(t, inPlace), &errfs.Rule{Kind: call, N: n, Err: syscall.EIO}
					if slices.Contains(full, call) {
						rule.Err, rule.Short, rule.Sticky = syscall.ENOSPC, true, true
					}
					r.faults.Set(rule)
					saved := r.stop(store.Immediate) == nil
					err := r.tryStart()
					hits = r.faults.Hits()
					r.faults.Set(nil)
					if err != nil {
						wantRC(t, r.tryStart(), 0)
					}
					_, lostInStart := errors.AsType[*store.KeepError](err)
					r.checkRestored(saved && !lostInStart)
				})
			}
		}
	}
}
