// Package hostlimit reads how much memory the cgroup and the machine allow, for package membudget. It has no state.
package hostlimit

import (
	"io/fs"
	"math"
	"os"
	"path"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// None is also the runtime's value for no memory limit.
const None = math.MaxInt64

// Limits are in bytes, or None.
type Limits struct{ CgroupMax, CgroupHigh, Machine int64 }

// Read returns the limits of this process. A test program may replace it before the first call.
var Read = func() Limits {
	return Limits{limitFrom(memlimit.FromCgroup), memoryHigh(os.DirFS("/")), limitFrom(memlimit.FromSystem)}
}

// Budget returns 80% of the lowest limit, which leaves the rest for mapped files and socket buffers. Other programs share the
// machine, so without a cgroup's limit it returns None unless the result is below usual.
func (l Limits) Budget(usual int64) int64 {
	cgroup := min(l.CgroupMax, l.CgroupHigh)
	budget := min(cgroup, l.Machine) / 5 * 4
	if cgroup == None && budget >= usual {
		return None
	}
	return budget
}

func limitFrom(read func() (uint64, error)) int64 {
	n, err := read()
	if err != nil || n == 0 {
		return None
	}
	return int64(min(n, None))
}

// memoryHigh returns the lowest memory.high (systemd's MemoryHigh) of this process's cgroup and its ancestors. Above it, the
// kernel slows the process almost to a halt.
func memoryHigh(root fs.FS) int64 {
	group, found := version2Group(root)
	if !found {
		return None
	}
	lowest, dir := int64(None), mountPoint
	for name := range strings.SplitSeq(group, "/") { // the first name is empty, and stands for the root
		dir = path.Join(dir, name)
		lowest = min(lowest, readLimit(root, path.Join(dir, "memory.high")))
	}
	return lowest
}
