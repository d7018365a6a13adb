package group_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// mountsVariable is set in a test process that has a mount namespace of its own.
const mountsVariable = "QMGRD_TEST_MOUNTS"

func canMount() bool { return os.Getenv(mountsVariable) != "" }

// ranWithMounts runs the test again in a process that may mount file systems. It reports false in that
// process, and if the system allows none.
func ranWithMounts(t *testing.T) bool {
	unshare := []string{"--map-root-user", "--mount"}
	if canMount() || exec.Command("unshare", append(unshare, "mount", "-t", "tmpfs", "none", t.TempDir())...).Run() != nil {
		return false
	}
	self, err := os.Executable()
	check(t, err)
	cmd := exec.Command("unshare", append(unshare, self, "-test.v", "-test.timeout=35m", "-test.run=^"+t.Name()+"$")...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), mountsVariable+"=1"), t.Output(), t.Output()
	check(t, cmd.Run())
	return true
}

// onOwnDisk returns the options of a queue manager that has a file system of 300 MB, if the test can mount one.
func onOwnDisk(t *testing.T, name string) testnet.Options {
	dir := t.TempDir()
	if canMount() {
		check(t, unix.Mount("none", dir, "tmpfs", 0, "size=300000000"))
		t.Cleanup(func() { check(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	}
	_, err := qmdir.Create(t.Context(), qmdir.CreateOptions{DataDir: dir, Name: name, SegmentSize: 1 << 20})
	check(t, err)
	return testnet.Options{Process: true, DataDir: dir}
}

func (m *member) enlargeDisk(t *testing.T) {
	check(t, unix.Mount("none", m.DataDir, "tmpfs", unix.MS_REMOUNT, "size=1000000000"))
}

// fillDisk takes all free space of a file system that onOwnDisk mounted.
func (m *member) fillDisk(t *testing.T) (free func()) {
	f, err := os.CreateTemp(m.DataDir, "filler")
	check(t, err)
	defer f.Close()
	for size, step := int64(0), int64(256<<20); step >= 4096; step /= 2 {
		if free, _ := vfs.OS().Free(m.DataDir); int64(free) >= step && unix.Fallocate(int(f.Fd()), 0, size, step) == nil {
			size += step
		}
	}
	return func() { check(t, os.Remove(f.Name())) }
}

func pidOf(t *testing.T, n *testnet.Node) int {
	status, err := qmdir.StatusOf(t.Context(), n.DataDir, n.Name)
	check(t, err)
	return status.PID
}

// processField returns a number from a process's status, or 0 if the process has ended.
func processField(pid int, field string) (n int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "\n"+field+":")
	_, _ = fmt.Sscan(rest, &n)
	return n
}

// etcdPID returns the child of a member that runs in a process of its own.
func (m *member) etcdPID(t *testing.T) (pid int) {
	parent := pidOf(t, m.Node)
	testnet.Eventually(t, "the etcd process", func() bool {
		lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
		return slices.ContainsFunc(lists, func(list string) bool {
			children, _ := os.ReadFile(list)
			_, err := fmt.Sscan(string(children), &pid)
			return err == nil
		})
	})
	return pid
}
