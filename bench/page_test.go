package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPageShowsLossesAgainstTheBestPeer(t *testing.T) {
	m, c := &matrix{out: results{at: map[string]int{}}}, cell{workPersistent, 1, 2 << 20, true}
	for peer, rate := range map[string]float64{"qmgrd": 90, "nats": 50, "rabbit-classic": 100} {
		if err := m.record(c, peer, sample{rate, 7, 7}, nil); err != nil {
			t.Fatal(err)
		}
	}
	if m.record(c, "qmgrd", sample{1000, 7, 8}, nil) == nil {
		t.Error("a sample with a duplicated message was accepted")
	}
	file := filepath.Join(t.TempDir(), "bench.md")
	if err := os.WriteFile(file, []byte("before\n"+pageBegin+"stale\n"+pageEnd+"after\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := m.writePage(file); err != nil {
		t.Fatal(err)
	}
	page, _ := os.ReadFile(file)
	for text, want := range map[string]bool{"before": true, "after": true, "stale": false,
		"| persistent, 1+1, 2 MiB, TLS | 90 | RabbitMQ | 100 | 0.90 |  | 1.3: **missed** |": true} {
		if strings.Contains(string(page), text) != want {
			t.Errorf("%q present: %t\n%s", text, !want, page)
		}
	}
}
