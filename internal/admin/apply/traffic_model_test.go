package apply_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// routing is a model of definitions. It writes them as MQSC, and says where they send a message.
type routing struct {
	queues [4]modelQueue // the local queues Q0 to Q3, which always exist. Q3 takes the streaming copies
	names  [4]modelName
	topics [len(topicStrings)]modelTopic
	subs   [8]modelSub // the first managedSubs are managed
	shift  int         // moves the names of the topic objects to other strings
	shared bool        // Q2 is a shared queue
}

const (
	managedSubs = 2
	streamQueue = 3
	parentQueue = "FAR" // on the parent queue manager
)

var (
	topicStrings = [...]string{"t", "t/a", "t/a/x", "t/b"}
	published    = []string{"t/a/x", "t/a/y", "t/b/x", "t/c/x"}
	patterns     = []string{"t/#", "t/a/#", "t/a/x", "t/+/x", "t/b/#", "t/+/+"}
	weights      = []int{5, 15, 25}

	// applicationSubs are the subscriptions of applications, which no apply changes.
	applicationSubs = map[string]string{"DURABLE": "t/b/#", "SHARED": "t/a/y"}
)

type modelQueue struct {
	streams bool
	closed  bool // PUT(DISABLED), unless something leads to it
}

type nameKind int

const (
	absentName nameKind = iota
	aliasOfQueue
	aliasOfRemote
	remoteOnParent
	aliasOfTopic
	unusedLocal // nothing is put on it, so that it can be replaced
	nameKinds
)

type modelName struct {
	kind       nameKind
	to         int // a queue or a topic object
	renamed    bool
	persistent bool
}

type modelTopic struct {
	defined, renamed, blocks bool
	defpsist, pub            string
}

type modelSub struct {
	defined, renamed, byObject bool
	pattern                    string
	from, below                int // of kg
	queue, name                int // name is an index of names, or out of range for none
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func oneIn(r *rand.Rand, n int) bool { return r.IntN(n) == 0 }

func randomName(r *rand.Rand) modelName {
	return modelName{kind: pick(r, aliasOfQueue, nameKind(r.IntN(int(nameKinds)))), to: r.IntN(4), persistent: oneIn(r, 2)}
}

func randomTopic(r *rand.Rand) modelTopic {
	return modelTopic{defined: !oneIn(r, 3), blocks: oneIn(r, 8), defpsist: pick(r, "ASPARENT", "YES", "YES", "NO"),
		pub: pick(r, "ASPARENT", "ASPARENT", "ASPARENT", "ENABLED", "ENABLED", "DISABLED")}
}

func randomSub(r *rand.Rand) modelSub {
	return modelSub{defined: !oneIn(r, 4), byObject: oneIn(r, 2), pattern: pick(r, patterns...), from: pick(r, 0, 0, 10, 20),
		below: pick(r, 30, 40), queue: r.IntN(4), name: r.IntN(8)}
}

func randomRouting(r *rand.Rand, shared bool) routing {
	m := routing{shared: shared}
	for i := range 4 {
		m.queues[i], m.names[i], m.topics[i] = modelQueue{oneIn(r, 4), oneIn(r, 2)}, randomName(r), randomTopic(r)
	}
	for i := range m.subs {
		m.subs[i] = randomSub(r)
	}
	return m
}

// changed returns the model after some edits. Several of them keep the routes as they are, although each half would not.
func (m routing) changed(r *rand.Rand) routing {
	for range 1 + r.IntN(5) {
		i, j := r.IntN(4), r.IntN(4)
		sub, other := &m.subs[r.IntN(len(m.subs))], &m.subs[r.IntN(len(m.subs))]
		pick(r,
			func() { *sub = randomSub(r) },
			func() { sub.pattern = pick(r, patterns...) },
			func() { sub.below = 70 - sub.below },
			func() { sub.renamed = !sub.renamed },
			func() { sub.from, other.from = other.from, sub.from },
			func() { sub.queue, sub.name, other.queue, other.name = other.queue, other.name, sub.queue, sub.name },
			func() { sub.queue, sub.name = m.names[sub.name%4].to, len(m.names) },
			func() { m.names[i] = randomName(r) },
			func() { m.names[i].kind = pick(r, remoteOnParent, aliasOfRemote) },
			func() { m.names[i].renamed = !m.names[i].renamed },
			func() { m.names[i], m.names[j] = m.names[j], m.names[i] },
			func() { m.topics[i] = randomTopic(r) },
			func() { m.topics[i].renamed = !m.topics[i].renamed },
			func() { m.topics[i], m.topics[j] = m.topics[j], m.topics[i] },
			func() { m.shift++ },
			func() { m.queues[i], m.queues[j] = m.queues[j], m.queues[i] },
		)()
	}
	return m
}

func named(prefix string, i int, renamed bool) string {
	if renamed {
		prefix = "NEW." + prefix
	}
	return fmt.Sprint(prefix, i)
}

func (m *routing) nameOf(i int) string    { return named("N", i, m.names[i].renamed) }
func (m *routing) topicName(i int) string { return named("T", (i+m.shift)%4, m.topics[i].renamed) }
func (m *routing) streams(queue int) bool {
	return m.queues[queue].streams && queue != streamQueue && !(m.shared && queue == 2)
}

func (m *routing) kindOf(i int) nameKind {
	if n := m.names[i]; n.kind != aliasOfTopic || m.topics[n.to].defined {
		return n.kind
	}
	return aliasOfQueue
}

func (m *routing) leadsToQueue(name int) bool {
	return name < len(m.names) && slices.Contains([]nameKind{aliasOfQueue, aliasOfRemote, remoteOnParent}, m.kindOf(name))
}

// isUsed reports whether a definition names a local queue.
func (m *routing) isUsed(queue int) bool {
	return queue == streamQueue || slices.ContainsFunc(m.names[:], func(n modelName) bool {
		return n.kind != absentName &&
			n.to == queue
	}) ||
		slices.ContainsFunc(m.subs[managedSubs:], func(s modelSub) bool { return s.defined && s.queue == queue })
}

func choose(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}

func (m *routing) script() string {
	var b strings.Builder
	for i, q := range m.queues {
		fmt.Fprintf(&b, "DEFINE QLOCAL(Q%d) MAXDEPTH(999999) PUT(%s) %s %s\n", i, choose(q.closed && !m.isUsed(i), "DISABLED", "ENABLED"),
			choose(m.streams(i), "STREAMQ(Q3) STRMQOS(MUSTDUP)", ""), choose(m.shared && i == 2, "QSGDISP(SHARED) CFSTRUCT(APP)", ""))
	}
	for i, t := range m.topics {
		if t.defined {
			fmt.Fprintf(&b, "DEFINE TOPIC(%s) TOPICSTR('%s') DEFPSIST(%s) PUB(%s) WILDCARD(%s)\n", m.topicName(i), topicStrings[i],
				t.defpsist, t.pub, choose(t.blocks, "BLOCK", "PASSTHRU"))
		}
	}
	for i, n := range m.names {
		definition, defined := map[nameKind]string{
			aliasOfQueue:   fmt.Sprintf("QALIAS(%%s) TARGET(Q%d)", n.to),
			aliasOfRemote:  "QALIAS(%s) TARGET(TO.FAR)",
			remoteOnParent: "QREMOTE(%s) RNAME(" + parentQueue + ") RQMNAME(PARENT)",
			aliasOfTopic:   "QALIAS(%s) TARGTYPE(TOPIC) TARGET(" + m.topicName(n.to) + ")",
			unusedLocal:    "QLOCAL(%s)",
		}[m.kindOf(i)]
		if defined {
			fmt.Fprintf(&b, "DEFINE "+definition+" DEFPSIST(%s)\n", m.nameOf(i), choose(n.persistent, "YES", "NO"))
		}
	}
	for i := range m.subs {
		b.WriteString(m.subDefinition(i))
	}
	return b.String()
}

func (m *routing) subDefinition(i int) string {
	s := m.subs[i]
	name, dest := named("S", i, s.renamed), fmt.Sprintf("DEST(Q%d)", s.queue)
	switch {
	case i < managedSubs: // it has messages, so it cannot be renamed or deleted
		name, dest = named("M", i, false), "DESTCLAS(MANAGED)"
	case !s.defined:
		return ""
	case m.leadsToQueue(s.name):
		dest = "DEST(" + m.nameOf(s.name) + ")"
	}
	topic := "TOPICSTR('" + s.pattern + "')"
	if s.byObject && m.topics[0].defined {
		topic = fmt.Sprintf("TOPICOBJ(%s) TOPICSTR('%s')", m.topicName(0), strings.TrimPrefix(s.pattern, "t/"))
	}
	return fmt.Sprintf("DEFINE SUB(%s) %s %s SELECTOR('kg >= %d AND kg < %d')\n", name, topic, dest, s.from, s.below)
}

// address is what a producer sends a message to.
type address struct {
	queue, topic string // one is blank
	kg           int
	fromParent   bool
}

// outcome is what definitions do with a message.
type outcome struct {
	accepted, persistent bool
	routes               map[string][]string // by the queue or managed subscription at their end
}

func (o *outcome) reach(end, route string) { o.routes[end] = append(o.routes[end], route) }

func (m *routing) outcomeOf(a address) outcome {
	o := outcome{routes: map[string][]string{}}
	if a.topic != "" {
		m.publish(&o, a)
	}
	for i, n := range m.names {
		switch {
		case m.nameOf(i) != a.queue:
		case m.leadsToQueue(i):
			o.accepted, o.persistent = true, n.persistent
			m.putThrough(&o, i, "")
		case m.kindOf(i) == aliasOfTopic:
			m.publish(&o, address{topic: topicStrings[n.to], kg: a.kg})
		}
	}
	return o
}

func (m *routing) putThrough(o *outcome, name int, route string) {
	route += fmt.Sprint(" ", m.nameOf(name), m.kindOf(name))
	if m.kindOf(name) != aliasOfQueue {
		o.reach(parentQueue, route)
	} else {
		m.putOn(o, m.names[name].to, route)
	}
}

func (m *routing) putOn(o *outcome, queue int, route string) {
	o.reach(named("Q", queue, false), route)
	if m.streams(queue) {
		o.reach(named("Q", streamQueue, false), fmt.Sprint(route, " streamed from ", queue))
	}
}

func (m *routing) publish(o *outcome, a address) {
	o.accepted = true
	blockedAbove := 0
	for i, t := range m.topics { // parents come first
		if !t.defined || !strings.HasPrefix(a.topic+"/", topicStrings[i]+"/") {
			continue
		}
		o.accepted = t.pub == "ENABLED" || t.pub == "ASPARENT" && o.accepted
		o.persistent = t.defpsist == "YES" || t.defpsist == "ASPARENT" && o.persistent
		if t.blocks {
			blockedAbove = strings.Count(topicStrings[i], "/") + 1
		}
	}
	if a.fromParent { // the parent has no topic objects
		o.accepted, o.persistent = true, false
	}
	for name, pattern := range applicationSubs {
		if matches(pattern, a.topic, blockedAbove) {
			o.reach(name, "")
		}
	}
	for i, s := range m.subs {
		switch {
		case !matches(s.pattern, a.topic, blockedAbove), a.kg < s.from, a.kg >= s.below:
		case i < managedSubs:
			o.reach(named("M", i, false), "")
		case !s.defined:
		case m.leadsToQueue(s.name):
			m.putThrough(o, s.name, "")
		default:
			m.putOn(o, s.queue, "")
		}
	}
}

// matches reports whether a pattern gets a topic's publications. A wildcard on one of the first blocked levels gets nothing.
func matches(pattern, topic string, blocked int) bool {
	want, have := strings.Split(pattern, "/"), strings.Split(topic, "/")
	for i, level := range want {
		switch wild := level == "#" || level == "+"; {
		case wild && i < blocked:
			return false
		case level == "#":
			return true
		case i >= len(have), !wild && level != have[i]:
			return false
		}
	}
	return len(want) == len(have)
}
