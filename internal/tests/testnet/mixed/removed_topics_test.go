package mixed_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// Each round leaves the subscriber's queue manager with old copies, while it has no subscription. Later rounds meet what the publisher
// remembers of the earlier ones.
func TestRemovedPublicationsStayRemovedBetweenReleases(t *testing.T) {
	testtier.Long(t)
	mixes(t, testnet.PreviousRelease, []string{"A", "B"}, func(t *testing.T, a, b *node) {
		hierarchy(a, b)
		retains := func(n *node, topic string) bool {
			status, _ := n.TryMQSC(fmt.Sprintf("DISPLAY TPSTATUS('%s') RETAINED", topic)) // it fails if the topic has gone
			return strings.Contains(status, "RETAINED(YES)")
		}
		for round, ends := range [][2]*node{{a, b}, {b, a}, {a, b}, {b, a}, {a, b}, {b, a}} {
			from, to := ends[0], ends[1]
			expired, cleared := fmt.Sprint(from.Name, "/expired/", round), fmt.Sprint(from.Name, "/cleared/", round)
			subscribeUntil := func(what string, done func() bool) {
				to.MQSC("DEFINE SUB(R) TOPICSTR('%s/#') DESTCLAS(MANAGED)", from.Name)
				testnet.Eventually(t, what, done)
				to.MQSC("DELETE SUB(R)")
				testnet.Eventually(t, "the end of the proxy subscription", func() bool {
					proxies, _ := from.TryMQSC("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR") // it fails if there is none
					return !strings.Contains(proxies, from.Name+"/#")
				})
			}
			retain(t, from, expired, "old")
			retain(t, from, cleared, "old")
			subscribeUntil("the copies", func() bool { return retains(to, expired) && retains(to, cleared) })

			c, m := from.Connect(), mq.NewText("brief")
			m.Persistence, m.Expiry = mq.Persistent, 100*time.Millisecond
			if err := c.Publish(t.Context(), expired, m, mq.PubOptions{PutOptions: mq.PutOptions{Flags: mqi.MQPMO_RETAIN}}); err != nil {
				t.Fatal(err)
			}
			c.Close()
			from.MQSC("CLEAR TOPICSTR('%s/cleared/#') CLRTYPE(RETAINED) SCOPE(GLOBAL)", from.Name)
			testnet.Eventually(t, "the expiry and the clear", func() bool { return !retains(from, expired) && !retains(to, cleared) })
			if !retains(to, expired) {
				t.Fatalf("%s has no old copy to remove", to.Name)
			}
			subscribeUntil("the removal of the old copy", func() bool { return !retains(to, expired) })
		}
	})
}
