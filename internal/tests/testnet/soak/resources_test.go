package soak

import (
	"fmt"
	"io"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// resource is a metric that must stay flat.
type resource struct {
	name, metric string
	unit         float64
	allowance    float64 // growth that is not taken for a leak
	samples      []float64
}

// resources allows for what grows up to a bound, such as etcd's log, and for the logs that the test keeps. In 30 minutes,
// one goroutine or descriptor leaked per kill of any one queue manager exceeds the allowance.
func resources() []*resource {
	return []*resource{
		{name: "heap MiB", metric: "go_memstats_heap_alloc_bytes", unit: 1 << 20, allowance: 16},
		{name: "resident MiB", metric: "process_resident_memory_bytes", unit: 1 << 20, allowance: 64},
		{name: "goroutines", metric: "go_goroutines", unit: 1, allowance: 20},
		{name: "descriptors", metric: "process_open_fds", unit: 1, allowance: 10},
	}
}

// sample measures a queue manager in the test process, and returns the values as text.
func sample(t *testing.T, n *testnet.Node, all []*resource) (text string) {
	debug.FreeOSMemory()
	response, err := n.HTTP().Get("http://qmgrd/metrics")
	check(t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	check(t, err)
	for _, r := range all {
		match := regexp.MustCompile(`\n` + r.metric + ` (.*)`).FindSubmatch(page)
		if match == nil {
			t.Fatalf("there is no metric %s", r.metric)
		}
		value, err := strconv.ParseFloat(string(match[1]), 64)
		check(t, err)
		r.samples = append(r.samples, value/r.unit)
		text += fmt.Sprintf(", %s %.0f", r.name, value/r.unit)
	}
	return text
}

// growth compares the medians of the second and the last quarter of the samples. The first quarter is the warm-up.
func (r *resource) growth() float64 {
	n := len(r.samples) / 4
	median := func(from int) float64 { return slices.Sorted(slices.Values(r.samples[from : from+n]))[n/2] }
	return median(len(r.samples)-n) - median(n)
}

func TestGrowthIgnoresWarmUpAndSpikes(t *testing.T) {
	for want, samples := range map[float64][]float64{
		0: {1, 2, 3, 9, 9, 9, 9, 9, 9, 9, 50, 9},
		6: {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12},
	} {
		if got := (&resource{samples: samples}).growth(); got != want {
			t.Errorf("%v grew by %v, want %v", samples, got, want)
		}
	}
}
