package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestGroupFormsWhateverTheNameServersDo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		var delay atomic.Int64
		delay.Store(int64(5 * time.Second)) // the first name server is dead
		for _, in := range g.all {
			in.config.Lookup = func(ctx context.Context, host string) ([]string, error) {
				select {
				case <-time.After(time.Duration(delay.Load())):
					return []string{"127.0.0.9", host}, nil
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			}
		}
		g.start()
		replica := g.others(g.awaitQuorum().in)[0]
		delay.Store(int64(time.Hour)) // all are
		g.isolate(replica, true, true)
		time.Sleep(3 * time.Second)
		g.net.heal()
		g.requireQueued(g.put(10))
		g.awaitQuorum()
	})
}

// sizedFS is a disk whose free space follows from the stores on it.
type sizedFS struct {
	*errfs.FS
	size *atomic.Uint64
}

func (s sizedFS) Free(dir string) (uint64, error) {
	used := store.DiskUsage(s.FS, dir) + store.DiskUsage(s.FS, filepath.Join(dir, store.DamagedDir))
	return max(s.size.Load(), used) - used, nil
}

// behindOnAHalfFullDisk returns a stopped replica that needs a snapshot, which fits only in place of its store.
func behindOnAHalfFullDisk(t *testing.T) (g *group, in *instance, size *atomic.Uint64, want []uint64) {
	g = startOnRealDirectories(t)
	want = g.put(slices.Repeat([]int{40_000}, 50)...)
	g.checkpointAll()
	in = g.others(g.awaitQuorum().in)[0]
	in.stop()
	for range 12 {
		g.commit(newUnit(1, 1, 60_000))
	}
	m := g.awaitActive()
	g.awaitTimeouts(m.in, 1)
	must(t, m.node.active.log.Checkpoint(t.Context()))
	size = &atomic.Uint64{}
	size.Store(store.DiskUsage(in.faults, in.config.Store.Dir) + 1<<20)
	in.config.Store.FS = sizedFS{in.faults, size}
	return g, in, size, want
}

func TestReplicaCatchesUpWhenTheStoreFillsHalfItsDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, in, size, want := behindOnAHalfFullDisk(t)
		active := g.awaitActive().in
		third := slices.DeleteFunc(g.others(in), func(o *instance) bool { return o == active })[0]
		requireReason := func(reason string) {
			t.Helper()
			g.await(reason, func() bool {
				s := active.status()
				return strings.Contains(in.status().Waiting, reason) && s.Instances != nil && strings.Contains(s.instance(in.name).Progress, reason) &&
					slices.ContainsFunc(strings.Split(g.log.String(), "\n"), func(line string) bool {
						return strings.Contains(line, active.name+" WRN a snapshot could not be sent") && strings.Contains(line, reason)
					})
			})
			if in.status().Rebuilds > 0 {
				t.Fatal("the store was given up")
			}
		}
		third.stop()
		in.start()
		requireReason("until both other instances are in sync")
		third.start()
		g.requireQueued(want)
		g.requireEqualStores()
		if _, err := os.Stat(filepath.Join(in.config.Store.Dir, store.DamagedDir)); err == nil || in.rebuilds.Load() != 1 {
			t.Errorf("%d rebuilds; the old store: %v", in.rebuilds.Load(), err)
		}

		must(t, os.RemoveAll(in.config.Store.Dir))
		size.Store(1 << 20) // a new disk that is too small
		g.start()
		g.await("an active instance", func() bool { m := g.active(); return m != nil && m.node.Status().Quorum == 2 })
		active = g.awaitActive().in
		requireReason("MB more")
	})
}

func TestFilesThatMayHaveLostCommitsAreNotDeletedForSpace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, in, _, want := behindOnAHalfFullDisk(t)
		must(t, os.Remove(filepath.Join(in.config.Store.Dir, identityName))) // nothing says whose data it is
		in.start()
		g.await("the advice", func() bool {
			return strings.Contains(in.status().Waiting, "rescue any messages from it, and delete it")
		})
		must(t, os.RemoveAll(filepath.Join(in.config.Store.Dir, store.DamagedDir)))
		g.requireQueued(want)
		g.requireEqualStores()
	})
}

func TestRebuildUnderTrafficNeedsOneCopy(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const segment = 64 << 10
		g := newGroup(t)
		for _, in := range g.all {
			in.config.Store.LogSegments = 4
			in.config.HeartbeatInterval, in.config.HeartbeatTimeout = 0, 0
		}
		g.start()
		want := g.put(slices.Repeat([]int{60_000}, 90)...)
		m := g.awaitQuorum()
		g.net.perByte.Store(int64(time.Second / (3 << 20))) // three times as fast as the traffic
		ctx, cancel := context.WithCancel(t.Context())
		var traffic sync.WaitGroup
		defer traffic.Wait()
		defer cancel()
		traffic.Go(func() {
			for tick := time.Tick(time.Second / 32); ctx.Err() == nil && m.commit(newUnit(1, 1, 32<<10)) == nil; {
				<-tick
			}
		})
		in, before := g.others(m.in)[0], m.store.Stats().BytesWritten
		in.loseDisk()
		in.start()
		g.await("progress in both statuses", func() bool {
			s := m.in.status()
			return strings.Contains(in.status().Waiting, "receiving a copy of the data (3 of ") && strings.Contains(s.instance(in.name).Progress, "receiving")
		})
		g.awaitQuorum()
		if written := m.store.Stats().BytesWritten - before; in.status().SnapshotsInstalled != 1 || written < 20*segment {
			t.Errorf("%d snapshots, with %d bytes of traffic", in.status().SnapshotsInstalled, written)
		}
		g.await("the log to be released", func() bool { return m.store.Stats().LogSegments < 10 })
		cancel()
		traffic.Wait()
		g.requireQueued(want)
		g.requireEqualStores()
	})
}

func TestStatusNamesTheCopyThatTheQuorumWaitsFor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, in, size, want := behindOnAHalfFullDisk(t)
		size.Store(1 << 40)
		g.net.perByte.Store(int64(time.Second / (2 << 20)))
		old := g.awaitActive().in
		third := slices.DeleteFunc(g.others(in), func(o *instance) bool { return o == old })[0]
		in.start()
		g.await("the copy", func() bool { return strings.Contains(in.status().Waiting, "receiving") })
		old.kill()
		g.await("both to name the next copy", func() bool {
			return strings.Contains(third.status().Waiting, in.name+" is receiving a copy") && strings.Contains(in.status().Waiting, "this instance is receiving")
		})
		g.requireQueued(want)
	})
}

func TestLeaseRunsWhileTheMachineIsSuspended(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		var suspended atomic.Int64
		for _, in := range g.all {
			in.config.uptime = func() int64 { return clock.Ticks(time.Now()) + suspended.Load() }
		}
		g.start()
		m := g.awaitQuorum()
		if suspended.Add(int64(time.Second)); m.node.HasLease() {
			t.Fatal("a resumed instance serves before the others have confirmed it")
		}
		must(t, m.node.AwaitLease(t.Context()))
	})
}

func TestRestoredSnapshotLosesNothingIfItIsMarked(t *testing.T) {
	t.Parallel()
	for _, everyStart := range []bool{false, true} {
		t.Run(fmt.Sprint("every start ", everyStart), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := startGroup(t)
				g.stop()
				snapshot := g.beta.copyDisk()
				g.alpha.start()
				g.beta.start()
				want := g.put(100)
				if err := MarkRestored(g.beta.faults, "/qm"); !errors.Is(err, vfs.ErrLocked) {
					t.Errorf("marking a running instance: %v", err)
				}
				g.stop()
				g.beta.useDisk(snapshot)
				if g.beta.config.Restored = everyStart; !everyStart {
					must(t, MarkRestored(g.beta.faults, "/qm"))
				}
				g.beta.start()
				g.gamma.start()
				g.requireNoElection(g.beta, "copied or restored")
				g.alpha.start()
				g.requireQueued(want)
				g.requireEqualStores()
				g.requireIntact(g.all...)
			})
		})
	}
}

// freeHangs is a disk on which a commit hangs before it has proposed anything.
type freeHangs struct{ *hangingFS }

func (f freeHangs) Free(dir string) (uint64, error) {
	for f.hang.Load() {
		time.Sleep(50 * time.Millisecond)
	}
	return 1 << 40, nil
}

func TestDiskThatHangsOutsideTheLogEndsTheActiveRole(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		for _, in := range g.all {
			in.config.Store.FS = freeHangs{&hangingFS{FS: in.faults}}
		}
		g.start()
		m := g.awaitQuorum()
		disk := m.in.config.Store.FS.(freeHangs)
		disk.hang.Store(true)
		defer disk.hang.Store(false)
		go m.commit(newUnit(0, 0, 10))
		g.await("a successor", func() bool { next := g.active(); return next != nil && next.in != m.in })
	})
}

func TestDamageFoundInTheBackgroundDoesNotCostTheQuorum(t *testing.T) {
	t.Parallel()
	t.Run("copied body", func(t *testing.T) { findDamageInTheBackground(t, true, "/qm/state.db") })
	t.Run("pinned body", func(t *testing.T) { findDamageInTheBackground(t, false, "/qm/log/0000000000000001.seg") })
}

func findDamageInTheBackground(t *testing.T, copyBodies bool, file string) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.beta.config.Store.CopyBodies = copyBodies
		g.start()
		g.awaitQuorum()
		g.awaitFormat(store.EntryFormat)
		old := g.commit(newUnit(1, 0, 30_000)).put[0]
		g.checkpointAll()
		g.stop()
		g.beta.damage(file, damage{"change a message in", func(b []byte, _ *rand.Rand) []byte {
			return bytes.ReplaceAll(b, message{id: old, size: 30_000}.body()[:10_000], make([]byte, 10_000))
		}}, nil)
		g.alpha.start()
		g.beta.start()
		g.awaitLog("has been repaired")
		want := g.put(10)
		if g.awaitTimeouts(g.beta, 4); g.beta.status().Rebuilds > 0 {
			t.Fatal("beta has given up its store while gamma was down")
		}
		g.gamma.start()
		g.requireQueued(want)
		g.requireEqualStores()
		g.requireIntact(g.all...)
	})
}
