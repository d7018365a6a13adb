package qmgr

// QueueMetrics is a snapshot of a local queue. Unlike DISPLAY QSTATUS, it does not depend on MONQ.
type QueueMetrics struct {
	QueueActivity
	Def              *Def
	Uncommitted      int
	OldestAge        int64 // seconds
	LastPut, LastGet int64 // Unix nanoseconds; 0 if there was none since the start
	// TimeShort and TimeLong are moving averages of the time on the queue, in microseconds.
	TimeShort, TimeLong int64
}

// QueueMetrics returns a snapshot of each local queue, in name order.
func (m *Manager) QueueMetrics() []QueueMetrics {
	queues, now := m.localQueues(), m.opt.Clock.Now()
	all := make([]QueueMetrics, 0, len(queues))
	for _, o := range queues {
		q := o.Queue
		s := QueueMetrics{QueueActivity: q.activity(), Def: o.Def()}
		if s.Def == nil {
			continue // deleted meanwhile
		}
		q.under(func() {
			s.Uncommitted, s.OldestAge = q.msgs.Uncommitted(), q.oldestAge(now)
			s.LastPut, s.LastGet, s.TimeShort, s.TimeLong = q.stats.lastPut, q.stats.lastGet, q.stats.qtShort, q.stats.qtLong
		})
		all = append(all, s)
	}
	return all
}
