package apply_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/mq"
)

// These tests apply and undo a random change while producers run, and count every message. An accepted message that both the old and the
// new definitions route to a queue must arrive there as often as they send it, with the persistence that both give it, and in order if
// its route is unchanged. A retained value may repeat. No put that both would accept may be refused.
//
// TRAFFIC_FROM and TRAFFIC_COUNT choose the seeds.

func TestChangeUnderTraffic(t *testing.T) {
	newTrafficRig(t, start(t)).mustHold(4)
}

func TestManyChangesUnderTraffic(t *testing.T) {
	testtier.Long(t)
	newTrafficRig(t, start(t)).mustHold(testnet.Rounds(t, 30, 300))
}

func TestChangeUnderTrafficWhenReplicated(t *testing.T) {
	testtier.Long(t)
	newTrafficRig(t, testnet.StartReplicated(t, "QM1").AwaitInSync()).mustHold(testnet.Rounds(t, 4, 30))
}

func TestChangeUnderTrafficInAGroup(t *testing.T) {
	testtier.Long(t)
	a, b := testnet.New(t, "A", testnet.Options{Embedded: true}), testnet.New(t, "B", testnet.Options{Embedded: true})
	qsgtest.Start(t, a, b)
	tr := newTrafficRig(t, a)
	tr.shared = true
	tr.mustHold(testnet.Rounds(t, 4, 30))
}

// This shows that the test can fail: runmqsc runs the commands for subscriptions and topic objects one by one.
func TestTrafficFindsTheLossesOfAPlanWithoutASwitch(t *testing.T) {
	testtier.Long(t)
	tr := newTrafficRig(t, start(t))
	for seed := range 100 {
		tr.prepare(uint64(seed))
		plan := tr.n.Apply(tr.script(&tr.next), apply.DryRun, true)
		if plan.NotForRunmqsc {
			continue
		}
		faults := tr.under(func() { _, _ = tr.n.TryMQSC(plan.Script()) }) // a command may find its queue in use
		if i := slices.IndexFunc(faults, func(fault string) bool { return strings.Contains(fault, "arrived 0 times") }); i >= 0 {
			t.Logf("seed %d: %s", seed, faults[i])
			return
		}
	}
	t.Error("no message was lost")
}

// trafficRig is a queue manager with its parent, and the change of one seed.
type trafficRig struct {
	t         *testing.T
	n, parent *testnet.Node
	base      string
	shared    bool // see routing

	random    *rand.Rand
	old, next routing
	checked   int // arrivals that both definitions have required
}

func newTrafficRig(t *testing.T, n *testnet.Node) *trafficRig {
	tr := &trafficRig{t: t, n: n, parent: testnet.Start(t, "PARENT", testnet.Options{Embedded: true})}
	testnet.Channel(n, tr.parent, "NPMSPEED(NORMAL)")
	testnet.Channel(tr.parent, n, "NPMSPEED(NORMAL)")
	tr.parent.MQSC("DEFINE QLOCAL(%s) MAXDEPTH(999999); DEFINE QLOCAL(END)", parentQueue)
	n.MQSC(`DEFINE QREMOTE(PARENT.END) RNAME(END) RQMNAME(PARENT); DEFINE QLOCAL(END); DEFINE SUB(END) TOPICSTR('end') DEST(END)
DEFINE QREMOTE(TO.FAR) RNAME(FAR) RQMNAME(PARENT)
ALTER QMODEL(SYSTEM.DURABLE.MODEL.QUEUE) MAXDEPTH(999999); ALTER QMGR PARENT(PARENT)`)
	tr.base = export(n)
	for name, pattern := range applicationSubs {
		subscribeAsJMS(t, n, name, pattern, name == "SHARED")
	}
	return tr
}

// subscribeAsJMS creates a durable subscription, and keeps it open.
func subscribeAsJMS(t *testing.T, n *testnet.Node, name, pattern string, shared bool) {
	c, err := client.Connect(t.Context(), client.Options{Addr: n.Addr, Channel: testnet.ClientChannel,
		NewReceiver: func() client.Receiver { return nil }}) // it gets nothing
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	sub := &wire.SPISub{SD: mqi.DefaultSD()}
	sub.SD.SubName, sub.SD.ObjectString, sub.SD.Options = name, pattern, mqi.MQSO_CREATE|mqi.MQSO_DURABLE|mqi.MQSO_MANAGED
	if shared {
		sub.LSD.Options = wire.LSDJoinShared
	}
	if _, err := c.RoundTrip(t.Context(), "MQSUB", name, wire.SPI, 0, &wire.SPIBody{Verb: wire.SPISubscribe, Part: sub}); err != nil {
		t.Fatal(err)
	}
}

func (tr *trafficRig) script(m *routing) string { return tr.base + m.script() }

func numberFromEnv(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}

func (tr *trafficRig) mustHold(seeds int) {
	first, seeds := numberFromEnv("TRAFFIC_FROM", 0), numberFromEnv("TRAFFIC_COUNT", seeds)
	for seed := first; seed < first+seeds; seed++ {
		tr.prepare(uint64(seed))
		since := nextInstant()
		var applied, undone *apply.Report
		faults := tr.under(func() { applied = tr.n.Apply(tr.script(&tr.next), apply.Run, true) },
			func() { undone = tr.n.Undo(apply.UndoRequest{Since: since, Run: true, ID: "undo"}) })
		left := tr.n.Apply(tr.script(&tr.old), apply.DryRun, true)
		if len(faults) > 0 || applied.ExitCode() != 0 || undone.ExitCode() != 0 || left.ExitCode() != 0 {
			tr.t.Fatalf("seed %d, %d faults:\n%s\n\nBefore:\n%s\nApply:\n%s\nUndo:\n%s\nLeft:\n%s", seed, len(faults),
				strings.Join(faults[:min(len(faults), 10)], "\n"), tr.old.script(), applied.Text(), undone.Text(), left.Script())
		}
	}
	tr.t.Logf("%d seeds, %d required arrivals", seeds, tr.checked)
	if tr.checked == 0 {
		tr.t.Error("no message had to arrive")
	}
}

// prepare chooses the change of a seed, and applies its old definitions.
func (tr *trafficRig) prepare(seed uint64) {
	tr.random = rand.New(rand.NewPCG(seed, 0))
	tr.old = randomRouting(tr.random, tr.shared)
	tr.next = tr.old.changed(tr.random)
	tr.n.MQSC("CLEAR TOPICSTR('t/#') CLRTYPE(RETAINED)")
	mustApply(tr.t, tr.n, tr.script(&tr.old), true)
	proxies := []string{"TOPICSTR(end)"}
	for _, pattern := range applicationSubs {
		proxies = append(proxies, "TOPICSTR("+pattern+")")
	}
	for i, s := range tr.old.subs {
		if s.defined || i < managedSubs {
			proxies = append(proxies, "TOPICSTR("+s.pattern+")")
		}
	}
	// A proxy subscription of the last seed could be about to go and come again. That of a new pattern follows all earlier requests.
	tr.n.MQSC("DEFINE SUB(LAST) TOPICSTR('last/%d') DEST(END)", seed)
	tr.parent.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", append(proxies, fmt.Sprintf("TOPICSTR(last/%d)", seed))...)
	tr.n.MQSC("DELETE SUB(LAST)")
}

// producers returns those of a seed. Each has the addresses that both definitions accept.
func (tr *trafficRig) producers() []*producer {
	list := []*producer{{name: "plain"}, {name: "syncpoint", syncpoint: true}, {name: "async", async: true},
		{name: "retaining", retain: true, syncpoint: oneIn(tr.random, 2)}, {name: "parent", persistent: oneIn(tr.random, 2)}}
	for _, p := range list {
		var candidates []address
		for _, kg := range weights {
			for i, topic := range published {
				candidates = append(candidates, address{topic: topic, kg: kg, fromParent: p.name == "parent"})
				if p.name == "plain" || p.name == "syncpoint" {
					candidates = append(candidates, address{queue: tr.old.nameOf(i), kg: kg})
				}
			}
		}
		p.addresses = slices.DeleteFunc(candidates, func(a address) bool {
			return !tr.old.outcomeOf(a).accepted || !tr.next.outcomeOf(a).accepted
		})
		p.random, p.topics = rand.New(rand.NewPCG(tr.random.Uint64(), 0)), map[string]*mq.Topic{}
		if p.name == "parent" {
			p.conn = tr.parent.Connect()
		} else {
			p.conn = tr.n.Connect()
		}
	}
	return list
}

// under makes changes while the producers run, and returns the faults.
func (tr *trafficRig) under(changes ...func()) (faults []string) {
	producers := tr.producers()
	func() {
		var stop atomic.Bool
		var running sync.WaitGroup
		defer running.Wait()
		defer stop.Store(true)
		for _, p := range producers {
			running.Go(func() { p.run(tr.t.Context(), &stop) })
		}
		for _, change := range append(changes, func() {}) {
			for _, p := range producers {
				before := min(p.progress.Load(), 1<<50)
				testnet.Eventually(tr.t, "progress of "+p.name, func() bool { return p.progress.Load() > before })
			}
			change()
		}
	}()
	for _, p := range producers {
		if err := errors.Join(p.err, p.conn.Disconnect(tr.t.Context())); err != nil {
			faults = append(faults, err.Error())
		}
	}
	for end, arrivals := range tr.drain() {
		for _, p := range producers {
			faults = append(faults, tr.faultsOf(p, end, arrivals[p.name])...)
		}
	}
	return faults
}

type arrival struct {
	number     int
	persistent bool
}

// drain waits for the messages on the channels, and returns all that have arrived, by their queue and their producer.
func (tr *trafficRig) drain() map[string]map[string][]arrival {
	c := tr.parent.Connect()
	if err := errors.Join(c.Publish(tr.t.Context(), "end", mq.NewText(""), mq.PubOptions{}), c.Disconnect(tr.t.Context())); err != nil {
		tr.t.Fatal(err)
	}
	tr.n.Get("END")
	tr.n.Put("PARENT.END", "")
	tr.parent.Get("END")
	all := map[string]map[string][]arrival{parentQueue: tr.arrivalsOn(tr.parent, parentQueue)}
	for i := range tr.old.queues {
		all[named("Q", i, false)] = tr.arrivalsOn(tr.n, named("Q", i, false))
	}
	for _, sub := range []string{"M0", "M1", "DURABLE", "SHARED"} {
		all[sub] = tr.arrivalsOn(tr.n, tr.n.Attr("DISPLAY SUB("+sub+") DEST", "DEST"))
	}
	return all
}

func (tr *trafficRig) arrivalsOn(n *testnet.Node, queue string) map[string][]arrival {
	arrivals := map[string][]arrival{}
	for _, m := range n.DrainMessages(queue) {
		name, text, _ := strings.Cut(string(m.Body), " ")
		number, err := strconv.Atoi(text)
		if err != nil {
			tr.t.Fatalf("%s has the message %q", queue, m.Body)
		}
		arrivals[name] = append(arrivals[name], arrival{number, m.Persistence == mq.Persistent})
	}
	return arrivals
}

// faultsOf compares what has arrived from a producer at the end of some routes with both definitions.
func (tr *trafficRig) faultsOf(p *producer, end string, arrivals []arrival) (faults []string) {
	outcomes := map[address][2]outcome{}
	for _, a := range p.addresses {
		outcomes[a] = [2]outcome{tr.old.outcomeOf(a), tr.next.outcomeOf(a)}
	}
	fault := func(number int, format string, a ...any) {
		faults = append(faults, fmt.Sprintf("%s %d %+v at %s: ", p.name, number, p.sent[number], end)+fmt.Sprintf(format, a...))
	}
	counts, newest := make([]int, len(p.sent)), map[string]int{}
	for _, a := range arrivals {
		if a.number >= len(p.sent) {
			return append(faults, fmt.Sprintf("%s %d at %s was not accepted", p.name, a.number, end))
		}
		counts[a.number]++
		both := outcomes[p.sent[a.number].address]
		if a.persistent != (p.persistent || both[0].persistent) && a.persistent != (p.persistent || both[1].persistent) {
			fault(a.number, "its persistence is %v", a.persistent)
		}
		if counts[a.number] > 1 || len(both[0].routes[end]) == 0 || !slices.Equal(both[0].routes[end], both[1].routes[end]) {
			continue
		}
		route := fmt.Sprint(both[0].routes[end])
		if a.number < newest[route] {
			fault(a.number, "it arrived after %d", newest[route])
		}
		newest[route] = max(newest[route], a.number)
	}
	for number, m := range p.sent {
		before, after := len(outcomes[m.address][0].routes[end]), len(outcomes[m.address][1].routes[end])
		least, most := min(before, after), max(before, after)
		if m.backedOut {
			least, most = 0, 0
		}
		tr.checked += least
		if counts[number] < least || counts[number] > most && (!p.retain || m.backedOut) {
			fault(number, "it arrived %d times, but the definitions send it %d and %d times", counts[number], before, after)
		}
	}
	return faults
}
