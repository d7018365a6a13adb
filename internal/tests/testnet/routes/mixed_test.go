package routes

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

// TestRoutesBetweenReleases takes every route between the previous release and the current code, in both directions.
func TestRoutesBetweenReleases(t *testing.T) {
	testtier.Long(t)
	for _, old := range []string{"A", "B"}[:testnet.Rounds(t, 1, 2)] { // the voter, and another member
		t.Run("old "+old, func(t *testing.T) {
			var list []*plan
			for _, r := range []route{channel, cluster, shared, igq, hierarchy, clusTopic} {
				for _, hop := range r.hops() {
					for range testnet.Rounds(t, 1, 5) {
						if strings.Contains(hop, old) {
							list = append(list, mixedPlan(len(allRoutes)+len(list), leg{r, hop[:1], hop[1:]}))
						}
					}
				}
			}
			startNetwork(t, testnet.PreviousRelease, old).run(list)
		})
	}
}

func mixedPlan(seed int, l leg) *plan {
	r := rand.New(rand.NewPCG(uint64(seed), 2))
	p := &plan{seed: seed, sender: mqClient, receiver: mqClient, legs: []leg{l}, blockage: unblocked, outage: noOutage}
	p.messages = newMessages(r, p)
	return p
}

// A hierarchy inside a queue-sharing group replays through the shared transmission queue.
func TestRetainedPublicationsInAGroupBetweenReleases(t *testing.T) {
	testtier.Long(t)
	current, old := testnet.New(t, "A", embedded), testnet.New(t, "B", testnet.Options{Release: testnet.PreviousRelease})
	qsgtest.Start(t, current, old)
	current.MQSC("ALTER QLOCAL(SYSTEM.QSG.TRANSMIT.QUEUE) QSGDISP(SHARED) MAXDEPTH(100)")
	old.MQSC("ALTER QMGR PARENT(A)")
	old.WaitFor("DISPLAY PUBSUB TYPE(PARENT)", "STATUS(ACTIVE)")
	for _, c := range []struct {
		from, to *testnet.Node
		count    int
	}{{current, old, 300}, {old, current, 30}} {
		conn := c.from.Connect()
		for _, text := range numbered(c.count) {
			m := mq.NewText(text)
			m.Persistence = mq.Persistent
			check(t, conn.Publish(t.Context(), c.from.Name+"/"+text, m, mq.PubOptions{PutOptions: mq.PutOptions{Flags: mqi.MQPMO_RETAIN}}))
		}
		c.to.MQSC("DEFINE QLOCAL(IN)\nDEFINE SUB(S) TOPICSTR('%s/#') DEST(IN) PSPROP(NONE)", c.from.Name)
		c.to.WaitDepth("IN", c.count)
		if got := slices.Sorted(slices.Values(c.to.Drain("IN"))); !slices.Equal(got, numbered(c.count)) {
			t.Errorf("%s has received %q", c.to.Name, got)
		}
	}
}
