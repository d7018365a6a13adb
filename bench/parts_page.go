package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// partRow is a piece of work at one size.
type partRow struct {
	work  string
	items int
}

func (r partRow) String() string { return fmt.Sprintf("%s (%d)", r.work, r.items) }

var partPeerNames = map[string]string{viaChannels: "qmgrd, messages on channels", withNormalClass: "qmgrd, NPMCLASS(NORMAL)",
	withPersistence: "qmgrd, persistent", "earlier": "qmgrd, baseline"}

// partValue is 0 for what was not measured.
func (m *matrix) partValue(peer string, row partRow, metric string) float64 {
	i, ok := m.out.at[resultKey(peer, row.String(), metric)]
	if !ok {
		return 0
	}
	return m.out.order[i].Value
}

func ratio(a, b float64) string {
	if a == 0 || b == 0 {
		return "–"
	}
	return fmt.Sprintf("%.2f", a/b)
}

// partTables has the rates, the latencies and, if there are several sizes, the growth of each cost from the smallest.
func (m *matrix) partTables() string {
	var rates, latencies, growth strings.Builder
	for _, row := range m.partRows {
		smallest := m.partRows[slices.IndexFunc(m.partRows, func(r partRow) bool { return r.work == row.work })]
		for _, r := range m.out.order {
			if r.Work != row.String() {
				continue
			}
			of := func(metric string) float64 { return m.partValue(r.Peer, row, metric) }
			grown := func(metric string) string { return ratio(of(metric), m.partValue(r.Peer, smallest, metric)) }
			ours := m.partValue("qmgrd", row, r.Metric)
			head := fmt.Sprintf("| %s | %s | %s |", row.work, rounded(float64(row.items)), cmp.Or(partPeerNames[r.Peer], product(r.Peer)))
			switch {
			case r.Metric == metricRate:
				fmt.Fprintf(&rates, "%s %s | %s | %.2f | %s |\n", head, withRange(r), ratio(ours, r.Value), of(metricItemCPU),
					rounded(of(metricItemMemory)))
			case r.Metric == metricP50:
				fmt.Fprintf(&latencies, "%s %.2f (%.2f–%.2f) | %s | %.2f |\n", head, r.Value,
					slices.Min(r.Samples), slices.Max(r.Samples), ratio(r.Value, ours), of(metricP99))
			case r.Metric == metricItemCPU && row != smallest:
				fmt.Fprintf(&growth, "%s %s | %s | %s |\n", head, rounded(float64(smallest.items)),
					grown(metricItemCPU), grown(metricItemMemory))
			}
		}
	}
	return fmt.Sprintf("Each figure is the median of %d samples, with their range.\n", m.reps) +
		partTable(rates.String(), "Per second", "Ratio", "CPU time, µs", "Memory, bytes") +
		partTable(latencies.String(), "p50, ms", "Ratio", "p99, ms") +
		partTable(growth.String(), "Compared with", "Growth of CPU time", "Growth of memory")
}

func partTable(rows string, columns ...string) string {
	if rows == "" {
		return ""
	}
	return "\n| Work | Items | Server | " + strings.Join(columns, " | ") + " |\n|---|--:|---|" +
		strings.Repeat("--:|", len(columns)) + "\n" + rows
}
