package isolation_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// Each obstacle lasts long enough for any retry schedule to slow down. B has no DEADQ, unless a row gives it one.
func TestIntraGroupMessagesMoveSoonAfterTheirObstacleHasGone(t *testing.T) {
	testtier.Long(t)
	drain := func(queue string) func(*testnet.Node) { return func(b *testnet.Node) { b.Drain(queue) } }
	run := func(command string) func(*testnet.Node) { return func(b *testnet.Node) { b.MQSC("%s", command) } }
	for _, c := range []struct {
		name, obstacle, shown string
		repair                func(*testnet.Node)
		arrivesOn             string
		events, denials       int
	}{
		{"full", "ALTER QLOCAL(Q) MAXDEPTH(1)", "MQRC_Q_FULL", drain("Q"), "Q", 0, 0},
		{"disabled", "ALTER QLOCAL(Q) PUT(DISABLED)", "MQRC_PUT_INHIBITED", run("ALTER QLOCAL(Q) PUT(ENABLED)"), "Q", 1, 0},
		{"not authorized", "ALTER QMGR IGQUSER('clerk')", "MQRC_NOT_AUTHORIZED",
			run("SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) PRINCIPAL('clerk') AUTHADD(PUT)"), "Q", 1, 1},
		{"missing, with a full DEADQ", "DELETE QLOCAL(Q) PURGE\nALTER QMGR DEADQ(DLQ)", "MQRC_UNKNOWN_OBJECT_NAME", drain("DLQ"), "DLQ", 1, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				const events = "SYSTEM.ADMIN.QMGR.EVENT"
				w := group(t)
				a, b := w["A"], w["B"]
				a.MQSC("DEFINE QREMOTE(Q) RNAME(Q) RQMNAME(B) DEFPSIST(YES)")
				b.MQSC("DEFINE QLOCAL(Q)\nALTER QLOCAL(DLQ) MAXDEPTH(1)\nALTER QMGR DEADQ(' ') INHIBTEV(ENABLED) LOCALEV(ENABLED) AUTHOREV(ENABLED)")
				b.Put("Q", "earlier")
				b.Put("DLQ", "earlier")
				time.Sleep(settleTime)
				b.MQSC("%s", c.obstacle)
				b.Drain(events)
				a.Put("Q", "blocked")
				a.Put("TO.B", "behind it")

				time.Sleep(11 * time.Minute)
				b.WaitTop("Held up", "2 wait for this member, because queue Q refused a message with "+c.shown)
				failures, denials := strings.Count(b.Log(), "AMQ8598E"), strings.Count(b.Log(), "AMQ8077W")
				if raised := b.Depth(events); failures != 1 || denials != c.denials || raised != c.events {
					t.Errorf("the retries have logged %d failures and %d denials, and raised %d events", failures, denials, raised)
				}

				c.repair(b)
				time.Sleep(5 * time.Second)
				if !slices.ContainsFunc(b.Drain(c.arrivesOn), func(body string) bool { return strings.HasSuffix(body, "blocked") }) {
					t.Errorf("the message is not on %s", c.arrivesOn)
				}
				if got := b.Drain("IN.B"); !slices.Equal(got, []string{"behind it"}) {
					t.Errorf("the healthy queue has %q", got)
				}
			})
		})
	}
}
