package sim

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"
)

const stepsPerPlan = 40

// plan is a history before it runs. Any of its steps and bursts can be left out.
type plan struct {
	shape
	steps    []step
	lastLeak *leak // if not nil, the history ends with checkHistoryIsFree
}

// shape is the network at the start. Its queue managers are A, B and so on.
type shape struct {
	nodes               []nodeShape
	route               string // CLROUTE of the topic t
	channelAttrs        string
	high                bool        // every queue has NPMCLASS(HIGH)
	deadQueue           bool        // DEADQ is set from the start
	bystanders          []bystander // on each queue manager
	persistentByDefault bool        // DEFPSIST of what the applications open
	backoutThreshold    int         // of the queues that flows and publish/subscribe read; 0 for the defaults
	trigger             string      // TRIGTYPE of the queue IN; blank for a consumer that always waits
	latency, syncTime   time.Duration
	openingSeed         uint64 // for the choices of newMemberDrill
}

type nodeShape struct {
	member    bool // of cluster C, whose full repositories are A and B
	topicHost bool
	outside   bool // it joins the cluster in newMemberDrill, before the first step
	childOf   int  // unless it is A or a member
	late      bool // it names its parent in a step
	skew      time.Duration
}

type step struct {
	bursts    []burst
	operation string        // blank for none
	node      int           // the operation runs here, or on the next queue manager that it applies to
	seed      uint64        // for the operation's own choices
	delay     time.Duration // from the bursts to the operation
	lasts     time.Duration // until its repair
	pause     time.Duration // until the next step
	settle    bool          // the next step waits for all repairs and messages
	leak      *leak         // optional, like glance
	glance    *glance
}

// burst is what one application sends.
type burst struct {
	kind                           traffic
	from, to                       int // to is for a remote queue
	count, padding                 int
	persistent, syncpoint, expires bool
	byDefault                      bool          // the persistence comes from the queue or topic, if that has the same
	ownTimeout                     time.Duration // of a booking
}

func pick[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

func newRand(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }

// generate uses few kinds of operation and traffic in each plan, so that they meet often.
func generate(seed uint64) plan {
	r := newRand(seed)
	p := plan{shape: generateShape(r).generateNewMember(seed)}
	names := []string{pick(r, restart, restart, crash, resetConnections), pick(r, stopChannel, cut, blockSystemQueue)}
	for range 2 + r.IntN(5) {
		name := pick(r, operationNames(hostFaults, queueOperations, systemOperations, topicOperations, flowOperations)...)
		switch area := r.IntN(4); {
		case area == 0 && p.nodes[0].member:
			name = pick(r, operationNames(clusterOperations)...)
		case area == 1 && !p.nodes[len(p.nodes)-1].member:
			name = pick(r, operationNames(hierarchyOperations)...)
		}
		names = append(names, name)
	}
	if extra := os.Getenv("SIM_WITH"); extra != "" {
		names = append(names, strings.Split(extra, ",")...)
	}
	kinds := []traffic{published, retained}
	for range 1 + r.IntN(4) {
		kinds = append(kinds, pick(r, allTraffic...))
	}
	for _, name := range names {
		kinds = append(kinds, operationNamed(name).traffic...)
	}
	persistent := pick(r, 0.2, 0.7, 0.7, 0.9)
	for range stepsPerPlan {
		p.steps = append(p.steps, p.generateStep(r, names, kinds, persistent))
	}
	for i, n := range p.nodes {
		if n.late {
			p.addJoin(r, i)
		}
	}
	if r.IntN(2) == 0 {
		p.addDrill(r)
	}
	if r.IntN(8) == 0 { // other operations rarely lose a control message
		p.steps = append(p.steps, step{operation: lostControlDrill, node: r.IntN(len(p.nodes))})
	}
	p.addLeaks(seed)
	return p
}

// addDrill prefers the drills that only some shapes allow.
func (p plan) addDrill(r *rand.Rand) {
	names := []string{rehostDrill}
	if len(p.nodes) > 2 && p.nodes[2].member {
		names = append(names, memberDrill)
	}
	if len(p.nodes) > 2 && !p.nodes[len(p.nodes)-1].member {
		names = append(names, crowdingDrill, crowdingDrill)
	}
	joins := slices.IndexFunc(p.steps, func(s step) bool { return s.operation == join })
	if len(p.nodes) > 2 && joins >= 0 && r.IntN(2) == 0 {
		p.steps[r.IntN(joins+1)].operation = joinDrill
		return
	}
	p.steps[r.IntN(stepsPerPlan)].operation = pick(r, names...)
}

// addJoin changes three steps in a row. A queue manager joins only once, so the join is made to meet an outage and publications.
func (p plan) addJoin(r *rand.Rand, child int) {
	steps := p.steps[r.IntN(stepsPerPlan-2):][:3]
	steps[0].operation, steps[0].lasts = pick(r, stopChannel, stopChannel, blockSystemQueue, cut), time.Minute
	steps[1].operation, steps[1].node = join, child
	for i := range steps {
		steps[i].pause, steps[i].settle = time.Second, false
		for from := range p.nodes {
			steps[i].bursts = append(steps[i].bursts, burst{kind: pick(r, published, retained), from: from, count: 1, persistent: true})
		}
	}
}

func generateShape(r *rand.Rand) shape {
	s := shape{
		route:        pick(r, "DIRECT", "TOPICHOST"),
		channelAttrs: pick(r, "", "SEQWRAP(100)", "BATCHSZ(3)", "SEQWRAP(100) BATCHSZ(50)"),
		high:         r.IntN(2) == 0,
		deadQueue:    r.IntN(3) > 0,
		latency:      pick[time.Duration](r, 100, 2000, 40000) * time.Microsecond,
		syncTime:     pick[time.Duration](r, 200, 3000, 20000) * time.Microsecond,
	}
	s.persistentByDefault, s.backoutThreshold = r.IntN(2) == 0, pick(r, 0, 0, 1, 1, 2, 5)
	s.trigger = pick(r, "", "", "FIRST", "EVERY", "DEPTH")
	for _, kind := range allBystanders {
		if r.IntN(5) < 2 {
			s.bystanders = append(s.bystanders, kind)
		}
	}
	members, skewed := pick(r, 0, 0, 0, 2, 3, 4), r.IntN(4) == 0
	for i := range pick(r, 2, 3, 3, 4, 4) {
		n := nodeShape{member: i < members}
		if n.member {
			n.topicHost = i == 0 || r.IntN(3) == 0
		} else if i > 0 {
			n.childOf, n.late = r.IntN(i), r.IntN(3) == 0
		}
		if skewed {
			n.skew = time.Duration(r.IntN(120)) * time.Second
		}
		s.nodes = append(s.nodes, n)
	}
	return s
}

func (s shape) generateStep(r *rand.Rand, operations []string, kinds []traffic, persistentShare float64) step {
	count := len(s.nodes)
	next := step{operation: pick(r, operations...), node: r.IntN(count), seed: r.Uint64(), lasts: someTime(r), settle: r.IntN(10) == 0,
		delay: time.Duration(r.Int64N(int64(8 * (s.latency + s.syncTime)))), pause: pick(r, 0, time.Second, someTime(r))}
	if r.IntN(200) == 0 {
		next.pause = 6000 * time.Second // DISCINT
	}
	for range r.IntN(4) {
		b := burst{kind: pick(r, kinds...), from: r.IntN(count), count: pick(r, 1, 1, 2, 5, 25), padding: pick(r, 0, 0, 0, 300, 5000),
			persistent: r.Float64() < persistentShare, syncpoint: r.IntN(2) == 0, expires: r.IntN(8) == 0}
		b.to = (b.from + 1 + r.IntN(count-1)) % count
		b.byDefault, b.ownTimeout = r.IntN(2) == 0, pick(r, 0, 0, 10*time.Second, 10*time.Second, 5*time.Minute)
		next.bursts = append(next.bursts, b)
	}
	return next
}

// someTime favors the values of the default timers.
func someTime(r *rand.Rand) time.Duration {
	base := pick[time.Duration](r, 0, 0, 0, 1, 1, 5, 10, 30, 60, 60, 360, 700) * time.Second
	if r.IntN(300) == 0 {
		base = 3 * time.Hour
	}
	return base + time.Duration(r.Int64N(int64(pick[time.Duration](r, 1, 20, 400)*time.Millisecond)))
}

func nodeName(index int) string { return string(rune('A' + index)) }

func (s shape) String() (text string) {
	for i, n := range s.nodes {
		role := "a child of " + nodeName(n.childOf)
		switch {
		case n.topicHost:
			role = "in cluster C, and defines topic t with CLROUTE(" + s.route + ")"
		case n.outside:
			role = "about to join cluster C"
		case n.member:
			role = "in cluster C"
		case i == 0 || n.late:
			role = "without a parent"
		}
		if n.skew > 0 {
			role += fmt.Sprintf("; its clock is %v ahead", n.skew)
		}
		text += fmt.Sprintf("%s is %s.\n", nodeName(i), role)
	}
	text += fmt.Sprintf("%s. BOTHRESH(%d). TRIGTYPE(%s).\n", defaultPersistence(s.persistentByDefault), s.backoutThreshold, s.trigger)
	return text + fmt.Sprintf("NPMCLASS(HIGH): %t. DEADQ: %t. Channels: %q. Latency: %v. Sync: %v. Bystanders: %v.",
		s.high, s.deadQueue, s.channelAttrs, s.latency, s.syncTime, s.bystanders)
}
