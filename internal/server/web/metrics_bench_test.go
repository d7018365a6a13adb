package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

const acceptProtobuf = "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited"

func cpuMilliseconds(b *testing.B) float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
}

// BenchmarkScrape reports the CPU time of the process for one GET /metrics, with 50,000 objects.
func BenchmarkScrape(b *testing.B) {
	for _, objects := range []struct{ name, command string }{
		{"queues", "DEFINE QLOCAL(APP.QUEUE.%d)"},
		{"subscriptions", "DEFINE SUB(S%d) TOPICSTR('orders/%[1]d') DESTCLAS(MANAGED)"},
	} {
		b.Run(objects.name, func(b *testing.B) {
			s := newServer(b)
			for i := range 50_000 {
				qmgrtest.MustRun(b, s.opt.Manager, "mqm", fmt.Sprintf(objects.command, i))
			}
			b.Run("text", repeatScrape(s, "", nil))
			b.Run("gzip", repeatScrape(s, "", http.Header{"Accept-Encoding": {"gzip"}}))
			b.Run("protobuf", repeatScrape(s, "", http.Header{"Accept": {acceptProtobuf}}))
			b.Run("selected", repeatScrape(s, "?queue=APP.QUEUE.11*", http.Header{"Accept-Encoding": {"gzip"}}))
		})
	}
}

func flatTopic(i int) string { return fmt.Sprint("orders/", i) }

func withMillionTopics(b *testing.B, topic func(int) string) *Server {
	s := newServer(b)
	conn, err := s.opt.Manager.Connect(b.Context(), auth.System("mqm"), qmgr.ConnectOptions{})
	for i := 0; err == nil && i < 1_000_000; i++ {
		od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
		od.Version, od.ObjectType, od.ObjectString = 4, mqi.MQOT_TOPIC, topic(i)
		err = conn.Put1(b.Context(), &od, &md, &pmo, nil)
	}
	if topics, _ := s.opt.Manager.TreeCounts(); err != nil || topics < 1_000_000 {
		b.Fatalf("%d topics: %v", topics, err)
	}
	return s
}

func BenchmarkScrapeMillionTopics(b *testing.B) {
	repeatScrape(withMillionTopics(b, flatTopic), "", http.Header{"Accept-Encoding": {"gzip"}})(b)
}

func repeatScrape(s *Server, query string, header http.Header) func(*testing.B) {
	return func(b *testing.B) {
		r := httptest.NewRequest(http.MethodGet, "/metrics"+query, nil)
		r.Header = header
		b.ReportAllocs()
		before := cpuMilliseconds(b)
		for b.Loop() {
			if err := s.getMetrics(&httptest.ResponseRecorder{}, r); err != nil { // this recorder keeps no body
				b.Fatal(err)
			}
		}
		b.ReportMetric((cpuMilliseconds(b)-before)/float64(b.N), "cpu-ms/op")
	}
}
