package operations_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// A route trace reports what it meets to its caller. It adds nothing to the refusals and losses of qmgrd top, on any queue manager.
func TestRouteTraceIsNoProblemInTop(t *testing.T) {
	stop := func(n *testnet.Node, channel string) {
		n.MQSC("STOP CHANNEL(%s)", channel)
		n.WaitFor("DISPLAY CHSTATUS("+channel+")", "STOPPED")
	}
	for name, c := range map[string]struct {
		queue, shows  string
		before, after func(a, b *testnet.Node)
	}{
		"no queue here":  {queue: "NONE", shows: "2085"},
		"no queue there": {queue: "MISSING", shows: "2085"},
		"full transmission queue": {queue: "Q", shows: "2053",
			before: func(a, _ *testnet.Node) { a.MQSC("ALTER QLOCAL(B) MAXDEPTH(0)") }},
		"no route back": {queue: "Q", before: func(_, b *testnet.Node) {
			stop(b, "B.A")
			b.MQSC("DELETE QLOCAL(A)")
		}},
		"the trace expires":  {queue: "Q", shows: "A.B is STOPPED", before: func(a, _ *testnet.Node) { stop(a, "A.B") }},
		"the report expires": {queue: "Q", before: func(_, b *testnet.Node) { stop(b, "B.A") }},
		"the report is late": {queue: "Q", before: func(_, b *testnet.Node) { stop(b, "B.A") },
			after: func(_, b *testnet.Node) { b.MQSC("START CHANNEL(B.A)") }},
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				a, b := start(t, "A"), start(t, "B")
				connectBoth(a, b)
				a.MQSC("DEFINE QREMOTE(Q) RNAME(Q) RQMNAME(B)\nDEFINE QREMOTE(MISSING) RNAME(MISSING) RQMNAME(B)")
				b.MQSC("DEFINE QLOCAL(Q)")
				if c.before != nil {
					c.before(a, b)
				}
				wantTexts(t, string(a.Request(http.MethodPost, "/qmgrd/route?wait=2&queue="+c.queue)), c.shows)
				if c.after != nil {
					c.after(a, b)
				}
				time.Sleep(70 * time.Second) // past the scan for expired messages
				for _, n := range []*testnet.Node{a, b} {
					wantTexts(t, string(n.Request(http.MethodGet, "/qmgrd/top")), "!count 1, last", "!count 2, last")
				}
			})
		})
	}
}

func TestMessageThatExpiresBesideARouteTraceIsCounted(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := start(t, "A"), start(t, "B")
		connectBoth(a, b)
		a.MQSC("DEFINE QREMOTE(Q) RNAME(Q) RQMNAME(B)\nSTOP CHANNEL(A.B)")
		a.WaitFor("DISPLAY CHSTATUS(A.B)", "STOPPED")
		a.PutMessage("Q", &mq.Message{Expiry: time.Second})
		a.Request(http.MethodPost, "/qmgrd/route?wait=2&queue=Q")
		time.Sleep(70 * time.Second)
		a.WaitDiscard(discard.Expired)
		a.WaitTop("count 1, last")
	})
}
