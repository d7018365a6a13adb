package replica

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestGroupFormsCommitsAndFailsOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.gamma.start()
		g.beta.start()
		g.await("gamma to say for whom it waits", func() bool {
			s := g.gamma.status()
			return s.Role == RoleUnknown && strings.HasSuffix(s.Waiting, ": alpha at 127.0.0.1:1 is not connected")
		})
		g.alpha.start()
		g.await("every instance to see the whole group", func() bool {
			m := g.active()
			return m != nil && !slices.ContainsFunc(g.all, func(in *instance) bool {
				s := in.status()
				return s.Active != m.in.name || s.Quorum != 3 || s.Format != store.EntryFormat || s.Waiting != "" || (s.Role == RoleActive) != (in == m.in) ||
					slices.ContainsFunc(s.Instances, func(i InstanceStatus) bool {
						return !i.Connected || !i.ConnectedActive || !i.InSync || i.Role == RoleUnknown || i.Version != "1.0-"+i.Name || i.Free == 0
					})
			})
		})
		want := g.put(0, 10, 5000, 100_000)
		g.failOver()
		g.requireQueued(want)
		g.requireEqualStores()
		g.requireIntact(g.all...)
	})
}

// An instance that has forgotten its commits must not help a stale one to a majority.
func TestEmptyInstanceDoesNotVote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		g.gamma.kill()
		want := g.put(100)
		g.alpha.kill()
		g.beta.loseDisk()
		before := [...]*manager{g.beta.manager.Load(), g.gamma.manager.Load()}
		g.beta.start()
		g.gamma.start()
		g.await("gamma to hear from beta", func() bool { return strings.Contains(g.gamma.status().Waiting, "beta has no data yet") })
		g.awaitTimeouts(g.gamma, 4)
		if after := [...]*manager{g.beta.manager.Load(), g.gamma.manager.Load()}; after != before || g.beta.status().Group != 0 {
			t.Fatal("beta and gamma have served without alpha")
		}
		g.alpha.start()
		g.requireQueued(want)
		g.requireEqualStores()
	})
}

func TestTwoLostDisksNameTheRemedy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		g.put(1)
		for _, in := range g.all[:2] {
			in.kill()
			in.loseDisk()
		}
		g.all[2].kill()
		for _, in := range g.all {
			in.start()
		}
		for _, in := range g.all {
			g.await("the advice", func() bool { return strings.Contains(in.status().Waiting, "run qmgrd standalone on gamma") })
		}
	})
}

// awaitTimeouts lets a running instance count n heartbeat timeouts, in which it could have started elections.
func (g *group) awaitTimeouts(in *instance, n uint64) {
	g.t.Helper()
	var node *Node
	var start, now uint64
	g.await("time to pass", func() bool {
		current := in.node.Load()
		if current == nil || !current.call(context.Background(), func() error { now = current.ticks; return nil }) {
			return false
		}
		if current != node {
			node, start = current, now
		}
		return now-start >= 10*n
	})
}

// The second manager reuses the number of a message that is consumed but still in the state file.
func TestConsumedMessagesDoNotReturn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		for _, in := range g.all {
			in.config.Store.CheckpointBytes, in.config.Store.CheckpointEvery = 1<<30, time.Hour
		}
		g.start()
		g.put(100)
		g.checkpointAll()
		g.commit(newUnit(0, 1))
		g.failOver()
		g.put(100)
		g.commit(newUnit(0, 1))
		g.failOver()
		g.requireQueued(nil)
		g.checkpointAll()
		g.requireEqualStores()
		if contents := dump(t, g.alpha.config.Store); strings.Contains(contents, "message") {
			t.Fatal(contents)
		}
	})
}

func (g *group) checkpointAll() {
	g.t.Helper()
	g.awaitQuorum()
	for _, in := range g.all {
		g.await("a checkpoint", func() bool {
			var log *store.ReplicaLog
			if n := in.node.Load(); n != nil {
				n.call(context.Background(), func() error { log = n.storage.log; return nil })
			}
			if log == nil {
				return false
			}
			_, last := log.Bounds() // after a restart there is no checkpoint until the log is applied
			return log.Applied().Index == last && log.Checkpoint(context.Background()) == nil
		})
	}
}

func TestLargeUnitOfWorkIsAtomic(t *testing.T) {
	testtier.Long(t)
	if rounds(0, 1) == 1 { // only real time shows whether the commit starves the heartbeats
		commitLargeUnits(t)
		return
	}
	t.Parallel()
	synctest.Test(t, commitLargeUnits)
}

func commitLargeUnits(t *testing.T) {
	g := newGroup(t)
	sizes := slices.Repeat([]int{rounds(300<<10, 100<<20)}, 8)
	fullSize := rounds(0, 1) == 1
	if fullSize {
		for _, in := range g.all {
			in.useRealDirectory()
			in.config.Store.FS = vfs.OS()
			in.config.HeartbeatInterval, in.config.HeartbeatTimeout, in.config.Store.SegmentSize = 0, 0, 0
		}
	}
	g.start()
	before := g.awaitQuorum()
	want := g.put(sizes...)
	// A busy machine may cause one election. If the commit starves the heartbeats, every attempt has one.
	for attempt := 1; fullSize && before.node.Err() != nil; attempt++ {
		if attempt == 3 {
			t.Fatalf("the active instance lost its role in each of three commits: %v", before.node.Err())
		}
		g.commit(newUnit(0, len(sizes)))
		before = g.awaitQuorum()
		want = g.put(sizes...)
	}
	g.failOver()
	g.requireQueued(want)
	g.commit(newUnit(0, len(sizes)))

	m, unit, result := g.awaitQuorum(), newUnit(0, 0, sizes...), make(chan error, 1)
	written := m.store.Stats().BytesWritten
	go func() { result <- m.commit(unit) }()
	g.await("a part of the unit of work to be written", func() bool {
		return m.store.Stats().BytesWritten > written+uint64(sizes[0]) || len(result) > 0
	})
	m.in.kill()
	err := <-result
	got := g.queued()
	if err != nil && !errors.Is(err, store.ErrFailed) || !slices.Equal(got, unit.put) && (err == nil || got != nil) {
		t.Fatalf("the commit of %v returned %v, and the queue has %v", unit.put, err, got)
	}
	m.in.start()
	g.requireQueued(append(got, g.put(10)...))
	g.requireEqualStores()
	g.requireIntact(g.all...)
}

func TestNoCommitWithoutAReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		m := g.awaitActive()
		for _, in := range g.others(m.in) {
			in.kill()
		}
		if err := m.commit(newUnit(0, 0, 10)); !errors.Is(err, store.ErrFailed) || !errors.Is(m.node.Err(), ErrSteppedDown) {
			t.Fatalf("the commit returned %v, and the instance %v", err, m.node.Err())
		}
		if err := m.node.AwaitLease(context.Background()); !errors.Is(err, ErrSteppedDown) {
			t.Fatalf("AwaitLease: %v", err)
		}
		g.await("the survivor to wait for a quorum", func() bool {
			s := m.in.status()
			return s.Role == RoleUnknown && s.Quorum == 0 && strings.HasPrefix(s.Waiting, "waiting for a quorum")
		})
	})
}

func TestPausedInstanceLosesItsLeaseBeforeAnotherIsElected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		old := g.awaitActive()
		old.in.clock.paused.Store(true)
		defer old.in.clock.paused.Store(false)
		g.isolate(old.in, true, true)
		g.await("a successor", func() bool {
			return slices.ContainsFunc(g.others(old.in), func(in *instance) bool {
				return in.status().Role == RoleActive && in.status().Term > old.node.active.term
			})
		})
		if old.node.HasLease() {
			t.Fatal("two instances may serve")
		}
		old.in.clock.paused.Store(false)
		g.net.heal()
		if err := old.node.AwaitLease(context.Background()); !errors.Is(err, ErrSteppedDown) {
			t.Fatalf("AwaitLease: %v", err)
		}
		g.awaitQuorum()
	})
}

func TestHandOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.start()
		want := g.put(10)
		g.await("a handover that no election disturbs", func() bool {
			m := g.awaitQuorum()
			if err := m.store.Close(store.Quiesce, nil); err != nil && !interrupted(err) {
				t.Fatal(err)
			}
			err := m.node.HandOver(context.Background())
			if m.node.HasLease() || !errors.Is(m.node.AwaitLease(context.Background()), ErrSteppedDown) {
				t.Fatal("the instance has kept its lease")
			}
			// It is still running, so it has not lost its role in the ordinary way.
			handedOver := err == nil && m.node.Err() == nil
			m.in.stop()
			m.in.start()
			return handedOver
		})
		g.requireQueued(want)
	})
}

// hangingFS has a log whose syncs do not return while hang is set.
type hangingFS struct {
	*errfs.FS
	hang, hanging atomic.Bool
}

type hangingFile struct {
	vfs.File
	fs *hangingFS
}

func (h *hangingFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := h.FS.OpenFile(name, flag, perm)
	if err != nil || !strings.HasSuffix(name, ".seg") {
		return f, err
	}
	return hangingFile{f, h}, nil
}

func (f hangingFile) Sync() error {
	for f.fs.hang.Load() {
		f.fs.hanging.Store(true)
		time.Sleep(50 * time.Millisecond)
	}
	return f.File.Sync()
}

func TestActiveInstanceWithAHangingDiskStepsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		for _, in := range g.all {
			in.config.Store.FS = &hangingFS{FS: in.faults}
		}
		g.start()
		g.await("a step-down that no election causes", func() bool {
			m := g.awaitQuorum()
			disk := m.in.config.Store.FS.(*hangingFS)
			disk.hanging.Store(false)
			disk.hang.Store(true)
			defer disk.hang.Store(false)
			result := make(chan error, 1)
			go func() { result <- m.commit(newUnit(0, 0, 10)) }()
			g.await("the sync", func() bool { return disk.hanging.Load() || m.node.Err() != nil })
			g.await("the commit to end", func() bool { return len(result) > 0 })
			if err := <-result; !errors.Is(err, store.ErrFailed) || !errors.Is(m.node.Err(), ErrSteppedDown) {
				t.Fatalf("the commit returned %v, and the instance %v", err, m.node.Err())
			}
			return strings.Contains(m.node.Err().Error(), "has not completed")
		})
		g.requireEqualStores()
	})
}
