package replica

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/leaks"
)

// Three instances in one process, in the simulated time of testing/synctest, so that the machine's speed decides nothing. An
// instance that steps down is started again, as the daemon does.

func TestMain(m *testing.M) { leaks.VerifyTestMain(m) }

// waitLimit only keeps a broken test from hanging.
const waitLimit = 3 * time.Minute

var rounds = testtier.Rounds

func newRand(t *testing.T) *rand.Rand {
	seed, _ := strconv.ParseUint(os.Getenv("QMGRD_SEED"), 10, 64)
	t.Logf("QMGRD_SEED=%d", cmp.Or(seed, 1))
	return rand.New(rand.NewPCG(cmp.Or(seed, 1), 0))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type group struct {
	t   *testing.T
	all []*instance
	net *network
	log syncBuffer

	alpha, beta, gamma *instance
}

type instance struct {
	g      *group
	name   string
	config Config
	clock  *testClock

	disk   *crashfs.FS // nil: the directory is a real one
	faults *errfs.FS

	node     atomic.Pointer[Node]
	manager  atomic.Pointer[manager] // the latest, even if it has stepped down
	rebuilds atomic.Uint64           // of the nodes that have stopped
	installs atomic.Uint64

	cancel context.CancelFunc // nil while it is stopped
	ended  chan struct{}
}

// newGroup prepares three empty instances.
func newGroup(t *testing.T) *group {
	g := &group{t: t, net: newNetwork()}
	instances := []Instance{{"alpha", "127.0.0.1:1"}, {"beta", "127.0.0.1:2"}, {"gamma", "127.0.0.1:3"}}
	for _, configured := range instances {
		in := &instance{g: g, name: configured.Name, clock: newTestClock()}
		log := zerolog.New(zerolog.ConsoleWriter{Out: &g.log, NoColor: true, FormatTimestamp: func(any) string {
			return time.Now().Format("05.000 ") + in.name
		}})
		in.config = Config{QueueManager: "QM1", Name: in.name, Instances: instances, Version: "1.0-" + in.name, Log: &log,
			HeartbeatInterval: 20 * time.Millisecond, HeartbeatTimeout: 200 * time.Millisecond, Dial: g.net.dialer(configured.Address),
			Store: store.Options{Dir: "/qm", Clock: in.clock, SegmentSize: 64 << 10,
				Notice: func(n store.Notice) { log.Warn().Msg(n.Text) }}}
		in.useDisk(crashfs.New(t.TempDir()))
		g.all = append(g.all, in)
	}
	g.alpha, g.beta, g.gamma = g.all[0], g.all[1], g.all[2]
	g.gamma.config.Store.CopyBodies = true // as with little disk space
	t.Cleanup(func() {
		g.stop()
		g.net.carrying.Wait()
		if t.Failed() {
			lines := strings.Split(g.log.String(), "\n")
			t.Log("\n" + strings.Join(lines[max(len(lines)-150, 0):], "\n"))
		}
	})
	return g
}

// startGroup returns a group with all three instances in sync.
func startGroup(t *testing.T) *group {
	g := newGroup(t)
	g.start()
	g.awaitQuorum()
	return g
}

func (in *instance) useDisk(disk *crashfs.FS) {
	in.disk, in.faults = disk, errfs.New(disk)
	in.config.Store.FS = in.faults
}

func (in *instance) useRealDirectory() {
	in.disk, in.faults = nil, errfs.New(unsyncedFS{vfs.OS(), vfs.OS().(vfs.Native)})
	in.config.Store.FS, in.config.Store.Dir = in.faults, filepath.Join(in.g.t.TempDir(), "qm")
}

func (g *group) start() {
	for _, in := range g.all {
		in.start()
	}
}

func (g *group) stop() {
	for _, in := range g.all {
		in.stop()
	}
}

// start runs the instance, unless it is running, until stop is called or its disk loses power.
func (in *instance) start() {
	if in.cancel != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	in.cancel, in.ended = cancel, make(chan struct{})
	go func() {
		defer close(in.ended)
		err := ErrSteppedDown
		for errors.Is(err, ErrSteppedDown) && ctx.Err() == nil {
			err = in.runOnce(ctx)
		}
		if !errors.Is(err, ErrClosed) && !errors.Is(err, ErrSteppedDown) && (in.disk == nil || !in.disk.Dead()) {
			in.g.t.Errorf("%s has stopped: %v", in.name, err)
		}
	}()
}

func (in *instance) runOnce(ctx context.Context) error {
	config := in.config
	config.Listener = in.g.net.listen(config.address(in.name))
	defer config.Listener.Close()
	n, err := Start(config)
	if err != nil {
		return err
	}
	in.node.Store(n)
	defer context.AfterFunc(ctx, func() { n.Close() })()
	if st, err := n.AwaitActive(context.Background()); err == nil {
		if m, err := openManager(in, n, st); err == nil {
			in.manager.Store(m)
		} else if !errors.Is(err, store.ErrFailed) && n.Err() == nil {
			in.g.t.Errorf("%s cannot open its queues: %v", in.name, err)
		}
	}
	<-n.Done()
	n.Close()
	in.node.Store(nil)
	in.rebuilds.Add(n.Status().Rebuilds)
	in.installs.Add(n.Status().SnapshotsInstalled)
	return n.Err()
}

func (in *instance) stop() {
	if in.cancel != nil {
		in.cancel()
		<-in.ended
		in.cancel = nil
	}
}

// cutPower stops the instance at once, and loses some of what it has not synced.
func (in *instance) cutPower(keep crashfs.Keep, seed uint64) {
	in.g.note("power cut on %s", in.name)
	after, err := in.disk.Crash(keep, seed, in.g.t.TempDir())
	must(in.g.t, err)
	in.stop()
	in.useDisk(after)
}

func (in *instance) kill() {
	if in.disk == nil {
		in.stop()
	} else {
		in.cutPower(crashfs.All, 0)
	}
}

// copyDisk stops the instance and returns a copy of its disk.
func (in *instance) copyDisk() *crashfs.FS {
	old := in.disk
	in.kill()
	copied, err := old.Crash(crashfs.All, 0, in.g.t.TempDir())
	must(in.g.t, err)
	return copied
}

func (in *instance) loseDisk() {
	in.kill()
	in.g.note("%s loses its disk", in.name)
	in.useDisk(crashfs.New(in.g.t.TempDir()))
}

func (in *instance) status() Status {
	if n := in.node.Load(); n != nil {
		return n.Status()
	}
	return Status{}
}

func (g *group) others(in *instance) (others []*instance) {
	for _, o := range g.all {
		if o != in {
			others = append(others, o)
		}
	}
	return others
}

func (g *group) note(format string, args ...any) {
	fmt.Fprintf(&g.log, "%s TEST %s\n", time.Now().Format("05.000"), fmt.Sprintf(format, args...))
}

func (g *group) await(what string, done func() bool) {
	g.t.Helper()
	for start := time.Now(); !done(); time.Sleep(2 * time.Millisecond) {
		if time.Since(start) > waitLimit || g.t.Failed() {
			for _, in := range g.all {
				g.t.Logf("%+v", in.status())
			}
			g.t.Fatalf("gave up waiting for %s", what)
		}
	}
}

// active returns the manager that has the lease, or nil.
func (g *group) active() *manager {
	for _, in := range g.all {
		if m := in.manager.Load(); m != nil && m.node.HasLease() {
			return m
		}
	}
	return nil
}

func (g *group) awaitActive() (m *manager) {
	g.t.Helper()
	g.await("an active instance", func() bool { m = g.active(); return m != nil })
	return m
}

// awaitQuorum waits until every instance has the active one's commits, and the group can lose any one disk.
func (g *group) awaitQuorum() (m *manager) {
	g.t.Helper()
	var commit uint64
	g.await("three instances in sync", func() bool {
		if m = g.active(); m == nil {
			return false
		}
		// The status may be older than the last fault, so the members are compared with the running instances too.
		var list members
		if !m.node.call(context.Background(), func() error {
			list, commit = m.node.members, cmp.Or(commit, m.node.raft.BasicStatus().GetCommit())
			return nil
		}) {
			return false
		}
		for _, in := range g.all {
			n, ok := in.node.Load(), false
			if n != nil {
				n.call(context.Background(), func() error {
					ok = list.named(in.name) == member{in.name, n.self.id, true} && n.settled() == list.Index && n.storage.log.Applied().Index >= commit &&
						!n.scrubbing.Load()
					return nil
				})
			}
			if !ok || in.status().Quorum != groupSize {
				return false
			}
		}
		return true
	})
	return m
}

// do repeats fn on the active instance until it is not disturbed by a step-down. fn must be safe to repeat.
func (g *group) do(fn func(*manager) error) {
	g.t.Helper()
	g.await("work on the active instance", func() bool {
		m := g.active()
		if m == nil {
			return false
		}
		err := fn(m)
		if err != nil && !interrupted(err) {
			g.t.Fatal(err)
		}
		return err == nil
	})
}

func interrupted(err error) bool {
	return errors.Is(err, store.ErrFailed) || errors.Is(err, store.ErrClosed)
}

// failOver kills the active instance, waits for its successor, and starts it again.
func (g *group) failOver() {
	g.t.Helper()
	old := g.awaitQuorum().in
	old.kill()
	g.awaitActive()
	old.start()
}

func (g *group) awaitLog(text string) {
	g.t.Helper()
	g.await(fmt.Sprintf("%q in the log", text), func() bool { return strings.Contains(g.log.String(), text) })
}

// requireEqualStores stops the group and compares what the three directories hold.
func (g *group) requireEqualStores() {
	g.t.Helper()
	g.do(func(m *manager) error { return m.set("last", "") }) // it supersedes any entry that was not committed
	g.awaitQuorum()
	g.stop()
	want := dump(g.t, g.alpha.config.Store)
	for _, in := range g.others(g.alpha) {
		if got := dump(g.t, in.config.Store); got != want {
			g.t.Fatalf("%s has\n%s\nand alpha has\n%s", in.name, got, want)
		}
	}
}

// requireIntact checks that no instance has been rebuilt and that no store has a fault. The group must be stopped.
func (g *group) requireIntact(instances ...*instance) {
	g.t.Helper()
	for _, in := range instances {
		problems, err := store.Check(in.config.Store.Dir, in.config.Store.FS)
		if err != nil || len(problems) > 0 || in.rebuilds.Load() > 0 {
			g.t.Fatalf("%s was rebuilt %d times; check: %v, %v", in.name, in.rebuilds.Load(), problems, err)
		}
	}
}

type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}
