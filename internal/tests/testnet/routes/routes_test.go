package routes

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// roundSize is how many seeds are on their way at once.
const roundSize = 100

// minIdlePasses is how often the test looks at every trial before it gives them up.
const minIdlePasses = 100

func TestRoutesInARow(t *testing.T) {
	testtier.Long(t)
	startNetwork(t, "", "").run(plans(seedRange(t, 60, fullSeeds)))
}

// seedRange returns the seed or range in QMGRD_SEED, or as many seeds as the budget allows.
func seedRange(t *testing.T, quick, full int) (first, end int) {
	end = testtier.Rounds(quick, full)
	if text := os.Getenv("QMGRD_SEED"); text != "" {
		from, to, _ := strings.Cut(text, "-")
		seed, err := strconv.Atoi(from)
		check(t, err)
		last, err := strconv.Atoi(cmp.Or(to, from))
		check(t, err)
		first, end = seed, last+1
	}
	return first, end
}

func TestRoutesThroughAFailover(t *testing.T) {
	testtier.Long(t)
	w := startNetwork(t, "", "")
	w.addReplicated()
	var list []*plan
	for seed := range testnet.Rounds(t, 8, 40) {
		list = append(list, newFailoverPlan(seed, clientNames()))
	}
	w.run(list)
}

func plans(first, end int) (list []*plan) {
	for seed := first; seed < end; seed++ {
		list = append(list, newPlan(seed, clientNames()))
	}
	return list
}

// run runs the plans in rounds, each of which has one kind of outage.
func (w *network) run(plans []*plan) {
	table := readTable(w.T)
	for _, kind := range []outage{noOutage, restart, groupAbsent, failover, stopWhileFull, directoryAbsent} {
		chosen := slices.DeleteFunc(slices.Clone(plans), func(p *plan) bool { return p.outage != kind })
		for round := range slices.Chunk(chosen, roundSize) {
			trials := w.define(round)
			w.interrupt(kind, trials)
			w.finish(trials, table)
			w.Logf("%s: %d seeds", kind, len(round))
			if w.Failed() {
				return
			}
		}
	}
}

func (w *network) define(plans []*plan) (trials []*trial) {
	d := definitions{network: w}
	for _, p := range plans {
		x := &trial{plan: p, w: w, blocked: p.blockage != unblocked, replies: map[string]int{}}
		d.defineTrial(x)
		trials = append(trials, x)
	}
	d.run()
	return trials
}

// interrupt sends messages around an outage. When it returns, all queue managers run.
func (w *network) interrupt(kind outage, trials []*trial) {
	a, b := w.sites["A"], w.sites["B"]
	switch kind {
	case restart: // each queue manager stops while its own messages leave, and misses those of the next
		order := []string{"A", "C", "B", "D"}
		for i, name := range order {
			w.sendFrom(trials, name)
			w.sites[name].stop()
			if next := order[(i+1)%len(order)]; name != "A" && next != "A" {
				w.sendFrom(trials, next)
			}
			w.sites[name].Start()
			w.awaitGroup()
		}
	case groupAbsent:
		w.sendFrom(trials, "A")
		b.stop()
		a.stop()
		b.Start()
		w.sendFrom(trials, "B", "C", "D")
		time.Sleep(2 * time.Second) // for delays to end and movers to fail; a slow machine only makes the round easier
		a.Start()
		w.awaitGroup()
	case stopWhileFull:
		w.stopWhileFull(trials)
	case directoryAbsent:
		w.sendWithoutDirectory(trials)
	case failover:
		h := w.sites["H"]
		for i, x := range trials {
			if x.send(); i == len(trials)/2 {
				h.instances.Active().Kill()
			}
		}
		h.Node = h.instances.Active()
	}
}

// sendFrom sends the messages that begin at some queue managers. Those that may need an operator wait for the end of the outage.
func (w *network) sendFrom(trials []*trial, names ...string) {
	for _, x := range trials {
		if slices.Contains(names, x.origin.Name) && (x.blockage == unblocked || x.destination.at.Running() && !x.destination.shared) {
			x.send()
		}
	}
}

func (w *network) awaitGroup() {
	for _, member := range []string{"A", "B"} {
		w.sites[member].WaitFor("DISPLAY QSTATUS(SYSTEM.QSG.TRANSMIT.QUEUE)", "CURDEPTH(")
		w.sites[member].WaitFor("DISPLAY GROUP", "STATUS(ACTIVE)")
	}
}

// finish advances the trials until all are over, and checks that no message is left anywhere.
func (w *network) finish(trials []*trial, table map[route][]string) {
	open := slices.Clone(trials)
	// A pass can itself take longer than the timeout on a busy machine, so passes without progress are counted too.
	for deadline, idle := time.Now().Add(testnet.Timeout), 0; len(open) > 0; time.Sleep(50 * time.Millisecond) {
		before, depths := len(open), w.depths()
		for s := range depths {
			if depths[s]["DLQ"] > 0 {
				w.retryDeadLetters(s, trials)
			}
		}
		if open = slices.DeleteFunc(open, func(x *trial) bool { return x.advance(depths, table) }); len(open) < before {
			deadline, idle = time.Now().Add(testnet.Timeout), 0
		}
		if idle++; idle > minIdlePasses && time.Now().After(deadline) {
			for _, x := range open {
				x.failf("timed out waiting for %s", x.waitsFor)
			}
			w.Fatalf("the queues hold %s", describe(depths))
		}
	}
	if !w.Failed() {
		w.awaitEmpty(trials)
	}
}

// awaitEmpty finds duplicates: they are on a queue now, or on a transmission queue on their way to one.
func (w *network) awaitEmpty(trials []*trial) {
	for deadline, empty := time.Now().Add(testnet.Timeout), 0; empty < 2; time.Sleep(50 * time.Millisecond) {
		left := describe(w.depths())
		if empty++; left == "" {
			continue
		}
		if empty = 0; time.Now().After(deadline) {
			w.Fatalf("messages remain on %s", left)
		}
		for _, x := range trials {
			x.collectReplies() // further reports of dead letters
		}
	}
	for _, x := range trials {
		for _, input := range x.flows {
			input.at.define("STOP FLOW(%s)", input.name)
		}
	}
	w.runScripts()
}

var depthInDisplay = regexp.MustCompile(`(?s)QUEUE\((.*?)\).*?CURDEPTH\((\d+)\)`)

// depths returns the queues that hold messages, except those in which the queue managers keep their own state.
func (w *network) depths() map[*site]map[string]int {
	all := map[*site]map[string]int{}
	for _, s := range w.sites {
		if s.instances != nil {
			s.Node = s.instances.Active()
		}
		all[s] = map[string]int{}
		out, err := s.TryMQSC("DISPLAY QSTATUS(*) WHERE(CURDEPTH GT 0) CURDEPTH")
		if err != nil && !strings.Contains(out, "not found") {
			all[s][err.Error()] = 1
		}
		for _, m := range depthInDisplay.FindAllStringSubmatch(out, -1) {
			if name := m[1]; !strings.HasSuffix(name, ".EVENT") && !strings.HasSuffix(name, ".STATE") && !strings.Contains(name, ".REPOSITORY.") &&
				name != "SYSTEM.DURABLE.SUBSCRIBER.QUEUE" {
				all[s][name], _ = strconv.Atoi(m[2])
			}
		}
	}
	return all
}

func describe(depths map[*site]map[string]int) (text string) {
	for s, queues := range depths {
		if len(queues) > 0 {
			text += fmt.Sprintf("%s: %v ", s.Name, queues)
		}
	}
	return text
}

// retryDeadLetters runs the dead-letter handler for the messages that a trial can explain.
func (w *network) retryDeadLetters(s *site, trials []*trial) {
	found, err := browseDeadLetters(s)
	check(w, err)
	rules := ""
	for d, n := range found {
		i := slices.IndexFunc(trials, func(x *trial) bool { return strings.HasPrefix(d.queue, x.name("")) })
		if i < 0 {
			w.Fatalf("%s has dead-lettered a message for %s with %s", s.Name, d.queue, d.reason.Name())
		}
		if x := trials[i]; !x.failed && x.explain(d, n) {
			rules += fmt.Sprintf("DESTQ(%s) REASON(%d) ACTION(RETRY)\n", d.queue, d.reason)
		}
	}
	if rules != "" {
		_, _, err = request(s, http.MethodPost, "/qmgrd/deadletters", nil, "WAIT(NO)\n"+rules)
		check(w, err)
	}
}
