// Package statistics counts MQI calls. It always keeps totals, and writes statistics and accounting messages while STATMQI, STATQ,
// ACCTMQI or ACCTQ ask for them.
package statistics

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// The queues of the messages.
const (
	StatisticsQueue = "SYSTEM.ADMIN.STATISTICS.QUEUE"
	AccountingQueue = "SYSTEM.ADMIN.ACCOUNTING.QUEUE"
)

// Queue is a local queue. Its value must be comparable.
type Queue interface {
	Name() string
	Origin() Origin
	// Monitoring returns STATQ and ACCTQ. It is called for every MQI call on the queue.
	Monitoring() (statQ, acctQ string)
	// DepthRange returns the lowest and highest depth since it was last called.
	DepthRange() (low, high int)
}

// Origin is a queue's CRDATE, CRTIME and DEFTYPE.
type Origin struct{ Date, Time, Type string }

// Options connect a Collector to its queue manager. The functions are called with no lock held.
type Options struct {
	QMgr        string
	Clock       clock.Clock
	Def         func() *objdef.Def // of the queue manager
	Connections func() int
	Put         func(queue, format string, msgs ...mqi.CFMsg)
}

// Collector holds the counters of the current interval. It is safe for concurrent use.
type Collector struct {
	opt      Options
	switches atomic.Pointer[switches]
	totals   runningTotals

	mu      invariants.Ranked[invariants.Leaf] // also guards Application.account
	since   time.Time
	calls   counts
	queues  queueTable[queueTotals]
	timer   clock.Timer
	stopped bool
	writing sync.WaitGroup
}

// New returns a collector whose first interval begins with Start.
func New(o Options) *Collector { return &Collector{opt: o} }

// switches caches the queue manager's attributes.
type switches struct {
	def              *objdef.Def // that they were read from
	statMQI, acctMQI bool
	acctOverride     bool // ACCTCONO
	statQ, acctQ     string
}

func (c *Collector) current() *switches {
	d := c.opt.Def()
	s := c.switches.Load()
	if s == nil || s.def != d {
		s = &switches{def: d, statMQI: d.Get("STATMQI") == "ON", acctMQI: d.Get("ACCTMQI") == "ON",
			acctOverride: d.Get("ACCTCONO") == "ENABLED", statQ: d.Get("STATQ"), acctQ: d.Get("ACCTQ")}
		c.switches.Store(s)
	}
	return s
}

// switchedOn combines a queue manager's attribute with a queue's. NONE overrides all queues.
func switchedOn(all, own string) bool {
	return all != "NONE" && own != "OFF" && (own == "ON" || all == "ON")
}

// Count counts a call. app is nil if it is not to be accounted, and q if it concerns no queue.
func (c *Collector) Count(app *Application, q Queue, call *Call) {
	c.totals.add(app, call)
	on := c.current()
	statQ, acctQ := false, false
	if q != nil {
		stat, acct := q.Monitoring()
		statQ, acctQ = switchedOn(on.statQ, stat), app.accountsQueue(on, acct)
	}
	acctMQI := app.accountsCalls(on)
	if !on.statMQI && !statQ && !acctMQI && !acctQ {
		return
	}
	now := c.opt.Clock.Now()
	if call.Kind == Get {
		call.onQueue = call.age(now)
	}
	overdue := false
	c.locked(func() {
		if on.statMQI {
			c.calls.add(call)
		}
		if statQ {
			c.queues.of(q).add(call)
		}
		if acctMQI || acctQ {
			overdue = app.count(call, acctMQI, acctQ, q, now).overdue(on, now)
		}
	})
	if overdue && call.Kind != Disconnect && call.Kind != Break {
		c.writeAccount(app, stillConnected)
	}
}

func (c *Collector) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

type queueTable[C any] map[Queue]*C

func (t *queueTable[C]) of(q Queue) *C {
	if *t == nil {
		*t = queueTable[C]{}
	}
	if (*t)[q] == nil {
		(*t)[q] = new(C)
	}
	return (*t)[q]
}

// Start begins the first interval.
func (c *Collector) Start() {
	interval := c.interval()
	c.locked(func() { c.since, c.timer = c.opt.Clock.Now(), c.opt.Clock.AfterFunc(interval, c.tick) })
}

func (c *Collector) interval() time.Duration {
	return time.Duration(objdef.NumAttr(c.opt.Def(), "STATINT", 1800)) * time.Second
}

// Reschedule applies the current STATINT to the current interval.
func (c *Collector) Reschedule() {
	interval := c.interval()
	c.locked(func() {
		if c.timer != nil && !c.stopped {
			c.timer.Reset(max(c.since.Add(interval).Sub(c.opt.Clock.Now()), 0))
		}
	})
}

func (c *Collector) tick() {
	running := false
	c.locked(func() {
		if running = !c.stopped; running {
			c.writing.Add(1)
		}
	})
	if running {
		defer c.writing.Done()
		c.EndInterval()
	}
}

// Stop ends the last interval and writes its messages.
func (c *Collector) Stop() {
	running := false
	c.locked(func() {
		if running, c.stopped = c.timer != nil && !c.stopped, true; running {
			c.timer.Stop()
		}
	})
	invariants.Blocking("waiting for statistics that are being written")
	c.writing.Wait()
	if running {
		c.EndInterval()
	}
}

// EndInterval writes the statistics messages and begins the next interval.
func (c *Collector) EndInterval() {
	var (
		calls  counts
		queues queueTable[queueTotals]
		since  time.Time
	)
	now := c.opt.Clock.Now()
	c.locked(func() {
		calls, queues, since = c.calls, c.queues, c.since
		c.calls, c.queues, c.since = counts{}, nil, now
	})
	head := c.intervalParams(since, now)
	if c.current().statMQI {
		calls.connsMax = int32(c.opt.Connections())
		c.put(mqi.MQCFT_STATISTICS, mqi.MQCMD_STATISTICS_MQI, slices.Concat(head, calls.params(true)))
	}
	c.putQueues(mqi.MQCFT_STATISTICS, mqi.MQCMD_STATISTICS_Q, head, queues.groups(statisticsOf))
	c.Reschedule()
}
