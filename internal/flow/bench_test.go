package flow_test

import (
	"cmp"
	"os"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// Run these with -benchtime 1x. All messages are persistent, and every aggregation has four legs.

func oneDay() float64 { return 86400 }

// queueReplies opens n more aggregations and leaves all their replies queued.
func (s server) queueReplies(n int) {
	s.MQSC("STOP FLOW(FANIN)")
	s.runExample("suppliers.mqsc")
	s.book(1, n, oneDay)
	s.awaitDepth("BOOKING.REPLY", n*len(suppliers))
}

// fanInRate times the results after the first quarter, which is the warm-up.
func (s server) fanInRate(n int) float64 {
	s.awaitDepth("BOOKING.DONE", n/4)
	done, start := s.Depth("BOOKING.DONE"), time.Now()
	s.awaitDepth("BOOKING.DONE", n)
	return float64(n-done) / time.Since(start).Seconds()
}

// BenchmarkOpenAggregations measures recovery, memory and the fan-in rate with many aggregations open. Memory is that
// of the queue manager's process; the peak covers opening them and recovering them.
func BenchmarkOpenAggregations(b *testing.B) {
	const answered = 10_000
	for _, size := range []string{"1000", cmp.Or(os.Getenv("QMGRD_AGGREGATIONS"), "100000")} {
		b.Run(size, func(b *testing.B) {
			s := server{testnet.Start(b, "QM1", testnet.Options{Process: true, StartTimeout: 15 * time.Minute}), b}
			n, err := strconv.Atoi(size)
			s.check(err)
			s.runExample("booking.mqsc")
			s.openUnanswered(n)
			opening := s.PeakMemory()
			s.Kill()
			start := time.Now()
			s.Start()
			b.ReportMetric(time.Since(start).Seconds(), "recovery-s")
			s.queueReplies(answered)
			s.MQSC("START FLOW(FANIN)")
			b.ReportMetric(s.fanInRate(answered), "aggregations/s")
			b.ReportMetric(s.Metric("process_resident_memory_bytes")/(1<<20), "resident-MiB")
			b.ReportMetric(float64(max(opening, s.PeakMemory())), "peak-MiB")
			b.ReportMetric(s.Metric("go_memstats_heap_inuse_bytes")/(1<<20), "heap-MiB")
			s.WaitFor("DISPLAY AGGRSTATUS(BOOKING)", "OPEN("+size+")")
		})
	}
}

// BenchmarkDeployment measures the pause of the booking flows. The CPU time is that of a whole deployment, with its checks.
func BenchmarkDeployment(b *testing.B) {
	const deployments = 30
	for _, open := range []int{100, 20_000} {
		b.Run(strconv.Itoa(open), func(b *testing.B) {
			s := startServer(b)
			s.runExample("booking.mqsc")
			s.openUnanswered(open)
			s.runExample("suppliers.mqsc")
			s.Restart() // so that no checkpoint of those is measured
			before := s.Metric("process_cpu_seconds_total")
			var idle, busy []float64
			for i := range deployments {
				idle = append(idle, s.deploy(s.bookingVersion(i), false).Pause.Seconds()*1000)
			}
			b.ReportMetric((s.Metric("process_cpu_seconds_total")-before)*1000/deployments, "cpu-ms/deployment")
			for i := range deployments / 3 {
				s.book(1, 50, oneDay)
				busy = append(busy, s.deploy(s.bookingVersion(i), false).Pause.Seconds()*1000)
			}
			slices.Sort(idle)
			b.ReportMetric(idle[deployments/2], "idle-median-pause-ms")
			b.ReportMetric(slices.Max(busy), "busy-max-pause-ms")
		})
	}
}

// BenchmarkBookings runs the whole example, in this release and in the previous one.
func BenchmarkBookings(b *testing.B) {
	const n = 2000
	for _, release := range []string{testnet.PreviousRelease, ""} {
		b.Run(cmp.Or(release, "current"), func(b *testing.B) {
			s := server{testnet.Start(b, "QM1", testnet.Options{Process: true, Release: release}), b}
			s.runExample("booking.mqsc", "suppliers.mqsc")
			s.MQSC("STOP FLOW(FANOUT)")
			s.book(1, n, oneDay)
			allocated, before, start := s.Metric("go_memstats_alloc_bytes_total"), s.Metric("process_cpu_seconds_total"), time.Now()
			s.MQSC("START FLOW(FANOUT)")
			s.awaitDepth("BOOKING.DONE", n)
			b.ReportMetric(n/time.Since(start).Seconds(), "bookings/s")
			b.ReportMetric((s.Metric("process_cpu_seconds_total")-before)*1e6/n, "cpu-µs/booking")
			b.ReportMetric((s.Metric("go_memstats_alloc_bytes_total")-allocated)/n, "B/booking")
		})
	}
}

// openUnanswered opens aggregations and removes their requests, like suppliers that never answer.
func (s server) openUnanswered(n int) {
	const batch = 10_000
	for done := 0; done < n; done += batch {
		s.book(1+done, min(batch, n-done), oneDay)
		s.awaitDepth("BOOKING.TAXI", min(batch, n-done))
		s.MQSC("STOP FLOW(FANOUT); START FLOW(FANOUT)")
		for _, supplier := range suppliers {
			s.MQSC("CLEAR QLOCAL(BOOKING.%s)", supplier)
		}
	}
}

// BenchmarkMessageSize compares the queue manager's CPU time for messages of 390 kB and of ten times that.
func BenchmarkMessageSize(b *testing.B) {
	for name, statements := range map[string]string{
		"change": changeOneField,
		"index": `DECLARE k INTEGER 1; WHILE k <= CARDINALITY(InputBody.a.item[]) DO
			SET OutputRoot.XMLNSC.o.l[k].id = InputBody.a.item[k].id; SET k = k + 1; END WHILE;`,
		"records": `DECLARE s CHAR 'é' || CAST(ASBITSTREAM(InputBody) AS CHAR CCSID 1208); DECLARE t CHAR ''; DECLARE k INTEGER 1;
			WHILE k <= LENGTH(s) DO SET t = t || SUBSTRING(s FROM k FOR 80) || ';'; SET k = k + 80; END WHILE; SET OutputRoot.JSON.Data = t;`,
	} {
		b.Run(name, func(b *testing.B) {
			s := startServer(b)
			s.allowLarge()
			s.run(moduleScript("COMPUTE", "M", statements) + flowScript("F", simple))
			cost := func(size, count int) float64 {
				s.MQSC("STOP FLOW(F); CLEAR QLOCAL(O.OUT)")
				s.putPersistent("F.IN", order(size), count)
				before := s.Metric("process_cpu_seconds_total")
				s.MQSC("START FLOW(F)")
				s.awaitDepth("O.OUT", count)
				return (s.Metric("process_cpu_seconds_total") - before) / float64(count)
			}
			small, large := cost(390_000, 100), cost(3_900_000, 10)
			b.ReportMetric(large*1000, "cpu-ms/large")
			b.ReportMetric(large/small, "large/small")
		})
	}
}

// BenchmarkParsedSize measures the tree of an XML body, in bytes for each byte of the document.
func BenchmarkParsedSize(b *testing.B) {
	live := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}
	data := []byte(order(3_900_000))
	before := live()
	root, err := message.Parse(message.Message{Data: data, Domain: "XMLNSC"})
	if err = cmp.Or(err, new(esql.Memory).Expand(root.Last())); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric((live()-before)/float64(len(data)), "tree/document")
	runtime.KeepAlive(root)
}
