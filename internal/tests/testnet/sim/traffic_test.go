package sim

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// traffic is a kind of message.
type traffic string

const (
	remote    traffic = "remote message"
	delayed   traffic = "delayed message"
	clustered traffic = "cluster message"
	booking   traffic = "booking"
	published traffic = "publication"          // every queue manager subscribes
	retained  traffic = "retained publication" // every queue manager subscribes
	unwatched traffic = "retained publication without a lasting subscriber"
	optional  traffic = "publication for those that have subscribed" // only sent on a settled network
	unheard   traffic = "publication without a subscriber"
	recent    traffic = "publication for a subscription that a backup lacks" // only sent in a drill

	deliveryDelay = time.Minute
	lifetime      = 5 * time.Second // of a message that expires
)

var allTraffic = []traffic{remote, delayed, clustered, booking, published, retained, unwatched, unheard}

// message is what the applications know of one put. world.mu guards what changes.
type message struct {
	burst
	id, first   int // first is the id at the start of its burst
	sender      *node
	destination mover.Destination
	owedTo      []*node // nil in the list stands for any one queue manager
	noProxyYet  []*node
	noRoomFor   *node // a silent neighbor whose share of a transmission queue a drill had used up
	period      int
	sent, ended time.Time // of the put and its commit

	acknowledged bool
	uncertain    bool // a crash cut the call
	deadLettered bool
	timedOut     bool                // a booking
	firstHeld    map[*node]time.Time // when the oracle first found it retained
	received     map[*node]int
	arrived      map[*node]time.Time
	perhaps      map[*node]bool  // a crash cut the commit of a get
	timely       map[mqi.ID]bool // the replies to a booking that arrived before its timeout
}

func (m *message) isPublication() bool { return m.destination.Topic != "" }
func (b burst) retains() bool          { return b.kind == retained || b.kind == unwatched }

func (m *message) String() string {
	return fmt.Sprintf("#%d# (%s from %s, %s)", m.id, m.kind, m.sender, m.qualities())
}

func (b burst) qualities() string {
	text := "nonpersistent"
	if b.persistent {
		text = "persistent"
	}
	if b.byDefault {
		text += " by default"
	}
	if b.expires {
		text += fmt.Sprint(", expiry ", lifetime)
	}
	return text
}

// address returns what the messages of a burst have in common.
func (w *world) address(b burst) message {
	if b.kind == booking {
		b.from, b.persistent = 0, true
	}
	if b.kind == clustered && !w.nodes[b.from].member {
		b.kind = remote
	}
	b.expires = b.expires && b.kind != booking && b.kind != delayed
	b.byDefault = b.byDefault && (b.persistent == w.shape.persistentByDefault || b.kind == booking)
	m := message{burst: b, sender: w.nodes[b.from]}
	switch b.kind {
	case remote, delayed:
		m.destination, m.owedTo = mover.Destination{Queue: "IN", QMgr: nodeName(b.to)}, []*node{w.nodes[b.to]}
		if b.byDefault {
			m.destination = mover.Destination{Queue: "IN." + nodeName(b.to)}
		}
	case clustered:
		m.destination.Queue, m.owedTo = "CQ", []*node{nil}
	case booking:
		m.destination.Queue, m.owedTo = "BOOK", w.nodes[:1]
	case published:
		m.destination.Topic, m.owedTo = fmt.Sprintf("t/news/%s/%d", m.sender, b.to), w.nodes
		m.noProxyYet = m.sender.awaitingProxies()
		w.noteReports()
	case retained:
		m.destination.Topic = "t/state/" + m.sender.name
		m.noProxyYet = m.sender.awaitingProxies()
	case unwatched:
		m.destination.Topic = "t/unwatched/" + m.sender.name
	case unheard:
		m.destination.Topic = "t/unheard"
	case recent:
		m.destination.Topic, m.owedTo = "t/recent", []*node{w.nodes[b.to]}
	case optional:
		m.destination.Topic, m.owedTo = "t/optional", w.nodesWhere(subscribesToOptional)
	}
	return m
}

func subscribesToOptional(n *node) bool { return len(n.display("SUB(OPTIONAL)")) > 0 }

// send puts a burst of numbered messages, and stops at the first refusal.
func (w *world) send(b burst) (err error) {
	model := w.address(b)
	n := model.sender
	if b.retains() {
		n.retaining.Lock()
		defer n.retaining.Unlock()
	}
	p, err := n.process.Load(), errDown
	p.connect(func(c *qmgr.Conn) {
		var h qmgr.Handle
		h, err = c.Open(background, model.destination.Descriptor(), mqi.MQOO_OUTPUT)
		if err == nil {
			err = p.putAll(c, h, w.number(model))
		}
	})
	if err != nil && err != errDown {
		w.tell("%s refuses a %s: %v", n, b.kind, err)
		w.reach(refusedForSpace, mover.Reason(err) == mqi.MQRC_Q_SPACE_NOT_AVAILABLE)
	}
	return err
}

// mustSend sends a burst that n has no reason to refuse, and returns its messages. No other application may be sending.
func (n *node) mustSend(b burst) []*message {
	b.from = n.index
	first := len(n.w.messages)
	if err := n.w.send(b); err != nil {
		n.w.violate(failed, n, nil, "it refuses a %s: %v", b.kind, err)
	}
	return n.w.messages[first:]
}

// number adds the messages of a burst to the ledger.
func (w *world) number(model message) (list []*message) {
	w.locked(func() {
		for i := range model.count {
			m := model
			m.first, m.id, m.period, m.sent = len(w.messages), len(w.messages)+i, w.period, time.Now()
			m.received, m.perhaps, m.timely = map[*node]int{}, map[*node]bool{}, map[mqi.ID]bool{}
			m.firstHeld, m.arrived = map[*node]time.Time{m.sender: m.sent}, map[*node]time.Time{}
			list = append(list, &m)
		}
		w.messages = append(w.messages, list...)
	})
	to := model.destination
	w.tell("%s: put #%d# to #%d# on %s (%s, %s)", model.sender, list[0].id, list[len(list)-1].id,
		strings.TrimSuffix(to.Topic+to.Queue+"@"+to.QMgr, "@"), model.kind, model.qualities())
	return list
}

func (p *process) putAll(c *qmgr.Conn, h qmgr.Handle, list []*message) error {
	for _, m := range list {
		err := m.put(c, h)
		if !m.syncpoint {
			p.noteOutcome(err, m)
		}
		if err != nil {
			return err
		}
	}
	if !list[0].syncpoint {
		return nil
	}
	err := c.Commit(background)
	p.noteOutcome(err, list...)
	return err
}

func (m *message) body() []byte {
	return fmt.Appendf(nil, "#%d#%s", m.id, strings.Repeat(".", m.padding))
}

func (m *message) put(c *qmgr.Conn, h qmgr.Handle) error {
	md, pmo, body := mqi.DefaultMD(), mqi.DefaultPMO(), m.body()
	copy(md.CorrelID[:], body)
	md.Persistence, pmo.Options = mqi.MQPER_NOT_PERSISTENT, mqi.MQPMO_FAIL_IF_QUIESCING
	if m.persistent {
		md.Persistence = mqi.MQPER_PERSISTENT
	}
	if m.byDefault {
		md.Persistence = mqi.MQPER_PERSISTENCE_AS_Q_DEF
	}
	if m.kind == booking {
		body = m.bookingRequest()
	}
	if m.expires {
		md.Expiry = int32(10 * lifetime / time.Second)
	}
	if m.syncpoint {
		pmo.Options |= mqi.MQPMO_SYNCPOINT
	}
	if m.retains() {
		pmo.Options |= mqi.MQPMO_RETAIN
	}
	if m.kind == delayed {
		return c.PutAt(h, &md, &pmo, body, m.sender.Now().Add(deliveryDelay).UnixMilli())
	}
	return mover.Failure(c.Put(background, h, &md, &pmo, body))
}

func (p *process) noteOutcome(err error, unit ...*message) {
	w, crashed := p.node.w, p.crashed.Load()
	w.reach(callCutByCrash, crashed)
	w.locked(func() {
		for _, m := range unit {
			m.acknowledged, m.uncertain, m.ended = err == nil && !crashed, crashed, time.Now()
			if m.acknowledged && m.retains() {
				p.node.newest[m.destination.Topic] = m
			}
		}
	})
}

var numbered = regexp.MustCompile(`#(\d+)#(?:\.*</Id></Booking>)?$`)

// identify returns the message whose number ends one of the texts, or nil.
func (w *world) identify(texts ...[]byte) (m *message) {
	for _, text := range texts {
		if found := numbered.FindSubmatch(bytes.TrimRight(text, ".\x00")); found != nil {
			w.locked(func() { m = w.messages[must(strconv.Atoi(string(found[1])))] })
			break
		}
	}
	return m
}
