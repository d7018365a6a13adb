package hostlimit

import (
	"testing"
	"testing/fstest"
)

func TestTheLowestLimitCounts(t *testing.T) {
	const usual = 2000
	for limits, want := range map[Limits]int64{
		{None, None, None}:  None,
		{None, None, 64000}: None,
		{None, None, 1000}:  800,
		{None, 500, 64000}:  400,
		{1000, 500, 64000}:  400,
		{500, 1000, 64000}:  400,
		{8000, None, 64000}: 6400,
		{8000, None, 4000}:  3200,
	} {
		if got := limits.Budget(usual); got != want {
			t.Errorf("%+v: got %d, want %d", limits, got, want)
		}
	}
}

func TestMachineHasALimit(t *testing.T) {
	if Read().Machine == None {
		t.Error("the machine's memory is unknown")
	}
}

func hostWith(cgroups, high string) fstest.MapFS {
	return fstest.MapFS{
		"proc/self/cgroup":                            {Data: []byte(cgroups)},
		"sys/fs/cgroup/memory.high":                   {Data: []byte("9000\n")},
		"sys/fs/cgroup/a.slice/memory.high":           {Data: []byte("5000\n")},
		"sys/fs/cgroup/a.slice/b.service/memory.high": {Data: []byte(high)},
	}
}

func TestMemoryHighIncludesTheAncestors(t *testing.T) {
	for _, c := range []struct {
		cgroups, high string
		want          int64
	}{
		{"0::/a.slice/b.service\n", "1000\n", 1000},
		{"0::/a.slice/b.service\n", "max\n", 5000},
		{"1:cpu:/\n0::/a.slice/b.service\n", "7000\n", 5000},
		{"0::/\n", "1000\n", 9000},
		{"0::/not/mounted\n", "1000\n", 9000},
		{"4:memory:/a.slice\n", "1000\n", None},
	} {
		if got := memoryHigh(hostWith(c.cgroups, c.high)); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func FuzzMemoryHigh(f *testing.F) {
	f.Add("0::/a.slice/b.service", "-1")
	f.Add("0::/../../../../..", "0")
	f.Fuzz(func(t *testing.T, cgroups, high string) {
		if got := memoryHigh(hostWith(cgroups, high)); got <= 0 {
			t.Errorf("got %d", got)
		}
	})
}
