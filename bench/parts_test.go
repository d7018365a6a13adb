package main

import (
	"slices"
	"strings"
	"testing"
)

func TestPartsAndPeersAreSelected(t *testing.T) {
	selected, err := selectParts("hub,igq", []string{"qmgrd", "nats"})
	if got := peersOf(selected); err != nil || !slices.Equal(got, []string{"qmgrd", "nats", "qmgrd"}) {
		t.Errorf("got %v, %v", got, err)
	}
	for names, peer := range map[string]string{"hub,typo": "qmgrd", "igq": "nats"} {
		if _, err := selectParts(names, []string{peer}); err == nil {
			t.Errorf("%s with %s was accepted", names, peer)
		}
	}
	for _, scales := range []string{"", "0", "1,NaN", "1e9"} {
		if _, err := parseScales(scales); err == nil {
			t.Errorf("-scale %q was accepted", scales)
		}
	}
}

func TestATrialWithADuplicateIsNotRecorded(t *testing.T) {
	m := &matrix{out: results{at: map[string]int{}}}
	err := (&trial{m: m, items: 7}).timed("work", 7, func() error { return nil }, nil, func() (int, error) { return 8, nil })
	if err == nil || len(m.out.order) > 0 {
		t.Errorf("got %v, %v", m.out.order, err)
	}
}

func TestPartTablesShowLossesAndGrowth(t *testing.T) {
	m := &matrix{out: results{at: map[string]int{}}}
	add := func(peer string, items int, v float64) {
		for _, metric := range []string{metricRate, metricItemCPU, metricItemMemory, metricP50, metricP99} {
			(&trial{m: m, peer: peer, items: items}).record("work", metric, "", v)
		}
	}
	add("qmgrd", 100, 2)
	add("nats", 100, 4)
	add("qmgrd", 1000, 3)
	add("mosquitto", 100, 3)
	add(viaChannels, 100, 9)
	for _, row := range []string{"| work | 100 | NATS | 2 (2–2) | 4 (4–4) | 0.50 | 2.00 | 2.00 |",
		"| work | 100 | Mosquitto | 2.00 (2.00–2.00) | 3.00 (3.00–3.00) | 1.50 |",
		"| work | 100 | NATS | 4 (4–4) | 0.50 | 4.00 | 4 |",
		"| work | 100 | NATS | 4.00 (4.00–4.00) | 2.00 | 4.00 |",
		"| work | 1,000 | qmgrd | 100 | 1.50 | 1.50 |"} {
		if tables := m.partTables() + m.partDetails(); !strings.Contains(tables, row) {
			t.Errorf("%q is not in\n%s", row, tables)
		}
	}
}
