package distpub_test

import "testing"

// BenchmarkProxySubscriptions defines 100,000 durable subscriptions at one end of a chain of three queue managers, and
// ends when the other end has all their proxies.
func BenchmarkProxySubscriptions(b *testing.B) {
	const count, perScript = 100_000, 10_000
	qm := chain(b, 3)
	qm[2].MQSC("DEFINE QLOCAL(LQ)")
	total := 0
	for b.Loop() {
		for range count / perScript {
			qm[2].subscribeMany(total, perScript)
			total += perScript
		}
		qm[0].waitSubscriptions(total)
	}
	b.ReportMetric(b.Elapsed().Seconds()/float64(b.N), "s/100k")
}
