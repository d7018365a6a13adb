package qmgr

import "github.com/qmgrd/qmgrd/internal/qmgr/history"

// sampleHigh returns the highest depth that a put has caused in the history's current interval.
func (q *Queue) sampleHigh(endInterval bool) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	highest := q.watch.sampleHigh
	if endInterval && highest > 0 { // queues that were never used share their state
		q.watch.sampleHigh = 0
	}
	return highest
}

// HistorySource returns what the history samples.
func HistorySource(m *Manager) history.Source {
	eachQueue := func(visit func(*Queue)) {
		for _, o := range m.catalog.AppendMatching(nil, ClassQueue, "") {
			if q := o.Queue; q != nil && q.cfg.Load().deftype != "TEMPDYN" {
				visit(q)
			}
		}
	}
	return history.Source{
		Topics: func() int {
			topics, _ := m.TreeCounts()
			return topics
		},
		EachQueue: func(endInterval bool, visit func(history.Activity)) {
			eachQueue(func(q *Queue) {
				a, highest := q.activity(), q.sampleHigh(endInterval)
				visit(history.Activity{Queue: a.Name, Depth: uint64(a.Depth), Puts: a.Puts, Gets: a.Gets, Highest: uint64(highest)})
			})
		},
		EachUncommitted: func(visit func(string, int)) {
			eachQueue(func(q *Queue) {
				count := 0
				q.under(func() { count = q.msgs.Uncommitted() })
				if count > 0 {
					visit(q.obj.Name, count)
				}
			})
		},
	}
}
