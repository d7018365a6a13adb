package support

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"runtime"
	"runtime/pprof"
	"time"

	"github.com/qmgrd/qmgrd/internal/version"
)

// cpuProfileTime is the length of the CPU profile, unless the time limit is short.
const cpuProfileTime = 2 * time.Second

// profileParts take no lock of the queue manager.
func profileParts(s Source, limit time.Duration) []part {
	profiles := []part{
		{name: "goroutines.txt", about: "the stack of every goroutine", write: writeGoroutines},
		{name: "heap.pprof", about: "where memory was allocated, without its contents", write: pprof.WriteHeapProfile},
		{name: "cpu.pprof", about: "a short CPU profile", write: func(w io.Writer) error {
			if err := pprof.StartCPUProfile(w); err != nil {
				return err
			}
			time.Sleep(min(cpuProfileTime, limit/4))
			pprof.StopCPUProfile()
			return nil
		}},
	}
	if s.NoProcess != nil {
		for i := range profiles {
			profiles[i].write = func(io.Writer) error { return s.NoProcess }
		}
	}
	return profiles
}

func releasePart(s Source) part {
	return part{name: "release.txt", about: "the release and the platform", write: func(w io.Writer) error { return writeRelease(w, s) }}
}

func writeRelease(w io.Writer, s Source) error {
	by := "the queue manager"
	if s.NoProcess != nil {
		by = "the installed program, which may not be the release that ran"
	}
	_, err := fmt.Fprintf(w, "Release:      qmgrd %s\nCollected by: %s\nTime:         %s\nPlatform:     %s/%s, %d CPUs, %s\n",
		version.Version, by, time.Now().Format(time.RFC3339), runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), runtime.Version())
	return err
}

// maxSingleStacks limits the goroutines that are listed one by one, for which the runtime buffers up to 64 MiB with the process paused.
const maxSingleStacks = 1000

func writeGoroutines(w io.Writer) error {
	level, write := 2, writeStacks
	if runtime.NumGoroutine() > maxSingleStacks {
		level, write = 1, writeCountedStacks
	}
	stacks := limitedBuffer{ctx: context.Background()}
	err := pprof.Lookup("goroutine").WriteTo(&stacks, level)
	return cmp.Or(write(w, bytes.Split(stacks.data, []byte("\n"))), err)
}
