// Package monitor reports the state of a queue manager to monitoring systems: as Prometheus metrics under the names of
// IBM's mq_prometheus exporter (WriteMetrics), and as resource publications under $SYS/MQ/INFO (Publisher).
//
// Metrics are streamed, as text or protobuf. The Prometheus client library would hold every sample of a scrape in
// memory, which takes hundreds of megabytes for 50,000 queues.
package monitor

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	gauge    = "gauge"
	counter  = "counter"
	platform = "UNIX"

	// absent is the value of a metric that an object does not have.
	absent = math.MinInt64
)

// metric describes one metric family of objects of type T.
type metric[T any] struct {
	name, kind, help string
	value            func(*T) int64
}

// family names a metric family.
type family struct{ name, kind, help string }

// encoder writes one exposition format.
type encoder interface {
	// appendLabels encodes name and value pairs for the other methods.
	appendLabels(dst []byte, pairs []string) []byte
	// writeFamily writes a sample for each value that is not absent.
	writeFamily(f family, labels []string, values []int64)
	writeFraction(f family, labels string, value float64)
}

// Options shape a scrape. The zero value gives all metrics in the text format.
type Options struct {
	Queues   Selection
	Topics   Selection // also chooses subscriptions, by their topic strings
	Protobuf bool      // the length-delimited format
}

// scrape is one run of WriteMetrics.
type scrape struct {
	ctx     context.Context
	manager *qmgr.Manager
	now     time.Time
	encoder encoder
	chosen  Selection // of topics

	rows      int  // maxRows, or fewer if memory is short
	truncated bool // objects were left out
}

// WriteMetrics writes the metrics of queues, channels, topics and subscriptions.
func WriteMetrics(ctx context.Context, w io.Writer, m *qmgr.Manager, o Options) error {
	out := bufio.NewWriterSize(w, 64<<10) // keeps the first write error for Flush
	s := &scrape{ctx: ctx, manager: m, now: m.Clock().Now(), encoder: textEncoder{out}, chosen: o.Topics}
	s.rows = min(maxRows, m.Alarm.Rows(rowBytes))
	if o.Protobuf {
		s.encoder = protobufEncoder{out}
	}
	s.writeQueues(o.Queues)
	if o.Topics.MayBeginWith("") {
		s.writeTopics()
		s.writeSubscriptions()
	}
	s.writeBranches()
	instances := map[string]int64{}
	clients := s.clients(instances)
	s.writeManager() // it reports whether anything was left out
	if err := cmp.Or(s.writeChannels(clients, instances), ctx.Err()); err != nil {
		return err
	}
	return out.Flush()
}

// writeFamilies writes each metric for all objects. labelsOf returns name and value pairs, sorted by name.
func writeFamilies[T any](s *scrape, objects []T, labelsOf func(*T) []string, metrics []metric[T]) {
	if len(objects) == 0 || s.ctx.Err() != nil {
		return
	}
	labels := make([]string, len(objects))
	var line []byte
	for i := range objects {
		membudget.BrakeSometimes()
		line = s.encoder.appendLabels(line[:0], labelsOf(&objects[i]))
		labels[i] = string(line)
	}
	values := make([]int64, len(objects))
	for _, m := range metrics {
		if s.ctx.Err() != nil {
			return
		}
		for i := range objects {
			values[i] = m.value(&objects[i])
		}
		s.encoder.writeFamily(family{m.name, m.kind, m.help}, labels, values)
	}
}

// writeFraction writes a gauge with one sample that is not a whole number.
func (s *scrape) writeFraction(name, help string, labels []string, value float64) {
	s.encoder.writeFraction(family{name, gauge, help}, string(s.encoder.appendLabels(nil, labels)), value)
}

func validText(s string) string {
	if utf8.ValidString(s) { // several times faster than the scan of ToValidUTF8
		return s
	}
	return strings.ToValidUTF8(s, "\uFFFD")
}

func (s *scrape) secondsSince(t time.Time) int64 {
	if t.Unix() <= 0 {
		return absent
	}
	return max(0, int64(s.now.Sub(t)/time.Second))
}

func oneIf(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
