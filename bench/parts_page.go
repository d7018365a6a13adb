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
	withPersistence: "qmgrd, persistent", withoutSyncs: "NATS without syncs", "earlier": "qmgrd, baseline",
	directOff: "qmgrd, no direct delivery", withPlainMQTT: "qmgrd, plain MQTT",
	withPunctualConsumer: "qmgrd, punctual consumer", withMove: "qmgrd, MOVE QLOCAL", withOneKey: "qmgrd, one key",
	withCopy: "qmgrd, copy of the input"}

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
	if a/b < 0.01 {
		return "under 0.01"
	}
	return fmt.Sprintf("%.2f", a/b)
}

// oneStepRate is reached only by a server that does not visit each item, as when NATS clears a stream.
const oneStepRate = 50e6

// atOnce stands for a rate above oneStepRate.
const atOnce = "at once"

func partRate(r Result) string {
	if r.Value > oneStepRate {
		return atOnce
	}
	return withRange(r)
}

func partPeerName(peer string) string { return cmp.Or(partPeerNames[peer], product(peer)) }

// fastestPeer returns qmgrd's result and the best of another product. If there is none, qmgrd without the feature is the peer.
func (m *matrix) fastestPeer(row partRow, metric string) (ours, best Result) {
	var others, variants []Result
	for _, r := range m.out.order {
		switch {
		case r.Work != row.String() || r.Metric != metric || r.Peer == "earlier":
		case r.Peer == directOff: // a mode of the feature itself
		case r.Peer == "qmgrd":
			ours = r
		case product(r.Peer) == "qmgrd":
			variants = append(variants, r)
		default:
			others = append(others, r)
		}
	}
	if len(others) == 0 {
		others = variants
	}
	for _, r := range others {
		if best.Peer == "" || (r.Value > best.Value) == (metric == metricRate) {
			best = r
		}
	}
	return ours, best
}

// partTables has one row for each piece of work that was compared with a peer.
func (m *matrix) partTables() string {
	var rates, times strings.Builder
	for _, row := range m.partRows {
		head := fmt.Sprintf("| %s | %s |", row.work, rounded(float64(row.items)))
		if ours, best := m.fastestPeer(row, metricRate); ours.Peer != "" && best.Peer != "" {
			less := func(metric string) string {
				return ratio(m.partValue(best.Peer, row, metric), m.partValue("qmgrd", row, metric))
			}
			a, b := partRate(ours), partRate(best)
			fmt.Fprintf(&rates, "%s %s | %s | %s | %s | %s | %s |\n", head, partPeerName(best.Peer), a, b,
				ratioOrLevel(ratio(ours.Value, best.Value), a, b), less(metricItemCPU), less(metricItemMemory))
		}
		if ours, best := m.fastestPeer(row, metricP50); ours.Peer != "" && best.Peer != "" {
			a, b := millisWithRange(ours), millisWithRange(best)
			fmt.Fprintf(&times, "%s %s | %s | %s | %s |\n", head, partPeerName(best.Peer), a, b,
				ratioOrLevel(ratio(best.Value, ours.Value), a, b))
		}
	}
	return fmt.Sprintf("Each figure is the median of %d samples, with their range.\n", m.reps) +
		partTable(rates.String(), "Fastest peer", "qmgrd, per second", "Peer, per second", "Ratio", "Ratio of CPU time", "Ratio of memory") +
		partTable(times.String(), "Fastest peer", "qmgrd, ms", "Peer, ms", "Ratio")
}

func millisWithRange(r Result) string {
	return fmt.Sprintf("%.2f (%.2f–%.2f)", r.Value, slices.Min(r.Samples), slices.Max(r.Samples))
}

// partDetails has every server's rates, latencies and, if there are several sizes, the growth of each cost from the smallest.
func (m *matrix) partDetails() string {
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
			head := fmt.Sprintf("| %s | %s | %s |", row.work, rounded(float64(row.items)), partPeerName(r.Peer))
			switch {
			case r.Metric == metricRate:
				fmt.Fprintf(&rates, "%s %s | %s | %.2f | %s |\n", head, withRange(r), ratio(ours, r.Value), of(metricItemCPU),
					rounded(of(metricItemMemory)))
			case r.Metric == metricP50:
				fmt.Fprintf(&latencies, "%s %s | %s | %s |\n", head, millisWithRange(r), ratio(r.Value, ours), ratio(of(metricP99), 1))
			case r.Metric == metricItemCPU && row != smallest:
				fmt.Fprintf(&growth, "%s %s | %s | %s |\n", head, rounded(float64(smallest.items)),
					grown(metricItemCPU), grown(metricItemMemory))
			}
		}
	}
	return partTable(rates.String(), "Server", "Per second", "Ratio", "CPU time, µs", "Memory, bytes") +
		partTable(latencies.String(), "Server", "p50, ms", "Ratio", "p99, ms") +
		partTable(growth.String(), "Server", "Compared with", "Growth of CPU time", "Growth of memory")
}

func partTable(rows, server string, columns ...string) string {
	if rows == "" {
		return ""
	}
	return "\n| Work | Items | " + server + " | " + strings.Join(columns, " | ") + " |\n|---|--:|---|" +
		strings.Repeat("--:|", len(columns)) + "\n" + rows
}
