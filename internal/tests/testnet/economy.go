package testnet

import (
	"flag"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// RelaxedGC is the GOGC of tests that do not measure memory. With the default, their small heaps are collected all the time.
const RelaxedGC = 400

const (
	memoryFiles    = "/dev/shm"
	minMemoryFiles = 4 << 30 // free bytes; a store refuses puts when its disk is nearly full
)

// economizing is set before the first test starts.
var economizing bool

// Economize makes the nodes in the test process cheaper under -short: the process collects garbage less often, and their files are in
// memory if the machine has space for them. Child processes and benchmarks stay as they are. A GOGC in the environment turns it off.
//
// Call it in TestMain, after RunChild, if no test of the package measures the memory of its own process or depends on the disk.
func Economize() {
	flag.Parse()
	if !testing.Short() || os.Getenv("GOGC") != "" || flag.Lookup("test.bench").Value.String() != "" {
		return
	}
	economizing = true
	debug.SetGCPercent(RelaxedGC)
	os.Setenv("GOGC", strconv.Itoa(RelaxedGC)) // otherwise the first node would tune the collector for the whole process
}

// childEnviron returns the environment without what Economize has added.
func childEnviron() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return economizing && strings.HasPrefix(v, "GOGC=") })
}

// newDataDir returns an empty directory that is removed when the test ends.
func (n *Node) newDataDir() string {
	if !economizing || n.opt.Process || n.opt.OnDisk {
		return n.t.TempDir()
	}
	if free, err := vfs.OS().Free(memoryFiles); err != nil || free < minMemoryFiles {
		return n.t.TempDir()
	}
	dir, err := os.MkdirTemp(memoryFiles, "qmgrd-testnet-")
	if err != nil {
		return n.t.TempDir()
	}
	n.t.Cleanup(func() { n.check(os.RemoveAll(dir)) })
	return dir
}
