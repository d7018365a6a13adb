package apply_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// This test switches subscriptions while some retained publications keep changing. The first queue is full meanwhile, so what the switch
// owes it waits, and every other seed kills the queue manager then. Each destination must end on the current values, never go back to an
// older one, and get no unchanged value that its old subscription matched.
func TestRetainedChangesUnderTraffic(t *testing.T) {
	testtier.Long(t)
	n := testnet.Start(t, "QM1", testnet.Options{Process: true})
	base := export(n) + "DEFINE TOPIC(T) TOPICSTR('t') PMSGDLV(ALLAVAIL) USEDLQ(NO)\n"
	first, seeds := numberFromEnv("TRAFFIC_FROM", 0), numberFromEnv("TRAFFIC_COUNT", testnet.Rounds(t, 6, 100))
	killedInDebt := 0
	for seed := first; seed < first+seeds && !t.Failed(); seed++ {
		r := &retainedRig{t: t, n: n, base: base, random: rand.New(rand.NewPCG(uint64(seed), 1)), kills: seed%2 == 0}
		if owes := r.run(); owes && r.kills {
			killedInDebt++
		}
		if t.Failed() {
			t.Logf("seed %d went through the subscriptions %+v", seed, r.generations)
		}
	}
	t.Logf("%d seeds, %d kills between a switch and its delivery", seeds, killedInDebt)
	if killedInDebt == 0 && seeds > 5 {
		t.Error("no kill came before a delivery")
	}
}

// retainedSub is the subscription of one queue.
type retainedSub struct {
	pattern string
	below   int // of kg
	renamed bool
}

func (s retainedSub) matches(v *retainedTopic) bool {
	return matches(s.pattern, v.name, 0) && v.kg < s.below
}

// retainedTopic has the number of its current value.
type retainedTopic struct {
	name    string
	kg      int
	changes bool // during the switch
	current int
}

const (
	retainedQueues = 3
	fullDepth      = 4
)

// retainedRig is one seed.
type retainedRig struct {
	t      *testing.T
	n      *testnet.Node
	base   string
	random *rand.Rand
	kills  bool

	topics      []*retainedTopic
	generations [][retainedQueues]retainedSub
	arrived     [retainedQueues]map[string][]int // the numbers, by topic
}

// run reports whether values were still owed after the last apply.
func (r *retainedRig) run() (owes bool) {
	r.removeSubscriptions()
	r.n.MQSC("CLEAR TOPICSTR('t/#') CLRTYPE(RETAINED)")
	r.applyNext(999999)
	c := r.n.Connect()
	defer c.Close()
	for i := range 60 {
		v := &retainedTopic{name: fmt.Sprintf("t/%c/%d", 'a'+i%3, i/3), kg: pick(r.random, weights...), changes: oneIn(r.random, 3)}
		r.topics = append(r.topics, v)
		r.publish(c, v, false)
	}
	r.collect()
	r.n.MQSC("ALTER QLOCAL(Q0) MAXDEPTH(%d)", fullDepth)
	r.n.Put("Q0", slices.Repeat([]string{"filler"}, fullDepth)...)

	var stop atomic.Bool
	var running sync.WaitGroup
	random, syncpoint := rand.New(rand.NewPCG(r.random.Uint64(), 0)), oneIn(r.random, 2)
	running.Go(func() {
		for !stop.Load() && !r.t.Failed() {
			if v := pick(random, r.topics...); v.changes {
				r.publish(c, v, syncpoint)
			}
		}
	})
	for range 1 + r.random.IntN(2) {
		owes = strings.Contains(r.applyNext(fullDepth), "still to be sent to SUB(")
	}
	stop.Store(true)
	running.Wait()
	if r.kills {
		r.n.Kill()
		r.n.Start()
	}
	r.n.MQSC("ALTER QLOCAL(Q0) MAXDEPTH(999999)")
	testnet.Eventually(r.t, "the current values", func() bool { r.collect(); return r.hasCurrentValues() })
	r.check()
	return owes
}

// removeSubscriptions deletes those of the previous seed, and what they have delivered since its check. They may still count as behind.
// A switch would pass that on, and this seed's values would come twice.
func (r *retainedRig) removeSubscriptions() {
	script := r.base
	for i := range retainedQueues {
		script += fmt.Sprintf("DEFINE QLOCAL(Q%d) MAXDEPTH(999999) DEFPSIST(YES)\n", i)
	}
	report := r.n.Apply(script, apply.Run, true)
	if report.Failed() {
		r.t.Fatal(report.Text())
	}
	for i := range retainedQueues {
		r.n.Drain(named("Q", i, false))
	}
}

// applyNext applies new random subscriptions, and returns the report.
func (r *retainedRig) applyNext(depth int) string {
	var subs [retainedQueues]retainedSub
	script := r.base
	for i := range subs {
		s := retainedSub{pick(r.random, "t/#", "t/a/#", "t/b/+", "t/+/1", "t/c/2"), pick(r.random, 10, 20, 30), oneIn(r.random, 2)}
		if r.kills && depth == fullDepth && i == 0 { // so that it is nearly always owed something
			s.pattern, s.below = "t/#", 30
		}
		script += fmt.Sprintf("DEFINE QLOCAL(Q%d) MAXDEPTH(%d) DEFPSIST(YES)\n"+
			"DEFINE SUB(%s) TOPICSTR('%s') DEST(Q%[1]d) SELECTOR('kg < %[5]d')\n",
			i, depth, named("S", i, s.renamed), s.pattern, s.below)
		subs[i], depth = s, 999999
	}
	r.generations = append(r.generations, subs)
	report := r.n.Apply(script, apply.Run, true)
	if report.Failed() {
		r.t.Error(report.Text())
	}
	return report.Text()
}

func (r *retainedRig) publish(c *mq.Conn, v *retainedTopic, syncpoint bool) {
	v.current++
	m := mq.NewText(fmt.Sprint(v.name, " ", v.current))
	m.Persistence = mq.Persistent
	_ = m.Properties.Set("kg", int32(v.kg)) // the name and the type are valid
	err := c.Publish(r.t.Context(), v.name, m, mq.PubOptions{Retain: true, PutOptions: mq.PutOptions{Syncpoint: syncpoint}})
	if err == nil && syncpoint {
		err = c.Commit(r.t.Context())
	}
	if err != nil {
		r.t.Error(err)
	}
}

func (r *retainedRig) collect() {
	for i := range r.arrived {
		if r.arrived[i] == nil {
			r.arrived[i] = map[string][]int{}
		}
		for _, body := range r.n.Drain(named("Q", i, false)) {
			topic, text, _ := strings.Cut(body, " ")
			if number, err := strconv.Atoi(text); err == nil {
				r.arrived[i][topic] = append(r.arrived[i][topic], number)
			}
		}
	}
}

func (r *retainedRig) hasCurrentValues() bool {
	for i, s := range r.generations[len(r.generations)-1] {
		for _, v := range r.topics {
			if got := r.arrived[i][v.name]; s.matches(v) && (len(got) == 0 || got[len(got)-1] != v.current) {
				return false
			}
		}
	}
	return true
}

func (r *retainedRig) check() {
	for i, arrived := range r.arrived {
		for _, v := range r.topics {
			beginnings, matched := 0, false // how often a subscription has matched it after one that did not
			for _, subs := range r.generations {
				if subs[i].matches(v) && !matched {
					beginnings++
				}
				matched = subs[i].matches(v)
			}
			if got := arrived[v.name]; !slices.IsSorted(got) || len(got) > beginnings && (!v.changes || beginnings == 0) {
				r.t.Errorf("Q%d got the values %v of %+v", i, got, *v)
			}
		}
	}
}
