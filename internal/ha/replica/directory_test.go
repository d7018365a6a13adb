package replica

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
)

// fillOrdinaryStore puts messages in a store that is not replicated, and returns their ids.
func (in *instance) fillOrdinaryStore(sizes ...int) []uint64 {
	t := in.g.t
	st, err := store.Start(in.config.Store)
	must(t, err)
	m, err := openManager(in, nil, st)
	must(t, err)
	u := newUnit(0, 0, sizes...)
	must(t, m.commit(u))
	must(t, st.Close(store.Preempt, nil))
	return u.put
}

func requireReplicated(t *testing.T, o store.Options, want bool) {
	t.Helper()
	if got, err := IsReplicated(o.FS, o.Dir); got != want || err != nil {
		t.Fatalf("IsReplicated = %v, %v", got, err)
	}
}

func TestConvertLeaveAndConvertAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		want := g.gamma.fillOrdinaryStore(10, 50_000)
		g.alpha.fillOrdinaryStore(20) // as if by crtmqm
		requireReplicated(t, g.alpha.config.Store, false)
		must(t, MarkNew(g.alpha.faults, "/qm"))
		requireReplicated(t, g.alpha.config.Store, true)
		g.start()
		want = append(want, g.put(30)...)
		g.awaitQuorum()
		if err := MarkNew(g.beta.faults, "/qm"); err == nil {
			t.Fatal("a member was marked as new")
		}
		g.gamma.loseDisk()
		g.requireQueued(want)

		g.beta.kill()
		g.alpha.loseDisk()
		survivor := g.beta.config.Store
		if _, err := store.Start(survivor); !errors.Is(err, store.ErrReplicated) {
			t.Fatalf("Open: %v", err)
		}
		must(t, Standalone(survivor))
		must(t, Standalone(survivor))
		requireReplicated(t, survivor, false)
		want = append(want, g.beta.fillOrdinaryStore(40)...)
		g.start()
		g.requireQueued(want)
		g.requireEqualStores()
		g.requireIntact(g.all...)
	})
}

func TestCrashInStandalone(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, rnd := newGroup(t), newRand(t)
		g.start()
		want := g.put(10, 50_000)
		g.awaitQuorum()
		g.stop()
		in := g.beta
		original := in.disk
		for at, finished := 1, false; !finished; at += rounds(1+rnd.IntN(10), 1) {
			in.useDisk(original)
			in.cutPowerRandomly(rnd)
			in.disk.CrashAt(at)
			if err := Standalone(in.config.Store); err != nil && !in.disk.Dead() {
				t.Fatal(err)
			}
			finished = !in.disk.Dead()
			in.cutPowerRandomly(rnd)
			must(t, Standalone(in.config.Store))
			requireReplicated(t, in.config.Store, false)
			requireMessages(t, in, want)
		}
	})
}

func TestBackupRestoresAsAnOrdinaryStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		for _, in := range g.all {
			in.useRealDirectory()
		}
		g.start()
		want := g.put(10, 200_000)
		g.checkpointAll()
		want = append(want, g.put(20_000)...)
		restored := &instance{g: g, name: "the restored store"}
		g.do(func(m *manager) error {
			restored.config.Store.Dir = t.TempDir()
			err := backUp(m.store.(store.Snapshotter), restored.config.Store.Dir)
			if err != nil && m.node.Err() != nil {
				return store.ErrFailed
			}
			return err
		})
		g.put(30)
		if problems, err := store.Check(restored.config.Store.Dir, nil); err != nil || problems != nil {
			t.Fatal(problems, err)
		}
		must(t, Standalone(restored.config.Store))
		requireReplicated(t, restored.config.Store, false)
		requireMessages(t, restored, want)
	})
}

func backUp(from store.Snapshotter, dir string) error {
	snapshot, err := from.Snapshot(context.Background())
	if err != nil {
		return err
	}
	defer snapshot.Close()
	if problems, err := snapshot.Check(); err != nil {
		return err
	} else if problems != nil {
		return errors.New(problems[0].String())
	}
	for _, sub := range append([]string{"meta"}, store.SnapshotDirs...) {
		err = errors.Join(err, os.Mkdir(filepath.Join(dir, sub), 0o700))
	}
	for _, file := range snapshot.Files {
		in, openErr := snapshot.Open(file)
		if openErr != nil {
			return openErr
		}
		contents, readErr := io.ReadAll(in)
		err = errors.Join(err, readErr, in.Close(), os.WriteFile(filepath.Join(dir, file.Name), contents, 0o600))
	}
	return err
}

func TestInstancesWithUnrelatedDataChangeNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.alpha.fillOrdinaryStore(10)
		g.beta.fillOrdinaryStore(20)
		before := g.alpha.disk.Ops() + g.beta.disk.Ops()
		g.start()
		g.await("the refusal", func() bool {
			return strings.Contains(g.alpha.status().Waiting, "beta has the data of another") && g.alpha.status().Instances[2].Connected
		})
		g.awaitLog(refusedMessage)
		g.awaitTimeouts(g.alpha, 1)
		g.stop()
		if writes := g.alpha.disk.Ops() + g.beta.disk.Ops() - before; writes > 0 {
			t.Fatalf("%d writes", writes)
		}
	})
}
