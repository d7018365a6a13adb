package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/store"
)

// testDisk is the machine's, with the free space that a test sets. Its writes can hang.
type testDisk struct {
	vfs.FS
	free    uint64
	hanging atomic.Bool
	hung    chan struct{} // gets a value for each write that hangs
	resume  chan struct{}
}

func newTestDisk(free uint64) *testDisk {
	return &testDisk{FS: vfs.OS(), free: free, hung: make(chan struct{}, 1), resume: make(chan struct{})}
}

func (d *testDisk) Free(string) (uint64, error) { return d.free, nil }

func (d *testDisk) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	return testFile{f, d}, err
}

type testFile struct {
	vfs.File
	disk *testDisk
}

func (f testFile) WriteAt(b []byte, at int64) (int, error) {
	if f.disk.hanging.CompareAndSwap(true, false) {
		f.disk.hung <- struct{}{}
		<-f.disk.resume
	}
	return f.File.WriteAt(b, at)
}

// historyFiles returns the sizes of the history's files by their names.
func historyFiles(data string) map[string]int64 {
	sizes := map[string]int64{}
	entries, _ := os.ReadDir(filepath.Join(paths.Dir(data, "QM1"), history.Folder))
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			sizes[e.Name()] = info.Size()
		}
	}
	return sizes
}

const putsFile = "messages.0000000001"

// recordPut adds an entry, and returns once the writer has tried to write it.
func recordPut(t *testing.T, d *daemon) {
	now := time.Now()
	d.history.Record(now, history.Committed, &history.Note{Op: history.Put, Queue: "Q", Time: now.UnixMicro()})
	d.history.Reader(t.Context())
}

func awaitCondition(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for limit := time.Now().Add(time.Minute); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatalf("never true: %s", what)
		}
	}
}

func TestStopDoesNotWaitForTheHistoryWhoseWriteKeepsTheDirectory(t *testing.T) {
	for _, standby := range []bool{false, true} {
		data, disk := createShared(t), newTestDisk(ampleDisk)
		dir := paths.Dir(data, "QM1")
		o := Options{Name: "QM1", DataDir: data, Standby: standby, StandbyLog: io.Discard, Log: io.Discard, historyFS: disk}
		o.EndsProcess = true
		d, ctx := newDaemon(t.Context(), o)
		d.start(ctx)
		recordPut(t, d)
		disk.hanging.Store(true)
		d.history.Record(time.Now(), history.Committed, &history.Note{Op: history.Put, Queue: "Q"})
		awaitCondition(t, "a write hangs", func() bool { return len(disk.hung) > 0 })
		d.life.Send(StopRequest{Mode: store.Immediate, Why: "test"})
		if err := d.finish(); err != nil {
			t.Fatal(err)
		}
		if locked, err := qmdir.Locked(dir); !locked {
			t.Errorf("another instance could take the directory during the write: %v", err)
		}
		close(disk.resume)
		awaitCondition(t, "the directory is free", func() bool { locked, _ := qmdir.Locked(dir); return !locked })

		hasGap := func(r history.Reader) bool {
			a, err := r.Events(t.Context(), history.Query{})
			return err == nil && slices.ContainsFunc(a.Coverage.Gaps, func(g history.Gap) bool { return g.Reason == history.GapCrash })
		}
		if !hasGap(history.Reader{FS: vfs.OS(), Dir: filepath.Join(dir, history.Folder)}) {
			t.Error("the stopped directory states no gap")
		}
		if !hasGap(startDaemon(t, o).history.Reader(t.Context())) {
			t.Error("the next start states no gap")
		}
	}
}

func TestRunGivesTheDirectoryBackToAProgramThatGoesOn(t *testing.T) {
	data, disk := createShared(t), newTestDisk(ampleDisk)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	disk.hanging.Store(true)
	err := Run(ctx, Options{Name: "QM1", DataDir: data, Log: io.Discard, historyFS: disk, Ready: func() {
		<-disk.hung
		stop()
		time.AfterFunc(500*time.Millisecond, func() { close(disk.resume) })
	}})
	locked, lockErr := qmdir.Locked(paths.Dir(data, "QM1"))
	if locked || err != nil || lockErr != nil {
		t.Errorf("locked is %v after Run: %v, %v", locked, err, lockErr)
	}
}

func TestReplacedInstanceLeavesTheHistoryAlone(t *testing.T) {
	data := createShared(t)
	o := Options{Name: "QM1", DataDir: data, Standby: true, Embedded: true, StandbyLog: io.Discard, Log: io.Discard, Exit: func(int) {}}
	d, ctx := newDaemon(t.Context(), o)
	d.start(ctx)
	recordPut(t, d)
	before := historyFiles(data)
	if err := os.WriteFile(filepath.Join(d.dir, "active.json"), []byte(`{"host":"b","pid":1,"token":"OTHER"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if d.multi.active.Confirm() == nil {
		t.Error("the instance is still active")
	}
	recordPut(t, d)
	_ = d.finish() // it reports the lost role
	if after := historyFiles(data); before[putsFile] == 0 || !maps.Equal(before, after) {
		t.Errorf("%v became %v", before, after)
	}
}

// With this much free space, the store admits puts, but has less left for them than the history leaves. The tests show it only to the
// store, so the history can learn of it only from the store's accounting.
const shortDisk, ampleDisk = 100 << 20, 1 << 40

func TestHistoryGivesWayToTheSpaceThatTheStoreNeeds(t *testing.T) {
	data := createShared(t)
	for _, free := range []int64{ampleDisk, shortDisk} {
		t.Run(fmt.Sprint(free), func(t *testing.T) {
			disk := errfs.New(vfs.OS())
			disk.SetRoom(free)
			o := Options{Name: "QM1", DataDir: data, Log: io.Discard, FS: disk, historyFS: newTestDisk(ampleDisk), Embedded: true}
			recordPut(t, startDaemon(t, o))
			if files := historyFiles(data); (files[putsFile] > 0) != (free == ampleDisk) {
				t.Errorf("%v", files)
			}
		})
	}
}

func TestHistoryOfAReplicaGivesWayBeforePutsAreRefused(t *testing.T) {
	testtier.Long(t)
	names, stanzas := []string{"a", "b", "c"}, "NativeHALocalInstance:\n PlainReplication=YES\n LocalAddress=127.0.0.1\n"
	for _, name := range names {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		stanzas += fmt.Sprintf("NativeHAInstance:\n Name=%s\n ReplicationAddress=%s\n", name, l.Addr())
		l.Close()
	}
	var instances []*daemon
	var running sync.WaitGroup
	defer running.Wait()
	active := make(chan *daemon, len(names))
	for _, name := range names {
		o := Options{Name: "QM1", DataDir: t.TempDir(), Log: io.Discard, Embedded: true, Exit: func(int) {},
			FS: errfs.New(vfs.OS()), historyFS: newTestDisk(4 << 30)} // which is checked each second
		if _, err := qmdir.Create(t.Context(), qmdir.CreateOptions{DataDir: o.DataDir, Name: o.Name, Instance: name}); err != nil {
			t.Fatal(err)
		}
		dir := paths.Dir(o.DataDir, o.Name)
		ini, err := os.ReadFile(filepath.Join(dir, "qm.ini"))
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, "qm.ini"), append(ini, stanzas...), 0o600),
			os.Mkdir(filepath.Join(dir, history.Folder), 0o700),
			os.WriteFile(filepath.Join(dir, history.Folder, putsFile), []byte("of an earlier term"), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		d, ctx := newDaemon(t.Context(), o)
		instances, d.opt.Ready = append(instances, d), func() { active <- d }
		defer d.life.Send(StopRequest{Mode: store.Immediate, Why: "test"})
		running.Go(func() {
			d.start(ctx)
			if err := d.finish(); err != nil {
				t.Error(err)
			}
		})
	}
	awaitCondition(t, "an instance is active", func() bool { return len(active) > 0 })
	first := slices.Index(instances, <-active)
	short, other := instances[(first+1)%3], instances[(first+2)%3]
	short.opt.FS.(*errfs.FS).SetRoom(shortDisk)
	awaitCondition(t, "the history has gone", func() bool { return len(historyFiles(short.opt.DataDir)) == 0 })
	if short.ha.instance.Load().DiskFull() {
		t.Error("the replica already refuses puts")
	}
	if len(historyFiles(other.opt.DataDir)) == 0 {
		t.Error("the replica with an ample disk has lost its history")
	}
}
