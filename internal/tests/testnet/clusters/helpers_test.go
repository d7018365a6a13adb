// Package clusters_test tests clusters of running queue managers.
package clusters_test

import (
	"errors"
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	sctq       = "SYSTEM.CLUSTER.TRANSMIT.QUEUE"
	quickRetry = "SHORTTMR(1) SHORTRTY(999999)"
)

type node = testnet.Node

// inProcess are the options of most members. Outside benchmarks, they have the log that is cheapest to create.
var inProcess testnet.Options

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "8") // the tests mostly wait; the command line still overrides this
	testnet.RunChild()
	if flag.Parse(); flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400) // dozens of queue managers share this heap
		inProcess.INI = " SegmentSize=1M\n"
	}
	m.Run()
}

func start(t testing.TB, name string) *node { return testnet.Start(t, name, inProcess) }

func defineReceiver(n *node, cluster string) {
	n.MQSC("DEFINE CHANNEL(%s.%s) CHLTYPE(CLUSRCVR) CLUSTER(%[1]s) CONNAME('%[3]s') MRRTY(0) %s", cluster, n.Name, n.ConnName(), quickRetry)
}

func defineSender(n, to *node, cluster string) {
	n.MQSC("DEFINE CHANNEL(%s.%s) CHLTYPE(CLUSSDR) CLUSTER(%[1]s) CONNAME('%[3]s') %s", cluster, to.Name, to.ConnName(), quickRetry)
}

func found(n *node, cluster string) *node {
	n.MQSC("ALTER QMGR REPOS(%s)", cluster)
	defineReceiver(n, cluster)
	return n
}

func join(n, repository *node, cluster string) *node {
	defineSender(n, repository, cluster)
	defineReceiver(n, cluster)
	return n
}

// fourMembers is cluster C with full repositories F1 and F2, and partial ones A and B. Queue Q is on F2 and B.
type fourMembers struct {
	t            testing.TB
	f1, f2, a, b *node
}

func newCluster(t *testing.T) *fourMembers { return startCluster(t, inProcess) }

func startCluster(t testing.TB, o testnet.Options) *fourMembers {
	c := &fourMembers{t, testnet.Start(t, "F1", o), testnet.Start(t, "F2", o), testnet.Start(t, "A", o), testnet.Start(t, "B", o)}
	for _, n := range []*node{c.f2, c.b} {
		n.MQSC("DEFINE QLOCAL(Q) CLUSTER(C) DEFBIND(NOTFIXED) DEFPSIST(YES) MAXDEPTH(999999999)")
	}
	defineSender(found(c.f1, "C"), found(c.f2, "C"), "C")
	defineSender(c.f2, c.f1, "C")
	join(c.a, c.f1, "C")
	join(c.b, c.f2, "C")
	c.everywhere("DISPLAY CLUSQMGR(*) WHERE(DEFTYPE NE CLUSSDR)", 4)
	return c
}

func (c *fourMembers) all() []*node { return []*node{c.f1, c.f2, c.a, c.b} }

// waitRows waits until a DISPLAY shows that many objects.
func waitRows(t testing.TB, n *node, display string, want int) {
	t.Helper()
	testnet.Eventually(t, fmt.Sprintf("%d rows of %s on %s", want, display, n.Name), func() bool {
		out, _ := n.TryMQSC(display)
		return strings.Count(out, "details.") == want && (want > 0 || strings.Contains(out, "not found"))
	})
}

// everywhere is waitRows on all running members.
func (c *fourMembers) everywhere(display string, want int) {
	c.t.Helper()
	for _, n := range c.all() {
		if n.Running() {
			waitRows(c.t, n, display, want)
		}
	}
}

// alterQueue changes one attribute of a member's Q, and waits until A knows.
func (c *fourMembers) alterQueue(n *node, setting string) {
	c.t.Helper()
	n.MQSC("ALTER QLOCAL(Q) %s", setting)
	c.a.WaitFor("DISPLAY QCLUSTER(Q) WHERE(CLUSQMGR EQ "+n.Name+") ALL", setting)
}

// alterReceiver is alterQueue for the member's cluster-receiver.
func (c *fourMembers) alterReceiver(n *node, setting string) {
	c.t.Helper()
	n.MQSC("ALTER CHANNEL(C.%s) CHLTYPE(CLUSRCVR) %s", n.Name, setting)
	c.a.WaitFor("DISPLAY CLUSQMGR("+n.Name+") ALL", setting)
}

func stopChannel(n *node, name string) {
	n.MQSC("STOP CHANNEL(%s)", name)
	n.WaitFor("DISPLAY CHSTATUS("+name+")", "STATUS(STOPPED)")
}

func numbers(from, n int) []string {
	out := make([]string, n)
	for i := range out {
		out[i] = fmt.Sprint(from + i)
	}
	return out
}

// receive waits for exactly that many messages on Q and removes them.
func receive(t testing.TB, n *node, want int) []string {
	t.Helper()
	n.WaitDepth("Q", want)
	return n.Drain("Q")
}

// wantShares puts messages to Q on A and checks where they arrive.
func (c *fourMembers) wantShares(f2, b int) {
	c.t.Helper()
	c.a.Put("Q", numbers(0, f2+b)...)
	receive(c.t, c.f2, f2)
	if b > 0 {
		receive(c.t, c.b, b)
	}
}

func tryOpen(t testing.TB, n *node, queue, qmgr string, mode mq.OpenMode) (*mq.Queue, error) {
	return n.Connect().OpenWith(t.Context(), queue, mode, mq.OpenOptions{QueueManager: qmgr})
}

func open(t testing.TB, n *node, queue, qmgr string, mode mq.OpenMode) *mq.Queue {
	t.Helper()
	q, err := tryOpen(t, n, queue, qmgr, mq.Output|mode)
	must(t, err)
	return q
}

func tryPut(t testing.TB, q *mq.Queue, text string) error {
	m := mq.NewText(text)
	m.Persistence = mq.Persistent
	return q.Put(t.Context(), m, mq.PutOptions{})
}

func put(t testing.TB, q *mq.Queue, texts ...string) {
	t.Helper()
	for _, text := range texts {
		must(t, tryPut(t, q, text))
	}
}

// putGroup puts messages with the same text in logical order.
func putGroup(t testing.TB, q *mq.Queue, text string, flags ...int32) {
	t.Helper()
	for _, f := range flags {
		m := mq.NewText(text)
		m.Flags = f
		must(t, q.Put(t.Context(), m, mq.PutOptions{LogicalOrder: true}))
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantReason(t testing.TB, err error, rc mqi.RC) {
	t.Helper()
	if !errors.Is(err, mq.Reason(rc)) {
		t.Fatalf("got %v, want reason %d", err, rc)
	}
}

func wantOpenFails(t testing.TB, n *node, queue, qmgr string, mode mq.OpenMode, rc mqi.RC) {
	t.Helper()
	_, err := tryOpen(t, n, queue, qmgr, mode)
	wantReason(t, err, rc)
}

func wantRefused(t testing.TB, n *node, command, text string) {
	t.Helper()
	if out, err := n.TryMQSC(command); err == nil || !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
		t.Fatalf("%s was not refused with %q:\n%s", command, text, out)
	}
}

func wantEqual(t testing.TB, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func wantDeadLetter(t testing.TB, n *node, reason int32, text string) {
	t.Helper()
	m := n.Get("DLQ")
	header, body, err := xmitq.ParseDeadLetter(m.Body, m.Encoding)
	if err != nil || header.Reason != reason || string(body) != text {
		t.Fatalf("dead letter %q with reason %d (%v), want %q with %d", body, header.Reason, err, text, reason)
	}
}
