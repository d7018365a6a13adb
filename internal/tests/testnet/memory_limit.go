package testnet

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget/hostlimit"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// A memory limit for a node in a process of its own. Normally it is imitated: the process reads it from a file, and the test fails if
// the memory of the process and its children reaches it. With QMGRD_REAL_LIMIT=1, systemd sets MemoryMax, and the kernel kills.

const limitFileVariable = "TESTNET_MEMORY_LIMIT_FILE"

// RealMemoryLimit reports whether Options.MemoryLimit is that of a cgroup.
func RealMemoryLimit() bool { return os.Getenv("QMGRD_REAL_LIMIT") == "1" }

type memoryLimit struct {
	file    string
	scope   string
	mib     atomic.Int64
	peakKiB atomic.Int64
}

// imitateLimit runs in the child.
func imitateLimit() {
	file := os.Getenv(limitFileVariable)
	if file == "" {
		return
	}
	hostlimit.Read = func() hostlimit.Limits {
		limits := hostlimit.Limits{CgroupMax: hostlimit.None, CgroupHigh: hostlimit.None, Machine: hostlimit.None}
		text, _ := os.ReadFile(file) // the error of ParseInt reports it
		mib, err := strconv.ParseInt(string(text), 10, 64)
		if limits.Err = err; err == nil {
			limits.CgroupMax, limits.Others = mib<<20, childrenKiB(os.Getpid())<<10
		}
		if invariants.Enabled { // membudget adds all memory outside the Go runtime, and the race detector's alone can reach the limit
			limits.Others -= max(anonymousKiB(os.Getpid())<<10-membudget.Held(), 0)
		}
		return limits
	}
}

// limitMemory changes the command that starts the node.
func (n *Node) limitMemory(cmd *exec.Cmd) {
	n.t.Helper()
	l := &n.limit
	if n.opt.MemoryLimit == 0 {
		return
	}
	l.mib.CompareAndSwap(0, int64(n.opt.MemoryLimit))
	if !RealMemoryLimit() {
		l.file = filepath.Join(n.t.TempDir(), "limit")
		n.SetMemoryLimit(int(l.mib.Load()))
		cmd.Env = append(cmd.Env, limitFileVariable+"="+l.file)
		return
	}
	l.scope = fmt.Sprintf("testnet-%d.scope", time.Now().UnixNano())
	cmd.Args = append([]string{"systemd-run", "--quiet", "--scope", "--unit", l.scope, "-p", fmt.Sprintf("MemoryMax=%dM", l.mib.Load()),
		"-p", "MemorySwapMax=0", cmd.Path}, cmd.Args[1:]...)
	cmd.Path, cmd.Err = exec.LookPath("systemd-run")
}

// LimitMemory gives each instance a limit in MiB, before its start.
func (r *Replicated) LimitMemory(mib int) {
	for _, n := range r.Instances {
		n.opt.MemoryLimit = mib
	}
}

// SetMemoryLimit changes Options.MemoryLimit while the node runs. 0 makes an imitated limit unreadable.
func (n *Node) SetMemoryLimit(mib int) {
	n.t.Helper()
	l, text := &n.limit, "unreadable"
	if mib > 0 {
		l.mib.Store(int64(mib))
		text = strconv.Itoa(mib)
	}
	var err error
	if RealMemoryLimit() {
		err = exec.Command("systemctl", "set-property", "--runtime", l.scope, "MemoryMax="+text+"M").Run()
	} else if err = os.WriteFile(l.file+".new", []byte(text), 0o600); err == nil {
		err = os.Rename(l.file+".new", l.file)
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

// watchMemory runs until the process has ended.
func (n *Node) watchMemory(pid int) {
	const kernelKiB = 1024 // what a cgroup is charged at least for page tables, stacks and sockets
	l, interval := &n.limit, 2*time.Millisecond
	if RealMemoryLimit() {
		interval = time.Second
	}
	var children int64
	reported := false
	for i := 0; ; i++ {
		if _, err := os.Stat(fmt.Sprint("/proc/", pid)); err != nil {
			return
		}
		own := anonymousKiB(pid)
		if i%100 == 0 {
			children = childrenKiB(pid)
		}
		used := own + children + kernelKiB
		l.peakKiB.Store(max(l.peakKiB.Load(), used))
		if used >= l.mib.Load()<<10 && !RealMemoryLimit() && !reported && testtier.Stride(2) == 1 { // the race detector needs more
			reported = true
			n.t.Errorf("%s would have been killed at %s: it uses %d KiB, and its limit is %d MiB", n.Name,
				time.Now().Format(time.TimeOnly), used, l.mib.Load())
		}
		time.Sleep(interval)
	}
}

// PeakUnderLimit returns the most MiB that the kernel could not have reclaimed from a node with Options.MemoryLimit, over all its runs.
func (n *Node) PeakUnderLimit() int { return int(n.limit.peakKiB.Load() >> 10) }

// AnonymousMiB returns the memory of the node's process now, without the program and mapped files.
func (n *Node) AnonymousMiB() int { return int(anonymousKiB(n.Pid()) >> 10) }

// anonymousKiB returns 0 if the process has ended.
func anonymousKiB(pid int) (kib int64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	_, _ = fmt.Sscan(rest, &kib)
	return kib
}

func childrenKiB(pid int) (kib int64) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, name := range lists {
		list, _ := os.ReadFile(name) // the thread may have ended
		for field := range strings.FieldsSeq(string(list)) {
			child, _ := strconv.Atoi(field)
			if !sharesMemory(pid, child) {
				kib += anonymousKiB(child)
			}
		}
	}
	return kib
}

// sharesMemory reports whether a child has yet to run its own program.
func sharesMemory(parent, child int) bool {
	a, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", parent))
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", child))
	return string(a) == string(b)
}
