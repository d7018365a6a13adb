package routes

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// fullSeeds is the size of the run in make crash.
const fullSeeds = 500

// route is named as its row in the manual's table.
type route string

const (
	alias     route = "Alias"
	channel   route = "Channel"
	cluster   route = "Cluster"
	shared    route = "Shared queue"
	igq       route = "Intra-group queuing"
	topic     route = "Topic"
	hierarchy route = "Hierarchy"
	clusTopic route = "Clustered topic"
	stream    route = "Streaming copy"
	delay     route = "Delivery delay"
	flow      route = "Flow"
	retry     route = "Dead-letter retry"
	move      route = "Console move"
)

var allRoutes = []route{alias, channel, cluster, shared, igq, topic, hierarchy, clusTopic, stream, delay, flow, retry, move}

func (r route) publishes() bool { return r == topic || r == hierarchy || r == clusTopic }

// reads reports whether the route takes its messages from a local queue of its own.
func (r route) reads() bool { return r == flow || r == move }

// hops lists between which queue managers a route leads, as pairs of names. The network is described in network_test.go.
func (r route) hops() []string {
	switch r {
	case channel:
		return strings.Fields("AC CA BC CB AD DA")
	case retry:
		return strings.Fields("AC CA BC CB AD DA AB BA")
	case cluster, clusTopic:
		return strings.Fields("AC CA BC CB AB BA")
	case shared, igq:
		return strings.Fields("AB BA")
	case hierarchy:
		return strings.Fields("AD DA")
	}
	return strings.Fields("AA BB CC DD")
}

// combinable reports whether MQ lets the routes follow each other directly.
func combinable(routes ...route) bool {
	streamed := false
	for i, r := range routes {
		var before route
		if i > 0 {
			before = routes[i-1]
		}
		switch {
		case r == delay && i > 0: // only an application can ask for a delay
			return false
		case before == alias && (r == alias || r.publishes()): // the target of an alias cannot be an alias
			return false
		case before.publishes() && r.publishes(): // nor can a subscription's destination be an alias of a topic
			return false
		case before == shared && !r.reads() && r != stream: // a message stays on a shared queue until something gets it
			return false
		case r == stream && streamed: // a put makes no copy of a copy
			return false
		}
		streamed = r == stream || streamed && (r == alias || r == topic || r == shared)
	}
	return true
}

// combinablePairs lists them in an order that is fixed, but mixed, so that the first few seeds differ.
func combinablePairs() (pairs [][]route) {
	for _, first := range allRoutes {
		for _, second := range allRoutes {
			if combinable(first, second) {
				pairs = append(pairs, []route{first, second})
			}
		}
	}
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(pairs), func(i, j int) { pairs[i], pairs[j] = pairs[j], pairs[i] })
	return slices.DeleteFunc(pairs, refused)
}

// refused reports whether the routes are combinable in MQ's terms, but not here.
func refused(routes []route) bool {
	for i := range routes[1:] {
		if routes[i] == move && routes[i+1].publishes() { // the console does not move messages to a topic
			return true
		}
	}
	// The cluster may choose either member, and the STREAMQ is a private queue of one.
	return slices.Equal(routes, []route{cluster, shared, stream})
}

// leg is a route between two queue managers, which may be the same one.
type leg struct {
	route    route
	from, to string
}

// blockage is what is wrong with the destination queue for a while.
type blockage string

const (
	unblocked blockage = "open"
	full      blockage = "full"
	disabled  blockage = "disabled"
	absent    blockage = "absent"
	small     blockage = "small"
)

// outage is what happens to the queue managers. All seeds with the same outage meet it together.
type outage string

const (
	noOutage    outage = "no outage"
	restart     outage = "restart"
	groupAbsent outage = "group absent"
	failover    outage = "failover"

	stopWhileFull   outage = "stop while the destination is full"
	directoryAbsent outage = "directory absent"
)

// plan is what a seed has chosen.
type plan struct {
	seed             int
	sender, receiver string
	legs             []leg
	blockage         blockage
	outage           outage
	messages         []message
}

func (p *plan) String() string {
	s := fmt.Sprintf("seed %d: %s at %s", p.seed, p.sender, p.legs[0].from)
	for _, l := range p.legs {
		s += fmt.Sprintf(" > %s (%s)", l.route, l.to)
	}
	return fmt.Sprintf("%s > %s; destination %s; %s", s, p.receiver, p.blockage, p.outage)
}

func (p *plan) has(match func(route) bool) bool {
	return slices.ContainsFunc(p.legs, func(l leg) bool { return match(l.route) })
}

func (p *plan) count(r route) (n int) {
	for _, l := range p.legs {
		if l.route == r {
			n++
		}
	}
	return n
}

func pick[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

// newPlan makes the plan of a seed. The first seeds try each route alone, and the others go through the pairs.
func newPlan(seed int, clients []string) *plan {
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	p := &plan{seed: seed, blockage: pick(r, unblocked, unblocked, unblocked, full, disabled, absent),
		outage: pick(r, noOutage, noOutage, noOutage, restart, groupAbsent)}
	for p.legs == nil {
		p.legs = walk(r, chooseRoutes(r, seed))
	}
	p.sender, p.receiver = pick(r, clients...), pick(r, clients...)
	if p.legs[0].route == delay && p.sender != jmsClient {
		p.sender = delayClient
	}
	if seed < len(allRoutes) {
		p.outage, p.receiver = noOutage, mqClient
		if p.legs[0].route != delay {
			p.sender = mqClient
		}
	}
	if last := p.legs[len(p.legs)-1].route; p.blockage == absent && (last == shared || last == cluster || last == stream || last.publishes()) {
		p.blockage = disabled // these routes cannot be defined without their queue
	}
	p.messages = newMessages(r, p)
	return p
}

// newFailoverPlan makes a plan that takes a local route on the replicated queue manager.
func newFailoverPlan(seed int, clients []string) *plan {
	r := rand.New(rand.NewPCG(uint64(seed), 1))
	local := []route{alias, topic, stream, flow}[seed%4]
	p := &plan{seed: seed, sender: pick(r, clients...), receiver: pick(r, clients...), blockage: unblocked, outage: failover,
		legs: []leg{{channel, "C", "H"}, {local, "H", "H"}, {channel, "H", "C"}}}
	p.messages = newMessages(r, p)
	return p
}

func chooseRoutes(r *rand.Rand, seed int) []route {
	if seed < len(allRoutes) {
		return allRoutes[seed : seed+1]
	}
	pairs := combinablePairs()
	pair, third := pairs[(seed-len(allRoutes))%len(pairs)], []route{pick(r, allRoutes...)}
	if routes := pick(r, pair, slices.Concat(pair, third), slices.Concat(third, pair)); combinable(routes...) && !refused(routes) {
		return routes
	}
	return pair
}

// walk chooses the queue managers. It returns nil if it gets to one from which the next route does not lead.
func walk(r *rand.Rand, routes []route) (legs []leg) {
	at := pick(r, "A", "B", "C", "D")
	for i, route := range routes {
		hops := slices.DeleteFunc(route.hops(), func(hop string) bool { return hop[:1] != at })
		if len(hops) == 0 {
			return nil
		}
		l := leg{route, at, pick(r, hops...)[1:]}
		if route == shared && i+1 < len(routes) && routes[i+1] == stream {
			l.to = at // the member that puts makes the copy
		}
		legs, at = append(legs, l), l.to
	}
	return legs
}

func TestFullRunCombinesEveryPairOfRoutes(t *testing.T) {
	seen := map[[2]route]bool{}
	for seed := range fullSeeds {
		legs := newPlan(seed, goClients).legs
		for i := range legs[1:] {
			seen[[2]route{legs[i].route, legs[i+1].route}] = true
		}
	}
	for _, pair := range combinablePairs() {
		if !seen[[2]route(pair)] {
			t.Errorf("no seed has %s before %s", pair[0], pair[1])
		}
	}
	t.Logf("%d pairs", len(seen))
}
