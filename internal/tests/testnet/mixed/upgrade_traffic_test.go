package mixed_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestRollingUpgradeOfAHierarchyUnderTraffic(t *testing.T) {
	testtier.Long(t)
	eachTrio(t, []string{"ABC"}, func(t *testing.T, a, b, c *node) {
		for _, child := range []*node{b, c} {
			link(a, child)
			child.MQSC("ALTER QMGR PARENT(A)")
			awaitParent(child, a)
		}
		upgradeUnderTraffic(t, []*node{b, a, c}, "NEWS")
	})
}

func TestRollingUpgradeOfAClusterUnderTraffic(t *testing.T) {
	testtier.Long(t)
	eachTrio(t, []string{"ABC"}, func(t *testing.T, a, b, c *node) {
		const channel = "DEFINE CHANNEL(C.%s) CHLTYPE(%s) CLUSTER(C) CONNAME('%s') SHORTTMR(1) SHORTRTY(999)"
		all := []*node{b, a, c}
		a.MQSC("ALTER QMGR REPOS(C)\nDEFINE TOPIC(CLUSTERED) TOPICSTR('NEWS') CLUSTER(C)")
		for _, n := range all {
			n.MQSC(channel+"\nDEFINE QALIAS(IN.%[1]s) TARGET(IN) CLUSTER(C)", n.Name, "CLUSRCVR", n.ConnName())
		}
		for _, n := range []*node{b, c} {
			n.MQSC(channel, a.Name, "CLUSSDR", a.ConnName())
			n.WaitFor("DISPLAY TCLUSTER(CLUSTERED)", "CLUSQMGR(A)")
		}
		for _, n := range all {
			for _, queue := range []string{"IN.A", "IN.B", "IN.C"} {
				n.Put(queue, "probe") // a partial repository can ask for a queue only while A runs
			}
		}
		for _, n := range all {
			expect(t, n, "IN", "probe", "probe", "probe")
		}
		upgradeUnderTraffic(t, all, "NEWS", "IN.A", "IN.B", "IN.C")
	})
}

// upgradeUnderTraffic upgrades one queue manager at a time, while the others put on the queues. Every queue manager must get each
// publication on NEWS, and each message for its cluster queue, once and in the order of its sender.
func upgradeUnderTraffic(t *testing.T, all []*node, queues ...string) {
	for _, n := range all {
		n.MQSC(`ALTER QLOCAL(IN) MAXDEPTH(99999)
DEFINE TOPIC(OWN) TOPICSTR('NEWS/%s')
DEFINE QALIAS(NEWS) TARGTYPE(TOPIC) TARGET(OWN)`, n.Name)
		for _, from := range all {
			n.MQSC("DEFINE SUB(FROM.%s) TOPICSTR('NEWS/%[1]s') DEST(IN)", from.Name)
		}
	}
	for _, n := range all {
		for _, other := range all {
			if other != n { // a probe shows that the subscription has passed every queue manager in between
				testnet.Eventually(t, "the route from "+n.Name+" to "+other.Name, func() bool {
					n.Put("NEWS", "probe "+n.Name)
					return slices.Contains(other.Drain("IN"), "probe "+n.Name)
				})
			}
		}
	}

	sent := make([]int, len(all))
	for _, upgraded := range all {
		ctx, stop := context.WithCancel(t.Context())
		var senders sync.WaitGroup
		t.Cleanup(senders.Wait)
		for i, n := range all {
			if n != upgraded {
				conn := n.Connect()
				senders.Go(func() { sent[i] = sendNumbered(ctx, t, conn, n.Name, queues, sent[i]) })
			}
		}
		depth := upgraded.Depth("IN")
		testnet.Eventually(t, "traffic", func() bool { return upgraded.Depth("IN") > depth+10 })
		upgraded.Upgrade()
		stop()
		senders.Wait()
	}

	for _, to := range all {
		want, got := map[string][]string{}, map[string][]string{}
		count := 0
		for i, from := range all {
			for _, queue := range queues {
				for number := 0; number < sent[i] && (queue == "NEWS" || queue == "IN."+to.Name); number++ {
					want[from.Name+">"+queue] = append(want[from.Name+">"+queue], fmt.Sprint(number))
					count++
				}
			}
		}
		testnet.Eventually(t, fmt.Sprint(count, " messages on ", to.Name), func() bool {
			for _, text := range to.Drain("IN") {
				if route, number, counted := strings.Cut(text, "#"); counted {
					got[route] = append(got[route], number)
					count--
				}
			}
			return count <= 0
		})
		for route := range want {
			if !slices.Equal(got[route], want[route]) {
				t.Errorf("%s got %v on the route %s, want 0 to %d", to.Name, got[route], route, len(want[route])-1)
			}
		}
		expect(t, to, "DLQ")
	}
}

// sendNumbered puts a persistent message on each queue in each unit of work, until ctx ends. It returns the next number.
func sendNumbered(ctx context.Context, t *testing.T, conn *mq.Conn, from string, queues []string, number int) int {
	const most = 500 // they must fit the transmission queues
	defer conn.Close()
	calls := context.WithoutCancel(ctx) // an interrupted commit would have no known outcome
	for last := number + most; number < last && ctx.Err() == nil; number++ {
		for _, queue := range queues {
			m := mq.NewText(fmt.Sprint(from, ">", queue, "#", number))
			m.Persistence = mq.Persistent
			if err := conn.Put1(calls, queue, m, mq.PutOptions{Syncpoint: true}); err != nil {
				t.Errorf("a put on %s: %v", from, err)
				return number
			}
		}
		if err := conn.Commit(calls); err != nil {
			t.Errorf("a commit on %s: %v", from, err)
			return number
		}
		time.Sleep(20 * time.Millisecond)
	}
	return number
}
