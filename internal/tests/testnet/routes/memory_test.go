package routes

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

// Everything that adds messages waits during a memory alarm, and goes on when it ends. Earlier messages may move to one other queue.
func TestMessagesWaitForMemory(t *testing.T) {
	testtier.Long(t)
	for name, persistence := range map[string]mq.Persistence{"persistent": mq.Persistent, "nonpersistent": mq.NonPersistent} {
		t.Run(name, func(t *testing.T) { waitForMemory(t, persistence) })
	}
}

func waitForMemory(t *testing.T, persistence mq.Persistence) {
	const count = 20
	memory := new(alarm.Alarm)
	a := &site{Node: testnet.New(t, "A", embedded)}
	b := &site{Node: testnet.New(t, "B", testnet.Options{Embedded: true, Alarm: memory})}
	c, d := &site{Node: testnet.Start(t, "C", embedded)}, &site{Node: testnet.Start(t, "D", embedded)}
	qsgtest.Start(t, a.Node, b.Node)
	connect(b, c)
	connect(b, d)
	a.define("DEFINE QREMOTE(FAR) RNAME(GROUPED) RQMNAME(B)")
	c.define("DEFINE QREMOTE(FAR) RNAME(RECEIVED) RQMNAME(B)")
	d.define("ALTER QMGR PARENT(B)\nDEFINE TOPIC(T) TOPICSTR('news')\nDEFINE QALIAS(NEWS) TARGTYPE(TOPIC) TARGET(T)")
	targets := []string{"FLOWED", "DELAYED", "RECEIVED", "PUBLISHED", "GROUPED"}
	for _, queue := range append(targets, "BO", "COMMITTED", "MOVE", "MOVED", "COPIED") {
		b.define("DEFINE QLOCAL(%s)", queue)
	}
	b.define("DEFINE QLOCAL(IN) BOTHRESH(2) BOQNAME(BO) GET(DISABLED)\nDEFINE SUB(S) TOPICSTR('news') DEST(PUBLISHED)\nALTER QMGR PSRTYCNT(1)")
	for _, s := range []*site{a, b, c, d} {
		s.runScript()
	}
	d.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "news")
	defineFlow(b, "IN", "FLOWED", "")
	b.MQSC("DEFINE FNODE(COPY) FLOW(IN) NTYPE(MQOUTPUT) QNAME(COPIED)\nDEFINE FWIRE(IN) FROM(IN) TO(COPY)\nSTART FLOW(IN)")
	defineFlow(b, "MOVE", "MOVED", "")
	b.MQSC("ALTER QLOCAL(MOVE) GET(DISABLED)\nSTART FLOW(MOVE)")
	send := func(from *site, queue string) {
		for _, text := range numbered(count) {
			m := mq.NewText(text)
			m.Persistence = persistence
			check(t, from.connection().Put1(t.Context(), queue, m, mq.PutOptions{}))
		}
	}
	send(b, "IN")
	send(b, "MOVE")
	for _, queue := range append(targets, "MOVED", "COPIED") {
		b.Put(queue, "earlier")
	}
	for _, text := range numbered(count) {
		check(t, b.connection().Put1(t.Context(), "COMMITTED", mq.NewText(text), mq.PutOptions{Syncpoint: true}))
	}
	for _, text := range numbered(count) {
		m := message{Message: *mq.NewText(text), delay: 3 * time.Second}
		m.Type, m.Priority, m.Persistence, m.Encoding = mq.Datagram, 0, persistence, mqi.MQENC_NATIVE
		check(t, spiClient{}.send(b, "DELAYED", &m))
	}

	memory.Set(alarm.Reading{Level: alarm.Critical, Limited: true, Limit: 1 << 30})
	check(t, b.connection().Commit(t.Context()))
	b.MQSC("ALTER QLOCAL(IN) GET(ENABLED)\nALTER QLOCAL(MOVE) GET(ENABLED)")
	b.WaitDepth("MOVED", count+1)
	send(a, "FAR")
	send(c, "FAR")
	send(d, "NEWS")
	b.WaitLog("flow IN ", "2071")
	b.WaitFor("DISPLAY CHSTATUS(C.B)", "STATUS(PAUSED)")
	b.WaitDepth("DELAYED", count+1)
	time.Sleep(4 * time.Second) // longer than the retries of the channel, the flow and the publications
	targets = append(targets, "COPIED")
	for _, queue := range targets {
		if depth := b.Depth(queue); depth != 1 && queue != "DELAYED" {
			t.Errorf("%s has grown to %d messages during the alarm", queue, depth)
		}
	}
	err := b.connection().Put1(t.Context(), "FLOWED", mq.NewText("refused"), mq.PutOptions{})
	if !errors.Is(err, mq.Reason(mqi.MQRC_STORAGE_NOT_AVAILABLE)) {
		t.Errorf("a put returned %v", err)
	}
	b.WaitLog(`"reason":"no_memory"`)
	if out, _ := b.TryMQSC("DEFINE QLOCAL(NEW)"); !strings.Contains(out, "AMQ8221E") || !strings.Contains(out, "critical") {
		t.Errorf("DEFINE returned %s", out)
	}
	b.MQSC("DEFINE QLOCAL(BO) REPLACE")

	memory.Set(alarm.Reading{})
	for _, queue := range targets {
		b.WaitDepth(queue, count+1)
		got := b.Drain(queue)[1:]
		if queue == "DELAYED" {
			slices.Sort(got)
		}
		if !slices.Equal(got, numbered(count)) {
			t.Errorf("%s has %q", queue, got)
		}
	}
	b.WaitDepth("COMMITTED", count)
	if lost := b.Depth("BO") + a.Depth("DLQ") + b.Depth("DLQ") + c.Depth("DLQ") + d.Depth("DLQ"); lost > 0 {
		t.Errorf("%d messages are on backout and dead-letter queues", lost)
	}
}

// A fast message cannot be backed out.
func TestAStoppedChannelPutsItsFastMessageDuringAnAlarm(t *testing.T) {
	memory := new(alarm.Alarm)
	a, b := &site{Node: testnet.Start(t, "A", embedded)}, &site{Node: testnet.Start(t, "B", testnet.Options{Embedded: true, Alarm: memory})}
	connect(a, b)
	a.define("DEFINE QREMOTE(FAR) RNAME(RECEIVED) RQMNAME(B)")
	b.define("DEFINE QLOCAL(RECEIVED)")
	a.runScript()
	b.runScript()
	b.Put("RECEIVED", "earlier")
	memory.Set(alarm.Reading{Level: alarm.Critical, Limited: true, Limit: 1 << 30})
	m := mq.NewText("fast")
	m.Persistence = mq.NonPersistent
	a.PutMessage("FAR", m)
	b.WaitFor("DISPLAY CHSTATUS(A.B)", "STATUS(PAUSED)")
	b.MQSC("STOP CHANNEL(A.B)")
	b.WaitDepth("RECEIVED", 2)
}
