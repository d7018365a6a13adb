package hosts

import (
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// outlastElection is long enough for the instances to react to a fault.
const outlastElection = 3 * time.Second

// A fault hits a host, requires work to go on meanwhile, and repairs what it has broken. It gives the queue manager no command.
type fault struct {
	name   string
	inject func(tr *traffic, h *host, active bool)
}

var faults = []fault{
	{"outbound partition", partition(func(h, other *host) { other.dropFrom(h) }, 2)},
	{"inbound partition", partition(func(h, other *host) { h.dropFrom(other) }, 2)},
	{"port blocked one way", partition(func(h, other *host) { h.filter("input ip saddr %s tcp dport 9414 drop", other.address) }, 2)},
	{"bridge partition", partition(func(h, other *host) { h.dropFrom(other); other.dropFrom(h) }, 1)},
	{"vanished host", vanishedHost},
	{"frozen file system", frozenFileSystem},
	{"dead name server", deadNameServer},
	{"lost disk", lostDisk},
}

// partition cuts the links of a host to one or both others. Clients still reach all three.
func partition(cut func(h, other *host), links int) func(*traffic, *host, bool) {
	return func(tr *traffic, h *host, _ bool) {
		for _, other := range tr.g.others(h)[:links] {
			cut(h, other)
		}
		time.Sleep(outlastElection)
		tr.awaitCommits()
		tr.g.healLinks()
	}
}

// vanish is a power cut: nothing tells the peers and the clients that their connections have ended.
func (h *host) vanish() {
	h.filter("output drop")
	h.filter("input drop")
	h.kill()
}

func vanishedHost(tr *traffic, h *host, _ bool) {
	h.vanish()
	tr.awaitCommits()
	tr.g.healLinks()
	h.start()
}

func frozenFileSystem(tr *traffic, h *host, active bool) {
	g := tr.g
	idle, err := mq.Connect(g.t.Context(), mq.Options{Addr: h.listener(), Channel: "APP"})
	if err == nil {
		defer idle.Close()
	}
	defer h.freeze()()
	if active && err == nil { // an election may have come between
		g.await("the idle client to be disconnected", func() bool {
			select {
			case <-idle.Done():
				return true
			default:
				return false
			}
		})
		g.await("the listener to close", func() bool {
			c, err := net.Dial("tcp", h.listener())
			if err == nil {
				c.Close()
			}
			return errors.Is(err, syscall.ECONNREFUSED)
		})
		g.await("chkmqready to fail", func() bool { _, code := h.run("", "chkmqready", "QM1"); return code != 0 })
	} else {
		time.Sleep(outlastElection)
	}
	tr.awaitCommits()
}

// deadNameServer makes all instances connect again, and the active one restart, while each lookup takes five seconds.
func deadNameServer(tr *traffic, _ *host, _ bool) {
	g := tr.g
	shell(g.t, "nft add rule inet faults input ip daddr %s drop", firstNameServer)
	for _, h := range g.hosts {
		h.filter("input tcp dport 9414 drop")
	}
	time.Sleep(outlastElection + time.Second)
	g.healLinks()
	g.awaitInSync()
	tr.awaitCommits()
	shell(g.t, "nft '%s'", emptyFilter)
}

func lostDisk(tr *traffic, h *host, _ bool) {
	h.kill()
	must(h.t, os.RemoveAll(filepath.Join(h.data, "QM1")))
	tr.awaitCommits()
	h.create()
	h.start()
}

func runFaults(t *testing.T, plan []fault, victim func(g *group, active *host) *host) {
	g := startGroup(t, " HeartbeatTimeout=1500")
	began := time.Now()
	c, err := net.Dial("tcp", g.hosts[0].address+":9414")
	if must(t, err); time.Since(began) < 5*time.Millisecond {
		t.Fatal("the links have no delay")
	}
	c.Close()
	tr := g.startTraffic()
	tr.awaitCommits()
	for i, f := range plan {
		began, active := time.Now(), g.awaitInSync()
		h := victim(g, active)
		t.Logf("%d: %s on %s (active: %v)", i+1, f.name, h.name, h == active)
		f.inject(tr, h, h == active)
		g.awaitInSync()
		tr.awaitCommits()
		t.Logf("   in sync after %v", time.Since(began).Round(time.Second))
	}
	tr.check()
}

func TestEachFaultOnTheActiveHost(t *testing.T) {
	testtier.Long(t)
	runFaults(t, faults, func(_ *group, active *host) *host { return active })
}

func TestRandomFaults(t *testing.T) {
	testtier.Long(t)
	rnd, count := testnet.Rand(t), testnet.Rounds(t, len(faults), 100)
	var plan []fault
	for len(plan) < count {
		for _, i := range rnd.Perm(len(faults)) {
			plan = append(plan, faults[i])
		}
	}
	runFaults(t, plan[:count], func(g *group, active *host) *host { return pick(rnd, append(g.others(active), active, active)) })
}

// Each file system has 400 MB.
func TestReplicaCatchesUpOnAHalfFullDisk(t *testing.T) {
	testtier.Long(t)
	g := startGroup(t, " HeartbeatTimeout=1500")
	tr := g.startTraffic()
	g.awaitMQSC("DEFINE QLOCAL(DEEP) DEFPSIST(YES) REPLACE")
	fill := func(megabytes int) {
		g.await("the puts", func() bool {
			c, err := g.connect(t.Context())
			if err != nil {
				return false
			}
			defer c.Close()
			for ; megabytes > 0 && c.Put1(t.Context(), "DEEP", mq.NewMessage(make([]byte, 1e6)), mq.PutOptions{}) == nil; megabytes-- {
			}
			return megabytes == 0
		})
	}
	for range 10 {
		fill(20)
	}
	h := g.others(g.awaitInSync())[0]
	h.kill()
	fill(20)
	h.start()
	g.awaitInSync()
	if log, _ := os.ReadFile(h.log); !strings.Contains(string(log), "to make space for a new copy") {
		t.Error("the copy fitted beside the old data")
	}
	tr.check()
}

func pick(rnd *rand.Rand, hosts []*host) *host { return hosts[rnd.IntN(len(hosts))] }
