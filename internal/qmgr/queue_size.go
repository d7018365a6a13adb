package qmgr

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The size of a queue, and its limit MAXFSIZE (docs/reference/limits.md).

const (
	megabyte        = 1 << 20
	defaultMaxFSize = 267386880 // MAXFSIZE(DEFAULT) is the highest value
	maxNamedQueues  = 5         // by largestQueues
)

// Megabytes converts a size to the unit of CURFSIZE and MAXFSIZE, rounding up.
func Megabytes(bytes int64) int64 { return (bytes + megabyte - 1) / megabyte }

// freeBytes is what MAXFSIZE still allows. It is negative for a queue that is over its limit. q.mu is held.
func (q *Queue) freeBytes(cfg *queueCfg) int64 { return cfg.maxBytes - q.msgs.Bytes() }

// warnOfOversizedQueues logs each queue that holds more than its MAXFSIZE.
func warnOfOversizedQueues(m *Manager) {
	for _, o := range m.localQueues(nil) {
		var size int64
		o.Queue.under(func() { size = o.Queue.msgs.Bytes() })
		if limit := o.Queue.cfg.Load().maxBytes; size > limit {
			m.opt.Log.Warn().Str("amq", "AMQ7495W").Str("queue", o.Name).
				Msgf("queue %s holds %d MiB, more than its MAXFSIZE(%d): it keeps its messages, but puts fail with reason 2056",
					o.Name, Megabytes(size), Megabytes(limit))
		}
	}
}

// largestQueues lists the queues that hold the most bytes, as in "A (12 MiB), B (3 MiB)", or returns "none".
func largestQueues(all []QueueMetrics) string {
	queues := slices.DeleteFunc(all, func(q QueueMetrics) bool { return q.Bytes == 0 })
	slices.SortStableFunc(queues, func(a, b QueueMetrics) int { return cmp.Compare(b.Bytes, a.Bytes) })
	var names []string
	for _, q := range queues[:min(len(queues), maxNamedQueues)] {
		names = append(names, fmt.Sprintf("%s (%d MiB)", q.Name, Megabytes(q.Bytes)))
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}
