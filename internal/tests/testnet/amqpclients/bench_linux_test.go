package amqpclients_test

import (
	"strconv"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// BenchmarkIdleConnections reports the queue manager's peak memory with 5,000 clients that each have a session and a
// sending link. The target is 200 MiB.
func BenchmarkIdleConnections(b *testing.B) {
	connections := 5000
	if testing.Short() {
		connections = 50
	}
	for b.Loop() {
		s := startServer(b, testnet.Options{Process: true})
		for range connections {
			dialRaw(s, 1).attachSender("Q")
		}
		equal(b, "connections", s.Attr("DISPLAY CHSTATUS(AMQP)", "CONNECTIONS"), strconv.Itoa(connections))
		b.ReportMetric(float64(s.PeakMemory()), "MiB")
		s.Kill()
	}
}
