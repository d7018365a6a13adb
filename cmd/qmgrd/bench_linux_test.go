package main

import (
	"strconv"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// A child's peak begins at that of its parent, so this finds only large growth. Package load tests the counting byte by byte.
func TestBenchKeepsNoMessages(t *testing.T) {
	testtier.Long(t)
	data := startWithScript(t, "")
	peakMiB := func(count int) int64 {
		counts, process := runBench(t, data, "--size", "4k", "--batch", "100", "--count", strconv.Itoa(count))
		if counts.Received != int64(count) {
			t.Fatalf("got %+v", counts)
		}
		return process.SysUsage().(*syscall.Rusage).Maxrss >> 10
	}
	few, many := peakMiB(5_000), peakMiB(50_000)
	t.Logf("the peak rose from %d to %d MiB", few, many)
	if many > few+64 {
		t.Error("that is too much")
	}
}
