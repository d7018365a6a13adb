package clusters_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// timePuts puts persistent 1 KiB messages in units of work.
func timePuts(b *testing.B, n *node, queue, qmgr string, count int) time.Duration {
	c := n.Connect()
	q, err := c.OpenWith(b.Context(), queue, mq.Output, mq.OpenOptions{QueueManager: qmgr})
	must(b, err)
	batch, began := slices.Repeat([]string{strings.Repeat("x", 1024)}, 500), time.Now()
	for range count / len(batch) {
		must(b, putBatch(b.Context(), c, q, batch))
	}
	return time.Since(began)
}

// The target is 0.9 of the rate to a remote queue. No channel runs in either case.
func BenchmarkPutAgainstRemoteQueue(b *testing.B) {
	const rounds, count = 10, 2000
	c := startCluster(b, testnet.Options{})
	stopChannel(c.a, "C.B")
	stopChannel(c.a, "C.F2")
	c.a.MQSC("DEFINE QLOCAL(X) USAGE(XMITQ) MAXDEPTH(999999999)\nDEFINE QREMOTE(REMOTE) RNAME(Q) RQMNAME(X)")
	var remote, clustered time.Duration
	for range b.N * rounds {
		remote += timePuts(b, c.a, "REMOTE", "", count)
		clustered += timePuts(b, c.a, "Q", "", count)
	}
	b.ReportMetric(float64(b.N*rounds*count)/clustered.Seconds(), "puts/s")
	b.ReportMetric(remote.Seconds()/clustered.Seconds(), "of-remote")
}

// The target is 2 s until all 20 members know the queue.
func BenchmarkNewQueueOnTwentyMembers(b *testing.B) {
	c := startCluster(b, testnet.Options{})
	nodes := c.all()
	for len(nodes) < 20 {
		nodes = append(nodes, join(start(b, fmt.Sprint("M", len(nodes))), c.f1, "C"))
	}
	for _, n := range nodes {
		waitRows(b, n, "DISPLAY CLUSQMGR(*)", len(nodes))
	}
	for i := 1; b.Loop(); i++ {
		c.a.MQSC("DEFINE QLOCAL(NEW.%d) CLUSTER(C)", i)
		for _, n := range nodes {
			waitRows(b, n, "DISPLAY QCLUSTER(NEW.*)", i)
		}
	}
}

// The target is the same delivery rate with 100,000 messages waiting for a dead member, whose channel retries every second.
func BenchmarkDeliveryBesideBacklog(b *testing.B) {
	const count = 20_000
	c := startCluster(b, testnet.Options{})
	c.b.Stop()
	deliver := func() time.Duration {
		depth, began := c.f2.Depth("Q"), time.Now()
		timePuts(b, c.a, "Q", "F2", b.N*count)
		c.f2.WaitDepth("Q", depth+b.N*count)
		return time.Since(began)
	}
	without := deliver()
	timePuts(b, c.a, "Q", "B", 100_000)
	b.ReportMetric(without.Seconds()/deliver().Seconds(), "of-no-backlog")
}

// The target is 50 MiB. The figure is the live heap of a member that has opened each of 10,000 queues of another process.
func BenchmarkMemoryOfTenThousandQueues(b *testing.B) {
	const queues = 10_000
	host := found(testnet.Start(b, "HOST", testnet.Options{Process: true}), "C")
	a := join(start(b, "A"), host, "C")
	waitRows(b, a, "DISPLAY CLUSQMGR(HOST)", 1)
	before := liveHeap()
	host.MQSC("DEFINE QLOCAL(Q.%s) CLUSTER(C)", strings.Join(numbers(0, queues), ") CLUSTER(C)\nDEFINE QLOCAL(Q."))
	waitRows(b, a, "DISPLAY QCLUSTER(*)", queues)
	c := a.Connect()
	for _, n := range numbers(0, queues) {
		q, err := c.Open(b.Context(), "Q."+n, mq.Output)
		must(b, err)
		must(b, q.Close(b.Context()))
	}
	b.ReportMetric((liveHeap()-before)/(1<<20), "MiB")
}

func liveHeap() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}
