package sim

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

const (
	deadLetterQueue  = "SYSTEM.DEAD.LETTER.QUEUE"
	clusterXmitQueue = "SYSTEM.CLUSTER.TRANSMIT.QUEUE"
	publicationQueue = "SYSTEM.INTER.QMGR.PUBS"
)

// script is a list of MQSC commands.
type script []string

func (s *script) add(format string, a ...any) { *s = append(*s, fmt.Sprintf(format, a...)) }
func (s script) String() string               { return strings.Join(s, "\n") + "\n" }

// build starts the network. Every queue manager has a route to every other, and all timers keep their defaults.
func (w *world) build() {
	for i, s := range w.shape.nodes {
		n := &node{Clock: clock.Real(), nodeShape: s, w: w, index: i, name: nodeName(i), ip: fmt.Sprint("127.0.0.", i+1),
			joined: !s.late, proxyUp: !s.late, proxyDown: !s.late, newest: map[string]*message{}, lastDelivered: map[string]*message{}}
		if i > 0 && !s.member {
			n.parent = w.nodes[s.childOf]
		}
		w.nodes = append(w.nodes, n)
	}
	for _, n := range w.nodes {
		var s script
		n.defineApplications(&s)
		n.defineChannels(&s)
		n.defineBystanders(&s)
		n.defineFlows(&s)
		n.create()
		n.start(s.String())
	}
	for _, n := range w.nodes {
		if n.member {
			n.insist(n.membership()...)
		} else if n.parent != nil && n.joined {
			n.insist(setParent(n.parent.name))
		}
	}
	w.settle()
	w.locked(func() { w.telling = true })
}

func (n *node) defineApplications(s *script) {
	if n.w.shape.high {
		s.add("ALTER QMODEL(SYSTEM.CLUSTER.TRANSMIT.MODEL.QUEUE) NPMCLASS(HIGH)")
		for _, queue := range []string{"SYSTEM.DEFAULT.LOCAL.QUEUE", clusterXmitQueue, publicationQueue, deadLetterQueue} {
			s.add("ALTER QLOCAL(%s) NPMCLASS(HIGH)", queue)
		}
	}
	if n.w.shape.deadQueue {
		s.add("ALTER QMGR DEADQ(%s)", deadLetterQueue)
	}
	// The objects that applications open have one default persistence, and the queues after them on a route have the other.
	opened, passed := defaultPersistence(n.w.shape.persistentByDefault), defaultPersistence(!n.w.shape.persistentByDefault)
	s.add("ALTER QLOCAL(SYSTEM.DEFAULT.LOCAL.QUEUE) %s BOTHRESH(%d)", passed, n.w.shape.backoutThreshold)
	if n.w.shape.backoutThreshold > 0 {
		for _, queue := range interManagerQueues {
			s.add("ALTER QLOCAL(%s) BOTHRESH(%d)", queue, n.w.shape.backoutThreshold)
		}
	}
	s.add("ALTER TOPIC(SYSTEM.BASE.TOPIC) NPMSGDLV(ALLDUR) %s", opened)
	for _, o := range n.others() {
		s.add("DEFINE QREMOTE(IN.%s) RNAME(IN) RQMNAME(%[1]s) %s", o, opened)
	}
	s.add("DEFINE QLOCAL(IN)")
	if n.w.shape.trigger != "" {
		s.add("DEFINE PROCESS(CONSUMER) APPLICID('consumer')")
		s.add("ALTER QLOCAL(IN) TRIGGER TRIGTYPE(%s) PROCESS(CONSUMER) INITQ(%s)", n.w.shape.trigger, initiationQueue)
	}
	s.add("DEFINE QLOCAL(SINK)")
	s.add("DEFINE SUB(NEWS) TOPICSTR('t/news/#') DEST(IN)")
	s.add("DEFINE SUB(STATE) TOPICSTR('t/state/#') DEST(SINK) DESTCORL(%X)", stateCorrelID[:])
	if n.hasClusterQueue() {
		s.add("DEFINE QLOCAL(CQ) CLUSTER(C) DEFBIND(NOTFIXED) CLWLUSEQ(ANY) %s", opened)
	}
}

func defaultPersistence(persistent bool) string {
	if persistent {
		return "DEFPSIST(YES)"
	}
	return "DEFPSIST(NO)"
}

func (n *node) hasClusterQueue() bool { return n.member && n.index > 0 }

func (n *node) others() []*node { return n.w.nodesWhere(func(o *node) bool { return o != n }) }

func (n *node) channelTo(other *node) string {
	if n.member && other.member {
		return "TO." + other.name
	}
	return n.name + "." + other.name
}

func (n *node) defineChannels(s *script) {
	for _, o := range n.others() {
		n.channels = append(n.channels, n.channelTo(o), n.channelTo(o), o.channelTo(n)) // operators mostly stop senders
		if n.member && o.member {
			n.xmitQueues = append(n.xmitQueues, clusterXmitQueue)
			continue
		}
		n.xmitQueues = append(n.xmitQueues, o.name)
		s.add("DEFINE QLOCAL(%s) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)", o)
		s.add("DEFINE CHANNEL(%s) CHLTYPE(SDR) XMITQ(%s) CONNAME('%s') %s", n.channelTo(o), o, o.ip, n.w.shape.channelAttrs)
		s.add("DEFINE CHANNEL(%s) CHLTYPE(RCVR) %s", o.channelTo(n), n.w.shape.channelAttrs)
	}
}

// bystander is a kind of route that takes no part in publish/subscribe, but looks like one to a child.
type bystander string

const (
	unservedQueue bystander = "UNSERVED" // a transmission queue without a channel
	misnamedQueue bystander = "MISNAMED" // one that is not named after its partner
	silentPartner bystander = "SILENT"   // to the sender, a stopped, a one-way and a restricted partner are alike

	bystanderPrefix = "XQ."
)

var allBystanders = []bystander{unservedQueue, misnamedQueue, silentPartner}

// on returns the name of the transmission queue, and of its channel.
func (b bystander) on(n *node) string { return fmt.Sprint(bystanderPrefix, b, n.index) }

func (n *node) misnamedPartner() *node { return n.others()[0] }

func (n *node) defineBystanders(s *script) {
	const sender = "DEFINE CHANNEL(%s) CHLTYPE(SDR) XMITQ(%[1]s) CONNAME('%s')"
	for _, kind := range n.w.shape.bystanders {
		s.add("DEFINE QLOCAL(%s) USAGE(XMITQ) TRIGGER INITQ(SYSTEM.CHANNEL.INITQ)", kind.on(n))
		switch kind {
		case silentPartner:
			s.add(sender, kind.on(n), "127.0.0.99")
		case misnamedQueue:
			s.add(sender, kind.on(n), n.misnamedPartner().connName())
			for _, o := range n.others() {
				s.add("DEFINE CHANNEL(%s) CHLTYPE(RCVR)", kind.on(o))
			}
		}
	}
}

// repository returns the one that n's manual cluster-sender leads to.
func (n *node) repository() *node { return n.w.nodes[(n.index+1)%2] }

func (n *node) membership() (s script) {
	if n.index < 2 {
		s.add("ALTER QMGR REPOS(C)")
	}
	const receiver = "DEFINE CHANNEL(TO.%s) CHLTYPE(CLUSRCVR) CLUSTER('%s') CONNAME('%s') %s"
	if n.outside {
		s.add(receiver, n, " ", n.connName(), n.w.shape.channelAttrs)
		return s
	}
	s.add(receiver, n, "C", n.connName(), n.w.shape.channelAttrs)
	s.add("%s", n.senderTo(n.repository()))
	if n.topicHost {
		s.add("%s", n.w.shape.defineTopic())
	}
	return s
}

func (n *node) senderTo(repository *node) string {
	return fmt.Sprintf("DEFINE CHANNEL(TO.%s) CHLTYPE(CLUSSDR) CLUSTER(C) CONNAME('%s') %s", repository, repository.connName(),
		n.w.shape.channelAttrs)
}
