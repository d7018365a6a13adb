// Package isolation_test checks, in virtual time, that a stopped member or a full queue holds up nothing else.
package isolation_test

import (
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) {
	testnet.Economize()
	m.Run()
}

const (
	groupQueue   = "SYSTEM.QSG.TRANSMIT.QUEUE"
	clusterQueue = "SYSTEM.CLUSTER.TRANSMIT.QUEUE"

	// settleTime is ample for anything that is not held up.
	settleTime = 20 * time.Second
)

// names are the members of each network.
var names = []string{"A", "B", "C", "D"}

// parents is the tree of the hierarchies: A is the root, and D is two levels below it.
var parents = map[string]string{"B": "A", "C": "A", "D": "C"}

// network has its members by name. On each, the queue TO.X leads to the queue IN.X of member X.
type network map[string]*testnet.Node

// route lists the members that traffic passes from one member to another, with both ends.
type route func(from, to string) []string

func directly(from, to string) []string { return []string{from, to} }

func throughA(from, to string) []string {
	if from == to {
		return []string{from}
	}
	return []string{from, "A", to}
}

func alongTheTree(from, to string) []string {
	if from == to {
		return []string{from}
	}
	for below := to; below != ""; below = parents[below] {
		if parents[below] == from {
			return append([]string{from}, alongTheTree(below, to)...)
		}
	}
	return append([]string{from}, alongTheTree(parents[from], to)...)
}

func startAll(t *testing.T) network {
	w := network{}
	for _, name := range names {
		w[name] = testnet.Start(t, name, testnet.Options{})
	}
	return w
}

func others(name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
}

func (w network) defineQueues() network {
	for _, name := range names {
		w[name].MQSC("DEFINE QLOCAL(IN.%s)", name)
		for _, to := range others(name) {
			w[name].MQSC("DEFINE QREMOTE(TO.%[1]s) RNAME(IN.%[1]s) RQMNAME(%[1]s) DEFPSIST(YES)", to)
		}
	}
	return w
}

func (w network) joinParents() network {
	for _, child := range names[1:] {
		w[child].MQSC("ALTER QMGR PARENT(%s)", parents[child])
		w[child].WaitFor("DISPLAY PUBSUB TYPE(PARENT)", "STATUS(ACTIVE)")
	}
	return w
}

// hierarchy has channels only between a parent and its child.
func hierarchy(t *testing.T) network {
	w := startAll(t)
	for _, child := range names[1:] {
		testnet.Channel(w[child], w[parents[child]], "")
		testnet.Channel(w[parents[child]], w[child], "")
	}
	for _, from := range names {
		for _, to := range others(from) {
			if next := alongTheTree(from, to)[1]; next != to {
				w[from].MQSC("DEFINE QREMOTE(%[1]s) RQMNAME(%[1]s) XMITQ(%s)", to, next)
			}
		}
	}
	return w.defineQueues().joinParents()
}

// cluster has the full repositories A and B. A defines the topic t, with a CLROUTE.
func cluster(routing string) func(*testing.T) network {
	return func(t *testing.T) network {
		w := startAll(t)
		for name, repository := range map[string]string{"A": "B", "B": "A", "C": "A", "D": "B"} {
			if name == "A" || name == "B" {
				w[name].MQSC("ALTER QMGR REPOS(SHOPS)")
			}
			w[name].MQSC(`ALTER QLOCAL(%s) MAXDEPTH(400)
DEFINE CHANNEL(TO.%s) CHLTYPE(CLUSRCVR) CONNAME('%s') CLUSTER(SHOPS) SHORTTMR(1) SHORTRTY(999)
DEFINE CHANNEL(TO.%s) CHLTYPE(CLUSSDR) CONNAME('%s') CLUSTER(SHOPS) SHORTTMR(1)`,
				clusterQueue, name, w[name].ConnName(), repository, w[repository].ConnName())
		}
		w["A"].MQSC("DEFINE TOPIC(T) TOPICSTR('t') CLUSTER(SHOPS) CLROUTE(%s)", routing)
		for _, name := range names {
			w[name].WaitFor("DISPLAY TPSTATUS('t') CLUSTER", "CLUSTER(SHOPS)")
		}
		return w.defineQueues()
	}
}

// group has no channels. Its members form a hierarchy over intra-group queuing.
func group(t *testing.T) network {
	w := network{}
	var members []*testnet.Node
	for _, name := range names {
		w[name] = testnet.New(t, name, testnet.Options{})
		members = append(members, w[name])
	}
	qsgtest.StartSimulated(t, members...)
	return w.defineQueues().joinParents()
}

func persistent(text string) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = mq.Persistent
	return m
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
