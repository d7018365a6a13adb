package operations_test

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func start(t *testing.T, name string) *testnet.Node {
	return testnet.Start(t, name, testnet.Options{Embedded: true})
}

func TestEachOutcomeOfAMessageIsShown(t *testing.T) {
	n, ctx := start(t, "QM1"), t.Context()
	n.MQSC(`DEFINE QLOCAL(Q) MAXDEPTH(1)
DEFINE QALIAS(ALIAS) TARGET(Q)
DEFINE QLOCAL(DLQ) REPLACE
ALTER QMGR DEADQ(DLQ)
DEFINE SUB(S) TOPICSTR('t/1') DEST(Q)`)
	c, err := mq.Connect(ctx, mq.Options{Addr: n.Addr, Channel: testnet.ClientChannel, ApplName: "shop"})
	must(t, err)
	defer c.Close()
	all := n.Trace("")
	filtered := map[string]func() trace.Event{"publish topic=t/1": n.Trace("topic=%2B/1"), "put queue=Q opened=ALIAS": n.Trace("queue=ALIAS"),
		"msgid=07": n.Trace("msgid=07"), "correlid=08": n.Trace("correlid=08"), "clear queue=Q": n.Trace("application=MQSC*")}
	expect := func(next func() trace.Event, lines ...string) {
		t.Helper()
		for _, want := range lines {
			if e := next(); !regexp.MustCompile(" "+want).MatchString(e.Text()) || strings.Contains(fmt.Sprint(e), "secret") {
				t.Fatalf("got %s, want %s", e.Text(), want)
			}
		}
	}
	body := func() *mq.Message { return mq.NewText("secret") }
	q, err := c.Open(ctx, "Q", mq.Output|mq.InputShared)
	must(t, err)
	must(t, q.Put(ctx, body(), mq.PutOptions{Syncpoint: true}))
	expect(all, `put queue=Q application=shop user=\S+ channel=\S+ address=127.0.0.1.* unit=\d+ bytes=6 msgid=414D51`)
	must(t, c.Commit(ctx))
	_ = q.Put(ctx, body(), mq.PutOptions{})
	_, _ = c.Open(ctx, "NONE", mq.Output)
	expect(all, "commit of=put queue=Q", `refuse of=MQPUT queue=Q reason="2053 MQRC_Q_FULL" application=shop`, `refuse of=MQOPEN opened=NONE reason="2085`)
	must(t, c.Publish(ctx, "t/2", body(), mq.PubOptions{}))
	must(t, c.Publish(ctx, "t/1", body(), mq.PubOptions{}))
	expect(all, "publish topic=t/2 matched=0", "publish topic=t/1 matched=1", "refuse of=put queue=Q topic=t/1 subscription=S",
		`dead-letter queue=DLQ topic=t/1 subscription=S destination=Q@QM1 reason="2053`)
	for _, syncpoint := range []bool{true, false} {
		_, err = q.Get(ctx, mq.GetOptions{Syncpoint: syncpoint})
		must(t, errors.Join(err, c.Backout(ctx)))
	}
	expect(all, "get queue=Q .*unit=", "backout of=get queue=Q", "get queue=Q application=shop")

	brief := body()
	brief.Expiry, brief.MsgID, brief.CorrelID = 100*time.Millisecond, mq.ID{7}, mq.ID{8}
	must(t, c.Put1(ctx, "ALIAS", brief, mq.PutOptions{}))
	time.Sleep(2 * brief.Expiry)
	_, _ = q.Get(ctx, mq.GetOptions{})
	must(t, c.Publish(ctx, "t/1", body(), mq.PubOptions{}))
	must(t, q.Close(ctx))
	n.MQSC("CLEAR QLOCAL(Q)\nDELETE QLOCAL(DLQ) PURGE")
	expect(all, "put queue=Q opened=ALIAS", "expire queue=Q .*msgid=07", "publish", "put queue=Q topic=t/1 subscription=S application=shop",
		"clear queue=Q .*user=.*msgid=414D51", "discard queue=DLQ reason=queue_deleted count=1")
	for first, next := range filtered {
		expect(next, first)
	}
}

// settled reads a trace up to the put on T.END, and returns the MsgIds of the puts and gets that took effect, by operation and queue.
func settled(t *testing.T, n *testnet.Node, next func() trace.Event) map[string][]string {
	n.Put("T.END", "end")
	ids, open := map[string][]string{}, 0
	for e := next(); e.Queue != "T.END"; e = next() {
		if e.MsgID == "" || e.Application == "" || e.User == "" {
			t.Errorf("incomplete: %s", e.Text())
		}
		if e.Op == trace.Commit || e.Op == trace.Backout {
			open--
		} else if e.Unit != 0 {
			open++
		}
		if e.Op == trace.Commit || e.Unit == 0 {
			key := cmp.Or(e.Of, string(e.Op)) + " " + e.Queue
			ids[key] = append(ids[key], e.MsgID)
		}
	}
	if open != 0 {
		t.Errorf("%d operations have no outcome", open)
	}
	return ids
}

// Each interface puts on T.IN. A flow and a message channel move the messages to T.OUT on B, from which each interface gets its share.
// T.FAST has a waiting getter for asynchronous puts and publications, which take the fast paths.
func TestEveryMessageOfARunIsAccountedFor(t *testing.T) {
	const each = 60
	a, b, ctx := start(t, "A"), start(t, "B"), t.Context()
	testnet.Channel(a, b, "BATCHSZ(7)")
	b.MQSC("DEFINE QLOCAL(T.OUT)\nDEFINE QLOCAL(T.END)")
	a.MQSC(`DEFINE QLOCAL(T.IN)
DEFINE QLOCAL(T.END)
DEFINE QLOCAL(T.FAST)
DEFINE SUB(S) TOPICSTR('t') DEST(T.FAST)
DEFINE QREMOTE(FAR) RNAME(T.OUT) RQMNAME(B)
DEFINE FLOW(F)
DEFINE FNODE(I) FLOW(F) NTYPE(MQINPUT) QNAME(T.IN)
DEFINE FNODE(O) FLOW(F) NTYPE(MQOUTPUT) QNAME(FAR)
DEFINE FWIRE(F) FROM(I) TO(O)
START FLOW(F)`)
	traceA, traceB, c := a.Trace("queue=T.*"), b.Trace("queue=T.*"), a.Connect()
	sender, err := amqpSession(t, a).NewSender(ctx, "T.IN", nil)
	must(t, err)
	for i := range each {
		m := mq.NewText("x")
		if i%2 == 0 {
			m.Persistence = mq.Persistent
		}
		must(t, errors.Join(c.Put1(ctx, "T.IN", m, mq.PutOptions{Syncpoint: i%3 == 0}), c.Commit(ctx)))
		must(t, sender.Send(ctx, &amqp.Message{Value: "x"}, nil))
		rest(t, a, http.MethodPost, "T.IN", "x")
	}
	b.WaitDepth("T.OUT", 3*each)
	for range each {
		b.Get("T.OUT")
		rest(t, b, http.MethodDelete, "T.OUT", "")
	}
	receiver, err := amqpSession(t, b).NewReceiver(ctx, "T.OUT", &amqp.ReceiverOptions{Credit: 10})
	must(t, err)
	for range each {
		m, err := receiver.Receive(ctx, nil)
		must(t, err)
		must(t, receiver.AcceptMessage(ctx, m))
	}
	fast := fastRun(t, a, each)
	a.WaitDepth("T.IN", 0)
	a.WaitDepth("B", 0)
	b.WaitDepth("T.OUT", 0)

	ids := settled(t, a, traceA)
	maps.Copy(ids, settled(t, b, traceB))
	moved := slices.Compact(slices.Sorted(slices.Values(ids["put T.IN"])))
	if len(moved) != 3*each || len(ids) != 9 || len(ids["browse T.OUT"]) != each { // a REST get browses first
		t.Errorf("%d messages, in %q", len(moved), slices.Collect(maps.Keys(ids)))
	}
	for queue, want := range map[string][]string{"T.IN": moved, "B": moved, "T.OUT": moved, "T.FAST": fast} {
		for _, key := range []string{"put " + queue, "get " + queue} {
			if !slices.Equal(slices.Sorted(slices.Values(ids[key])), want) {
				t.Errorf("%s: %d messages, which are not the %d of the run", key, len(ids[key]), len(want))
			}
		}
	}
}

// fastRun returns the sorted MsgIds that the getter has received.
func fastRun(t *testing.T, n *testnet.Node, each int) (ids []string) {
	c, ctx, async := n.Connect(), t.Context(), mq.PutOptions{Async: true}
	in, inErr := n.Connect().Open(ctx, "T.FAST", mq.InputShared|mq.ReadAhead)
	out, outErr := c.Open(ctx, "T.FAST", mq.Output)
	topic, topicErr := c.OpenTopic(ctx, "t")
	must(t, errors.Join(inErr, outErr, topicErr))
	for _, count := range []int{1, each} { // the first round starts the read-ahead
		for range count {
			must(t, out.Put(ctx, mq.NewText("x"), async))
		}
		for range count {
			must(t, topic.Publish(ctx, mq.NewText("x"), mq.PubOptions{PutOptions: async}))
		}
		must(t, c.Flush(ctx))
		for range 2 * count {
			m, err := in.Get(ctx, mq.GetOptions{Wait: testnet.Timeout})
			must(t, err)
			ids = append(ids, fmt.Sprintf("%X", m.MsgID[:]))
		}
	}
	slices.Sort(ids)
	return ids
}

func rest(t *testing.T, n *testnet.Node, method, queue, body string) {
	req, err := http.NewRequest(method, "http://qmgrd/ibmmq/rest/v3/messaging/qmgr/"+n.Name+"/queue/"+queue+"/message", strings.NewReader(body))
	must(t, err)
	req.Header = http.Header{"Ibm-Mq-Rest-Csrf-Token": {"x"}, "Content-Type": {"text/plain"}}
	resp, err := n.HTTP().Do(req)
	must(t, err)
	defer resp.Body.Close()
	if reply, _ := io.ReadAll(resp.Body); resp.StatusCode > http.StatusCreated {
		t.Fatalf("%s: %s", resp.Status, reply)
	}
}

func amqpSession(t *testing.T, n *testnet.Node) *amqp.Session {
	addr := testnet.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	owner, _ := qmdir.Account()
	n.MQSC(`DEFINE CHANNEL(AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('%s')
SET CHLAUTH(AMQP) TYPE(BLOCKUSER) USERLIST('no-such-user')
START CHANNEL(AMQP)`, port, owner)
	conn, err := amqp.Dial(t.Context(), "amqp://"+addr, nil)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	session, err := conn.NewSession(t.Context(), nil)
	must(t, err)
	return session
}
