package hosts

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// regionDelay is linkDelay for a round trip of 40 ms between two hosts.
const regionDelay = "11"

// startRegions makes two hosts a live group and a recovery group.
func startRegions(t testing.TB) *group {
	buildNetwork(t, regionDelay)
	g := &group{t: t}
	for i, role := range []string{"Live", "Recovery"} {
		g.addHost(fmt.Sprintf("Log:\n SegmentSize=1M\nNativeHALocalInstance:\n KeyRepository=keys\n GroupName=%s\n GroupRole=%s\n GroupLocalAddress=(9415)\n"+
			"NativeHARecoveryGroup:\n GroupName=%s\n ReplicationAddress=%[3]s.test(9415)\n", testnet.InstanceNames[i], role, testnet.InstanceNames[1-i]))
	}
	g.awaitMQSC(definitions, "")
	began := time.Now()
	c, err := net.Dial("tcp", g.hosts[0].address+":9415")
	if must(t, err); time.Since(began) < 20*time.Millisecond { // this process is halfway between the hosts
		t.Fatal("the links have no delay")
	}
	c.Close()
	return g
}

func (h *host) hasLink(status string) bool {
	groups := h.status().NativeHA.Groups
	return groups != nil && groups.Status == status
}

func (g *group) awaitCopy() (live *host) {
	g.t.Helper()
	g.await("the copy", func() bool { return g.hosts[0].hasLink(recovery.Normal) && g.hosts[1].hasLink(recovery.Normal) })
	return g.awaitInSync()
}

// recover repeats a recovery command while it is refused.
func (g *group) recover(h *host, args ...string) (out string) {
	g.t.Helper()
	var code int
	g.await(args[0], func() bool {
		out, code = h.run("", append([]string{"qmgrd", "recovery", args[0], "QM1", "--timeout", waitLimit.String()}, args[1:]...)...)
		return code != 77
	})
	if code != 0 {
		g.t.Fatalf("%s on %s: %s", args[0], h.name, out)
	}
	return out
}

var regionFaults = []fault{
	{"kill", func(_ *traffic, h *host, _ bool) { h.kill(); h.start() }},
	{"one-way partition", func(tr *traffic, h *host, _ bool) {
		h.dropFrom(tr.g.others(h)[0])
		tr.awaitCommits()
		tr.g.healLinks()
	}},
	{"reset connection", func(tr *traffic, h *host, _ bool) {
		h.filter("input ip saddr %s ip protocol tcp reject with tcp reset", tr.g.others(h)[0].address)
		tr.awaitCommits()
		tr.g.healLinks()
	}},
	{"vanished host", func(tr *traffic, h *host, _ bool) { h.vanish(); tr.g.healLinks(); h.start() }},
	{"paused process", func(_ *traffic, h *host, _ bool) {
		must(h.t, h.process.Process.Signal(syscall.SIGSTOP))
		time.Sleep(time.Second)
		must(h.t, h.process.Process.Signal(syscall.SIGCONT))
	}},
	{"frozen file system", func(_ *traffic, h *host, _ bool) { defer h.freeze()(); time.Sleep(time.Second) }},
	{"lost copy", func(tr *traffic, h *host, live bool) {
		if live {
			h = tr.g.others(h)[0]
		}
		lostDisk(tr, h, false)
	}},
}

func TestRegionsUnderFaultsAndSwitches(t *testing.T) {
	testtier.Long(t)
	g, rnd := startRegions(t), testnet.Rand(t)
	tr := g.startTraffic()
	for i := 1; i <= testnet.Rounds(t, 5, 50); i++ {
		f, h, live := regionFaults[rnd.IntN(len(regionFaults))], pick(rnd, g.hosts), g.awaitCopy()
		t.Logf("%d: %s on %s (live: %v); the lag was %.2f s", i, f.name, h.name, h == live, live.status().NativeHA.Groups.Lag)
		f.inject(tr, h, h == live)
		tr.awaitCommits()
		if i%5 == 0 {
			g.awaitCopy()
			began := time.Now()
			g.recover(pick(rnd, g.hosts), "switch")
			t.Logf("   switched in %v", time.Since(began).Round(time.Millisecond))
			if tr.awaitCommits(); g.awaitCopy() == live {
				t.Fatal("the roles are unchanged")
			}
		}
	}
	tr.check()
}

func TestRegionsAccountForEveryMessageAfterAForcedSwitch(t *testing.T) {
	testtier.Long(t)
	g := startRegions(t)
	tr, old := g.startTraffic(), g.awaitCopy()
	next, export := g.others(old)[0], filepath.Join(t.TempDir(), "export")
	awaitPuts := func() {
		puts := tr.puts.Load()
		g.await("further puts", func() bool { return tr.puts.Load() > puts+20 })
	}
	tr.awaitCommits()
	tr.stopConsumers()
	awaitPuts()
	stopped := time.Now()
	g.await("the gets to arrive", func() bool { return next.status().NativeHA.Groups.Local.Time.After(stopped) })
	old.dropFrom(next)
	next.dropFrom(old)
	g.recover(next, "failover", "--accept-loss")
	g.healLinks()
	g.await("the old side to stop", func() bool { return old.status().Status == lifecycle.StatusLeader })
	t.Log(g.recover(old, "rejoin", "-o", export))
	awaitPuts()
	file := filepath.Join(export, "Q.msgs")
	if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), "A MSI") {
		t.Fatalf("no message was stranded: %v", err)
	}
	if out, code := next.run("", "dmpmqmsg", "-m", "QM1", "-f", file, "-o", "Q"); code != 0 {
		t.Fatal(out)
	}
	tr.stopConsumers = tr.run(mq.InputShared, tr.consume)
	tr.check()
}

// BenchmarkRegionsLag finds the top rate of a local producer, and then the highest lag at half of it.
func BenchmarkRegionsLag(b *testing.B) {
	const batch, period = 1000, 5 * time.Second
	g := startRegions(b)
	live, lines := g.awaitCopy(), strings.TrimSpace(strings.Repeat(strings.Repeat("x", 1000)+"\n", batch))
	run := func(interval time.Duration) (batches int, lag float64) {
		for began := time.Now(); time.Since(began) < period; batches++ {
			time.Sleep(time.Until(began.Add(time.Duration(batches) * interval)))
			for _, argv := range [][]string{{"qmgrd", "put", "QM1", "Q"}, {"qmgrd", "get", "QM1", "Q", "--count", strconv.Itoa(batch)}} {
				if out, code := live.run(lines, argv...); code != 0 {
					b.Fatal(out)
				}
			}
			lag = max(lag, live.status().NativeHA.Groups.Lag)
		}
		return batches, lag
	}
	for b.Loop() {
		top, _ := run(0)
		g.await("the backlog", func() bool { return live.status().NativeHA.Groups.Backlog == 0 })
		half, lag := run(2 * period / time.Duration(top))
		b.ReportMetric(float64(half*batch)/period.Seconds(), "msgs/s")
		b.ReportMetric(lag, "s-lag")
	}
}

func BenchmarkRegionsJMSSwitch(b *testing.B) {
	g := startRegions(b)
	timeJMS(b, g, func(live *host) { g.recover(live, "switch") }, func(*host) {})
}
