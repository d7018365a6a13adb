package distpub_test

import (
	"errors"
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	control = "SYSTEM.INTER.QMGR.CONTROL"
	fanreq  = "SYSTEM.INTER.QMGR.FANREQ"
	pubs    = "SYSTEM.INTER.QMGR.PUBS"
	state   = "SYSTEM.HIERARCHY.STATE"
	refresh = "REFRESH QMGR TYPE(PROXYSUB)"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	testnet.RunChild()
	testnet.Economize()
	m.Run()
}

// node adds publish/subscribe helpers to a queue manager.
type node struct {
	*testnet.Node
	t testing.TB
}

func start(t testing.TB, name string) node { return node{testnet.Start(t, name, testnet.Options{}), t} }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantReason(t testing.TB, err error, want mq.Reason) {
	t.Helper()
	if want == 0 && err != nil || want != 0 && !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

// connect defines channels in both directions.
func connect(a, b node) []*testnet.Link {
	const attrs = "NPMSPEED(NORMAL) SHORTTMR(0)"
	return []*testnet.Link{testnet.Channel(a.Node, b.Node, attrs), testnet.Channel(b.Node, a.Node, attrs)}
}

// retryEachSecond prepares the channel to a neighbor that will be down for minutes. With SHORTTMR(0) it tries 20 times a second.
func (n node) retryEachSecond(to node) {
	n.MQSC("ALTER CHANNEL(%s.%s) CHLTYPE(SDR) SHORTTMR(1)", n.Name, to.Name)
}

// chain starts QM1, QM2 and so on, each the parent of the next, and waits until they have exchanged their snapshots.
func chain(t testing.TB, length int) []node {
	t.Helper()
	nodes := []node{start(t, "QM1")}
	for i := 1; i < length; i++ {
		child := start(t, fmt.Sprint("QM", i+1))
		connect(nodes[i-1], child)
		child.join(nodes[i-1])
		nodes = append(nodes, child)
	}
	settle(nodes...)
	return nodes
}

// pair starts a parent and its child.
func pair(t *testing.T) (parent, child node) {
	t.Helper()
	nodes := chain(t, 2)
	return nodes[0], nodes[1]
}

func (n node) join(parent node) {
	n.t.Helper()
	n.MQSC("ALTER QMGR PARENT(%s)", parent.Name)
	n.waitStatus("PARENT", parent.Name, "ACTIVE")
	parent.waitStatus("CHILD", n.Name, "ACTIVE")
}

func (n node) waitStatus(typ, name, status string) {
	n.t.Helper()
	n.WaitFor(fmt.Sprintf("DISPLAY PUBSUB TYPE(%s) WHERE(QMNAME EQ %s)", typ, name), "STATUS("+status+")")
}

// values returns every value of an attribute in the output of a command, sorted.
func (n node) values(display, keyword string) []string {
	out, _ := n.TryMQSC(display) // it fails when nothing is found
	var list []string
	for _, m := range regexp.MustCompile(`\s`+keyword+`\((.*?)\)`).FindAllStringSubmatch(out, -1) {
		list = append(list, m[1])
	}
	slices.Sort(list)
	return list
}

func (n node) busy() bool {
	depths := n.values("DISPLAY QLOCAL(*) WHERE(USAGE EQ XMITQ) CURDEPTH\nDISPLAY QLOCAL(SYSTEM.INTER.QMGR.*) CURDEPTH", "CURDEPTH")
	return slices.ContainsFunc(depths, func(depth string) bool { return depth != "0" })
}

// settle waits until several consecutive scans find no message in transit.
func settle(nodes ...node) {
	nodes[0].t.Helper()
	quiet := 0
	testnet.Eventually(nodes[0].t, "empty system queues", func() bool {
		time.Sleep(20 * time.Millisecond) // a queue manager collects changes for so long before it sends them
		if quiet++; slices.ContainsFunc(nodes, node.busy) {
			quiet = 0
		}
		return quiet == 5
	})
}

func (n node) proxies() []string {
	return n.values("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR")
}

// waitProxies waits for exactly these proxy subscriptions, given in sorted order.
func (n node) waitProxies(topics ...string) {
	n.t.Helper()
	testnet.Eventually(n.t, fmt.Sprintf("proxies %q on %s", topics, n.Name), func() bool { return slices.Equal(n.proxies(), topics) })
}

// subscribe defines a durable subscription and its queue under one name.
func (n node) subscribe(name, topic string) {
	n.t.Helper()
	n.MQSC("DEFINE QLOCAL(%[1]s)\nDEFINE SUB(%[1]s) TOPICSTR('%[2]s') DEST(%[1]s)", name, topic)
}

// subscribeMany defines numbered subscriptions, each to its own topic, for queue LQ.
func (n node) subscribeMany(first, count int) {
	var script strings.Builder
	for i := range count {
		fmt.Fprintf(&script, "DEFINE SUB(S%[1]d) TOPICSTR('price/%[1]d') DEST(LQ)\n", first+i)
	}
	n.MQSC("%s", script.String())
}

func (n node) waitSubscriptions(count int) {
	n.t.Helper()
	n.WaitFor("DISPLAY PUBSUB TYPE(LOCAL) SUBCOUNT", fmt.Sprintf("SUBCOUNT(%d)", count))
}

func (n node) mqsub(topic string, want mq.Reason) *mq.Subscription {
	n.t.Helper()
	s, err := n.Connect().Subscribe(n.t.Context(), mq.SubOptions{Topic: topic})
	wantReason(n.t, err, want)
	return s
}

func persistent(text string) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = mq.Persistent
	return m
}

func (n node) tryPublish(topic string, m *mq.Message, flags int32) error {
	c := n.Connect()
	defer c.Close()
	return c.Publish(n.t.Context(), topic, m, mq.PubOptions{PutOptions: mq.PutOptions{Flags: flags}})
}

func (n node) publish(topic string, texts ...string) {
	n.t.Helper()
	c := n.Connect()
	defer c.Close()
	for _, text := range texts {
		must(n.t, c.Publish(n.t.Context(), topic, persistent(text), mq.PubOptions{}))
	}
}

// expect takes exactly these messages from a queue.
func (n node) expect(queue string, texts ...string) {
	n.t.Helper()
	var got []string
	testnet.Eventually(n.t, fmt.Sprintf("%q on %s", texts, queue), func() bool {
		got = append(got, n.Drain(queue)...)
		return len(got) >= len(texts)
	})
	if !slices.Equal(got, texts) {
		n.t.Fatalf("%s on %s has %.200q, want %q", queue, n.Name, got, texts)
	}
}

// expectDeadLetter takes the next dead letter and returns the message after its header.
func (n node) expectDeadLetter(queue string, reason int32) []byte {
	n.t.Helper()
	got, rest := n.takeDeadLetter(queue)
	if got != reason {
		n.t.Fatalf("dead letter with reason %d, want %d", got, reason)
	}
	return rest
}

// takeDeadLetter takes the next dead letter, which must be for a queue, and returns its reason and the message after its header.
func (n node) takeDeadLetter(queue string) (int32, []byte) {
	n.t.Helper()
	m := n.Get("DLQ")
	h, rest, err := mqi.ParseDLH(m.Body, mqi.Coding{Encoding: m.Encoding, CCSID: m.CCSID})
	must(n.t, err)
	if h.DestQName != queue {
		n.t.Fatalf("dead letter for %s with reason %d, want one for %s", h.DestQName, h.Reason, queue)
	}
	return h.Reason, rest
}

// loopOf lists the queue managers that a publication has passed since it first reached at, which dead-lettered it.
func loopOf(t testing.TB, at string, publication []byte) []string {
	t.Helper()
	m, _, err := proxysub.Decode(publication)
	must(t, err)
	path := append(m.Publication.Path, m.From)
	first := slices.Index(path, at)
	if first < 0 {
		t.Fatalf("a publication that came through %v has not returned to %s", path, at)
	}
	return path[first:]
}

// first browses the first message of a queue, or returns nil.
func (n node) first(queue string) *mq.Message {
	c := n.Connect()
	defer c.Close()
	q, err := c.Open(n.t.Context(), queue, mq.BrowseMode)
	must(n.t, err)
	for m, err := range q.Browse(n.t.Context(), mq.GetOptions{}) {
		if err == nil {
			return m
		}
	}
	return nil
}

func (n node) waitBackouts(queue string, count int32) {
	n.t.Helper()
	testnet.Eventually(n.t, "backouts on "+queue, func() bool { m := n.first(queue); return m != nil && m.BackoutCount >= count })
}

// damage stores an unreadable message on a queue and restarts the queue manager.
func (n node) damage(queue string) {
	n.Stop()
	s, err := store.Start(store.Options{Dir: n.Dir(), FS: vfs.OS(), Clock: clock.Real(), SegmentSize: 4 << 20})
	must(n.t, err)
	stored, err := s.Get(store.TableObjects, []byte(string(objdef.ClassQueue)+"\x00"+queue))
	must(n.t, err)
	_, id, err := new(objdef.Decoder).Def(stored)
	must(n.t, err)
	var tx store.Tx
	tx.Put(store.QID(id), 1<<30, store.Rec{Head: []byte("damaged"), Persistent: true})
	err = s.Commit(n.t.Context(), &tx)
	must(n.t, errors.Join(err, s.Close(store.Immediate, func(store.QID) bool { return true })))
	n.Start()
}

// remove deletes a queue, which the queue manager closes only for PSMODE(DISABLED).
func (n node) remove(queue string) {
	n.MQSC("ALTER QMGR PSMODE(DISABLED)")
	n.WaitFor("DELETE QLOCAL("+queue+") PURGE", "AMQ8007")
	n.MQSC("ALTER QMGR PSMODE(ENABLED)")
}

// fault is a way for a queue to be unavailable.
type fault struct {
	name   string // an attribute, or DELETED or DAMAGED
	reason mq.Reason
}

var (
	getDisabled = fault{"GET(DISABLED)", 2016}
	putDisabled = fault{"PUT(DISABLED)", 2051}
	full        = fault{"MAXDEPTH(0)", 2053}
	deleted     = fault{"DELETED", 2085}
	damaged     = fault{"DAMAGED", 2101}
	allFaults   = []fault{getDisabled, putDisabled, full, deleted, damaged}
)

func (f fault) inject(n node, queue string) {
	switch f {
	case deleted:
		n.remove(queue)
	case damaged:
		n.damage(queue)
	default:
		n.MQSC("ALTER QLOCAL(%s) %s", queue, f.name)
	}
}

func (f fault) repair(n node, queue string) {
	if f == damaged {
		n.WaitFor("DELETE QLOCAL("+queue+") PURGE", "AMQ8007")
	}
	if f == damaged || f == deleted {
		n.MQSC("DEFINE QLOCAL(%s)", queue)
	}
	n.MQSC("ALTER QLOCAL(%s) GET(ENABLED) PUT(ENABLED) MAXDEPTH(999999)", queue)
}

// eachFault runs a test with a new parent and child for each fault.
func eachFault(t *testing.T, faults []fault, test func(t *testing.T, f fault, parent, child node)) {
	t.Parallel()
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				parent, child := pair(t)
				test(t, f, parent, child)
			})
		})
	}
}

// verifyFlow checks that a new subscription gets another queue manager's publications once.
func verifyFlow(publisher, subscriber node) {
	publisher.t.Helper()
	subscriber.subscribe("VERIFY", "N/verify")
	testnet.Eventually(publisher.t, "the proxy", func() bool { return slices.Contains(publisher.proxies(), "N/verify") })
	publisher.publish("N/verify", "one", "two")
	subscriber.expect("VERIFY", "one", "two")
}
