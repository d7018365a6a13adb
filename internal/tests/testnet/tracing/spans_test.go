package tracing

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestOnlySampledMessagesHaveSpans(t *testing.T) {
	c := newCollector(t)
	n := c.start("A")
	n.Restart() // the stored OTELTRAC applies
	for _, context := range []string{parent[:54] + "0", "nonsense", strings.ToUpper(parent), parent} {
		n.PutMessage("Q", message(t, context))
		if m := n.Get("Q"); string(m.Body) != body || m.Properties.String("traceparent") != context || m.Properties.Len() != 2 {
			t.Errorf("the message has changed: %+v", m)
		}
	}
	c.want("A: put Q", "A: get Q")
	put, get := c.spans["A: put Q"], c.spans["A: get Q"]
	if fmt.Sprintf("%x", get.ParentSpanId) != parent[36:52] || get.TraceState != "shop=1" || get.StartTimeUnixNano > put.EndTimeUnixNano ||
		value(get.Attributes, "qmgrd.wait_ms").GetDoubleValue() <= 0 || value(get.Attributes, "messaging.destination.name").GetStringValue() != "Q" {
		t.Errorf("put %v\nget %v", put, get)
	}
}

func TestTheFirstSettingDecides(t *testing.T) {
	c := newCollector(t)
	n := c.start("A")
	n.MQSC(`DEFINE QLOCAL(ON) OTELTRAC(ON)
DEFINE QLOCAL(OFF) OTELTRAC(OFF)
DEFINE QLOCAL(BASE) OTELTRAC(OFF)
DEFINE QALIAS(LOUD) TARGET(BASE) OTELTRAC(ON)
DEFINE QALIAS(QUIET) TARGET(ON) OTELTRAC(OFF)`)
	for _, setting := range []string{"NONE", "OFF", "ON"} {
		n.MQSC("ALTER QMGR OTELTRAC(%s)", setting)
		for _, queue := range []string{"OFF", "QUIET", "Q", "ON", "LOUD"} {
			n.PutMessage(queue, message(t, parent))
		}
	}
	c.want("A: put ON", "A: put BASE", "A: put Q", "A: put ON", "A: put BASE")
}

func TestFailuresAreErrors(t *testing.T) {
	c := newCollector(t)
	n := c.start("A")
	conn, m := n.Connect(), message(t, parent)
	check(t, conn.Put1(t.Context(), "Q", m, mq.PutOptions{Syncpoint: true}))
	check(t, conn.Backout(t.Context()))
	m.Expiry = time.Millisecond
	n.PutMessage("Q", m)
	q, err := conn.Open(t.Context(), "Q", mq.InputShared)
	check(t, err)
	testnet.Eventually(t, "the expiry", func() bool {
		_, err := q.Get(t.Context(), mq.GetOptions{CorrelID: mq.ID{1}}) // a get makes the queue look for expired messages
		return errors.Is(err, mq.NoMsgAvailable) && n.Depth("Q") == 0
	})
	n.MQSC("ALTER QLOCAL(Q) PUT(DISABLED)")
	if err := conn.Put1(t.Context(), "Q", m, mq.PutOptions{}); !errors.Is(err, mq.PutInhibited) {
		t.Fatal(err)
	}
	if err := conn.Put1(t.Context(), "MISSING", m, mq.PutOptions{}); err == nil {
		t.Fatal("the put has succeeded")
	}
	n.MQSC("DEFINE TOPIC(T) TOPICSTR('news') PMSGDLV(ALLAVAIL) USEDLQ(NO)\nDEFINE SUB(S) TOPICSTR('news') DEST(Q)")
	check(t, conn.Publish(t.Context(), "news", message(t, parent), mq.PubOptions{}))
	c.want("A: put Q (backout)", "A: put Q", "A: expire Q (expired)", "A: put Q (2051 MQRC_PUT_INHIBITED)",
		"A: put MISSING (2085 MQRC_UNKNOWN_OBJECT_NAME)", "A: publish", "A: put Q (2051 MQRC_PUT_INHIBITED)")
}

func TestAWaitingGetHasSpans(t *testing.T) {
	c := newCollector(t)
	n := c.start("A")
	q, err := n.Connect().Open(t.Context(), "Q", mq.InputShared)
	check(t, err)
	got := make(chan error, 1)
	go func() {
		_, err := q.Get(t.Context(), mq.GetOptions{Wait: testnet.Timeout})
		got <- err
	}()
	n.WaitFor("DISPLAY QSTATUS(Q) TYPE(HANDLE) HSTATE", "HSTATE(ACTIVE)")
	out, err := n.Connect().Open(t.Context(), "Q", mq.Output)
	check(t, err)
	check(t, out.Put(t.Context(), message(t, parent), mq.PutOptions{}))
	check(t, <-got)
	c.want("A: put Q", "A: get Q")
}

func TestHopsAndDeadLetters(t *testing.T) {
	c := newCollector(t)
	a, b := c.start("A"), c.start("B")
	testnet.Channel(a, b, "")
	a.MQSC("DEFINE QREMOTE(GOOD) RNAME(Q) RQMNAME(B)\nDEFINE QREMOTE(BAD) RNAME(MISSING) RQMNAME(B)")
	a.PutMessage("GOOD", message(t, parent))
	a.PutMessage("BAD", message(t, parent))
	c.want("A: put B", "A: hop A.B", "B: put Q", "A: put B", "A: hop A.B", "B: dead-letter DLQ (2085 MQRC_UNKNOWN_OBJECT_NAME)")
}

func TestAPublicationCrossesAHierarchy(t *testing.T) {
	c := newCollector(t)
	a, b := c.start("A"), c.start("B")
	testnet.Channel(a, b, "")
	testnet.Channel(b, a, "")
	b.MQSC("ALTER QMGR PARENT(A)\nDEFINE SUB(S) TOPICSTR('news') DEST(Q)")
	a.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(news)")
	check(t, a.Connect().Publish(t.Context(), "news", message(t, parent), mq.PubOptions{}))
	c.want("A: publish", "A: put B", "A: hop A.B", "B: put SYSTEM.INTER.QMGR.PUBS", "B: get SYSTEM.INTER.QMGR.PUBS", "B: publish", "B: put Q")
	if s := c.spans["B: put Q"]; value(s.Attributes, "messaging.destination.subscription.name").GetStringValue() != "S" {
		t.Error(s)
	}
}

func TestAnAggregationShowsTheLateBackEnd(t *testing.T) {
	c := newCollector(t)
	n := c.start("A")
	script, err := os.ReadFile("testdata/aggregation.mqsc")
	check(t, err)
	n.MQSC("%s", script)
	reply := func(queue string) { n.PutMessage("REPLY", mq.NewReply(n.Get(queue), nil)) }
	n.PutMessage("IN", message(t, parent))
	reply("HOTEL")
	reply("TAXI")
	n.Get("Q")
	n.PutMessage("IN", message(t, parent))
	reply("HOTEL")
	n.WaitFor("DISPLAY AGGRSTATUS(TRIP) TYPE(OPEN)", "RECVD(1)")
	n.MQSC("RESOLVE AGGR(*) AGGRNAME(TRIP) ACTION(TIMEOUT)")
	reply("TAXI")
	c.want("A: put IN", "A: get IN", "A: aggregate TRIP", "A: request Hotel", "A: request Taxi",
		"A: put IN", "A: get IN", "A: aggregate TRIP (timeout)", "A: request Hotel", "A: request Taxi (timeout)", "A: late reply Taxi (late)")
	whole, hotel := c.spans["A: aggregate TRIP (timeout)"], c.spans["A: request Hotel"]
	if !bytes.Equal(hotel.ParentSpanId, whole.SpanId) || hotel.EndTimeUnixNano >= whole.EndTimeUnixNano {
		t.Errorf("%v\n%v", whole, hotel)
	}
}
