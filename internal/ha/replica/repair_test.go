package replica

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
)

// startUncachedGroup reads every message from the disk.
func startUncachedGroup(t *testing.T) *group {
	g := newGroup(t)
	for _, in := range g.all {
		in.config.Store.CacheBytes = 1
	}
	g.start()
	g.awaitQuorum()
	g.awaitFormat(store.EntryFormat)
	return g
}

// flip changes a bit in each occurrence of a text, also while the instance runs.
func (in *instance) flip(text string, files ...string) {
	synctest.Wait()
	changed, found := []byte(text), false
	changed[0] ^= 1
	for _, name := range files {
		in.damage(name, damage{"flip " + text + " in", func(b []byte, _ *rand.Rand) []byte {
			found = found || bytes.Contains(b, []byte(text))
			return append([]byte{}, bytes.ReplaceAll(b, []byte(text), changed)...)
		}}, nil)
	}
	if !found {
		in.g.t.Fatalf("%s does not have %q", in.name, text)
	}
}

func (in *instance) damageBody(id uint64) {
	in.flip(fmt.Sprintf("body of message %d.", id), in.files()...)
}

// awaitRepairs restarts all instances, so that they check their stores, and requires that none needs a rebuild.
func (g *group) awaitRepairs() {
	g.t.Helper()
	g.stop()
	g.start()
	g.awaitNoDamage()
	g.requireEqualStores()
	g.requireIntact(g.all...)
}

func (g *group) awaitNoDamage() {
	g.t.Helper()
	g.awaitQuorum()
	time.Sleep(100 * time.Millisecond) // for the next reports
	g.await("the repairs", func() bool {
		return !slices.ContainsFunc(g.awaitQuorum().node.Status().Instances, func(in InstanceStatus) bool { return in.Damaged > 0 })
	})
}

func TestDamagedBodyIsCopiedWhileAnInstanceIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startUncachedGroup(t)
		m := g.awaitQuorum()
		down := g.others(m.in)[0]
		down.stop()
		want := g.put(100, 3000, 40_000)
		g.awaitTimeouts(m.in, 1) // the replica learns of the commit
		m.node.Checkpoint(t.Context())
		for _, id := range want {
			m.in.damageBody(id)
		}
		g.requireQueued(want)
		g.await("the repairs", func() bool { return m.node.Status().Repairs == 3 })
		down.start()
		if g.awaitQuorum() != m {
			t.Error("there was a failover")
		}
		g.awaitRepairs()
	})
}

func TestBodyWithoutAGoodCopyCostsOneMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startUncachedGroup(t)
		ids := g.put(40_000, 40_000)
		g.checkpointAll()
		for _, in := range g.all {
			in.damageBody(ids[0])
		}
		g.beta.loseDisk()
		g.beta.start()
		m := g.awaitQuorum()
		messages := m.queues[0].contents.Load().messages
		if err := m.verify(0, messages[0]); !errors.Is(err, store.ErrCorrupt) {
			t.Errorf("the damaged message: %v", err)
		}
		must(t, m.verify(0, messages[1]))
	})
}

func TestCheckIgnoresADamagedBodyThatWasConsumed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startUncachedGroup(t)
		ids := g.put(3000, 40_000, 3000)
		g.checkpointAll()
		g.commit(newUnit(0, 2))
		g.requireEqualStores()
		for _, id := range ids {
			g.alpha.damageBody(id)
		}
		problems, err := store.Check(g.alpha.config.Store.Dir, g.alpha.config.Store.FS)
		if err != nil || len(problems) != 1 {
			t.Errorf("one queued message is damaged, and the check gives %v, %v", problems, err)
		}
	})
}

// Each message keeps a good copy, which may be on the instance that is down, or that then needs a snapshot.
func TestCrashDamagedBodies(t *testing.T) {
	testtier.Long(t)
	for seed := range uint64(rounds(5, 100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { damageBodies(startUncachedGroup(t), rand.New(rand.NewPCG(seed, 1))) })
		})
	}
}

func damageBodies(g *group, rnd *rand.Rand) {
	var put, got []uint64
	get := func() {
		u := newUnit(0, 1)
		g.do(func(m *manager) error {
			err := m.commitOnce(u)
			if err == nil {
				got = append(got, u.got...)
			} else if errors.Is(err, store.ErrCorrupt) && !interrupted(err) {
				return nil
			}
			return err
		})
	}
	for range 3 {
		fresh := g.put(100, 200, 3000, 3000+rnd.IntN(40_000), 100+rnd.IntN(100_000))
		put = append(put, fresh...)
		g.checkpointAll()
		if rnd.IntN(3) == 0 {
			g.stop()
		}
		for i, at := range rnd.Perm(len(fresh))[:2+rnd.IntN(3)] {
			for copies := range 1 + rnd.IntN(2) {
				g.all[(i+copies)%3].damageBody(fresh[at])
			}
		}
		g.start()
		if down := rnd.IntN(4); down < 3 {
			g.all[down].stop()
		}
		for range rnd.IntN(15) {
			g.commit(newUnit(1, 1, 50_000)) // the other queues are served meanwhile
			if rnd.IntN(3) == 0 {
				get()
			}
		}
		g.start()
		g.awaitQuorum()
	}
	if rnd.IntN(2) == 0 {
		g.awaitRepairs()
		g.start()
	}
	g.await("all messages", func() bool { get(); return len(got) >= len(put) })
	if g.requireQueued(nil); !slices.Equal(got, put) {
		g.t.Fatalf("got %v, put %v", got, put)
	}
	g.checkpointAll()
	g.awaitRepairs()
}

const definition = "a definition"

func startGroupWithADefinition(t *testing.T) (*group, []uint64) {
	g := startUncachedGroup(t)
	g.do(func(m *manager) error { return m.set("key", definition) })
	want := g.put(100, 40_000)
	g.checkpointAll()
	return g, want
}

// Only the damaged instance and one that is down have the last commit.
func TestReplacedStateKeepsTheVoteAndTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, want := startGroupWithADefinition(t)
		active := g.awaitQuorum().in
		behind, damaged := g.others(active)[0], g.others(active)[1]
		behind.stop()
		want = append(want, g.put(500)...)
		g.stop()
		damaged.flip(definition, "/qm/state.db")
		damaged.start()
		g.awaitTimeouts(damaged, 5)
		if _, err := damaged.disk.Stat("/qm/state.db"); err != nil {
			t.Fatal("the files were given up without a replacement")
		}
		behind.start()
		g.requireQueued(want)
		active.start()
		g.requireEqualStores()
	})
}

func TestRebuildAfterABackupWaitsForBothOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, want := startGroupWithADefinition(t)
		m := g.awaitQuorum()
		g.others(m.in)[0].stop()
		m.in.flip(definition, "/qm/state.db")
		backup, err := m.store.(store.Snapshotter).Snapshot(t.Context())
		must(t, err)
		_, err = backup.Check()
		must(t, err)
		backup.Close()
		g.awaitLog("as soon as both other instances are in sync")
		if g.awaitTimeouts(m.in, 4); g.active() != m {
			t.Fatal("the instance has stepped down while another was down")
		}
		g.start()
		g.awaitLog("has been replaced")
		g.requireQueued(want)
		g.requireEqualStores()
	})
}

func TestTwoInstancesReplaceTheirState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, want := startGroupWithADefinition(t)
		g.stop()
		g.alpha.flip(definition, "/qm/state.db")
		must(t, g.beta.disk.Remove("/qm/state.db"))
		g.start()
		g.requireQueued(want)
		g.requireEqualStores()
	})
}

func TestDamagedMetaPageCausesNoFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, want := startGroupWithADefinition(t)
		m := g.awaitQuorum()
		for page := range 2 {
			synctest.Wait()
			m.in.damage("/qm/state.db", damage{"flip a meta page of", func(b []byte, _ *rand.Rand) []byte {
				b[page*os.Getpagesize()+40] ^= 1
				return b
			}}, nil)
			g.requireQueued(want)
			backup, err := m.store.(store.Snapshotter).Snapshot(t.Context())
			must(t, err)
			if problems, err := backup.Check(); err != nil || len(problems) > 0 {
				t.Errorf("backup: %v, %v", problems, err)
			}
			backup.Close()
		}
		g.awaitTimeouts(m.in, 5)
		if g.awaitQuorum() != m || m.node.Status().Repairs != 2 {
			t.Errorf("a failover, or %d repairs", m.node.Status().Repairs)
		}
	})
}

func TestTwoKilledInstancesReplaceTheirState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, want := startGroupWithADefinition(t)
		logged := slices.Concat(g.put(500), g.put(500), g.put(500))
		g.awaitQuorum()
		for _, in := range g.all {
			in.kill()
		}
		g.alpha.flip(definition, "/qm/state.db")
		g.beta.damageBody(logged[0])
		g.start()
		g.requireQueued(append(want, logged...))
		g.requireEqualStores()
	})
}

// After a power loss log/durable is too low. Later frames still prove that the damaged one was acknowledged.
func TestReplacementForgetsNoAcknowledgedEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, want := startGroupWithADefinition(t)
		others := g.others(g.awaitQuorum().in)
		behind, damaged := others[0], others[1]
		behind.stop()
		synctest.Wait()
		var durable []byte
		damaged.damage("/qm/log/durable", damage{"read", func(b []byte, _ *rand.Rand) []byte { durable = b; return b }}, nil)
		logged := slices.Concat(g.put(500), g.put(500), g.put(500))
		g.stop()
		damaged.damage("/qm/log/durable", damage{"put back", func([]byte, *rand.Rand) []byte { return durable }}, nil)
		damaged.damageBody(logged[0])
		damaged.start()
		behind.start()
		g.awaitTimeouts(behind, 20)
		g.start()
		g.requireQueued(append(want, logged...))
	})
}

func TestReplacementKeepsTheLastGoodCopy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, want := startGroupWithADefinition(t)
		g.stop()
		g.alpha.flip(definition, "/qm/state.db")
		g.beta.damageBody(want[0])
		g.gamma.damageBody(want[0])
		g.start()
		g.awaitQuorum()
		_, err := g.alpha.disk.Stat("/qm/damaged/state.db")
		must(t, err)
	})
}

func TestCopyFromBeforeABackoutIsUsedByManyReaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, want := startGroupWithADefinition(t)
		m := g.awaitQuorum()
		away, msg := g.others(m.in)[0], m.queues[0].contents.Load().messages[0]
		away.stop()
		backout := &store.Tx{}
		backout.SetHead(1, msg.seq, append(le.AppendUint64(nil, msg.id), 1), true)
		must(t, m.store.Submit(backout).Wait(t.Context()))
		for range 20 { // it will need a snapshot
			g.commit(newUnit(1, 1, 50_000))
		}
		g.awaitTimeouts(m.in, 2) // the leader stops keeping its log
		m.node.Checkpoint(t.Context())
		for _, in := range g.others(away) {
			in.damageBody(want[0])
		}
		away.start()
		g.awaitNoDamage()
		m.in.damageBody(want[0])
		var readers sync.WaitGroup
		for range 3 * maxConnections {
			readers.Go(func() {
				if err := m.verify(0, msg); err != nil {
					t.Error(err)
				}
			})
		}
		readers.Wait()
	})
}

func FuzzRequests(f *testing.F) {
	f.Add(request{1, 2, 3}.encode())
	f.Add(append(le.AppendUint64(le.AppendUint64(nil, 1), 2), "abc"...))
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, err := parseRequest(data); err == nil && !bytes.Equal(r.encode(), data) {
			t.Fatalf("%+v", r)
		}
		in := bytes.NewReader(data)
		if rec, err := readMessage(in); err == nil {
			rest, _ := io.ReadAll(in)
			if !bytes.Equal(slices.Concat(rec.Head, rec.Body, rest), data[16:]) {
				t.Fatalf("%+v", rec)
			}
		}
	})
}

func TestInstanceThatLosesBothMetaPagesIsRebuilt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, want := startGroupWithADefinition(t)
		m := g.awaitQuorum()
		synctest.Wait()
		m.in.damage("/qm/state.db", damage{"clear both meta pages of", func(b []byte, _ *rand.Rand) []byte {
			clear(b[:2*os.Getpagesize()])
			return b
		}}, nil)
		if _, err := m.store.Get(store.TableMeta, []byte("absent")); !errors.Is(err, store.ErrFailed) {
			t.Fatal(err)
		}
		<-m.node.Done()
		g.awaitQuorum()
		g.requireQueued(want)
		g.requireEqualStores()
	})
}
