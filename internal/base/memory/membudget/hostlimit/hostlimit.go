// Package hostlimit reads how much memory the cgroup and the machine allow, for package membudget. It has no state.
package hostlimit

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// None is also the runtime's value for no memory limit.
const None = math.MaxInt64

// Limits are in bytes, or None.
type Limits struct {
	CgroupMax, CgroupHigh, Machine int64
	// Others is the part of the lowest limit of a cgroup that the kernel and other processes have taken.
	Others int64
	// Err says why the cgroup's limit is unknown.
	Err error
}

// Read returns the limits of this process. A test program may replace it before the first call.
var Read = func() Limits {
	root := os.DirFS("/")
	l := Limits{CgroupHigh: memoryHigh(root)}
	l.Machine, _ = limitFrom(memlimit.FromSystem) // it has no limit on a system that does not tell
	l.CgroupMax, l.Err = limitFrom(memlimit.FromCgroup)
	if l.Limited() {
		l.Others = max(l.Lowest()-roomFor(root), 0)
	}
	return l
}

// Lowest returns the limit that is in effect.
func (l Limits) Lowest() int64 { return min(l.CgroupMax, l.CgroupHigh, l.Machine) }

// Limited reports whether a cgroup allows less than the machine has.
func (l Limits) Limited() bool { return l.Lowest() < l.Machine }

// Budget returns 80% of the lowest limit, which leaves the rest for mapped files and socket buffers. Other programs share the
// machine, so without a cgroup's limit it returns None unless the result is below usual.
func (l Limits) Budget(usual int64) int64 {
	budget := l.Lowest() / 5 * 4
	if min(l.CgroupMax, l.CgroupHigh) == None && budget >= usual {
		return None
	}
	return budget
}

// limitFrom does not count it as an error that there is no limit, or that the system or the cgroup cannot have one.
func limitFrom(read func() (uint64, error)) (int64, error) {
	n, err := read()
	for _, absent := range []error{memlimit.ErrNoLimit, memlimit.ErrNoCgroup, memlimit.ErrCgroupsNotSupported, fs.ErrNotExist} {
		if errors.Is(err, absent) {
			return None, nil
		}
	}
	if err != nil {
		return None, fmt.Errorf("the memory limit of the cgroup cannot be read: %w", err)
	}
	if n == 0 {
		return None, nil
	}
	return int64(min(n, None)), nil
}
