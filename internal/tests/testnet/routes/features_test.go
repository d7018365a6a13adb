package routes

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// startConnected starts A and B with channels both ways and an AMQP channel each. FAR on A leads to IN on B.
func startConnected(t *testing.T) (a, b *site) {
	a, b = &site{Node: testnet.Start(t, "A", embedded)}, &site{Node: testnet.Start(t, "B", embedded)}
	connect(a, b)
	a.define("DEFINE QREMOTE(FAR) RNAME(IN) RQMNAME(B)\nDEFINE QLOCAL(REPLIES)")
	b.define("DEFINE QLOCAL(IN)")
	for _, s := range []*site{a, b} {
		s.defineAMQP(t)
		s.runScript()
	}
	return a, b
}

func (s *site) defineAMQP(t *testing.T) {
	s.amqpAddr = testnet.FreeAddr(t)
	_, port, _ := net.SplitHostPort(s.amqpAddr)
	s.define(`DEFINE CHANNEL(AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('%s') AMQPKA(0)
SET CHLAUTH(AMQP) TYPE(BLOCKUSER) USERLIST('no-such-user')
START CHANNEL(AMQP)`, port, userName())
}

func TestAMQPReplyAddressNamesTheRequestersQueueManager(t *testing.T) {
	a, b := startConnected(t)
	member := testnet.Start(t, "M", embedded) // B is outside the cluster
	const clusterChannel = "DEFINE CHANNEL(CL.%s) CHLTYPE(%s) CLUSTER(CL) CONNAME('%s') " + quickRetry
	a.MQSC("ALTER QMGR REPOS(CL)\n"+clusterChannel, "A", "CLUSRCVR", a.ConnName())
	member.MQSC("DEFINE QLOCAL(CLUSTERED) CLUSTER(CL)\n"+clusterChannel, "M", "CLUSRCVR", member.ConnName())
	member.MQSC(clusterChannel, "A", "CLUSSDR", a.ConnName())
	a.WaitFor("DISPLAY QCLUSTER(CLUSTERED) CLUSQMGR", "CLUSQMGR(M)")
	for _, c := range []struct {
		sent, seen string
		kind       any // Qpid JMS's annotation
	}{
		{"REPLIES", "queue://A/REPLIES", nil},
		{"REPLIES", "queue://A/REPLIES", int8(0)},
		{"queue:///REPLIES", "queue://A/REPLIES", nil},
		{"queue://ELSEWHERE/REPLIES", "queue://ELSEWHERE/REPLIES", nil},
		{"CLUSTERED", "queue:///CLUSTERED", nil},
		{"answers/shop", "answers/shop", nil}, // no such queue, so a topic
		{"REPLIES", "REPLIES", int8(1)},       // a topic with the name of a queue
	} {
		request := &amqp.Message{Value: "request", Header: &amqp.MessageHeader{Durable: true},
			Properties: &amqp.MessageProperties{ReplyTo: &c.sent, Subject: new("kept"), ReplyToGroupID: new("last field")}}
		if c.kind != nil {
			request.Annotations = amqp.Annotations{"x-opt-jms-reply-to": c.kind}
		}
		check(t, withSession(a, func(ctx context.Context, s *amqp.Session) error { return sendAMQP(ctx, s, "FAR", request) }))
		check(t, withSession(b, func(ctx context.Context, s *amqp.Session) error {
			r, err := s.NewReceiver(ctx, "IN", &amqp.ReceiverOptions{SettlementMode: amqp.ReceiverSettleModeSecond.Ptr()})
			check(t, err)
			m, err := r.Receive(ctx, nil)
			check(t, err)
			check(t, r.AcceptMessage(ctx, m))
			if p := m.Properties; *p.ReplyTo != c.seen || *p.Subject != "kept" || *p.ReplyToGroupID != "last field" {
				t.Fatalf("%+v: the consumer sees reply-to %s in %+v", c, *p.ReplyTo, p)
			}
			if strings.HasPrefix(c.seen, "queue://A/") {
				check(t, sendAMQP(ctx, s, c.seen, &amqp.Message{Value: replyText, Header: &amqp.MessageHeader{Durable: true}}))
				if got := string(a.Get("REPLIES").Body); got != replyText {
					t.Errorf("the reply is %q", got)
				}
			}
			return nil
		}))
	}
}

func TestEachSegmentIsReported(t *testing.T) {
	a, b := startConnected(t)
	a.MQSC("ALTER QLOCAL(B) MAXMSGL(2000)")
	m := mq.NewMessage(make([]byte, 5000))
	m.Flags, m.Report, m.ReplyTo = mq.MayBeSegmented, mqi.MQRO_COA|mqi.MQRO_COD, "REPLIES"
	a.PutMessage("FAR", m)
	b.WaitDepth("IN", 4)
	b.Drain("IN")
	confirmed := map[int32]int32{}
	for range 8 {
		report := a.Get("REPLIES")
		confirmed[report.Feedback] += report.OriginalLength
	}
	if confirmed[mqi.MQFB_COA] != 5000 || confirmed[mqi.MQFB_COD] != 5000 {
		t.Errorf("bytes confirmed, by feedback code: %v", confirmed)
	}
}

func TestStreamingCopy(t *testing.T) {
	n := testnet.Start(t, "A", embedded)
	n.MQSC(`DEFINE QLOCAL(AUDIT)
DEFINE QLOCAL(HISTORY) CAPEXPRY(36000)
DEFINE QLOCAL(SUBSCRIBER) STREAMQ(AUDIT)
DEFINE TOPIC(T) TOPICSTR('copies')
DEFINE QALIAS(PUBLISH) TARGTYPE(TOPIC) TARGET(T)
DEFINE SUB(S) TOPICSTR('copies') DEST(SUBSCRIBER)
DEFINE QLOCAL(SOURCE) STRMQOS(MUSTDUP) CAPEXPRY(18000)`)
	for _, c := range []struct {
		streamq, arrives string
		expiry           time.Duration
	}{{"AUDIT", "AUDIT", 0}, {"HISTORY", "HISTORY", time.Hour}, {"PUBLISH", "SUBSCRIBER", 0}} {
		n.MQSC("ALTER QLOCAL(SOURCE) STREAMQ(%s)", c.streamq)
		m := mq.NewText("copy me")
		m.Expiry = 20 * time.Minute
		n.PutMessage("SOURCE", m)
		got, original := n.Get(c.arrives), n.Get("SOURCE")
		if string(got.Body) != "copy me" || got.Expiry > c.expiry || got.Expiry < c.expiry/2 || original.Expiry == 0 {
			t.Errorf("STREAMQ(%s): the copy %q expires in %v, the original in %v", c.streamq, got.Body, got.Expiry, original.Expiry)
		}
	}
	if n.Depth("AUDIT") != 0 {
		t.Error("the subscriber's queue made a copy of a copy")
	}

	n.MQSC("ALTER SUB(S) DEST(SOURCE)") // a loop
	n.Put("SOURCE", "once")
	if got := n.Drain("SOURCE"); len(got) != 2 {
		t.Errorf("a queue that subscribes to its own copies has %q", got)
	}

	n.MQSC("ALTER TOPIC(T) PUB(DISABLED)")
	err := n.Connect().Put1(t.Context(), "SOURCE", mq.NewText("refused"), mq.PutOptions{})
	if !errors.Is(err, mq.Reason(mqi.MQRC_PUT_INHIBITED)) || n.Depth("SOURCE") != 0 {
		t.Errorf("MUSTDUP with a disabled topic: %v", err)
	}
	n.MQSC("ALTER QLOCAL(SOURCE) STRMQOS(BESTEF)")
	if n.Put("SOURCE", "alone"); n.Depth("SOURCE") != 1 {
		t.Error("BESTEF with a disabled topic did not put the original alone")
	}
}

// The steps of "After a restore" in docs/restore.md keep the publications that waited for a restored queue manager, although
// its backup is older than the subscription.
func TestRestoredMemberKeepsWaitingPublications(t *testing.T) {
	testtier.Long(t)
	start := func(name string) *site { return &site{Node: testnet.Start(t, name, embedded)} }
	h, m, l := start("H"), start("M"), start("L")
	const clusterChannel = "DEFINE CHANNEL(CL.%s) CHLTYPE(%s) CLUSTER(CL) CONNAME('%s') " + quickRetry
	h.MQSC("ALTER QMGR REPOS(CL)\nDEFINE TOPIC(T) TOPICSTR('news') CLUSTER(CL)\nDEFINE QALIAS(NEWS) TARGTYPE(TOPIC) TARGET(T)")
	h.MQSC(clusterChannel, "H", "CLUSRCVR", h.ConnName())
	m.MQSC(clusterChannel, "M", "CLUSRCVR", m.ConnName())
	m.MQSC(clusterChannel, "H", "CLUSSDR", h.ConnName())
	connect(m, l)
	m.runScript()
	l.runScript()
	l.MQSC("ALTER QMGR PARENT(M)\nDEFINE QLOCAL(IN)")
	l.WaitFor("DISPLAY PUBSUB TYPE(PARENT)", "STATUS(ACTIVE)")
	m.WaitFor("DISPLAY TCLUSTER(T)", "CLUSQMGR(H)")
	m.Stop()
	backup := t.TempDir()
	check(t, os.CopyFS(backup, os.DirFS(m.Dir())))
	m.Start()
	l.MQSC("DEFINE SUB(S) TOPICSTR('news') DEST(IN)")
	h.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "news")
	m.Stop()
	h.MQSC("STOP CHANNEL(CL.M) MODE(FORCE)") // the copy is not to reach the network yet
	h.WaitFor("DISPLAY CHSTATUS(CL.M)", "STATUS(STOPPED)")
	h.Put("NEWS", numbered(20)...)
	check(t, os.RemoveAll(m.Dir()))
	check(t, os.CopyFS(m.Dir(), os.DirFS(backup)))
	check(t, os.Chmod(m.Dir(), 0o700))
	m.Start()

	m.MQSC("ALTER QLOCAL(SYSTEM.INTER.QMGR.PUBS) GET(DISABLED)")
	h.MQSC("START CHANNEL(CL.M)")
	m.WaitDepth("SYSTEM.INTER.QMGR.PUBS", 20)
	for from, name := range map[*site]string{m: "M.L", l: "L.M"} {
		_, _ = from.TryMQSC("STOP CHANNEL(" + name + ") MODE(FORCE)") // it may not be running
		from.WaitFor("DISPLAY CHSTATUS("+name+")", "STATUS(STOPPED)")
		_, _ = from.TryMQSC("RESOLVE CHANNEL(" + name + ") ACTION(BACKOUT)") // nor in doubt
		from.MQSC("RESET CHANNEL(%[1]s)\nSTART CHANNEL(%[1]s)", name)
	}
	m.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "news")
	m.MQSC("ALTER QLOCAL(SYSTEM.INTER.QMGR.PUBS) GET(ENABLED)")
	l.WaitDepth("IN", 20)
	if got := l.Drain("IN"); !slices.Equal(got, numbered(20)) {
		t.Errorf("the subscriber has %q", got)
	}
}
