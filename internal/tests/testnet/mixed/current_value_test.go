package mixed_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// eachRole runs a test with A, B or neither at the previous release. A is the parent, and publishes.
func eachRole(t *testing.T, test func(t *testing.T, hub, till *node)) {
	mixes(t, testnet.PreviousRelease, []string{"A", "B", "none"}, func(t *testing.T, a, b *node) {
		hierarchy(a, b)
		test(t, a, b)
	})
}

func awaitNoProxy(t *testing.T, n *node) {
	testnet.Eventually(t, "the end of the proxy subscription", func() bool {
		out, _ := n.TryMQSC("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR") // it fails when nothing is found
		return !strings.Contains(out, "TOPICSTR(price)")
	})
}

// firstPrice returns what a get finds right after MQSUB.
func firstPrice(t *testing.T, n *node) string {
	t.Helper()
	c := n.Connect()
	defer c.Close()
	s, err := c.Subscribe(t.Context(), mq.SubOptions{Topic: "price"})
	if err != nil {
		t.Fatal(err)
	}
	m, err := s.Get(t.Context(), mq.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return string(m.Body)
}

func TestTillWithAnOldCopy(t *testing.T) {
	testtier.Long(t)
	eachRole(t, func(t *testing.T, hub, till *node) {
		retain(t, hub, "price", "100")
		till.MQSC("DEFINE SUB(S) TOPICSTR('price') DEST(IN) PSPROP(NONE)")
		expect(t, till, "IN", "100")
		till.MQSC("DELETE SUB(S)")
		awaitNoProxy(t, hub)
		retain(t, hub, "price", "101")

		till.Stop()
		hub.Stop()
		till.Start()
		if got := firstPrice(t, till); got != "100" {
			t.Fatalf("without its link, the till reads %q", got)
		}
		hub.Start()
		till.MQSC("DEFINE SUB(S) TOPICSTR('price') DEST(IN) PSPROP(NONE)")
		var got []string
		testnet.Eventually(t, "the current price", func() bool {
			got = append(got, till.Drain("IN")...)
			return slices.Contains(got, "101")
		})
		retain(t, hub, "price", "102")
		expect(t, till, "IN", "102")
	})
}

func TestOverflowBetweenReleases(t *testing.T) {
	testtier.Long(t)
	eachRole(t, func(t *testing.T, hub, till *node) {
		retain(t, hub, "price", "99")
		till.MQSC("DEFINE SUB(S) TOPICSTR('price') DEST(IN) PSPROP(NONE)")
		expect(t, till, "IN", "99")
		hub.MQSC("ALTER QLOCAL(B) PUT(DISABLED)")
		retain(t, hub, "price", "100")
		retain(t, hub, "price", "101")
		hub.MQSC("ALTER QLOCAL(B) PUT(ENABLED)")
		expect(t, till, "IN", "101")

		retryDeadLetters(t, hub, 2)
		retain(t, hub, "price", "102")
		var got []string
		testnet.Eventually(t, "the next price", func() bool {
			got = append(got, till.Drain("IN")...)
			return slices.Contains(got, "102")
		})
		repeated := slices.Equal(got, []string{"100", "101", "102"}) // unless 102 was in the same batch
		if !repeated && !slices.Equal(got, []string{"100", "102"}) {
			t.Fatalf("after the retry, the subscriber got %q", got)
		}
	})
}

func retryDeadLetters(t *testing.T, n *node, count int) {
	for range count {
		m := n.Get("DLQ")
		h, rest, err := mqi.ParseDLH(m.Body, mqi.Coding{Encoding: m.Encoding, CCSID: m.CCSID})
		if err != nil {
			t.Fatal(err)
		}
		n.MQSC("DEFINE QREMOTE(RETRY) REPLACE RNAME(%s) RQMNAME(%s) DEFPSIST(YES)", h.DestQName, h.DestQMgrName)
		n.Put("RETRY", string(rest))
	}
}
