package operations_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

var networks = flag.Int("networks", len(faults), "the number of simulated networks for TestEveryViewShowsALastingFault")

// hop is a channel of a simulated network.
type hop struct {
	from, to       *testnet.Node
	channel, queue string
	link           *testnet.Link
}

// fault is what a view must show: a text in the report of one queue manager, or else that one as unknown.
type fault struct {
	at     *testnet.Node
	text   string // blank if it can only be unknown
	repair func()
}

func byCommands(n *testnet.Node, text, damage, repair string) fault {
	n.MQSC("%s", damage)
	return fault{n, text, func() { n.MQSC("%s", repair) }}
}

func disable(n *testnet.Node, queue, call string) fault {
	alter := fmt.Sprintf("ALTER QLOCAL(%s) %s", queue, call)
	return byCommands(n, "queue "+queue+" ", alter+"(DISABLED)", alter+"(ENABLED)")
}

var faults = []func(hop) fault{
	func(h hop) fault {
		return byCommands(h.from, h.channel+" Stopped", "STOP CHANNEL("+h.channel+")", "START CHANNEL("+h.channel+")")
	},
	func(h hop) fault {
		return byCommands(h.to, h.channel+" Stopped", "STOP CHANNEL("+h.channel+") MODE(FORCE)", "START CHANNEL("+h.channel+")")
	},
	func(h hop) fault {
		h.link.Cut()
		return fault{h.from, h.channel + " Retrying", h.link.Heal}
	},
	func(h hop) fault {
		h.to.Stop()
		return fault{h.to, "", h.to.Start}
	},
	func(h hop) fault {
		h.to.Request(http.MethodPost, "/qmgrd/cmdserv?action=stop")
		return fault{h.to, "Command server", func() { h.to.Request(http.MethodPost, "/qmgrd/cmdserv?action=start") }}
	},
	func(h hop) fault { return disable(h.from, h.queue, "PUT") },
	func(h hop) fault { return disable(h.from, h.queue, "GET") },
	func(h hop) fault { return disable(h.to, "SYSTEM.INTER.QMGR.PUBS", "GET") },
	func(h hop) fault { return disable(h.to, "SYSTEM.INTER.QMGR.CONTROL", "PUT") },
	func(h hop) fault {
		h.to.MQSC("DEFINE QLOCAL(ORDERS) MAXDEPTH(0)")
		h.from.MQSC("DEFINE QREMOTE(ORDERS) RNAME(ORDERS) RQMNAME(%s) DEFPSIST(YES)", h.to.Name)
		h.from.Put("ORDERS", "x")
		return fault{h.to, h.channel + " Paused", func() {
			h.to.MQSC("ALTER QLOCAL(ORDERS) MAXDEPTH(9)")
			h.to.Get("ORDERS")
		}}
	},
}

// connectBoth defines the channels between two queue managers.
func connectBoth(a, b *testnet.Node) []hop {
	return []hop{{a, b, a.Name + "." + b.Name, b.Name, testnet.Channel(a, b, "")},
		{b, a, b.Name + "." + a.Name, a.Name, testnet.Channel(b, a, "")}}
}

// joinCluster makes a queue manager a member of the cluster that is named after its full repository.
func joinCluster(t *testing.T, member, repository *testnet.Node) hop {
	const define = "DEFINE CHANNEL(C%[1]s.%[2]s) CHLTYPE(%[3]s) CLUSTER(%[1]s) CONNAME('%[4]s') SHORTTMR(1) SHORTRTY(9999) REPLACE"
	cluster, link := repository.Name, testnet.NewLink(t, member.Addr)
	repository.MQSC("ALTER QMGR REPOS(%s)", cluster)
	repository.MQSC(define, cluster, cluster, "CLUSRCVR", repository.ConnName())
	member.MQSC(define, cluster, member.Name, "CLUSRCVR", link.ConnName())
	member.MQSC(define, cluster, cluster, "CLUSSDR", repository.ConnName())
	return hop{repository, member, "C" + cluster + "." + member.Name, "SYSTEM.CLUSTER.TRANSMIT.QUEUE", link}
}

// randomNetwork joins each queue manager to an earlier one, as a child, as a member of its cluster or by channels alone. Some get
// channels to a second one.
func randomNetwork(t *testing.T, r *rand.Rand) (nodes []*testnet.Node, hops []hop) {
	for i := range 3 + r.IntN(4) {
		n := testnet.Start(t, fmt.Sprint("Q", i), testnet.Options{})
		n.MQSC("ALTER CHANNEL(SYSTEM.DEF.RECEIVER) CHLTYPE(RCVR) MRRTY(9999)\nALTER CHANNEL(SYSTEM.DEF.CLUSRCVR) CHLTYPE(CLUSRCVR) MRRTY(9999)")
		nodes = append(nodes, n)
		if i == 0 {
			continue
		}
		first, second, kind := nodes[r.IntN(i)], nodes[r.IntN(i)], r.IntN(3)
		if kind == 0 {
			hops = append(hops, joinCluster(t, n, first))
			continue
		}
		hops = append(hops, connectBoth(first, n)...)
		if kind == 1 {
			n.MQSC("ALTER QMGR PARENT(%s)", first.Name)
		} else if second != first {
			hops = append(hops, connectBoth(second, n)...)
		}
	}
	return nodes, hops
}

func (f fault) shownIn(view *netview.View) bool {
	i := slices.IndexFunc(view.Managers, func(m netview.Manager) bool { return m.Name == f.at.Name })
	if i < 0 { // it is beyond an unknown one
		return view.Count(netview.Unknown) > 0
	}
	m := view.Managers[i]
	return m.State == netview.Unknown && m.Reason != "" ||
		m.State != netview.OK && f.text != "" && strings.Contains(fmt.Sprint(m.Findings), f.text)
}

func TestEveryViewShowsALastingFault(t *testing.T) {
	t.Parallel()
	for seed := range *networks {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(uint64(seed), 0))
				nodes, hops := randomNetwork(t, r)
				healthy := func() {
					for _, n := range nodes {
						n.WaitNetwork(fmt.Sprintf("Queue managers: %d ok\n", len(nodes)))
					}
				}
				time.Sleep(5 * time.Second)
				healthy()
				f := faults[seed%len(faults)](hops[r.IntN(len(hops))])
				time.Sleep(10500 * time.Millisecond) // between two retries
				for _, n := range nodes {
					if !n.Running() {
						continue
					}
					if view := n.Network(); !f.shownIn(view) {
						t.Errorf("the view lacks %q on %s:\n%s", f.text, f.at.Name, view.Text(0))
					}
				}
				f.repair()
				healthy() // which includes empty dead-letter queues
			})
		})
	}
}
