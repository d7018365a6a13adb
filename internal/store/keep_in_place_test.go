package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
)

const smallInPlace = 16 << 10

// stop closes the store cleanly, and reports whether the backlog has stayed in place. Queue 2 is NPMCLASS(NORMAL).
func (r *spillRig) stop() (inPlace bool) {
	r.Helper()
	r.s.vol.inPlaceFrom = smallInPlace
	r.ok(r.s.Close(Immediate, func(q QID) bool { return q != 2 }))
	inPlace, err := exists(r.opt.FS, keptSpillPath(r.opt.Dir))
	r.ok(err)
	return inPlace
}

// keptBytes returns the size of the files with the saved messages.
func keptBytes(dir string) (n int64) {
	for _, name := range []string{keptPath(dir), keptSpillPath(dir)} {
		if info, err := os.Stat(name); err == nil {
			n += info.Size()
		}
	}
	return n
}

func (r *spillRig) stopInPlace() {
	r.Helper()
	if !r.stop() {
		r.Fatal("the stop has copied the backlog")
	}
}

func (m *spillQueue) fill(n, size int) {
	for range n {
		m.ok(m.put(size))
	}
}

func (r *spillRig) wantFormat(want int) {
	r.Helper()
	if got, err := readFormat(r.opt.FS, r.opt.Dir); got != want {
		r.Errorf("format %d, want %d: %v", got, want, err)
	}
}

func TestStopLeavesALargeBacklogInPlace(t *testing.T) {
	r := newSpillRig(t, Options{MemoryLimit: 1 << 20})
	m := r.queue(1, 1)
	m.fill(15, 1<<20)
	r.restart()
	r.wantFormat(formatLog)

	m.fill(3, 1<<20)
	m.fill(3, 100) // in memory
	m.backOut(1, 300)
	read := r.disk.read.Load()
	r.ok(r.s.Close(Immediate, keepAll))
	info, err := os.Stat(keptPath(r.opt.Dir))
	r.ok(err)
	if read = r.disk.read.Load() - read; read > 0 || info.Size() > filePage || keptBytes(r.opt.Dir) < 18<<20 {
		t.Errorf("the stop has read %d bytes, and written %d of %d", read, info.Size(), keptBytes(r.opt.Dir))
	}
	r.wantFormat(formatKeptSpill)
	for _, r.opt.ReadOnly = range []bool{true, false} {
		r.open()
		m.checkAll()
		r.ok(r.s.Close(Preempt, nil))
	}
	r.open()
	if n, _ := r.s.vol.stats(); n > 0 || keptBytes(r.opt.Dir) > 0 {
		t.Errorf("%d messages and %d bytes are left after a preemptive stop", n, keptBytes(r.opt.Dir))
	}
}

// Each run inherits the free space, the rewritten headers and the records of a copying stop from the runs before it.
func TestStopsInPlaceBetweenRandomWork(t *testing.T) {
	for seed := range uint64(3) {
		r := newSpillRig(t, Options{SpillAll: seed == 0, MemoryLimit: 20 << 10})
		m, inPlace := r.queue(1, seed), 0
		m.work(200, 90)
		r.s.vol.inPlaceFrom = minInPlace
		r.restart()
		for round := range 8 {
			normal := r.queue(2, seed)
			for range 5 {
				m.work(40, 65-round*3)
				normal.work(5, 80)
			}
			if r.stop() {
				inPlace++
			}
			r.open()
			r.s.vol.trimSpill()
			m.checkAll()
			r.queue(2, seed).checkAll()
		}
		for len(m.seqs) > 0 {
			m.get(0)
		}
		if v := r.s.vol; inPlace < 4 || v.mem != 0 || v.spill.live != 0 || v.spill.used != 0 || v.spill.end != 0 {
			t.Errorf("seed %d: %d stops in place; an empty store has %d bytes in memory and %d extents", seed, inPlace, v.mem, v.spill.live)
		}
	}
}

// Deallocate lets trimSpill work.
func (f *spillDiskFile) Deallocate(off, size int64) error { return vfs.Deallocate(f.File, off, size) }

func TestMostlyUnusedSpillFileStaysOnlyIfACopyWouldBeSlow(t *testing.T) {
	for _, c := range []struct {
		left                 int
		deallocates, inPlace bool
	}{{2, true, false}, {20, false, false}, {20, true, true}} {
		r := newSpillRig(t, Options{MemoryLimit: 1})
		m := r.queue(1, 1)
		m.fill(100, smallInPlace)
		for len(m.seqs) > c.left {
			m.get(0)
		}
		if vfs.Deallocate(r.s.spill.f, 0, filePage) != nil {
			t.Skip("the file system cannot deallocate")
		}
		if !c.deallocates {
			r.disk.Set(&errfs.Rule{Kind: errfs.Allocate, N: 1, Sticky: true, Err: errors.ErrUnsupported})
		}
		if r.stop() != c.inPlace {
			t.Errorf("%+v: the stop has done the opposite", c)
		}
		r.disk.Set(nil)
		r.open()
		if used := r.spillOnDisk(); used > 30*smallInPlace {
			t.Errorf("%+v: the start has left %d bytes", c, used)
		}
		m.checkAll()
	}
}

// spillOnDisk returns the disk space of the spill file.
func (r *spillRig) spillOnDisk() int64 {
	info, err := os.Stat(r.s.spill.name)
	r.ok(err)
	return allocated(info)
}

func TestRestartsDoNotLeakTheSpaceOfAReplacedBacklog(t *testing.T) {
	const messages, size = 40, 15 << 10
	r := newSpillRig(t, Options{MemoryLimit: 1})
	m := r.queue(1, 1)
	m.fill(messages, size)
	if vfs.Deallocate(r.s.spill.f, 1<<30, filePage) != nil {
		t.Skip("the file system cannot deallocate")
	}
	for restart := range 10 {
		m.fill(messages, size)
		for len(m.seqs) > messages {
			m.get(0)
		}
		before := r.spillOnDisk()
		r.stopInPlace()
		r.open()
		if after := r.spillOnDisk(); before > messages*size*22/10 || after > messages*size*12/10 {
			t.Fatalf("restart %d: a backlog of %d bytes takes %d before it, and %d after it", restart+1, messages*size, before, after)
		}
	}
	m.checkAll()
}

func TestStartFromAStopInPlaceKeepsALowerMemoryLimit(t *testing.T) {
	for _, diskFull := range []bool{false, true} {
		r := newSpillRig(t, Options{MemoryLimit: 200 << 10})
		m := r.queue(1, 1)
		m.fill(100, 3000)
		r.stopInPlace()
		r.opt.MemoryLimit = 10 << 10
		if diskFull {
			r.disk.Set(&errfs.Rule{Kind: errfs.Write, N: 3, Sticky: true, Short: true, Err: syscall.ENOSPC,
				Match: func(name string) bool { return name == keptSpillPath(r.opt.Dir) }})
		}
		r.open()
		r.disk.Set(nil)
		if _, inMemory := r.s.vol.stats(); inMemory > 10<<10 != diskFull {
			t.Errorf("disk full %t: %d bytes are in memory", diskFull, inMemory)
		}
		m.fill(10, 3000)
		m.checkAll()
	}
}

func TestDamageInKeptSpillCostsOnlyItsMessages(t *testing.T) {
	flip := func(name string, off int64) error {
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		data[off] ^= 1
		return os.WriteFile(name, data, 0o600)
	}
	for name, c := range map[string]struct {
		damage func(dir string) error
		lost   []Seq
	}{
		"header":    {func(dir string) error { return flip(keptSpillPath(dir), 8<<10) }, []Seq{2}},
		"body":      {func(dir string) error { return flip(keptSpillPath(dir), 9<<10) }, []Seq{2}},
		"reference": {func(dir string) error { return flip(keptPath(dir), int64(len(keptMagic))+keptHeaderLen+5) }, []Seq{1}},
		"truncated": {func(dir string) error { return os.Truncate(keptSpillPath(dir), 20<<10) }, []Seq{3, 4}},
		"empty":     {func(dir string) error { return os.Truncate(keptSpillPath(dir), 0) }, []Seq{1, 2, 3, 4}},
		"missing":   {func(dir string) error { return os.Remove(keptSpillPath(dir)) }, []Seq{1, 2, 3, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			var notices string
			r := newSpillRig(t, Options{MemoryLimit: 1, Notice: func(n Notice) { notices += fmt.Sprint(n) }})
			m := r.queue(1, 1)
			m.fill(4, 7000)
			r.stopInPlace()
			r.ok(c.damage(r.opt.Dir))
			problems, err := Check(r.opt.Dir, nil)
			if err != nil || len(problems) != len(c.lost) {
				t.Errorf("the check finds %v: %v", problems, err)
			}
			r.open()
			if !strings.Contains(notices, fmt.Sprintf("message %d on queue number 1", c.lost[0])) {
				t.Errorf("the start reports %q", notices)
			}
			m.seqs = slices.DeleteFunc(m.seqs, func(s Seq) bool { return slices.Contains(c.lost, s) })
			m.fill(4, 7000)
			m.checkAll()
		})
	}
}

func TestBackupOfAStopInPlaceHasNoConsumedMessage(t *testing.T) {
	r := newSpillRig(t, Options{MemoryLimit: 10 << 10})
	m := r.queue(1, 1)
	m.fill(100, 3000)
	var consumed [][]byte
	for i := 10; i < 40; i++ {
		consumed = append(consumed, m.want[m.seqs[i]].Body[:8])
		m.get(i)
	}
	r.stopInPlace()
	snapshot, err := SnapshotClosed(r.opt.Dir)
	r.ok(err)
	defer snapshot.Close()
	if problems, err := snapshot.Check(); err != nil || len(problems) > 0 {
		t.Fatal(problems, err)
	}
	r.ok(snapshot.OmitUnused())
	r.opt.Dir = t.TempDir()
	for _, f := range snapshot.Files {
		in, err := snapshot.Open(f)
		r.ok(err)
		data := make([]byte, f.Size)
		if f.Used == nil {
			f.Used = []Range{{0, f.Size}}
		}
		for _, used := range f.Used {
			_, err := io.ReadFull(in, data[used.Offset:][:used.Length])
			r.ok(err)
		}
		if slices.ContainsFunc(consumed, func(start []byte) bool { return bytes.Contains(data, start) }) {
			t.Errorf("%s has a consumed message", f.Name)
		}
		name := filepath.Join(r.opt.Dir, f.Name)
		r.ok(errors.Join(in.Close(), os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, data, 0o600)))
	}
	r.ok(makeLogDirs(r.opt.FS, r.opt.Dir))
	r.open()
	m.checkAll()
}

func TestConversionsKeepABacklogThatWasLeftInPlace(t *testing.T) {
	r := newSpillRig(t, Options{SpillAll: true})
	m := r.queue(1, 1)
	m.fill(100, 3000)
	m.backOut(3, 250)
	r.stopInPlace()
	r.ok(Replicate(r.opt, Applied{}))
	r.wantFormat(formatReplicated)
	if n := keptBytes(r.opt.Dir); n > 0 {
		t.Errorf("the replicated store has %d bytes in kept files", n)
	}
	r.ok(Unreplicate(r.opt))
	r.wantFormat(formatChunks)
	r.open()
	m.checkAll()
}

// On btrfs a start replaces the files that it overwrites with copies.
func TestStartTurnsOffCopyOnWriteForKeptSpill(t *testing.T) {
	r := newSpillRig(t, Options{SpillAll: true})
	m := r.queue(1, 1)
	m.fill(100, 3000)
	r.stopInPlace()
	if !slices.Contains(r.s.overwrittenFiles(), keptSpillPath(r.opt.Dir)) {
		t.Error("kept.spill is not listed")
	}
	r.ok(r.s.replaceWithCopy(keptSpillPath(r.opt.Dir)))
	r.open()
	m.checkAll()
}

// faultRig is a store on a simulated disk. It has had a stop in place, and has since consumed and changed some of its messages.
type faultRig struct {
	*spillQueue
	power *crashfs.FS
}

func newFaultRig(t *testing.T) *faultRig {
	power := crashfs.New(memoryDir(t))
	r := &spillRig{T: t, disk: &spillDisk{FS: errfs.New(power)}}
	r.opt = Options{Dir: "/d/QM", FS: r.disk, MemoryLimit: 5 << 10, SegmentSize: 64 << 10, Clock: clock.NewFake(time.Unix(0, 0))}
	r.open()
	t.Cleanup(func() { r.s.Close(Preempt, nil) })
	r.ok(r.commit(func(tx *Tx) { tx.Put(3, 1, Rec{Body: []byte("persistent"), Persistent: true}) }))
	m := r.queue(1, 1)
	m.fill(20, 1000)
	r.stopInPlace()
	r.ok(writeFormat(r.disk, r.opt.Dir, formatLog)) // so that the next stop has every step
	r.open()
	r.s.SetClass(1, High)
	r.s.spill.buffer = spillBuffer{size: 16 << 10}
	for _, i := range []int{0, 5, 9} {
		m.get(i)
	}
	m.fill(20, 1000)
	m.get(30)
	m.backOut(7, 200)
	m.backOut(8, 210)
	r.s.vol.inPlaceFrom = smallInPlace
	return &faultRig{m, power}
}

// memoryDir is for the real files of a simulated disk.
func memoryDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "qmgrd-store-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// cutPower ends the process, and loses some of what was not synced. With crashfs.All it is a kill.
func (r *faultRig) cutPower(keep crashfs.Keep, seed int) {
	r.power.CrashAt(1)
	_ = r.s.Close(Preempt, nil)
	var err error
	r.power, err = r.power.Crash(keep, uint64(seed), memoryDir(r.T))
	r.ok(err)
	r.disk.FS = errfs.New(r.power)
}

// tryOpen reports whether the store has started.
func (r *faultRig) tryOpen() bool {
	s, err := startLog(r.opt)
	if err == nil {
		r.s = s
	}
	return err == nil
}

// checkRestored verifies that a running store has only current messages, and all of them if complete is set. It then consumes them,
// and verifies that a power cut brings none back.
func (r *faultRig) checkRestored(complete bool) {
	if !complete {
		restored := r.s.vol.seqs(r.q)
		r.seqs = slices.DeleteFunc(r.seqs, func(s Seq) bool { return !slices.Contains(restored, s) })
	}
	r.checkAll()
	for len(r.seqs) > 0 {
		r.get(0)
	}
	r.cutPower(crashfs.None, 0)
	r.open()
	r.checkAll()
	_, err := r.s.Read(3, 1)
	r.ok(err)
	if left, _ := exists(r.disk, keptSpillPath(r.opt.Dir)); left {
		r.Error("kept.spill is left")
	}
}

// crashAtEachStep repeats run with a crash at each step in turn, until it reports that the store has started.
func crashAtEachStep(t *testing.T, newRig func(*testing.T) *faultRig, run func(*faultRig) (started bool)) {
	for name, keep := range map[string]crashfs.Keep{"kill": crashfs.All, "power cut": crashfs.None, "torn writes": crashfs.Random} {
		for step, crashed := 1, true; crashed; step++ {
			crashed = false
			t.Run(fmt.Sprint(name, " ", step), func(t *testing.T) {
				r := newRig(t)
				r.power.CrashAt(step)
				crashed = !run(r)
				if !crashed {
					r.checkRestored(true)
					return
				}
				r.cutPower(keep, step)
				named, err := exists(r.disk, keptPath(r.opt.Dir))
				r.ok(err)
				r.open()
				r.checkRestored(named)
			})
		}
	}
}

func TestCrashAtEachStepOfAStopInPlaceAndTheNextStart(t *testing.T) {
	testtier.Long(t)
	crashAtEachStep(t, newFaultRig, func(r *faultRig) bool {
		saved := r.s.Close(Immediate, keepAll) == nil && !r.power.Dead()
		r.opt.MemoryLimit = 2 << 10 // the start writes to kept.spill
		return saved && r.tryOpen() && !r.power.Dead()
	})
}

func TestPowerCutAfterAStopInPlaceLosesNothing(t *testing.T) {
	r := newFaultRig(t)
	r.stopInPlace()
	r.cutPower(crashfs.None, 0)
	r.open()
	r.checkRestored(true)
}

// A stop that reports no error has saved everything durably, and a start that fails has left it saved.
func TestFailedCallAtEachStepOfAStopInPlaceAndTheNextStart(t *testing.T) {
	testtier.Long(t)
	full := []errfs.Kind{errfs.Open, errfs.Write, errfs.Allocate, errfs.Truncate, errfs.Rename, errfs.Durable}
	for _, call := range append(full, errfs.Sync, errfs.SyncDir, errfs.DurableSync, errfs.Remove) {
		for _, during := range []string{"stop", "start"} {
			for n, hits := 1, 1; hits > 0; n++ {
				hits = 0
				t.Run(fmt.Sprint(during, " ", call, " ", n), func(t *testing.T) {
					r, rule := newFaultRig(t), &errfs.Rule{Kind: call, N: n, Err: syscall.EIO}
					if slices.Contains(full, call) {
						rule.Err, rule.Short, rule.Sticky = syscall.ENOSPC, true, true
					}
					if during == "stop" {
						r.disk.Set(rule)
					}
					saved := r.s.Close(Immediate, keepAll) == nil
					hits = r.disk.Hits()
					r.cutPower(crashfs.None, 0)
					if during == "start" {
						r.disk.Set(rule)
					}
					r.opt.MemoryLimit = 2 << 10
					started := r.tryOpen()
					hits += r.disk.Hits()
					r.disk.Set(nil)
					if !started {
						r.open()
					}
					r.checkRestored(saved)
				})
			}
		}
	}
}

// stuckNames cannot rename kept.spill, nor remove any spill file.
type stuckNames struct {
	*spillDisk
	recovered atomic.Bool
}

func (d *stuckNames) Rename(from, to string) error {
	if filepath.Base(from) == "kept.spill" && !d.recovered.Load() {
		return syscall.EIO
	}
	return d.spillDisk.Rename(from, to)
}

func (d *stuckNames) Remove(name string) error {
	if strings.HasSuffix(name, spillName) && !d.recovered.Load() {
		return syscall.EIO
	}
	return d.spillDisk.Remove(name)
}

// The old kept file then has the spill file's name, and must not become the next kept.spill.
func TestStopAfterAStartThatCouldNotRenameKeptSpill(t *testing.T) {
	r := newSpillRig(t, Options{SpillAll: true})
	m := r.queue(1, 1)
	m.fill(100, 3000)
	r.stopInPlace()
	disk := &stuckNames{spillDisk: r.disk}
	r.opt.FS = disk
	r.open()
	m.get(0)
	disk.recovered.Store(true)
	r.restart()
	m.checkAll()
}

func TestStopInPlaceAndTheNextStartNeedNoFreeSpace(t *testing.T) {
	r := newSpillRig(t, Options{MemoryLimit: 100 << 10})
	r.s.SetClass(1, High)
	m := r.queue(1, 1)
	m.fill(2000, 100)
	for i := range 100 {
		m.backOut(1900+i, 300)
	}
	r.ok(r.s.requireFormat(formatKeptSpill))
	r.s.allocateKept()
	r.disk.SetRoom(0)
	r.stopInPlace()
	r.disk.SetRoom(0)
	r.opt.MemoryLimit /= 2
	r.open()
	m.checkAll()
}

func FuzzKeptReference(f *testing.F) {
	f.Add(spillRef{q: 1, at: extent{off: 4, head: 2}, newHead: true}.appendTo(nil), []byte("header"))
	dir := f.TempDir()
	if err := os.WriteFile(keptSpillPath(dir), make([]byte, filePage), 0o600); err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, ref, head []byte) {
		if r, ok := parseSpillRef(ref); ok && r.at.size() > 1<<20 {
			return
		}
		file := append(appendKeptHead([]byte(keptMagic), 0, 1, Rec{Head: ref, Body: head}), head...)
		if err := os.WriteFile(keptPath(dir), appendKeptHead(file, 0, 1, Rec{}), 0o600); err != nil {
			t.Fatal(err)
		}
		found := 0
		err := browseKept(vfs.OS(), dir, func(messageKey, []byte) string { return "" }, func(keptRecord) { found++ })
		if found == 1 == errors.Is(err, ErrCorrupt) {
			t.Errorf("%d messages, and %v", found, err)
		}
	})
}
