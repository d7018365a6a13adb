package membudget

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget/hostlimit"
)

// Keeping garbage within the room. The runtime's memory limit is the budget until the data approaches that. It then follows the data,
// because a limit below the data would make the collector run all the time.

// Percentages of Room.
const (
	shortFrom = 70 // message data goes to disk from here, before the alarm refuses anything
	garbage   = 7  // and growth between two collections near the limit
	maxSoft   = 95 // the highest memory limit of the runtime
	ceiling   = 96 // at which callers wait for a collection
)

// brakeWithin is the free room below which garbage alone can get the process killed, while a collection waits for a busy CPU.
const brakeWithin = 32 << 20

var collector collectorState

type collectorState struct {
	mu            sync.Mutex
	applied       int64 // the runtime's limit, as Steer has set it; 0 before that
	chosenEarlier int64 // the runtime's limit before that

	used, room atomic.Int64 // at the last call of Steer
	short      atomic.Bool
	brakes     atomic.Bool // memory is short, or the limit is small
	refuses    atomic.Bool
	calls      atomic.Uint32 // of BrakeSometimes

	collecting sync.Mutex
	collected  int64 // Held after the last forced collection
}

// chosen returns the memory limit that the operator has given the runtime, or hostlimit.None.
func (c *collectorState) chosen() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := debug.SetMemoryLimit(-1); n != c.applied {
		c.chosenEarlier, c.applied = n, n
	}
	return c.chosenEarlier
}

func (c *collectorState) apply(limit int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if limit != c.applied && debug.SetMemoryLimit(-1) == c.applied {
		debug.SetMemoryLimit(limit)
		c.applied = limit
	}
}

// Steer sets the runtime's memory limit for the next collection, and returns the bytes that no collection can free.
// With refuses, Reserve fails for a message that cannot fit. Only the gauge calls it.
func Steer(refuses bool) (used int64) {
	data, gaps := measure()
	room, limit := Room(), budget()
	percent := room / 100
	used = data + max(gaps-garbage*percent, 0) // new objects fill the other gaps
	short := used >= shortFrom*percent
	switch {
	case Host().Limited():
		limit = min(max(limit, data+gaps+min(limit/100, percent)*garbage), maxSoft*percent)
	case os.Getenv("GOMEMLIMIT") == "off":
		limit = hostlimit.None
	case short: // the machine's swap space may hold the rest
		limit = data + gaps + percent*garbage
	case limit != hostlimit.None:
		limit = max(limit, data+gaps+limit/100*garbage)
	}
	c := &collector
	c.apply(limit)
	c.used.Store(used)
	c.room.Store(room)
	c.short.Store(short)
	c.brakes.Store(short || Host().Limited() && room-used < brakeWithin)
	c.refuses.Store(refuses)
	return used
}

// measure returns the live objects, stacks and tables of the runtime, and apart from those the gaps between objects.
func measure() (data, gaps int64) {
	const class = "/memory/classes/"
	s := []metrics.Sample{{Name: class + "total:bytes"}, {Name: class + "heap/released:bytes"}, {Name: class + "heap/free:bytes"},
		{Name: class + "heap/objects:bytes"}, {Name: class + "heap/unused:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	value := func(i int) int64 { return int64(s[i].Value.Uint64()) }
	total, released, free, objects, gaps, live := value(0), value(1), value(2), value(3), value(4), value(5)
	return total - released - free - objects - gaps + live, gaps
}

// Short reports whether the process is so near its limit that message data should be on disk. It is one atomic load.
func Short() bool { return collector.short.Load() }

// Guarded reports whether there is a memory limit, and work may be refused because of it.
func Guarded() bool { return collector.refuses.Load() }

// Brake collects garbage if more bytes could get the process killed, and reports whether it has. The runtime alone does not
// suffice, because it gives up its limit when collections take half of the CPU time.
func Brake(more int64) (collected bool) {
	c := &collector
	percent := c.room.Load() / 100
	if percent == 0 || Held()+more < ceiling*percent {
		return false
	}
	c.collecting.Lock()
	defer c.collecting.Unlock()
	held := Held()
	if grown := held - c.collected; held+more < ceiling*percent || grown >= 0 && grown < percent {
		return false // another caller has just done it
	}
	debug.FreeOSMemory()
	c.collected = Held()
	return true
}

// callsPerBrake spreads the cost of Held, which is about a microsecond.
const callsPerBrake = 16

// BrakeSometimes is Brake for a frequent call. It is one atomic load unless little room is left.
func BrakeSometimes() {
	if collector.brakes.Load() && collector.calls.Add(1)%callsPerBrake == 0 {
		Brake(0)
	}
}

// CollectFor returns the previous holders' messages to the system if a very large one would not fit beside them. On a busy
// machine the runtime stops doing that in order to save CPU time, and several would pile up.
func CollectFor(n int64) {
	if limit := Limit(); n >= limit/8 && Held()+2*n > limit {
		debug.FreeOSMemory()
	} else if n > int64(Large()) {
		Brake(2 * n)
	}
}
