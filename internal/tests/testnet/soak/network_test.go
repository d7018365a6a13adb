package soak

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

const (
	quickRetry = "SHORTTMR(1) SHORTRTY(999999)"
	// neverPoison keeps a message on its queue however often an outage of the group backs it out.
	neverPoison = "BOTHRESH(999999999)"
)

// startNetwork runs HUB in the test process, where its heap can be collected before it is measured.
func startNetwork(t *testing.T) (hub *testnet.Node, victims []*testnet.Node) {
	child := testnet.Options{Process: true}
	hub = testnet.New(t, "HUB", testnet.Options{})
	members := []*testnet.Node{hub, testnet.New(t, "QM1", child), testnet.New(t, "QM2", child)}
	startGroup(t, members)
	hub.MQSC(`DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)
DEFINE QLOCAL(ITINERARIES) QSGDISP(SHARED) CFSTRUCT(APP) %s
DEFINE QLOCAL(RESULTS) CLUSTER(SOAK)
DEFINE QREMOTE(ANY.MEMBER)
DEFINE QREMOTE(BOOKINGS) RNAME(BOOKINGS) RQMNAME(EDGE)`, neverPoison)
	formCluster(members)
	for _, n := range members {
		startFlows(t, n)
	}
	hub.WaitFor("DISPLAY QCLUSTER(BOOKING.IN) CLUSQMGR", "CLUSQMGR(QM1)", "CLUSQMGR(QM2)")

	edge := testnet.Start(t, "EDGE", child)
	testnet.Channel(hub, edge, "")
	testnet.Channel(edge, hub, "")
	edge.MQSC("DEFINE QREMOTE(BOOKINGS) RNAME(BOOKING.IN) RQMNAME(ANY.MEMBER) XMITQ(HUB)")
	return hub, append(members[1:], edge)
}

func startGroup(t *testing.T, members []*testnet.Node) {
	var earlier []node.Config
	for _, n := range members {
		c := node.Config{Group: "SOAK", Member: n.Name, Dir: filepath.Join(n.Dir(), daemon.GroupDir), Listen: testnet.FreeAddr(t)}
		check(t, node.Create(t.Context(), &c, "", earlier))
		earlier = append(earlier, c)
		n.Start()
		n.WaitFor("DISPLAY GROUP", "STATUS(ACTIVE)")
	}
}

// formCluster makes the first two members full repositories.
func formCluster(members []*testnet.Node) {
	const channel = "DEFINE CHANNEL(SOAK.%s) CHLTYPE(%s) CLUSTER(SOAK) CONNAME('%s') " + quickRetry
	for i, n := range members {
		if i < 2 {
			n.MQSC("ALTER QMGR REPOS(SOAK)")
		}
		repository := members[(i+1)%2]
		n.MQSC(channel, n.Name, "CLUSRCVR", n.ConnName())
		n.MQSC(channel, repository.Name, "CLUSSDR", repository.ConnName())
	}
}

func startFlows(t *testing.T, n *testnet.Node) {
	n.WaitFor("DISPLAY QCLUSTER(RESULTS) CLUSQMGR", "CLUSQMGR(HUB)")
	n.WaitFor("DISPLAY QLOCAL(ITINERARIES) QSGDISP(SHARED) CFSTRUCT", "CFSTRUCT(APP)")
	n.MQSC("%s\n%s", example(t, "booking.mqsc"), example(t, "suppliers.mqsc"))
	n.MQSC("ALTER QLOCAL(BOOKING.IN) CLUSTER(SOAK) DEFBIND(NOTFIXED) CLWLUSEQ(ANY)\nALTER QLOCAL(BOOKING.DONE) %s", neverPoison)
	forward(n, "BOOKING.DONE", "ITINERARIES")
	forward(n, "ITINERARIES", "RESULTS")
}

// forward starts a flow that moves each message to another queue in one unit of work.
func forward(n *testnet.Node, from, to string) {
	n.MQSC(`DEFINE FLOW(%[2]s)
DEFINE FNODE(IN) FLOW(%[2]s) NTYPE(MQINPUT) QNAME(%[1]s)
DEFINE FNODE(OUT) FLOW(%[2]s) NTYPE(MQOUTPUT) QNAME(%[2]s)
DEFINE FWIRE(%[2]s) FROM(IN) TO(OUT)
START FLOW(%[2]s)`, from, to)
}

func example(t *testing.T, name string) []byte {
	file := filepath.Join("../../../../examples/aggregation", name)
	script, err := os.Open(file)
	check(t, err)
	defer script.Close()
	text, err := io.ReadAll(mqsc.AttachSources(script, paths.OpenBeside(file), func(err error) { t.Error(err) }))
	check(t, err)
	return text
}

// leftovers lists the queues of a queue manager that still hold some part of a booking.
func leftovers(n *testnet.Node) (queues []string) {
	for _, filter := range []string{"CURDEPTH GT 0", "UNCOM NE NO"} {
		out, err := n.TryMQSC("DISPLAY QSTATUS(*) WHERE(" + filter + ")")
		if err != nil && !strings.Contains(out, "not found") {
			return []string{err.Error()}
		}
		for word := range strings.FieldsSeq(out) {
			if strings.HasPrefix(word, "QUEUE(") && !strings.HasSuffix(word, ".EVENT)") && word != "QUEUE(SYSTEM.DURABLE.SUBSCRIBER.QUEUE)" {
				queues = append(queues, word)
			}
		}
	}
	return queues
}
