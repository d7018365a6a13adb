package replica

import (
	"io/fs"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// tryPut adds the ids of the messages to accepted, unless they are refused for lack of space.
func (g *group) tryPut(accepted *[]uint64, sizes ...int) (ok bool) {
	g.t.Helper()
	u := newUnit(0, 0, sizes...)
	g.do(func(m *manager) error {
		err := m.commitOnce(u)
		if ok = err == nil; isFull(err) {
			return nil
		}
		return err
	})
	if ok {
		*accepted = append(*accepted, u.put...)
	}
	return ok
}

func TestWithAllDisksFullPutsFailAndGetsWork(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		for _, in := range g.all {
			in.useRealDirectory()
			in.faults.SetInside(true)
			in.faults.SetRoom(3 << 20)
		}
		g.start()
		var want []uint64
		tryPut := func() bool { return g.tryPut(&want, 10_000, 10_000) }
		g.await("the first put", tryPut)
		g.await("the disks to fill", func() bool { return !tryPut() && len(want) >= 20 })

		g.checkpointAll()
		for _, in := range g.all { // another program takes the rest
			in.faults.SetRoom(0)
		}
		g.failOver()
		if tryPut() {
			t.Fatal("a put was accepted")
		}
		g.requireQueued(want)
		for range want {
			g.commit(newUnit(0, 1))
		}
		g.requireQueued(nil)

		want = nil
		for _, in := range g.all {
			in.faults.SetRoom(3 << 20)
		}
		g.await("a put", tryPut)
		g.requireQueued(want)
		g.requireEqualStores()
		g.requireIntact(g.all...)
	})
}

func TestOneFullDiskDoesNotStopPuts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		full := g.awaitActive().in
		full.faults.SetInside(true)
		full.faults.SetRoom(0)
		var want []uint64
		g.await("the instance to give up its role and to stop acknowledging", func() bool {
			g.tryPut(&want, 30_000)
			return full.status().Waiting == "waiting for disk space"
		})
		// While either of the others restarts after an election, no majority has space and a put is rightly refused.
		g.await("a put", func() bool { return g.tryPut(&want, 30_000) })
		full.faults.SetRoom(-1)
		g.requireQueued(want)
		g.requireEqualStores()
		g.requireIntact(g.all...)
	})
}

// unsyncedFS is the real file system without the time that syncs take, which would decide elections on a slow disk.
type unsyncedFS struct {
	vfs.FS
	vfs.Native
}

type unsyncedFile struct{ vfs.File }

func (unsyncedFS) SyncDir(string) error { return nil }
func (unsyncedFile) Sync() error        { return nil }

func (f unsyncedFile) Deallocate(off, size int64) error { return vfs.Deallocate(f.File, off, size) }

func (f unsyncedFile) Stat() (fs.FileInfo, error) {
	return f.File.(interface{ Stat() (fs.FileInfo, error) }).Stat()
}

func (u unsyncedFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := u.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return unsyncedFile{f}, nil
}
