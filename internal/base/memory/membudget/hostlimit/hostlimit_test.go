package hostlimit

import (
	"io/fs"
	"os"
	"testing"
	"testing/fstest"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestTheLowestLimitCounts(t *testing.T) {
	const usual = 2000
	for limits, want := range map[[3]int64]int64{
		{None, None, None}:  None,
		{None, None, 64000}: None,
		{None, None, 1000}:  800,
		{None, 500, 64000}:  400,
		{1000, 500, 64000}:  400,
		{500, 1000, 64000}:  400,
		{8000, None, 64000}: 6400,
		{8000, None, 4000}:  3200,
	} {
		if got := (Limits{CgroupMax: limits[0], CgroupHigh: limits[1], Machine: limits[2]}).Budget(usual); got != want {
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

func unitWith(cgroups, limit, stat string) fstest.MapFS {
	return fstest.MapFS{
		"proc/self/cgroup":                    {Data: []byte(cgroups)},
		"sys/fs/cgroup/b.service/memory.max":  {Data: []byte(limit)},
		"sys/fs/cgroup/b.service/memory.stat": {Data: []byte(stat)},
	}
}

func TestRoomLeavesOutWhatCanBeEvicted(t *testing.T) {
	const stat = "anon 600\nfile 350\nshmem 50\nanon_thp 200\nactive_anon 400\n"
	for _, c := range []struct {
		cgroups, limit string
		want           int64
	}{
		{"0::/b.service\n", "1000\n", 350},
		{"1:cpu:/\n0::/b.service\n", "500\n", 0},
		{"0::/b.service\n", "max\n", None},
		{"0::/not/mounted\n", "1000\n", None},
		{"4:memory:/b.service\n", "1000\n", None},
	} {
		if got := version2.free(unitWith(c.cgroups, c.limit, stat)); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestRoomCountsTheKernelAndNeighbors(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"the kernel": {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "1000",
			"sys/fs/cgroup/memory.stat": "anon 500\nsock 100\nkernel_stack 10\npagetables 20\nslab_unreclaimable 30\nslab_reclaimable 200"}, 325},
		"idle sockets": {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "1000",
			"sys/fs/cgroup/memory.stat": "anon 500\nsock 10\nslab_unreclaimable 60"}, 380},
		"a pod": {map[string]string{"proc/self/cgroup": "0::/pod/own\n", "sys/fs/cgroup/pod/memory.max": "1000",
			"sys/fs/cgroup/pod/memory.stat": "anon 900", "sys/fs/cgroup/pod/own/memory.max": "800",
			"sys/fs/cgroup/pod/own/memory.stat": "anon 200"}, 100},
		"version 1": {map[string]string{"proc/self/cgroup": "4:cpu,memory:/docker/x\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "1000",
			"sys/fs/cgroup/memory/memory.stat": "rss 1\ntotal_rss 600\ntotal_cache 300"}, 400},
	} {
		root := fstest.MapFS{"proc/self/statm": {Data: []byte("9 3 1 0 0 0 0")}}
		for name, text := range c.files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := roomFor(root) - 2*int64(os.Getpagesize()); got != c.want {
			t.Errorf("%s: %d bytes are free, want %d", name, got, c.want)
		}
	}
}

func TestOnlyAnUnreadableLimitIsAnError(t *testing.T) {
	for cause, reported := range map[error]bool{memlimit.ErrNoLimit: false, fs.ErrNotExist: false, fs.ErrPermission: true} {
		if limit, err := limitFrom(func() (uint64, error) { return 0, cause }); limit != None || (err != nil) != reported {
			t.Errorf("%v: got %d, %v", cause, limit, err)
		}
	}
}

func FuzzCgroupRoom(f *testing.F) {
	f.Add("0::/b.service", "1000", "anon 9223372036854775807\nshmem 9223372036854775807")
	f.Add("0::/../../../../..", "-1", "anon -5")
	f.Fuzz(func(t *testing.T, cgroups, limit, stat string) {
		root := unitWith(cgroups, limit, stat)
		if got := version2.free(root); got < 0 || got != None && got > readLimit(root, "sys/fs/cgroup/b.service/memory.max") {
			t.Errorf("got %d", got)
		}
	})
}

func TestAnonymousLeavesOutMappedFiles(t *testing.T) {
	got, err := Anonymous(fstest.MapFS{"proc/self/statm": {Data: []byte("9000 700 200 50 0 800 0\n")}})
	if err != nil || got != 500*int64(os.Getpagesize()) {
		t.Errorf("got %d, %v", got, err)
	}
	if _, err := Anonymous(fstest.MapFS{}); err == nil {
		t.Error("no error without /proc")
	}
}

func FuzzAnonymous(f *testing.F) {
	f.Add("9000 700 200 50 0 800 0")
	f.Add("1 200 700")
	f.Add("1 9223372036854775807 0")
	f.Fuzz(func(t *testing.T, statm string) {
		got, err := Anonymous(fstest.MapFS{"proc/self/statm": {Data: []byte(statm)}})
		if got < 0 || err != nil && got != 0 {
			t.Errorf("got %d, %v", got, err)
		}
	})
}
