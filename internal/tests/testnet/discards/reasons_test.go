package discards

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

// ground is why a discard is allowed. docs/reference/message-loss.md defines the words.
type ground string

const (
	asked   ground = "asked"
	defined ground = "defined"
	own     ground = "own"
	full    ground = "full"
)

// story provokes a discard. It returns the queue manager that must have counted it.
type story func(t *testing.T) *testnet.Node

// onOne runs steps on a new queue manager.
func onOne(steps func(*testing.T, *testnet.Node)) story {
	return func(t *testing.T) *testnet.Node {
		n := start(t, "QM1", embedded)
		steps(t, n)
		return n
	}
}

// afterPut runs commands when Q holds a persistent message.
func afterPut(commands string) story {
	return onOne(func(_ *testing.T, n *testnet.Node) {
		n.Put("Q", "x")
		n.MQSC("%s", commands)
	})
}

// keptUntilFull sends a message that must reach the last resort without a discard, and then one for which that has no room.
func keptUntilFull(t *testing.T, n *testnet.Node, send func()) *testnet.Node {
	send()
	n.WaitDepth(lastResort, 1)
	for reason, count := range discardCounts(n) {
		if count != "0" {
			t.Errorf("%s discards with the reason %s, although the last resort has room", count, reason)
		}
	}
	fillLastResort(n)
	send()
	return n
}

var reasons = map[discard.Reason]struct {
	ground ground
	story  story
}{
	discard.Expired: {asked, onOne(func(_ *testing.T, n *testnet.Node) {
		m := persistent("x")
		m.Expiry = time.Second / 10
		n.PutMessage("Q", m)
		time.Sleep(2 * m.Expiry)
		n.Drain("Q")
	})},
	discard.Cleared:      {asked, afterPut("CLEAR QLOCAL(Q)")},
	discard.QueueDeleted: {asked, afterPut("DELETE QLOCAL(Q) PURGE")},
	discard.Stopped: {defined, onOne(func(_ *testing.T, n *testnet.Node) {
		n.PutMessage("Q", mq.NewText("x"))
		n.Stop()
	})},
	discard.NoSubscriber: {defined, onOne(func(t *testing.T, n *testnet.Node) { check(t, publish(t, n, "t", persistent("x"))) })},

	discard.ReportOption: {asked, func(t *testing.T) *testnet.Node {
		a, b, _ := startPair(t, embedded)
		m := persistent("x")
		m.Report = mqi.MQRO_DISCARD_MSG
		a.PutMessage("ASTRAY", m)
		return b
	}},
	discard.DeadLetterRule: {asked, func(t *testing.T) *testnet.Node {
		a, b, _ := startPair(t, embedded)
		a.PutMessage("ASTRAY", mq.NewText("x"))
		b.WaitDepth(lastResort, 1)
		post(t, b, api.DeadLettersPath+"?queue="+lastResort, "WAIT(NO)\nACTION(DISCARD)\n")
		return b
	}},
	discard.StreamCopy: {asked, onOne(func(_ *testing.T, n *testnet.Node) {
		n.MQSC("DEFINE QLOCAL(COPIES) MAXDEPTH(0)\nALTER QLOCAL(Q) STREAMQ(COPIES)")
		n.Put("Q", "x")
	})},
	discard.SubscriberUnavailable: {defined, onOne(func(t *testing.T, n *testnet.Node) {
		n.MQSC("ALTER QLOCAL(Q) MAXDEPTH(0)\nDEFINE SUB(S) TOPICSTR('t') DEST(Q)")
		check(t, publish(t, n, "t", mq.NewText("x")))
	})},
	discard.SessionFull: {full, onOne(func(t *testing.T, n *testnet.Node) {
		n.MQSC("DEFINE QMODEL(SYSTEM.MQTT.MODEL.QUEUE) MAXDEPTH(0)")
		subscribeByMQTT(t, n).Close()
		keptUntilFull(t, n, func() { check(t, publish(t, n, "t", persistent("x"))) })
	})},
	discard.NotForMQTT: {full, onOne(func(t *testing.T, n *testnet.Node) {
		subscribeByMQTT(t, n)
		keptUntilFull(t, n, func() { check(t, publish(t, n, "c++", persistent("x"))) })
	})},
	discard.ReplyFailed: {defined, onOne(func(t *testing.T, n *testnet.Node) {
		n.Put("Q", "x")
		c, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: paths.Socket(n.DataDir, n.Name)})
		check(t, err)
		t.Cleanup(func() { c.Close() })
		check(t, c.CloseRead()) // the server notices that only when it writes
		_, err = io.WriteString(c, "DELETE /ibmmq/rest/v2/messaging/qmgr/QM1/queue/Q/message HTTP/1.1\r\n"+
			"Host: localhost\r\nibm-mq-rest-csrf-token: 1\r\n\r\n")
		check(t, err)
	})},
	discard.EventMessage: {own, onOne(func(_ *testing.T, n *testnet.Node) {
		n.MQSC("ALTER QLOCAL(SYSTEM.ADMIN.QMGR.EVENT) PUT(DISABLED)")
		n.Restart()
	})},
	discard.Generated: {own, onOne(func(_ *testing.T, n *testnet.Node) {
		n.MQSC("DEFINE QLOCAL(RECEIPTS) MAXDEPTH(0)")
		m := mq.NewText("x")
		m.Report, m.ReplyTo = mqi.MQRO_COA, "RECEIPTS"
		n.PutMessage("Q", m)
	})},

	discard.FastUndeliverable: {full, func(t *testing.T) *testnet.Node {
		a, b, _ := startPair(t, embedded)
		return keptUntilFull(t, b, func() { a.PutMessage("ASTRAY", mq.NewText("x")) })
	}},
	discard.FastInTransit: {defined, func(t *testing.T) *testnet.Node {
		a, b, link := startPair(t, embedded)
		a.Put("R", "starts the channel")
		b.WaitDepth("Q", 1)
		a.WaitFor("DISPLAY QSTATUS(B) UNCOM", "UNCOM(NO)")
		link.Mute(true, true)
		a.PutMessage("R", mq.NewText("x"))
		a.WaitDepth("B", 0)
		link.Drop()
		return a
	}},
	discard.SystemQueue: {full, onOne(func(t *testing.T, n *testnet.Node) {
		keptUntilFull(t, n, func() { n.PutMessage("SYSTEM.CHANNEL.INITQ", mq.NewText("no trigger message")) })
	})},
	discard.RepositoryMessage: {own, func(t *testing.T) *testnet.Node {
		const channel = "DEFINE CHANNEL(C.%s) CHLTYPE(%s) CLUSTER(C) CONNAME('%s') SHORTTMR(1)"
		repository, member := start(t, "F", embedded), start(t, "M", embedded)
		repository.MQSC("ALTER QMGR REPOS(C)\n"+channel, "F", "CLUSRCVR", repository.ConnName())
		member.MQSC(channel+"\n"+channel, "M", "CLUSRCVR", member.ConnName(), "F", "CLUSSDR", repository.ConnName())
		repository.WaitFor("DISPLAY CLUSQMGR(M) STATUS", "STATUS(RUNNING)")
		member.MQSC("DEFINE QLOCAL(OLD) CLUSTER(C)")
		repository.WaitFor("DISPLAY QCLUSTER(OLD)", "QUEUE(OLD)")
		member.Stop()
		repository.MQSC("ALTER CHANNEL(C.F) CHLTYPE(CLUSRCVR) DESCR('news for the member')")
		repository.WaitFor("DISPLAY QLOCAL(SYSTEM.CLUSTER.TRANSMIT.QUEUE) WHERE(CURDEPTH GT 0)", "CURDEPTH")
		repository.MQSC("RESET CLUSTER(C) QMNAME(M) ACTION(FORCEREMOVE) QUEUES(YES)")
		return repository
	}},
	discard.IGQUndeliverable: {full, func(t *testing.T) *testnet.Node {
		members := startGroup(t, "A", "B")
		members[0].MQSC("DEFINE QREMOTE(ASTRAY) RNAME(MISSING) RQMNAME(B)")
		return keptUntilFull(t, members[1], func() { members[0].PutMessage("ASTRAY", mq.NewText("x")) })
	}},
	discard.StructureRecovered: {defined, func(t *testing.T) *testnet.Node {
		n := startGroup(t, "A")[0]
		n.MQSC("DEFINE QLOCAL(SHARED) QSGDISP(SHARED) CFSTRUCT(APP)")
		n.PutMessage("SHARED", mq.NewText("x"))
		n.MQSC("RESET CFSTRUCT(APP) ACTION(FAIL)\nRECOVER CFSTRUCT(APP)")
		return n
	}},
	discard.GroupDissolved: {asked, func(t *testing.T) *testnet.Node {
		n := startGroup(t, "A")[0]
		n.MQSC("DEFINE QLOCAL(SHARED) QSGDISP(SHARED) CFSTRUCT(APP)")
		n.Put("SHARED", "x")
		service, _ := groupServices.Load(filepath.Join(n.Dir(), daemon.GroupDir))
		const force = true
		check(t, service.(*group.Service).Leave(t.Context(), force))
		return n
	}},
	discard.IGQInTransit: {defined, killRelease080DuringADirectDelivery},

	discard.FlowNoOutput: {asked, onOne(func(_ *testing.T, n *testnet.Node) {
		startFlow(n, "", "DEFINE FNODE(NEXT) FLOW(F) NTYPE(TRACE) TRDEST(NONE)")
		n.Put("Q", "x")
	})},
	discard.FlowUnwired: {full, onOne(func(t *testing.T, n *testnet.Node) {
		startFlow(n, "", `DEFINE FNODE(NEXT) FLOW(F) NTYPE(AGGREPLY) AGGRNAME(A)
DEFINE QLOCAL(OUT)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT)
DEFINE FWIRE(F) FROM(NEXT) TO(OUT)`)
		keptUntilFull(t, n, func() { n.PutMessage("Q", replyTo(1)) })
	})},
	discard.FlowFailed: {asked, onOne(func(_ *testing.T, n *testnet.Node) {
		startFlow(n, "TRANMODE(NO)", "DEFINE QLOCAL(OUT) MAXDEPTH(0)\nDEFINE FNODE(NEXT) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT)")
		n.Put("Q", "x")
	})},
	discard.FlowClientGone: {defined, onOne(func(t *testing.T, n *testnet.Node) {
		startFlow(n, "", `DEFINE FNODE(NEXT) FLOW(F) NTYPE(HTTPREPLY)
DEFINE QLOCAL(HELD)
DEFINE FLOW(WEB)
DEFINE FNODE(IN) FLOW(WEB) NTYPE(HTTPINPUT) URLPATH('/a') CLNTWAIT(1)
DEFINE FNODE(OUT) FLOW(WEB) NTYPE(MQOUTPUT) QNAME(HELD)
DEFINE FWIRE(WEB) FROM(IN) TO(OUT)
START FLOW(WEB)`)
		post(t, n, "/flows/a", "x")
		n.PutMessage("Q", n.Get("HELD"))
	})},
	discard.FlowRequestLate: {defined, onOne(func(_ *testing.T, n *testnet.Node) {
		startFlow(n, "", `DEFINE FNODE(NEXT) FLOW(F) NTYPE(AGGRCTL) AGGRNAME(A) TIMEOUT(1)
DEFINE QLOCAL(ANSWER)
DEFINE FNODE(CALL) FLOW(F) NTYPE(HTTPREQ) URL('https://supplier.invalid') REPLYQ(ANSWER) FOLDER('Reply')
DEFINE FWIRE(F) FROM(NEXT) TO(CALL)`)
		n.MQSC("ALTER QLOCAL(SYSTEM.BROKER.HTTP.REQUEST) GET(DISABLED)")
		n.Put("Q", "x")
		n.WaitFor("DISPLAY FLSTATUS(F) ALL", "WAITING(1)")
		time.Sleep(time.Second)
		n.MQSC("ALTER QLOCAL(SYSTEM.BROKER.HTTP.REQUEST) GET(ENABLED)")
	})},
	discard.FlowResolved: {asked, onOne(func(_ *testing.T, n *testnet.Node) {
		startFlow(n, "", `DEFINE FNODE(NEXT) FLOW(F) NTYPE(AGGRCTL) AGGRNAME(A)
DEFINE QLOCAL(ASK)
DEFINE QLOCAL(ANSWER)
DEFINE FNODE(ONE) FLOW(F) NTYPE(MQOUTPUT) QNAME(ASK) REQUEST(YES) REPLYQ(ANSWER)
DEFINE FNODE(TWO) FLOW(F) NTYPE(MQOUTPUT) QNAME(ASK) REQUEST(YES) REPLYQ(ANSWER)
DEFINE FNODE(SENT) FLOW(F) NTYPE(AGGRREQ) FOLDER('Reply')
DEFINE FNODE(ANSWERS) FLOW(F) NTYPE(MQINPUT) QNAME(ANSWER)
DEFINE FNODE(COLLECT) FLOW(F) NTYPE(AGGREPLY) AGGRNAME(A)
DEFINE FWIRE(F) FROM(NEXT) TO(ONE)
DEFINE FWIRE(F) FROM(NEXT) TO(TWO)
DEFINE FWIRE(F) FROM(ONE) TO(SENT)
DEFINE FWIRE(F) FROM(TWO) TO(SENT)
DEFINE FWIRE(F) FROM(ANSWERS) TO(COLLECT)`)
		n.Put("Q", "x")
		reply := persistent("x")
		reply.CorrelID = n.Get("ASK").MsgID
		n.PutMessage("ANSWER", reply)
		n.WaitFor("DISPLAY QSTATUS(ANSWER) ALL", "CURDEPTH(0)", "UNCOM(NO)")
		n.MQSC("RESOLVE AGGR(*) AGGRNAME(A) ACTION(DISCARD)")
	})},
}

// startFlow starts the flow F, in which an input node for Q leads to the node NEXT.
func startFlow(n *testnet.Node, inputAttributes, definitions string) {
	n.MQSC(`DEFINE FLOW(F)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(Q) %s
%s
DEFINE FWIRE(F) FROM(IN) TO(NEXT)
START FLOW(F)`, inputAttributes, definitions)
}

func replyTo(request byte) *mq.Message {
	m := mq.NewText("x")
	m.CorrelID[0] = request
	return m
}

// killRelease080DuringADirectDelivery upgrades a group whose killed member may have delivered a nonpersistent message. No later
// release leaves such a message, and no default mode did.
func killRelease080DuringADirectDelivery(t *testing.T) *testnet.Node {
	old := testnet.Options{Release: testnet.EighthRelease}
	a, b := testnet.New(t, "A", old), testnet.New(t, "B", old)
	qsgtest.Start(t, a, b)
	config, err := node.Load(filepath.Join(a.Dir(), daemon.GroupDir))
	check(t, err)
	_, err = node.Direct(t.Context(), config, direct.On)
	check(t, err)
	b.MQSC("DEFINE QLOCAL(Q)")
	a.MQSC("DEFINE QREMOTE(R) RNAME(Q) RQMNAME(B)")
	testnet.Eventually(t, "a direct delivery", func() bool {
		a.PutMessage("R", mq.NewText("x"))
		sent := a.Attr("DISPLAY GROUP WHERE(QMNAME EQ B)", "DIRMSGS")
		return sent != "" && sent != "0"
	})
	b.Kill()
	a.PutMessage("R", mq.NewText("in doubt"))
	testnet.UpgradeTogether(a, b)
	return b
}

func post(t *testing.T, n *testnet.Node, path, body string) {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://localhost"+path, strings.NewReader(body))
	check(t, err)
	request.Header.Set("ibm-mq-rest-csrf-token", "1")
	response, err := n.HTTP().Do(request)
	check(t, err)
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	check(t, err)
}

func TestEveryDiscardHasAGround(t *testing.T) {
	testtier.Long(t)
	for reason, row := range reasons {
		t.Run(fmt.Sprint(reason, "/", row.ground), func(t *testing.T) {
			t.Parallel()
			n := row.story(t)
			if n.Running() {
				n.WaitDiscard(reason)
			} else {
				n.WaitLog(reason.Text())
			}
		})
	}
}

// submatches maps the first group of each match to the second.
func submatches(pattern string, text []byte) map[string]string {
	found := map[string]string{}
	for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		found[string(match[1])] = string(match[2])
	}
	return found
}

// discardCounts returns the metric's value for every reason.
func discardCounts(n *testnet.Node) map[string]string {
	return submatches(`qmgrd_discarded_messages_total\{.*reason="(\w+)"\} (\d+)`, n.Request(http.MethodGet, "/metrics"))
}

func TestTheTableAndTheManualHaveEveryReason(t *testing.T) {
	grounds := map[string]string{}
	for reason, row := range reasons {
		grounds[reason.String()] = string(row.ground)
	}
	counted := discardCounts(start(t, "QM1", embedded))
	if have, want := slices.Sorted(maps.Keys(grounds)), slices.Sorted(maps.Keys(counted)); !slices.Equal(have, want) {
		t.Errorf("the table has the reasons\n%v\nand the queue manager\n%v", have, want)
	}
	page, err := os.ReadFile("../../../../docs/reference/message-loss.md")
	check(t, err)
	if documented := submatches("(?m)^\\| `(\\w+)` \\| (\\w+)[^|]* \\|", page); !maps.Equal(documented, grounds) {
		t.Errorf("the manual has the grounds\n%v\nand the table\n%v", documented, grounds)
	}
}
