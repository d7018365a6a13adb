package membudget

import (
	"os"
	"runtime/metrics"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget/hostlimit"
)

var cgroup = sync.OnceValue(func() hostlimit.Cgroup { return hostlimit.OwnCgroup(os.DirFS("/")) })

// Held returns the bytes that the runtime has taken from the system and not returned.
func Held() int64 {
	classes := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(classes)
	return int64(classes[0].Value.Uint64() - classes[1].Value.Uint64())
}

// Resident returns how much of Hard is in use, without mapped files. In a container or a unit that has a limit, it includes the
// other processes there, such as a command that docker exec runs. It reads files, and so is much slower than Held.
func Resident() int64 {
	own, err := hostlimit.Anonymous(os.DirFS("/")) // huge pages can make that more than Held
	if err != nil {
		own = Held() // the system has no /proc
	}
	return max(own, Hard()-cgroup().Room())
}
