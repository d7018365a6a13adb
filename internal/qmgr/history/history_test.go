package history

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
	"unicode"
	"unsafe"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
)

// disk is the real one, with failures. It has no syncs.
type disk struct {
	vfs.FS
	free   atomic.Uint64
	broken atomic.Bool
	hung   atomic.Pointer[chan struct{}]
}

type diskFile struct {
	vfs.File
	disk *disk
}

func (d *disk) Free(string) (uint64, error) { return d.free.Load(), nil }
func (d *disk) SyncDir(string) error        { panic("the history must not sync") }
func (diskFile) Sync() error                { panic("the history must not sync") }

func (d *disk) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	return diskFile{f, d}, err
}

func (f diskFile) WriteAt(b []byte, at int64) (int, error) {
	if hung := f.disk.hung.Load(); hung != nil {
		<-*hung
	}
	if f.disk.broken.Load() {
		n, _ := f.File.WriteAt(b[:len(b)/2], at)
		return n, syscall.EIO
	}
	return f.File.WriteAt(b, at)
}

type rig struct {
	*History
	t       *testing.T
	disk    *disk
	dir     string
	short   atomic.Bool
	reports atomic.Int32
	forPuts atomic.Uint64
	queues  func(minute int, visit func(Activity))
}

// scenario runs in virtual time.
func scenario(t *testing.T, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, disk: &disk{FS: vfs.OS()}, dir: filepath.Join(t.TempDir(), Folder), queues: func(int, func(Activity)) {}}
		r.disk.free.Store(1 << 40)
		test(r)
	})
}

func (r *rig) start(size int64) {
	r.History = New(Options{Settings: Settings{Size: size}, Dir: r.dir, FS: r.disk, Clock: clock.Real(), Memory: 1 << 30,
		MemoryShort: r.short.Load, Report: func(error) { r.reports.Add(1) }})
	r.opt.SpaceForPuts = func() (uint64, bool) { return r.forPuts.Load(), r.forPuts.Load() > 0 }
	r.Watch()
	began := time.Now()
	each := func(_ bool, visit func(Activity)) { r.queues(int(time.Since(began).Minutes()), visit) }
	r.Start(Source{Topics: func() int { return 7 }, EachQueue: each})
	synctest.Wait()
}

func (r *rig) stop() { r.check(r.Close()) }

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func id(n int) (id mqi.ID) {
	binary.BigEndian.PutUint64(id[copy(id[:], "AMQ QM1         "):], uint64(n))
	return id
}

var shop = NewParty("shop", "app", "APP.SVRCONN")

// record adds an event for each of some messages.
func (r *rig) record(op Op, first, count int) {
	now := time.Now()
	for i := range count {
		r.Record(now, Committed, &Note{Op: op, Queue: "Q", MsgID: id(first + i), Party: shop, Persistent: true, Time: now.UnixMicro()})
	}
}

func (r *rig) find(q Query) Answer {
	r.t.Helper()
	a, err := r.Reader(r.t.Context()).Events(r.t.Context(), q)
	r.check(err)
	return a
}

func (r *rig) has(n int) bool { return len(r.find(Query{MsgIDs: []mqi.ID{id(n)}}).Events) > 0 }

func (r *rig) size() (total int64) {
	entries, err := os.ReadDir(r.dir)
	r.check(err)
	for _, e := range entries {
		info, err := e.Info()
		r.check(err)
		total += info.Size()
	}
	return total
}

func dropped(a Answer) (count int) {
	for _, g := range a.Coverage.Gaps {
		count += int(g.Count)
	}
	return count
}

func TestHungDiskDelaysNoCallerAndLeavesACountedGap(t *testing.T) {
	for _, short := range []bool{false, true} {
		scenario(t, func(r *rig) {
			r.start(0)
			hung := make(chan struct{})
			r.disk.hung.Store(&hung)
			r.short.Store(short)
			r.record(Put, 0, 1)
			time.Sleep(2 * writeDelay)
			const total = 400_000
			before := time.Now()
			r.record(Put, 1, total-1)
			if waiting := len(r.shares[routine].blocks); time.Since(before) > 0 || waiting > maxBlocks || short && waiting > minBlocks {
				t.Errorf("the caller waited %v, and %d blocks are in memory", time.Since(before), waiting)
			}
			close(hung)
			r.stop()
			written := 0
			_, err := Reader{FS: r.disk, Dir: r.dir}.scan(r.t.Context(), routine, func(_ header, payload []byte) bool {
				return eachEntry(payload, func(*entry) { written++ })
			})
			if lost := dropped(r.find(Query{})); err != nil || lost == 0 || written+lost != total {
				t.Errorf("%d written and %d dropped of %d: %v", written, lost, total, err)
			}
		})
	}
}

func TestStopLeavesAHungWriterTheDirectory(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		hung := make(chan struct{})
		r.disk.hung.Store(&hung)
		if c := r.find(Query{}).Coverage; len(c.Gaps) > 0 {
			t.Errorf("%+v", c)
		}
		r.record(Put, 1, 1)
		if c := r.find(Query{}).Coverage; len(c.Gaps) != 1 || c.Gaps[0].Reason != GapPending {
			t.Errorf("while a write hangs: %+v", c)
		}
		before, atRelease := time.Now(), make(chan int64, 1)
		r.End()
		r.check(r.Leave(func() error { atRelease <- r.size(); return nil }))
		if synctest.Wait(); time.Since(before) > 0 || len(atRelease) > 0 {
			t.Errorf("the stop waited %v, and released the directory %d times", time.Since(before), len(atRelease))
		}
		r.disk.free.Store(0)
		close(hung)
		if synctest.Wait(); <-atRelease != r.size() {
			t.Error("the files changed after the release of the directory")
		}
		if c := r.find(Query{}).Coverage; len(c.Gaps) != 1 || c.Gaps[0].Reason != GapCrash {
			t.Errorf("after the stop: %+v", c)
		}
	})
}

func TestLastWriteRunsBesideTheStop(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		r.record(Put, 1, 1)
		r.End()
		synctest.Wait()
		r.record(Get, 1, 1) // its commit ends while the store closes
		synctest.Wait()
		released := false
		r.check(r.Leave(func() error { released = true; return nil }))
		r.record(Put, 2, 1)
		synctest.Wait()
		if a := r.find(Query{}); !released || len(a.Events) != 2 || len(a.Coverage.Gaps) > 0 {
			t.Errorf("released: %v, %+v", released, a)
		}
	})
}

func TestAnswerCountsOpenWorkWithinItsQueryAndAuthority(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		defer r.stop()
		r.sampler.source.EachUncommitted = func(visit func(string, int)) {
			for i, queue := range []string{"A1", "A2", "B1", "B2", "B3", "B4"} {
				visit(queue, i+1)
			}
		}
		for want, q := range map[string]Query{
			"21 puts or gets on B4, B3, B2, B1, A2 and other queues.": {MsgIDs: []mqi.ID{id(1)}},
			"3 puts or gets on A2, A1.":                               {Queue: "A*"},
			"1 put or get on A1.":                                     {Sees: func(queue, _ string) bool { return queue == "A1" }},
		} {
			a, err := r.Events(r.t.Context(), q)
			if notes := strings.Join(a.Coverage.Notes, " "); err != nil || !strings.Contains(notes, "Not committed yet: "+want) {
				t.Errorf("got %q and %v, want %s", notes, err, want)
			}
		}
		if a, err := r.Events(r.t.Context(), Query{Queue: "C"}); err != nil || a.Coverage.Uncommitted != nil {
			t.Errorf("%+v, %v", a, err)
		}
	})
}

func TestHistoryGivesWayToTheStoreAndOnAReplica(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		r.record(DeadLetter, 1, 1000)
		r.find(Query{})
		r.forPuts.Store(20 << 20)
		time.Sleep(ampleInterval + time.Second)
		info, err := os.Stat(fileName(r.dir, minutes, 1))
		if r.check(err); r.size() > 1000 || info.Mode().Perm() != 0o600 {
			t.Errorf("%d bytes remain, with mode %v", r.size(), info.Mode())
		}
		r.stop()
		r.disk.free.Store(1 << 20)
		fence := errors.New("fenced")
		for _, fenced := range []error{fence, nil} {
			replica := New(Options{Dir: r.dir, FS: r.disk, Clock: clock.Real(), Fence: func() error { return fenced }})
			replica.Watch()
			time.Sleep(2 * spaceInterval)
			if r.check(replica.Close()); (r.size() == 0) != (fenced == nil) {
				t.Errorf("%d bytes remain with the fence %v", r.size(), fenced)
			}
		}
	})
}

func TestLossesTornEarlierHaveTheirGap(t *testing.T) {
	messages, lost := chain{kind: routine}, chain{kind: losses}
	messages.add(header{from: 1e6, to: 90e6})
	lost.add(header{from: 1e6, to: 20e6})
	messages.end(nil, false)
	lost.end(nil, false)
	if c := coverageOf(time.Time{}, time.Time{}, messages, lost); len(c.Gaps) != 1 || !c.Gaps[0].LossesFrom.Equal(micros(20e6)) {
		t.Errorf("%+v", c)
	}
}

func TestUnreadableFileIsAGap(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		r.record(DeadLetter, 1, 1)
		r.stop()
		r.check(os.Mkdir(fileName(r.dir, routine, 2), 0o000))
		if a := r.find(Query{}); len(a.Events) != 1 || len(a.Coverage.Gaps) != 1 || a.Coverage.Gaps[0].Reason != GapDamaged {
			t.Errorf("%+v", a)
		}
	})
}

func TestLongTextsShortenAnAnswer(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		defer r.stop()
		for range 100 {
			r.Record(time.Now(), Committed, &Note{Op: Publish, Topic: strings.Repeat("\x01", maxText), Time: time.Now().UnixMicro()})
		}
		a := r.find(Query{MaxBytes: 1 << 20})
		if text, err := json.Marshal(a); err != nil || !a.More || len(a.Events) == 0 || len(text) > 1<<20 {
			t.Errorf("%d events in %d bytes: %v", len(a.Events), len(text), err)
		}
	})
}

func TestStoryMarksWhatIsUncertain(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		defer r.stop()
		asked, reply := id(1), Note{Op: Expire, Queue: "R", Hashed: true}
		binary.LittleEndian.PutUint32(reply.CorrelID[:], msghead.HashID(&asked))
		counted := func(op Op, n int) Note {
			return Note{Op: op, Queue: "Q", Bytes: uint32(PersistentGets), Detail: &Detail{Count: n, Reason: map[Op]string{Discard: "stopped"}[op]}}
		}
		for _, n := range []Note{counted(Clear, 2), {Op: Put, Queue: "Q", MsgID: asked, Persistent: true}, reply, counted(Discard, 3),
			counted(Clear, 4), counted(Clear, 5)} {
			time.Sleep(time.Second)
			n.Time = time.Now().UnixMicro()
			r.Record(time.Now(), Committed, &n)
		}
		var got []string
		for _, e := range r.find(Query{MsgIDs: []mqi.ID{asked}}).Events {
			got = append(got, e.Text)
		}
		if !slices.Equal(got, []string{"put on Q, 0 bytes", "a reply, a report or the message in transit expired on R",
			"probably among 4 messages cleared from Q"}) {
			t.Errorf("%q", got)
		}
	})
}

func TestGrowthBeginsAfterTheLastSteadyDepth(t *testing.T) {
	var points []Point
	for hour, depth := range slices.Concat([]uint64{0}, slices.Repeat([]uint64{500}, 600), []uint64{2000, 3500, 5000}) {
		points = append(points, Point{Time: time.Unix(int64(hour)*3600, 0), Depth: depth})
	}
	if g := growthOf(points); g.Began != points[600] {
		t.Errorf("%+v", g)
	}
}

func TestRecentDepthsSkipOlderFiles(t *testing.T) {
	dir := t.TempDir()
	for n := range int64(5) {
		data := make([]byte, headerSize)
		(&header{sequence: uint32(n), from: 100 + n*100, to: 200 + n*100}).seal(data)
		if err := os.WriteFile(fileName(dir, minutes, uint64(n)), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	read, r := 0, Reader{FS: vfs.OS(), Dir: dir, samplesSince: 550}
	c, err := r.scan(t.Context(), minutes, func(header, []byte) bool { read++; return true })
	if err != nil || read != 2 || c.from != 100 {
		t.Errorf("%d files were read, from %d: %v", read, c.from, err)
	}
}

func TestFailedWriteIsAGapAndIsReportedOnce(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		defer r.stop()
		r.record(Put, 1, 1)
		r.find(Query{})
		r.disk.broken.Store(true)
		for n := 2; n < 5; n++ {
			r.record(Put, n, 1)
			if a := r.find(Query{}); dropped(a) != n-1 {
				t.Errorf("while writes fail: %+v", a.Coverage)
			}
		}
		r.disk.broken.Store(false)
		r.record(Put, 5, 1)
		if a := r.find(Query{}); len(a.Events) != 2 || dropped(a) != 3 || r.reports.Load() != 1 {
			t.Errorf("%d reports: %+v", r.reports.Load(), a)
		}
	})
}

func TestShortDiskGetsItsSpaceBack(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		defer r.stop()
		r.record(Put, 1, 50_000)
		r.record(DeadLetter, 60_000, 1)
		r.find(Query{})
		r.disk.free.Store(200 << 20)
		r.record(Put, 70_000, 5)
		if a := r.find(Query{}); len(a.Events) != 1 || dropped(a) != 5 || r.size() > 10<<10 {
			t.Errorf("%d bytes remain: %+v", r.size(), a)
		}
		r.disk.free.Store(100 << 20)
		if time.Sleep(sampleInterval + time.Second); r.size() != 0 {
			t.Errorf("%d bytes remain without traffic", r.size())
		}
		r.disk.free.Store(1 << 40)
		if r.record(Put, 80_000, 1); !r.has(80_000) {
			t.Error("the history has not resumed")
		}
	})
}

func TestFloodsKeepToTheSizeAndSpareRareEvents(t *testing.T) {
	scenario(t, func(r *rig) {
		const size = 4 << 20
		r.start(size)
		defer r.stop()
		r.record(Put, 1, 1)
		r.record(DeadLetter, 2, 1)
		for round := 1; round <= 30; round++ {
			r.record(Put, round*10_000, 5000)
			for i := range 1000 {
				r.Record(time.Now(), Committed, &Note{Op: Expire, Queue: "Q", MsgID: id(round*10_000 + 5000 + i),
					Time: time.Now().UnixMicro()})
			}
			time.Sleep(time.Second)
		}
		c := r.find(Query{}).Coverage
		if r.has(1) || !r.has(2) || !r.has(300_000) || r.size() > size || len(c.Gaps) > 0 || !c.LossesFrom.Before(c.From) ||
			!c.LossesFrom.Before(c.NonpersistentLossesFrom) {
			t.Errorf("%d bytes: %+v", r.size(), c)
		}
	})
}

func TestDamageCostsOnlyItsOwnBlockAndIsStated(t *testing.T) {
	scenario(t, func(r *rig) {
		const blocks = 6
		r.start(0)
		for n := 1; n <= blocks; n++ {
			r.record(Put, n, 1)
			time.Sleep(time.Second)
		}
		r.stop()
		name := fileName(r.dir, routine, 1)
		whole, err := os.ReadFile(name)
		r.check(err)
		first, size := headerSize, (len(whole)-2*headerSize)/blocks
		for at := first; at < len(whole); at += 7 {
			flipped := slices.Clone(whole)
			flipped[at] ^= 0x10
			for want, data := range map[int][]byte{blocks - 1 + (at-first)/size/blocks: flipped, -min((at-first)/size, blocks): whole[:at]} {
				r.check(os.WriteFile(name, data, 0o600))
				if a := r.find(Query{}); len(a.Events) != max(want, -want) || len(a.Coverage.Gaps) == 0 {
					t.Fatalf("byte %d of %d: want %d events and a gap, got %+v", at, len(data), want, a)
				}
			}
		}
		r.check(os.WriteFile(name, whole[:first+size+size/2], 0o600))
		r.start(0)
		defer r.stop()
		r.record(Put, 9, 1)
		if a := r.find(Query{}); len(a.Events) != 2 || a.Coverage.Gaps[0].Reason != GapCrash {
			t.Errorf("after a start with a torn file: %+v", a)
		}
	})
}

func TestEntriesReadBackAsWritten(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	text := func() string { return []string{"", "", "A", "B", "\x00\xff", strings.Repeat("t", 300)}[random.IntN(6)] }
	someID := func() mqi.ID { return []mqi.ID{{}, id(1), id(2)}[random.IntN(3)] }
	var e encoder
	var payload []byte
	var want []entry
	e.reset()
	for range 500 {
		n := &Note{Op: Put, MsgID: someID(), CorrelID: someID(), Queue: text(), Topic: text(), Subscription: text(),
			Time: random.Int64N(1 << 50), Bytes: random.Uint32(), Party: &Party{names: text(), Cause: id(3)},
			Detail: &Detail{text(), text(), text(), text(), random.IntN(3)}}
		ended, d := random.Int64N(1<<50), n.Detail
		payload = e.append(payload, ended, Committed, n)
		want = append(want, entry{op: Put, time: n.Time, ended: ended, bytes: uint64(n.Bytes), count: uint64(d.Count), msgID: n.MsgID,
			correlID: n.CorrelID, cause: id(3),
			texts: [...]string{n.Queue, n.Party.names, n.Topic, n.Subscription, d.Opened, d.Destination, d.DestinationQMgr, d.Reason}})
	}
	var got []entry
	if !eachEntry(payload, func(e *entry) { got = append(got, *e); got[len(got)-1].flags = 0 }) || !slices.Equal(got, want) {
		t.Errorf("%d entries of %d came back, or they differ", len(got), len(want))
	}
}

func TestRecordingAllocatesNothing(t *testing.T) {
	if invariants.Enabled {
		t.Skip("the lock checks allocate")
	}
	h, now := New(Options{Memory: 1 << 30, MemoryShort: func() bool { return false }}), time.Now()
	n := &Note{Op: Put, Queue: "Q", Party: shop, Persistent: true}
	if allocations := testing.AllocsPerRun(1000, func() { h.Record(now, Committed, n) }); allocations > 0 || unsafe.Sizeof(*n) > 128 {
		t.Errorf("%v allocations, and a note of %d bytes", allocations, unsafe.Sizeof(*n))
	}
}

func TestStoryFollowsRepliesCausesAndHashesWithinAuthority(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		defer r.stop()
		unread, reply := Note{Op: Expire, Queue: "REPLY", Hashed: true}, id(3)
		if hash := msghead.HashID(&reply); hash != 0x9f15a38b {
			t.Errorf("the hash of an identifier is stored, but has changed to %#x", hash)
		}
		binary.LittleEndian.PutUint32(unread.MsgID[:], msghead.HashID(&reply))
		for _, n := range []Note{{Op: Put, Queue: "IN", MsgID: id(1)}, {Op: Put, Queue: "IN", MsgID: id(9)},
			{Op: Put, Queue: "REQUEST", MsgID: id(2), Party: &Party{Cause: id(1)}},
			{Op: Put, Queue: "REPLY", MsgID: id(3), CorrelID: id(2)}, unread} {
			time.Sleep(time.Second)
			n.Time = time.Now().UnixMicro()
			r.Record(time.Now(), Committed, &n)
		}
		for hidden, want := range map[string]string{"": "put IN 01, put REQUEST 02, put REPLY 03, expire REPLY 03", "REQUEST": "put IN 01"} {
			var got []string
			for _, e := range r.find(Query{MsgIDs: []mqi.ID{id(1)}, Sees: func(queue, _ string) bool { return queue != hidden }}).Events {
				got = append(got, e.Op+" "+e.Queue+" "+e.MsgID[46:])
			}
			if strings.Join(got, ", ") != want {
				t.Errorf("without %q: got %q, want %s", hidden, got, want)
			}
		}
	})
}

func TestDepthsGoByMinutesAndThenByHours(t *testing.T) {
	scenario(t, func(r *rig) {
		r.queues = func(minute int, visit func(Activity)) {
			visit(Activity{"Q", uint64(minute%2 + 100*max(minute-150, 0)), uint64(600 * minute), 0, 0})
		}
		began := time.Now()
		r.start(0)
		time.Sleep(3*time.Hour + time.Second)
		r.stop()
		read := func() Depths {
			d, err := r.Reader(r.t.Context()).Depths(r.t.Context(), map[string]bool{"Q": true}, Query{})
			r.check(err)
			return d
		}
		d := read()
		if last := d.Points[len(d.Points)-1]; len(d.Points) != 181 || last.Puts != 600 || last.Seconds != 60 || last.Topics != 7 ||
			!d.Growth.Began.Time.Equal(began.Add(150*time.Minute)) || d.Growth.Reached.Depth != 3000 || len(d.Coverage.Gaps) > 0 {
			t.Errorf("%d points, the last %+v: %s %+v", len(d.Points), last, d.Summary(time.UTC), d.Coverage)
		}
		r.check(os.Remove(fileName(r.dir, minutes, 1)))
		if d = read(); len(d.Points) != 3 || d.Points[2].Puts != 36000 || d.Points[2].Depth != 3000 || !d.Coverage.From.Equal(began) {
			t.Errorf("hours: %+v", d)
		}
	})
}

func TestSamplesKeepTheBusiestQueuesWithinTheirSize(t *testing.T) {
	if block := int64(headerSize + maxSampleSize); 2*24*60*block > minutesSize-maxFileSize || 31*24*block > hoursSize-maxFileSize {
		t.Error("the files do not hold two days and a month")
	}
	scenario(t, func(r *rig) {
		name := func(n int) string { return fmt.Sprintf("%d.%s", n, strings.Repeat("Q", 40)) }
		r.queues = func(minute int, visit func(Activity)) {
			for n := range 5000 {
				visit(Activity{name(n), 0, uint64(n * (minute + 1)), 0, 0})
			}
		}
		r.start(0)
		defer r.stop()
		time.Sleep(sampleInterval + time.Second)
		for n, points := range map[int]int{4999: 2, 4000: 0} {
			d, err := r.Reader(r.t.Context()).Depths(r.t.Context(), map[string]bool{name(n): true}, Query{})
			if err != nil || len(d.Points) != points || d.Omitted != 2-points || r.size() > 3*maxSampleSize {
				t.Errorf("queue %d, %d bytes: %+v, %v", n, r.size(), d, err)
			}
		}
		if recent := r.Recent(); recent[name(4999)] != 4999 {
			t.Errorf("%d recent messages", recent[name(4999)])
		}
	})
}

func TestGrowth(t *testing.T) {
	for want, depths := range map[string][]uint64{"none": {5, 5, 3}, "none yet": {}, "3 to 5": {0, 2, 1, 0, 50, 100, 100},
		"1 to 2": {0, 0, 900, 0, 3}, "3 to 5 again": {0, 900, 0, 0, 100, 300}} {
		var points []Point
		for i, depth := range depths {
			points = append(points, Point{Depth: depth, Puts: uint64(i)})
		}
		got := "none"
		if g := growthOf(points); g != nil {
			got = fmt.Sprint(g.Began.Puts, " to ", g.Reached.Puts)
		}
		if !strings.HasPrefix(want, got) {
			t.Errorf("%v: got %s, want %s", depths, got, want)
		}
	}
}

// oneFile is a folder in which every share has the same file.
type oneFile struct {
	vfs.FS
	vfs.File
	data []byte
}

func (oneFile) List(string) (names []string, _ error) {
	for kind := range shareCount {
		names = append(names, filepath.Base(fileName("", kind, 1)))
	}
	return names, nil
}

func (f oneFile) OpenFile(string, int, fs.FileMode) (vfs.File, error) { return f, nil }
func (f oneFile) Size() (int64, error)                                { return int64(len(f.data)), nil }
func (f oneFile) ReadAt(b []byte, _ int64) (int, error)               { return copy(b, f.data), nil }
func (oneFile) Close() error                                          { return nil }

// FuzzReader also reads its input as the payload of an intact block, because random changes do not keep a checksum.
func FuzzReader(f *testing.F) {
	var e encoder
	e.reset()
	entries := e.append(nil, 5, BackedOut, &Note{Op: Put, Queue: "Q", Topic: "\x1b", MsgID: id(1), Party: shop, Detail: &Detail{Count: 1}})
	entries = e.append(entries, 6, Committed, &Note{Op: Expire, Queue: "Q", Hashed: true})
	sealed := func(payload []byte) []byte {
		data := append(make([]byte, headerSize), payload...)
		(&header{to: 9, hashed: true, lost: loss{1, 2, 3}}).seal(data)
		return data
	}
	f.Add(entries)
	f.Add(sealed(entries))
	f.Add((&sample{time: 5, length: 1, queues: []Activity{{"Q", 1, 2, 3, 4}, {"QQ", 1, 0, 0, 0}}}).appendTo(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		r := Reader{FS: oneFile{data: slices.Concat(data, sealed(data), sealed(entries))}}
		story, err := r.Events(t.Context(), Query{MsgIDs: []mqi.ID{id(1)}})
		all, allErr := r.Events(t.Context(), Query{})
		depths, depthsErr := r.Depths(t.Context(), map[string]bool{"Q": true}, Query{})
		_, jsonErr := json.Marshal([]any{story, all, depths, depths.Summary(time.UTC)})
		if err := errors.Join(err, allErr, depthsErr, jsonErr); err != nil || len(story.Events) == 0 {
			t.Fatalf("the intact block has %d events: %v", len(story.Events), err)
		}
		for _, e := range all.Events {
			if strings.ContainsFunc(e.Text, unicode.IsControl) {
				t.Fatalf("%q", e.Text)
			}
		}
	})
}

// BenchmarkFindInFullHistory should take less than half a second.
func BenchmarkFindInFullHistory(b *testing.B) {
	h := New(Options{Dir: b.TempDir(), FS: vfs.OS(), Clock: clock.Real(), Memory: 1 << 30, MemoryShort: func() bool { return false },
		Report: func(err error) { b.Error(err) }})
	h.Start(Source{Topics: func() int { return 0 }, EachQueue: func(bool, func(Activity)) {}})
	defer h.Close()
	const messages = 1_500_000
	for n := range messages {
		for _, note := range []Note{{Op: Put}, {Op: Expire}, {Op: DeadLetter}} {
			note.Queue, note.MsgID, note.Party, note.Time = "Q", id(n), shop, time.Now().UnixMicro()
			h.Record(time.Now(), Committed, &note)
		}
		if n%10_000 == 0 {
			h.flush(b.Context())
		}
	}
	for b.Loop() {
		if a, err := h.Reader(b.Context()).Events(b.Context(), Query{MsgIDs: []mqi.ID{id(messages - 1)}}); err != nil || len(a.Events) != 3 {
			b.Fatal(a, err)
		}
	}
}
