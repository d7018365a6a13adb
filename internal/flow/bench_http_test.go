package flow_test

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// Run these with -benchtime 1x. All messages are persistent.

// startLegs starts an aggregation with a leg for each letter. They call a URL, or if that is blank, use a flow that echoes from queue R.A.
func startLegs(b *testing.B, url, legs string) server {
	s := startServer(b)
	s.defineLegs(url, legs)
	return s
}

func (s server) defineLegs(url, legs string) {
	items := "IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC); CTL AGGRCTL AGGRNAME(T); IN > CTL"
	leg := "; # HTTPREQ URL('" + url + "') DOMAIN(XMLNSC) REPLYQ(F.REPLY) FOLDER(#); CTL > #"
	if url == "" {
		leg = "; # MQOUTPUT QNAME(R.A) REQUEST(YES) REPLYQ(F.REPLY); #R AGGRREQ FOLDER(#); CTL > # > #R"
	}
	for _, name := range legs {
		items += strings.ReplaceAll(leg, "#", string(name))
	}
	s.run(fixtureObjects() + flowScript("BACK", backEnds) + flowScript("FI", fanIn(0)) + flowScript("FO", items))
}

// BenchmarkThreeSlowLegs measures a booking whose three web services take 200 ms each. The target is 250 ms.
func BenchmarkThreeSlowLegs(b *testing.B) {
	slow := newBackEnd(b, nil, func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(200 * time.Millisecond)
		echo(w, r)
	})
	s := startLegs(b, slow.URL, "ABC")
	var times []float64
	s.withQueue("O.OUT", mq.InputShared, func(conn *mq.Conn, results *mq.Queue) {
		for _, booking := range numberedBookings(1, 21) {
			began := time.Now()
			s.check(conn.Put1(b.Context(), "F.IN", booking, mq.PutOptions{}))
			_, err := results.Get(b.Context(), mq.GetOptions{Wait: testnet.Timeout})
			s.check(err)
			times = append(times, time.Since(began).Seconds()*1000)
		}
	})
	slices.Sort(times)
	b.ReportMetric(times[len(times)/2], "median-ms")
	b.ReportMetric(slices.Max(times), "max-ms")
}

// BenchmarkFourLegs compares HTTP legs with MQ legs. The target is a ratio of 1.5. The CPU time is the queue manager's, so it includes
// the back end of the MQ legs, but not the web service.
func BenchmarkFourLegs(b *testing.B) {
	const n = 4000
	var cpu, elapsed [2]float64
	for i, url := range []string{"", newBackEnd(b, nil, echo).URL} {
		s := startLegs(b, url, "ABCD")
		s.MQSC("STOP FLOW(FO)")
		s.PutMessage("F.IN", numberedBookings(1, n)...)
		before, began := s.Metric("process_cpu_seconds_total"), time.Now()
		s.MQSC("START FLOW(FO)")
		s.awaitDepth("O.OUT", n)
		elapsed[i], cpu[i] = time.Since(began).Seconds(), s.Metric("process_cpu_seconds_total")-before
		kind := []string{"mq", "http"}[i]
		b.ReportMetric(n/elapsed[i], kind+"-bookings/s")
		b.ReportMetric(cpu[i]*1e6/n, kind+"-cpu-µs/booking")
		s.Stop()
	}
	b.ReportMetric(cpu[1]/cpu[0], "cpu-ratio")
	b.ReportMetric(elapsed[1]/elapsed[0], "time-ratio")
}

// BenchmarkWaitingRequests measures the live heap that 10,000 requests for a hanging web service add: alone, for which the target is
// 20 MiB, and each with an open aggregation. The resident memory of a process would mostly show the garbage of the flow.
func BenchmarkWaitingRequests(b *testing.B) {
	const n = 10_000
	hanging := newBackEnd(b, nil, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})
	for _, kind := range []string{"alone", "aggregated"} {
		b.Run(kind, func(b *testing.B) {
			s := server{testnet.Start(b, "QM1", testnet.Options{}), b}
			s.defineLegs(hanging.URL, "A")
			if kind == "alone" {
				s.run(flowScript("FO", "IN MQINPUT QNAME(F.IN); IN > A; A HTTPREQ URL('"+hanging.URL+"') REPLYQ(F.REPLY)"))
			}
			before := liveMiB()
			for first := 1; first <= n; first += 1000 {
				s.PutMessage("F.IN", numberedBookings(first, 1000)...)
			}
			s.WaitFor("DISPLAY FLSTATUS(FO) ALL", fmt.Sprintf("WAITING(%d)", n))
			b.ReportMetric(liveMiB()-before, "added-MiB")
		})
	}
}

func liveMiB() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc+stats.StackInuse) / (1 << 20)
}
