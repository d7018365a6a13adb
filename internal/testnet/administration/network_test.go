// Package administration_test changes and repairs a network of queue managers at random, under numbered traffic.
package administration_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/testnet"
	"github.com/qmgrd/qmgrd/internal/testtier"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	rounds          = 2
	changesPerRound = 8

	retry      = "SHORTTMR(1) SHORTRTY(999999)"
	pubs       = "SYSTEM.INTER.QMGR.PUBS"
	stateQueue = "SYSTEM.HIERARCHY.STATE"
	settings   = " SegmentSize=1M\nAutoCluster:\n Type=Uniform\n ClusterName=C\n BalanceInterval=1\n"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // a seed mostly waits for retry intervals
	debug.SetGCPercent(400)
	testnet.Main(m)
}

// totals counts what all seeds did.
type totals struct {
	sync.Mutex
	counts map[string]int
}

func (s *totals) count(what string) {
	s.Lock()
	defer s.Unlock()
	s.counts[what]++
}

func TestRandomAdministrationLosesNoMessage(t *testing.T) {
	testtier.Long(t)
	all, base := &totals{counts: map[string]int{}}, testnet.Rand(t).Uint64()
	t.Cleanup(func() { t.Log(all.counts) })
	for seed := range testnet.Rounds(t, 3, 200) {
		t.Run(fmt.Sprintf("%03d", seed), func(t *testing.T) {
			t.Parallel()
			w := newNetwork(t, rand.New(rand.NewPCG(base, uint64(seed))), all)
			for range rounds {
				w.stopOne(pick(w, w.nodes))
				for range changesPerRound {
					w.change()
					w.send()
				}
				w.repair()
			}
			if err := w.send(); err != nil {
				t.Errorf("the repaired network refuses a message: %v", err)
			}
			w.deadLettersExpected = false
			w.settle()
		})
	}
}

// node is a queue manager and what its administrator remembers about it.
type node struct {
	*testnet.Node
	conn     *mq.Conn
	calls    map[string]*node  // by the channel's name and type, in MQSC
	defines  map[string]string // the DESCR of each clustered object
	deferred []string          // commands for its next start
	undo     []string          // commands for the end of the round
	logRead  int
	reported map[int]bool // the log entries that have accounted for a dead letter
}

// network is cluster C and one hierarchy child. F1 and F2 are the full repositories.
type network struct {
	*totals
	ledger
	t    *testing.T
	rand *rand.Rand

	nodes, members, subscribers []*node
	guest                       *node // the member that leaves and joins
	guestAway                   bool
	guestJoining                bool // it has asked to join since the network last settled, which overrules a removal
	child, parent               *node
	childMoving                 bool
	serial                      int
}

func pick[T any](w *network, list []T) T { return list[w.rand.IntN(len(list))] }

func newNetwork(t *testing.T, r *rand.Rand, all *totals) *network {
	w := &network{t: t, rand: r, totals: all, ledger: ledger{owed: map[receipt]bool{}, seen: map[receipt]bool{}, deadLettersExpected: true}}
	for _, name := range []string{"F1", "F2", "P", "S", "GUEST", "CHILD"} {
		n := &node{Node: testnet.Start(t, name, testnet.Options{INI: settings, Embedded: true}), calls: map[string]*node{}, defines: map[string]string{},
			reported: map[int]bool{}}
		n.MQSC("DEFINE QLOCAL(IN)\nDEFINE QLOCAL(WORK)\nALTER QMGR PSRTYCNT(2)")
		w.nodes = append(w.nodes, n)
	}
	w.members, w.guest, w.child = w.nodes[:5], w.nodes[4], w.nodes[5]
	w.subscribers = []*node{w.nodes[1], w.nodes[3], w.child}
	for _, n := range w.subscribers {
		n.MQSC("DEFINE SUB(H) TOPICSTR('hosted/1') DEST(IN)\nDEFINE SUB(D) TOPICSTR('direct/1') DEST(IN)")
	}
	for i, n := range w.members {
		if i < 2 {
			n.MQSC("ALTER QMGR REPOS(C)")
		}
		repository := w.nodes[(i+1)%2]
		n.defineChannel("C."+n.Name, "CLUSRCVR", n, "CLUSTER(C) MRRTY(0)")
		n.defineChannel("C."+repository.Name, "CLUSSDR", repository, "CLUSTER(C)")
		if n != w.guest {
			n.connectTo(w.child)
			w.child.connectTo(n)
		}
	}
	for _, o := range []object{hostedTopic, directTopic, queue} {
		w.add(pick(w, w.members[:4]), o)
	}
	w.moveChild(pick(w, w.members[:4]))
	w.settle()
	return w
}

func (n *node) defineChannel(name, typ string, to *node, attrs string) {
	channel := fmt.Sprintf("CHANNEL(%s) CHLTYPE(%s)", name, typ)
	n.MQSC("DEFINE %s CONNAME('%s') %s %s", channel, to.ConnName(), retry, attrs)
	n.calls[channel] = to
}

func (n *node) connectTo(to *node) {
	to.MQSC("DEFINE CHANNEL(%s.%s) CHLTYPE(RCVR) MRRTY(0)", n.Name, to.Name)
	n.MQSC("DEFINE QLOCAL(%s) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)", to.Name)
	n.defineChannel(n.Name+"."+to.Name, "SDR", to, "XMITQ("+to.Name+")")
}

func (w *network) note(n *node, what string) {
	w.t.Logf("%s %s: %s", time.Now().Format("04:05.000"), n.Name, what)
}

// try runs a command that the queue manager may refuse.
func (w *network) try(n *node, command string) bool {
	_, err := n.TryMQSC(command)
	w.note(n, fmt.Sprint(command, " ", err == nil))
	return err == nil
}

// run runs a command now, or when the queue manager next starts.
func (w *network) run(n *node, command string) {
	if !n.Running() {
		n.deferred = append(n.deferred, command)
		return
	}
	w.note(n, command)
	n.MQSC("%s", command)
}

func (w *network) stop(n *node) {
	if w.note(n, "stop"); n.conn != nil {
		n.conn.Close()
		n.conn = nil
	}
	n.Stop()
}

func (w *network) start(n *node) {
	if n.Running() {
		return
	}
	w.note(n, "start")
	n.Start()
	for _, command := range n.deferred {
		w.run(n, command)
	}
	n.deferred = nil
}

// repair starts what the administrator stopped. Everything else is left to the queue managers and their advice.
func (w *network) repair() {
	for _, n := range w.nodes {
		w.start(n)
		for _, command := range n.undo {
			w.try(n, command)
		}
		n.undo = nil
	}
	w.send()
	w.settle()
}

var advice = regexp.MustCompile(`[Rr]un ((?:ALTER|DEFINE|REFRESH)(?: QMGR)?(?: [A-Z]+\([^)]*\))+)`)

// channelAdvice is given in words, at each retry of a channel.
var channelAdvice = regexp.MustCompile(`transmission queue (\S+) has GET\(DISABLED\)\. Set GET\(ENABLED\)`)

// followChannelAdvice is for a queue that was enabled and disabled again between two checks by the cluster. The cluster
// then repeats no advice, but its channels still say what to do.
func (w *network) followChannelAdvice() {
	for _, n := range w.nodes {
		log := n.Log()
		if m := channelAdvice.FindStringSubmatch(log[max(len(log)-2000, 0):]); m != nil {
			w.try(n, "ALTER QLOCAL("+m[1]+") GET(ENABLED)")
			w.count("advice of a channel followed")
		}
	}
}

// followAdvice runs the commands in the new log entries.
func (w *network) followAdvice(n *node) {
	log := n.Log()
	for _, m := range advice.FindAllStringSubmatch(log[n.logRead:], -1) {
		if !w.guestAway || !strings.Contains(m[1], "CLUSTER(") {
			w.try(n, m[1])
			w.count("advice followed")
		}
	}
	n.logRead = len(log)
}

// settle waits until the network agrees with the administrator's model and every message is accounted for.
func (w *network) settle() {
	w.t.Helper()
	began := time.Now()
	for quiet, pause := 0, 50*time.Millisecond; quiet < 2; quiet++ {
		for _, n := range w.nodes {
			w.followAdvice(n)
		}
		if problem := w.unsettled(); problem != "" {
			if time.Since(began) > 2*testnet.Timeout {
				w.t.Fatal(problem)
			}
			if time.Since(began) > 20*time.Second {
				w.followChannelAdvice()
			}
			if time.Since(began) > 20*time.Second && w.guestAway && strings.Contains(w.guest.Log(), "does not recover, join the cluster again") {
				w.count("advice to join again followed")
				w.toggleGuest(w.guest)
			}
			quiet, pause = -1, min(2*pause, 500*time.Millisecond)
			time.Sleep(pause)
		}
	}
	w.childMoving, w.guestJoining = false, false
}

func (w *network) unsettled() string {
	for _, check := range []func(*node) string{w.checkQueues, w.checkCluster, w.checkProxies, w.collect} {
		for _, n := range w.nodes {
			if problem := check(n); problem != "" {
				return n.Name + ": " + problem
			}
		}
	}
	if len(w.owed) > 0 {
		return fmt.Sprint("lost: ", w.owed)
	}
	return ""
}

var unhealthy = regexp.MustCompile(`CURDEPTH\([1-9]|DISABLED|MAXDEPTH\(0|COMPAT|STATUS\((STARTING|STOPPING|ERROR|REFUSED)`)

func (w *network) checkQueues(n *node) string {
	if n == w.guest && w.guestAway {
		return ""
	}
	out, _ := n.TryMQSC(`DISPLAY QLOCAL(*) WHERE(USAGE EQ XMITQ) CURDEPTH
DISPLAY QLOCAL(SYSTEM.CLUSTER.*) CURDEPTH GET PUT MAXDEPTH
DISPLAY QLOCAL(SYSTEM.INTER.QMGR.*) CURDEPTH GET PUT MAXDEPTH
DISPLAY PUBSUB`)
	missing := func(queue string) bool { return queue != stateQueue && !strings.Contains(out, "QUEUE("+queue+")") }
	if unhealthy.MatchString(out) || slices.ContainsFunc(systemQueues, missing) {
		return strings.Join(strings.Fields(out), " ")
	}
	return ""
}

func (w *network) currentMembers() []*node {
	if w.guestAway {
		return w.members[:4]
	}
	return w.members
}

var advertised = regexp.MustCompile(`DESCR\(\d+\)|CONNAME\(\S+\)|SUSPEND\(YES\)`)

func (w *network) checkCluster(n *node) string {
	if !slices.Contains(w.currentMembers(), n) {
		return ""
	}
	var want []string
	for _, m := range w.currentMembers() {
		want = append(want, "CONNAME("+m.ConnName()+")")
		for _, descr := range m.defines {
			want = append(want, descr)
		}
	}
	out, _ := n.TryMQSC("DISPLAY CLUSQMGR(*) CONNAME SUSPEND\nDISPLAY QCLUSTER(*) DESCR\nDISPLAY TCLUSTER(*) DESCR")
	got := advertised.FindAllString(out, -1)
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		return fmt.Sprintf("knows %v, want %v", got, want)
	}
	return ""
}

// checkProxies verifies that a queue manager has exactly the proxy subscriptions that the subscribers need.
func (w *network) checkProxies(n *node) string {
	for _, o := range []object{hostedTopic, directTopic} {
		want := map[*node]bool{}
		switch {
		case n == w.child:
			want[w.parent] = true
		case n == w.guest && w.guestAway:
			continue
		case o == directTopic || n.defines[o.name] != "":
			want[w.subscribers[0]], want[w.subscribers[1]], want[w.parent] = true, true, true
		}
		want[n], want[w.child] = false, n == w.parent
		out, _ := n.TryMQSC("DISPLAY SUB(*) SUBTYPE(PROXY) DESTQMGR WHERE(TOPICSTR LK '" + o.topic + "*')")
		for _, m := range w.nodes {
			if strings.Contains(out, "DESTQMGR("+m.Name+")") != want[m] {
				return fmt.Sprintf("proxy subscription of %s wanted: %t\n%s", m.Name, want[m], out)
			}
		}
	}
	return ""
}
