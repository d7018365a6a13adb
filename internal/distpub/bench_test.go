package distpub_test

import (
	"fmt"
	"strings"
	"testing"
)

// BenchmarkProxySubscriptions defines 100,000 durable subscriptions at one end of a chain of three queue managers, and
// ends when the other end has all their proxies.
func BenchmarkProxySubscriptions(b *testing.B) {
	const count, perScript = 100_000, 10_000
	qm := chain(b, 3)
	qm[2].MQSC("DEFINE QLOCAL(LQ)")
	total := 0
	for b.Loop() {
		for range count / perScript {
			var script strings.Builder
			for range perScript {
				total++
				fmt.Fprintf(&script, "DEFINE SUB(S%[1]d) TOPICSTR('price/%[1]d') DEST(LQ)\n", total)
			}
			qm[2].MQSC("%s", script.String())
		}
		qm[0].WaitFor("DISPLAY PUBSUB TYPE(LOCAL) SUBCOUNT", fmt.Sprintf("SUBCOUNT(%d)", total))
	}
	b.ReportMetric(b.Elapsed().Seconds()/float64(b.N), "s/100k")
}
