package console

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	queueInterval    = 30 * time.Second
	maxQueueSamples  = int(time.Hour / queueInterval)
	maxSampledQueues = 1000 // the busiest are kept
)

// activity is a queue's depth at the end of an interval, and its puts and gets during it.
type activity struct {
	name              string
	depth, puts, gets uint64
}

func (a activity) weight() uint64 { return a.depth + a.puts + a.gets }

type queueSample struct {
	time, length int64      // milliseconds; length is 0 for the first sample
	queues       []activity // without idle, empty ones
	partial      bool       // there were more than maxSampledQueues
}

// QueueHistory keeps the last hour of the local queues' depths and rates. The zero value is empty.
type QueueHistory struct {
	mu       invariants.Mutex
	samples  []queueSample
	counters map[string][2]uint64 // puts and gets at the last sample
}

// Record samples the queues until ctx ends.
func (h *QueueHistory) Record(ctx context.Context, m *qmgr.Manager) {
	every(ctx, m.Clock(), queueInterval, func() { h.add(m.Clock().Now(), reportedQueues(m)) })
}

func (h *QueueHistory) add(now time.Time, queues []qmgr.QueueMetrics) {
	h.mu.Lock()
	defer h.mu.Unlock()
	sample, counters := queueSample{time: now.UnixMilli()}, map[string][2]uint64{}
	if len(h.samples) > 0 {
		sample.length = sample.time - h.samples[len(h.samples)-1].time
	}
	for i := range queues {
		q := &queues[i]
		before := h.counters[q.Name]
		if q.Puts < before[0] || q.Gets < before[1] { // the queue was deleted and defined again
			before = [2]uint64{}
		}
		if q.Puts+q.Gets > 0 {
			counters[q.Name] = [2]uint64{q.Puts, q.Gets}
		}
		if a := (activity{q.Name, uint64(q.Depth), q.Puts - before[0], q.Gets - before[1]}); a.weight() > 0 {
			sample.queues = append(sample.queues, a)
		}
	}
	slices.SortFunc(sample.queues, func(a, b activity) int { return cmp.Compare(b.weight(), a.weight()) })
	sample.partial = len(sample.queues) > maxSampledQueues
	sample.queues = slices.Clone(sample.queues[:min(len(sample.queues), maxSampledQueues)])
	h.counters, h.samples = counters, append(h.samples[max(len(h.samples)+1-maxQueueSamples, 0):], sample)
}

// recentMessages counts each queue's puts and gets in the last complete interval and since.
func (h *QueueHistory) recentMessages(queues []qmgr.QueueMetrics) map[string]uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	recent := map[string]uint64{}
	if n := len(h.samples); n > 0 {
		for _, a := range h.samples[n-1].queues {
			recent[a.name] = a.puts + a.gets
		}
	}
	for i := range queues {
		q := &queues[i]
		if before := h.counters[q.Name]; q.Puts+q.Gets > before[0]+before[1] {
			recent[q.Name] += q.Puts + q.Gets - before[0] - before[1]
		}
	}
	return recent
}

// Traffic is the total depth of some queues, and their puts and gets per second. Each point is a time and a value.
type Traffic struct {
	Depth [][2]float64 `json:"depth"`
	Puts  [][2]float64 `json:"puts"`
	Gets  [][2]float64 `json:"gets"`
}

// Traffic returns the history of the queues that a query selects now.
func (h *QueueHistory) Traffic(m *qmgr.Manager, query QueueQuery) Traffic {
	names := map[string]bool{}
	for _, q := range query.matching(reportedQueues(m), diagnosis.DeadLetterQueues(m)) {
		names[q.Name] = true
	}
	return h.sum(names)
}

func (h *QueueHistory) sum(names map[string]bool) Traffic {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := Traffic{[][2]float64{}, [][2]float64{}, [][2]float64{}}
	for _, s := range h.samples {
		var total activity
		found := 0
		for _, a := range s.queues {
			if names[a.name] {
				found++
				total.depth, total.puts, total.gets = total.depth+a.depth, total.puts+a.puts, total.gets+a.gets
			}
		}
		if s.partial && found < len(names) {
			continue // the total may be too low
		}
		at, seconds := float64(s.time), float64(s.length)/1000
		if t.Depth = append(t.Depth, [2]float64{at, float64(total.depth)}); seconds > 0 {
			t.Puts = append(t.Puts, [2]float64{at, float64(total.puts) / seconds})
			t.Gets = append(t.Gets, [2]float64{at, float64(total.gets) / seconds})
		}
	}
	return t
}
