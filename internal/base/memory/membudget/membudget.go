// Package membudget is the process's single memory budget. Code that holds message data asks it when to spill to disk
// or to wait.
package membudget

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget/hostlimit"
)

// Default is the budget of a process that has no memory limit.
const Default = 2 << 30

var host = sync.OnceValue(func() hostlimit.Limits { return hostlimit.Read() })

func hostBudget() int64 { return host().Budget(Default) }

// Hard returns the memory beyond which the system kills or stalls the process. GOMEMLIMIT does not change it.
func Hard() int64 { return min(host().CgroupMax, host().CgroupHigh, host().Machine) }

// FollowHost makes the garbage collector keep to what the cgroup and the machine allow, unless it already has a limit or
// GOMEMLIMIT is off. It affects the whole process, so a queue manager inside another program must not call it.
func FollowHost() {
	if os.Getenv("GOMEMLIMIT") == "" && debug.SetMemoryLimit(-1) == hostlimit.None {
		debug.SetMemoryLimit(hostBudget())
	}
}

// Limit returns the budget in bytes: the runtime's memory limit, or else Default if the host allows that much.
func Limit() int64 {
	if n := debug.SetMemoryLimit(-1); n != hostlimit.None {
		return n
	}
	return min(hostBudget(), Default)
}

// Tight reports whether the last garbage collection found more than a third of the budget in use.
func Tight() bool { return Live() > Limit()/3 }

// Live returns the bytes that the last garbage collection found in use.
func Live() int64 { return readMetric("/gc/heap/live:bytes") }

// Allocated returns the bytes on the heap now, including garbage.
func Allocated() int64 { return readMetric("/memory/classes/heap/objects:bytes") }

// TotalAllocated returns the bytes that have been allocated on the heap since the process started.
func TotalAllocated() int64 { return readMetric("/gc/heap/allocs:bytes") }

func readMetric(name string) int64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}
