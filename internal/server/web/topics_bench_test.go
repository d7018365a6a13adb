package web

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

// BenchmarkOpenBranch sends the console's request for a branch that has a million topics.
func BenchmarkOpenBranch(b *testing.B) {
	nested := func(i int) string { return fmt.Sprintf("orders/%d/%d/%d", i/10_000, i/100%100, i%100) }
	for shape, topic := range map[string]func(int) string{"flat": flatTopic, "nested": nested} {
		b.Run(shape, func(b *testing.B) {
			s := withMillionTopics(b, topic)
			var slowest time.Duration
			for b.Loop() {
				began := time.Now()
				if w := request(s, true, http.MethodGet, "/qmgrd/topics?topic=orders&limit=50", "", ""); w.Code != http.StatusOK {
					b.Fatal(w.Body)
				}
				slowest = max(slowest, time.Since(began))
			}
			b.ReportMetric(slowest.Seconds()*1000, "max-ms")
		})
	}
}
