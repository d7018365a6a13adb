package qmgr

import (
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// What the command server needs from the core.

// CommandQueue is the queue that commands in PCF come on: COMMANDQ.
func (m *Manager) CommandQueue() string { return strings.TrimSpace(m.QmgrDef().Get("COMMANDQ")) }

// CCSID is the queue manager's coded character set.
func (m *Manager) CCSID() int32 { return m.ccsid() }

// KindOf tells the kind of the object with a name, in a class as PCF has them: Q, CHANNEL, AUTHINFO.
func (m *Manager) KindOf(class, name string) (attr.Kind, bool) {
	classes := []Class{Class(class)}
	switch class {
	case "Q":
		classes = []Class{ClassQueue}
	case "CHANNEL":
		classes = []Class{ClassChannel, ClassClntconn}
	}
	for _, c := range classes {
		if o := m.Lookup(c, name); o != nil {
			return o.Def().Kind, true
		}
	}
	return "", false
}

// QueueCounters are the values of Reset Queue Statistics.
type QueueCounters struct {
	Interval                      time.Duration
	HighDepth, Enqueued, Dequeued int64
}

// ResetCounters returns the counters since the last reset, and starts a new interval.
func (q *Queue) ResetCounters() QueueCounters {
	now, from := q.m.opt.Clock.Now(), q.m.startedAt
	q.mu.Lock()
	defer q.mu.Unlock()
	w := &q.use().watch
	if w.resetAt != 0 {
		from = time.Unix(0, w.resetAt)
	}
	counters := QueueCounters{Interval: now.Sub(from), HighDepth: int64(w.highest), Enqueued: w.enq, Dequeued: w.deq}
	w.resetAt, w.enq, w.deq, w.highest = now.UnixNano(), 0, 0, q.depthLocked()
	return counters
}
