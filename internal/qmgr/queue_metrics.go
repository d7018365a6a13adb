package qmgr

import (
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
)

// QueueMetrics is a snapshot of a local queue. Unlike DISPLAY QSTATUS, it does not depend on MONQ.
type QueueMetrics struct {
	QueueActivity
	Def              *Def
	Uncommitted      int   // puts and gets
	UncommittedGets  int   // which Depth leaves out
	Bytes, MaxBytes  int64 // CURFSIZE and CURMAXFS, in bytes
	OldestAge        int64 // seconds
	LastPut, LastGet int64 // Unix nanoseconds; 0 if there was none since the start
	// TimeShort and TimeLong are moving averages of the time on the queue, in microseconds.
	TimeShort, TimeLong int64
}

// QueueMetrics returns a snapshot of each wanted local queue, in name order. If wanted is nil, all are.
func (m *Manager) QueueMetrics(wanted func(name string) bool) []QueueMetrics {
	return metricsOf(m, func(q *Queue) bool { return wanted == nil || wanted(q.obj.Name) })
}

// NamedQueue is QueueMetrics for one name, without a walk of the catalog. The result is empty unless that is a local queue.
func NamedQueue(m *Manager, name string) []QueueMetrics {
	o := m.Lookup(ClassQueue, name)
	if o == nil || o.Queue == nil {
		return nil
	}
	return metricsOfEach(context.Background(), m, []*Object{o})
}

// OccupiedQueues is QueueMetrics for the queues that have messages, including those that a unit of work has got.
func OccupiedQueues(m *Manager) []QueueMetrics {
	return metricsOf(m, func(q *Queue) bool {
		use := q.Use()
		return use.Depth > 0 || use.Uncommitted || q.kept() > 0
	})
}

// ReportedQueues is QueueMetrics for a report, which leaves out the least used queues if memory is too short for all.
// It stops when ctx ends, so the caller must check that.
func ReportedQueues(ctx context.Context, m *Manager, wanted func(name string) bool) (queues []QueueMetrics, complete bool) {
	objs, complete := reportedQueues(m, wanted)
	return metricsOfEach(ctx, m, objs), complete
}

// reportedQueueBytes is what a queue adds to a report, with its part of the reply.
const reportedQueueBytes = 1 << 10

func reportedQueues(m *Manager, wanted func(name string) bool) (queues []*Object, complete bool) {
	queues = m.localQueues(func(q *Queue) bool { return wanted == nil || wanted(q.obj.Name) })
	rows := m.Alarm.Rows(reportedQueueBytes)
	if len(queues) <= rows {
		return queues, true
	}
	var deep, occupied, open, idle []*Object
	for _, o := range queues {
		list := &idle
		switch q := o.Queue.activity(); {
		case q.Depth >= alarm.DeepQueue:
			list = &deep
		case q.Depth > 0:
			list = &occupied
		case q.In+q.Out > 0:
			list = &open
		}
		if len(*list) < rows {
			*list = append(*list, o)
		}
	}
	queues = slices.Concat(deep, occupied, open, idle)[:rows]
	slices.SortFunc(queues, compareNames)
	return queues, false
}

func metricsOf(m *Manager, wanted func(*Queue) bool) []QueueMetrics {
	return metricsOfEach(context.Background(), m, m.localQueues(wanted))
}

func metricsOfEach(ctx context.Context, m *Manager, queues []*Object) []QueueMetrics {
	now := m.opt.Clock.Now()
	all := make([]QueueMetrics, 0, len(queues))
	for _, o := range queues {
		if ctx.Err() != nil {
			return nil
		}
		q := o.Queue
		s := QueueMetrics{QueueActivity: q.activity(), Def: o.Def()}
		if s.Def == nil {
			continue // deleted meanwhile
		}
		q.under(func() {
			s.Bytes, s.MaxBytes = q.msgs.Bytes(), q.cfg.Load().maxBytes
			s.Uncommitted, s.UncommittedGets, s.OldestAge = q.msgs.Uncommitted(), q.msgs.Got(), q.oldestAge(now)
			s.LastPut, s.LastGet, s.TimeShort, s.TimeLong = q.stats.lastPut, q.stats.lastGet, q.stats.qtShort, q.stats.qtLong
		})
		all = append(all, s)
	}
	return all
}
