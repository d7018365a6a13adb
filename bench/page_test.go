package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPageShowsLossesAgainstTheBestPeer(t *testing.T) {
	m, c := &matrix{out: results{at: map[string]int{}}}, persistent(1, 2<<20, "TLS")
	for peer, rates := range map[string][]float64{"qmgrd-ha": {90000, 80, 123456}, "nats": {500}, "rabbit-classic": {200000}} {
		for _, rate := range rates {
			if err := m.record(c, peer, sample{rate, 7, 7}, nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	if m.record(c, "qmgrd", sample{1000, 7, 8}, nil) == nil {
		t.Error("a sample with a duplicated message was accepted")
	}
	peerVersions.Store("RabbitMQ", "4.2.0")
	old := sectionBegin("distance") + "before\n" + sectionEnd + sectionBegin("rates") + "stale\n" + sectionEnd + sectionBegin("disk") + "after\n" + sectionEnd
	file := filepath.Join(t.TempDir(), "bench.md")
	if err := os.WriteFile(file, []byte(old), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := m.writeSection(file, "rates"); err != nil {
		t.Fatal(err)
	}
	page, _ := os.ReadFile(file)
	for text, want := range map[string]bool{"before": true, "after": true, "stale": false, "beside RabbitMQ 4.2.0.": true,
		"| persistent, 1+1, 2 MiB, TLS | 90,000 (80–123,000) | RabbitMQ | 200,000 (200,000–200,000) | 0.45 |": true} {
		if strings.Contains(string(page), text) != want {
			t.Errorf("%q present: %t\n%s", text, !want, page)
		}
	}
}

func TestThePageHasEverySection(t *testing.T) {
	for name := range sections {
		if _, _, err := splitPage("../docs/bench.md", name); err != nil {
			t.Error(err)
		}
	}
}

func TestPageGivesNoRateForWorkDoneInOneStep(t *testing.T) {
	m := &matrix{out: results{at: map[string]int{}}}
	for peer, rate := range map[string]float64{"qmgrd": 7e5, "nats": 3e8} {
		(&trial{m: m, peer: peer, items: 1e6}).record("clear", metricRate, "", rate)
	}
	if tables := m.partTables(); !strings.Contains(tables, "| at once | under 0.01 |") {
		t.Error(tables)
	}
}

func TestPageSaysLevelWhereRangesOverlap(t *testing.T) {
	m, c := &matrix{out: results{at: map[string]int{}}}, persistent(1, smallSize, "")
	for peer, values := range map[string][]float64{"qmgrd": {100, 400, 500}, "nats": {150, 200, 250}} {
		for _, v := range values {
			if err := m.record(c, peer, sample{v, 7, 7}, nil); err != nil {
				t.Fatal(err)
			}
			(&trial{m: m, peer: peer, items: 100}).record("work", metricRate, "", v)
			(&trial{m: m, peer: peer, items: 100}).record("work", metricP50, "", v)
		}
	}
	if tables := m.row(c) + m.partTables(); strings.Count(tables, ") | level |") != 3 {
		t.Errorf("two rates and a time should be level:\n%s", tables)
	}
}

func TestPageMeasuresEveryComparisonButASecondStreamedRate(t *testing.T) {
	selected, err := selectParts("all", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range selected {
		if want := p.name != "npmclass-rate" && p.name != "slow-consumer" && p.name != "flow-idle"; p.onPage() != want {
			t.Errorf("%s is on the page: %t", p.name, !want)
		}
	}
}
