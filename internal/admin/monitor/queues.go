package monitor

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

type queue = qmgr.QueueMetrics

func (s *scrape) writeQueues(selected Selection) {
	var pairs []string
	labels := func(q *queue) []string {
		pairs = append(pairs[:0], "cluster", q.Def.Get("CLUSTER"), "description", q.Def.Get("DESCR"), "platform", platform,
			"qmgr", s.manager.Name(), "queue", q.Name, "usage", q.Def.Get("USAGE"))
		return pairs
	}
	// Dead letters are always reported, so that a selection does not silence their alert.
	var dead []queue
	for _, name := range diagnosis.DeadLetterQueues(s.manager) {
		dead = append(dead, qmgr.NamedQueue(s.manager, name)...)
	}
	queues, complete := qmgr.ReportedQueues(s.ctx, s.manager, selected.Has)
	s.truncated = s.truncated || !complete
	writeFamilies(s, queues, labels, []metric[queue]{
		{"ibmmq_queue_depth", gauge, "Messages on the queue.", func(q *queue) int64 { return int64(q.Depth) }},
		{"ibmmq_queue_attribute_max_depth", gauge, "MAXDEPTH of the queue.", func(q *queue) int64 { return int64(q.Max) }},
		{"ibmmq_queue_qfile_current_size", gauge, "CURFSIZE of the queue in MiB.", func(q *queue) int64 { return qmgr.Megabytes(q.Bytes) }},
		{"ibmmq_queue_qfile_max_size", gauge, "CURMAXFS of the queue in MiB.", func(q *queue) int64 { return qmgr.Megabytes(q.MaxBytes) }},
		{"ibmmq_queue_input_handles", gauge, "Handles open for input.", func(q *queue) int64 { return int64(q.In) }},
		{"ibmmq_queue_output_handles", gauge, "Handles open for output.", func(q *queue) int64 { return int64(q.Out) }},
		{"ibmmq_queue_oldest_message_age", gauge, "Age of the oldest message in seconds.", func(q *queue) int64 { return q.OldestAge }},
		{"ibmmq_queue_uncommitted_messages", gauge, "Uncommitted puts and gets.", func(q *queue) int64 { return int64(q.Uncommitted) }},
		{"ibmmq_queue_mqput_mqput1_count", counter, "Messages put.", func(q *queue) int64 { return int64(q.Puts) }},
		{"ibmmq_queue_mqget_count", counter, "Messages got destructively.", func(q *queue) int64 { return int64(q.Gets) }},
		{"ibmmq_queue_time_since_put", gauge, "Seconds since the last put.",
			func(q *queue) int64 { return s.secondsSince(time.Unix(0, q.LastPut)) }},
		{"ibmmq_queue_time_since_get", gauge, "Seconds since the last get.",
			func(q *queue) int64 { return s.secondsSince(time.Unix(0, q.LastGet)) }},
		{"ibmmq_queue_qtime_short", gauge, "Short-term average time on the queue in microseconds.",
			func(q *queue) int64 { return onlyIf(q.LastGet != 0, q.TimeShort) }},
		{"ibmmq_queue_qtime_long", gauge, "Long-term average time on the queue in microseconds.",
			func(q *queue) int64 { return onlyIf(q.LastGet != 0, q.TimeLong) }},
	})
	writeFamilies(s, dead, labels, []metric[queue]{
		{"qmgrd_dead_letter_messages", gauge, "Messages on DEADQ and on SYSTEM.DEAD.LETTER.QUEUE.",
			func(q *queue) int64 { return int64(q.Depth) }},
	})
}

func onlyIf(present bool, value int64) int64 {
	if present {
		return value
	}
	return absent
}
