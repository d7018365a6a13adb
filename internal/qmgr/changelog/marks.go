package changelog

import "github.com/qmgrd/qmgrd/internal/base/vfs"

// A mark is a line that records no change, but tells for which periods the log is complete. Queries do not return marks.
const (
	markCreated  Action = "qmgr-created"
	markStarted  Action = "qmgr-started"
	markTookOver Action = "qmgr-took-over" // an instance of a replicated queue manager has become active
	markStopped  Action = "qmgr-stopped"
	markLoss     Action = "entries-lost" // writes have failed since the line before
)

func (a Action) isMark() bool {
	return a == markCreated || a == markStarted || a == markTookOver || a == markStopped || a == markLoss
}

// byQueueManager is the actor of marks.
var byQueueManager = Actor{Origin: FromQueueManager}

func mark(a Action) Entry { return Entry{Action: a, Type: "QMGR"} }

// Created records that the queue manager is new, so that no change precedes the log.
func (l *Log) Created() { l.Record(byQueueManager, mark(markCreated)) }

// Started records that the queue manager is about to accept changes. With replicated, other instances may have accepted some
// before. The line is synced, because a later start recognizes a crash by a start that has no stop.
func (l *Log) Started(replicated bool) {
	l.started.Store(true)
	if replicated {
		l.Record(byQueueManager, mark(markTookOver))
		return
	}
	l.Record(byQueueManager, mark(markStarted))
	if f, err := vfs.OpenLog(fileNames(l.dir)[0], 0o640); err == nil { // otherwise Record has reported the cause
		_ = f.Sync() // the line is written, and only a power failure can now lose it
		f.Close()
	}
}

// Stopped records that every change since Started has its entry. Without a call of Started it does nothing, because the run before
// may have crashed.
func (l *Log) Stopped() {
	if l.started.Load() {
		l.Record(byQueueManager, mark(markStopped))
	}
}
