package distpub_test

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// BenchmarkPassOn measures the middle one of three queue managers while a backlog of persistent publications of 1 KiB passes it,
// in this release and in the previous one. Run it with -benchtime 1x.
func BenchmarkPassOn(b *testing.B) {
	const count, perUnit, allocated, cpu = 30_000, 500, "go_memstats_alloc_bytes_total", "process_cpu_seconds_total"
	for _, release := range []string{testnet.PreviousRelease, ""} {
		b.Run(cmp.Or(release, "current"), func(b *testing.B) {
			var qm []node
			for i, name := range []string{"QM1", "QM2", "QM3"} {
				qm = append(qm, node{testnet.Start(b, name, testnet.Options{Process: true, Release: release}), b})
				if i > 0 {
					connect(qm[i-1], qm[i])
					qm[i].join(qm[i-1])
				}
			}
			first, middle, last := qm[0], qm[1], qm[2]
			last.subscribe("IN", "price")
			last.MQSC("ALTER QLOCAL(IN) MAXDEPTH(%d)", count)
			middle.MQSC("ALTER QLOCAL(QM3) MAXDEPTH(%d)", count)
			first.waitProxies("price")
			first.MQSC("ALTER QLOCAL(QM2) MAXDEPTH(%d)\nSTOP CHANNEL(QM1.QM2)", 2*count)
			first.WaitFor("DISPLAY CHSTATUS(QM1.QM2)", "STATUS(STOPPED)")
			c := first.Connect()
			for range count / perUnit {
				for range perUnit {
					must(b, c.Publish(b.Context(), "price", persistent(strings.Repeat("x", 1024)), mq.PubOptions{Syncpoint: true}))
				}
				must(b, c.Commit(b.Context()))
			}
			bytes, seconds, start := middle.Metric(allocated), middle.Metric(cpu), time.Now()
			first.MQSC("START CHANNEL(QM1.QM2)")
			last.WaitDepth("IN", count)
			b.ReportMetric(count/time.Since(start).Seconds(), "publications/s")
			b.ReportMetric((middle.Metric(cpu)-seconds)*1e6/count, "cpu-µs/publication")
			b.ReportMetric((middle.Metric(allocated)-bytes)/count, "B/publication")
		})
	}
}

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
