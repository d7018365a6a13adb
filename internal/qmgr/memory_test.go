package qmgr

import (
	"fmt"
	goruntime "runtime"
	"runtime/debug"
	"testing"
	"time"
	"weak"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
	"github.com/qmgrd/qmgrd/internal/store"
)

// liveHeap returns the bytes of reachable objects.
func liveHeap() int {
	goruntime.GC()
	debug.FreeOSMemory() // the second collection empties the pools
	var stats goruntime.MemStats
	goruntime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// memoryScale returns how many of the full number of objects a test creates.
func memoryScale(full int) int {
	return testtier.Rounds(full/25, full)
}

// wantMemory allows the live heap to grow by two thirds of limit, because the daemon lets garbage add half (daemon/tuning).
func wantMemory(t *testing.T, when string, before, limit int) {
	t.Helper()
	grown := liveHeap() - before
	t.Logf("%s: the live heap has grown by %d KiB", when, grown>>10)
	if grown > limit*2/3 {
		t.Errorf("want at most %d KiB", limit*2/3>>10)
	}
}

func TestMemoryOfSubscriptionsWithOneMessage(t *testing.T) {
	r := newRig(t, started, onDisk)
	n, limit, before := memoryScale(50_000), memoryScale(400<<20), liveHeap()
	const batch = 200
	for first := 0; first < n; first += batch {
		script := ""
		for i := first; i < first+batch; i++ {
			script += fmt.Sprintf("DEFINE SUB(S%d) TOPICSTR('t/%d') DESTCLAS(MANAGED)\n", i, i)
		}
		r.script(script)
		for i := first; i < first+batch; i++ {
			r.pub(fmt.Sprint("t/", i), "small", mqi.MQPMO_SYNCPOINT, func(md *mqi.MD) { md.Persistence = mqi.MQPER_PERSISTENT })
		}
		wantRC(t, r.c.Commit(bg), 0)
	}
	wantMemory(t, "after the publications", before, limit)
	before = liveHeap()
	stopped := r.m // the rig's cleanup may keep it, so it counts on both sides
	r.restart(store.Quiesce)
	wantMemory(t, "after a restart", before, limit)
	goruntime.KeepAlive(stopped)
	messages := 0
	for _, o := range r.m.localQueues(nil) {
		messages += o.Queue.depth()
	}
	if messages < n {
		t.Errorf("%d messages for %d subscriptions", messages, n)
	}
}

// useTemporaryQueue creates a temporary queue and puts one message to it.
func useTemporaryQueue(t *testing.T, c *Conn) Handle {
	od := mqi.DefaultOD()
	od.ObjectName, od.DynamicQName = "SYSTEM.DEFAULT.MODEL.QUEUE", "TEMP.*"
	h, err := c.Open(bg, &od, inOut)
	wantRC(t, err, 0)
	_, err = tryPut(c, h, "small", 0)
	wantRC(t, err, 0)
	return h
}

func TestMemoryOfStatisticsOnTemporaryQueues(t *testing.T) {
	r := newRig(t, started)
	r.ok("ALTER QMGR STATQ(ON) ACCTQ(ON)")
	r.ok("ALTER QLOCAL(" + statistics.AccountingQueue + ") MAXDEPTH(5000)")
	before := liveHeap()
	for range memoryScale(5000) {
		c := r.connectAs("app")
		for range 4 {
			useTemporaryQueue(t, c)
			h, _ := r.managed(c, "t", 0)
			_, _, err := tryGet(c, h, 0) // makes the statistics count the queue
			wantRC(t, err, mqi.MQRC_NO_MSG_AVAILABLE)
		}
		r.pub("t", "small", 0)
		wantRC(t, c.Disconnect(bg), 0)
	}
	if unread := r.m.Lookup(ClassQueue, statistics.AccountingQueue).Queue.depth(); unread != memoryScale(5000) {
		t.Errorf("%d accounting messages", unread)
	}
	const idle = 25 << 20 // resident memory that is not heap
	wantMemory(t, "after the last connection", before, memoryScale(100<<20-idle))
}

func TestStatisticsKeepNoDeletedQueue(t *testing.T) {
	r := newRig(t, started)
	r.ok("ALTER QMGR STATQ(ON) ACCTQ(ON)")
	h := useTemporaryQueue(t, r.c)
	q := r.c.handles[h].queue
	name, watched, queue := q.obj.Name, q.watched, weak.Make(q)
	r.close(r.c, h, 0)
	useTemporaryQueue(t, r.c) // a connection remembers its last put
	r.eventually("the deleted queue is collected", func() bool {
		goruntime.GC()
		return queue.Value() == nil
	})
	if low, high := watched.DepthRange(); watched.Name() != name || watched.Origin().Type != "TEMPDYN" || low != 0 || high != 1 {
		t.Errorf("the statistics have queue %s with depths %d to %d", watched.Name(), low, high)
	}
}

// The runtime keeps what a stopped timer refers to.
func TestACopySetsNoTimer(t *testing.T) {
	clk := &timerCounter{Clock: clock.Real()}
	m, err := newManager(Options{Name: "QM1", Store: store.OpenMem(), Clock: clk, Log: new(zerolog.Nop())})
	if err != nil {
		t.Fatal(err)
	}
	other, err := m.Copy(newRig(t, started).m.Catalog().Definitions())
	if err != nil {
		t.Fatal(err)
	}
	if err := other.Stop(bg, store.Immediate); err != nil || clk.timers != 0 {
		t.Errorf("got %d timers and error %v", clk.timers, err)
	}
}

type timerCounter struct {
	clock.Clock
	timers int
}

func (c *timerCounter) AfterFunc(d time.Duration, f func()) clock.Timer {
	c.timers++
	return c.Clock.AfterFunc(d, f)
}
