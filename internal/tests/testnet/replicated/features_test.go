package replicated_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const fastRetry = "SHORTTMR(1) SHORTRTY(999999)"

// sender is the MQSC of a triggered channel.
func sender(from, to, conname string) string {
	return fmt.Sprintf(`DEFINE QLOCAL(%[2]s) USAGE(XMITQ) TRIGGER TRIGDATA(%[1]s.%[2]s) INITQ(SYSTEM.CHANNEL.INITQ) REPLACE
DEFINE CHANNEL(%[1]s.%[2]s) CHLTYPE(SDR) XMITQ(%[2]s) CONNAME('%[3]s') BATCHSZ(5) %[4]s REPLACE
DEFINE CHANNEL(%[2]s.%[1]s) CHLTYPE(RCVR) REPLACE
DEFINE QREMOTE(TO.%[2]s) RNAME(Q) RQMNAME(%[2]s) REPLACE`, from, to, conname, fastRetry)
}

func member(name, conname, partner, partnerConname string) string {
	return fmt.Sprintf(`ALTER QMGR REPOS(C)
DEFINE CHANNEL(C.%[1]s) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%[2]s') %[5]s REPLACE
DEFINE CHANNEL(C.%[3]s) CHLTYPE(CLUSSDR) CLUSTER(C) CONNAME('%[4]s') %[5]s REPLACE
DEFINE QLOCAL(AT.%[1]s) CLUSTER(C) REPLACE`, name, conname, partner, partnerConname, fastRetry)
}

const aggregation = `STOP FLOW(FANOUT) IGNSTATE(YES)
STOP FLOW(FANIN) IGNSTATE(YES)
DEFINE QLOCAL(AGGR.IN) DEFPSIST(YES) REPLACE
DEFINE QLOCAL(AGGR.LEG) LIKE(AGGR.IN) REPLACE
DEFINE QLOCAL(AGGR.REPLY) LIKE(AGGR.IN) REPLACE
DEFINE QLOCAL(AGGR.DONE) LIKE(AGGR.IN) REPLACE
DEFINE ESQL(AGGR) SOURCE('CREATE COMPUTE MODULE Join CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN SET OutputRoot.BLOB.BLOB = InputRoot.ComIbmAggregateReplyBody.Leg.BLOB.BLOB; RETURN TRUE; END; END MODULE;') REPLACE
DEFINE FLOW(FANOUT) REPLACE
DEFINE FNODE(IN) FLOW(FANOUT) NTYPE(MQINPUT) QNAME(AGGR.IN)
DEFINE FNODE(CONTROL) FLOW(FANOUT) NTYPE(AGGRCTL) AGGRNAME(A) TIMEOUT(3600)
DEFINE FNODE(LEG) FLOW(FANOUT) NTYPE(MQOUTPUT) QNAME(AGGR.LEG) REQUEST(YES) REPLYQ(AGGR.REPLY)
DEFINE FNODE(SENT) FLOW(FANOUT) NTYPE(AGGRREQ) FOLDER('Leg')
DEFINE FWIRE(FANOUT) FROM(IN) TO(CONTROL)
DEFINE FWIRE(FANOUT) FROM(CONTROL) TO(LEG)
DEFINE FWIRE(FANOUT) FROM(LEG) TO(SENT)
DEFINE FLOW(FANIN) ESQL(AGGR) REPLACE
DEFINE FNODE(IN) FLOW(FANIN) NTYPE(MQINPUT) QNAME(AGGR.REPLY)
DEFINE FNODE(COLLECT) FLOW(FANIN) NTYPE(AGGREPLY) AGGRNAME(A)
DEFINE FNODE(JOIN) FLOW(FANIN) NTYPE(COMPUTE) MODULE('Join')
DEFINE FNODE(DONE) FLOW(FANIN) NTYPE(MQOUTPUT) QNAME(AGGR.DONE) PERSIST(YES)
DEFINE FWIRE(FANIN) FROM(IN) TO(COLLECT)
DEFINE FWIRE(FANIN) FROM(COLLECT) FTERM(OUT) TO(JOIN)
DEFINE FWIRE(FANIN) FROM(JOIN) TO(DONE)
START FLOW(FANIN)
START FLOW(FANOUT)`

func (r *rig) publish(topic, text string, retain bool) {
	r.t.Helper()
	r.once(func(c *mq.Conn) error {
		return c.Publish(r.ctx, topic, persistent(text), mq.PubOptions{PutOptions: syncpoint, Retain: retain})
	})
}

func numbers(from, to int) (texts []string) {
	for n := from; n < to; n++ {
		texts = append(texts, fmt.Sprint(n))
	}
	return texts
}

func wantDrained(t *testing.T, n *testnet.Node, queue string, texts ...string) {
	t.Helper()
	n.WaitDepth(queue, len(texts))
	if got := n.Drain(queue); !slices.Equal(got, texts) {
		t.Fatalf("%s of %s has %q, want %q", queue, n.Name, got, texts)
	}
}

// One failover serves all features, because it takes seconds.
func TestFeaturesContinueAfterAFailover(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r, partner := start(t, "HA"), testnet.Start(t, "ONE", testnet.Options{Embedded: true})
	partner.MQSC("DEFINE QLOCAL(Q)\n%s\n%s", sender("ONE", "HA", r.ConnName()), member("ONE", partner.ConnName(), "HA", r.ConnName()))
	r.MQSC("%s\n%s\n%s", sender("HA", "ONE", partner.ConnName()), member("HA", r.ConnName(), "ONE", partner.ConnName()), aggregation)
	r.MQSC("DEFINE QLOCAL(NEWS) REPLACE\nDEFINE SUB(NEWS) TOPICSTR('news') DEST(NEWS) REPLACE")
	partner.MQSC("DEFINE QLOCAL(PRICES)\nDEFINE SUB(PRICES) TOPICSTR('prices') DEST(PRICES)\nALTER QMGR PARENT(HA)")
	r.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(prices)")
	partner.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(news)")
	r.WaitFor("DISPLAY QCLUSTER(AT.ONE)", "QUEUE(AT.ONE)", "TYPE(QCLUSTER)")
	partner.WaitFor("DISPLAY QCLUSTER(AT.HA)", "QUEUE(AT.HA)", "TYPE(QCLUSTER)")
	r.publish("news", "before", false)
	r.publish("state", "retained", true)
	r.put("AGGR.IN", "request")
	r.await("AGGR.LEG", "request")
	r.put("TO.ONE", numbers(0, 100)...)
	partner.Put("TO.HA", numbers(0, 100)...)

	r.loseActiveDisk() // the channels may be in doubt

	r.put("TO.ONE", numbers(100, 110)...)
	partner.Put("TO.HA", numbers(100, 110)...)
	wantDrained(t, partner, "Q", numbers(0, 110)...)
	r.await("Q", numbers(0, 110)...)

	r.publish("prices", "from the parent", false)
	wantDrained(t, partner, "PRICES", "from the parent")
	must(t, partner.Connect().Publish(t.Context(), "news", persistent("from the child"), mq.PubOptions{}))
	r.await("NEWS", "before", "from the child")
	r.connected("the retained publication", func(c *mq.Conn) error {
		sub, err := c.Subscribe(r.ctx, mq.SubOptions{Topic: "state"})
		if err != nil {
			return err
		}
		m, err := sub.Get(r.ctx, mq.GetOptions{})
		if err == nil && string(m.Body) != "retained" {
			err = fmt.Errorf("got %q", m.Body)
		}
		return err
	})

	r.put("AT.ONE", "to the other member")
	partner.Put("AT.HA", "to the replicated member")
	wantDrained(t, partner, "AT.ONE", "to the other member")
	r.await("AT.HA", "to the replicated member")
	if members := partner.MQSC("DISPLAY CLUSQMGR(HA)"); strings.Count(members, "AMQ8441I") != 1 {
		t.Errorf("the cluster knows these as HA:\n%s", members)
	}

	r.once(func(c *mq.Conn) error {
		request, err := r.getInWork(c, "AGGR.LEG")
		if err != nil {
			return err
		}
		reply := persistent("reply")
		reply.CorrelID = request.MsgID
		return c.Put1(r.ctx, "AGGR.REPLY", reply, syncpoint)
	})
	r.await("AGGR.DONE", "reply")
}
