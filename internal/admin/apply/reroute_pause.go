package apply

import (
	"context"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/putgate"
)

// An application that opens a queue for each message may wait at the pause with the queue open. It gets this many chances to close it.
const (
	pauseAttempts = 50
	pauseInterval = 10 * time.Millisecond
)

// beginPause pauses puts at a moment when the steps find their queues idle, so that none of them fails after others have changed a route.
// It returns the failures.
func (s *Service) beginPause(ctx context.Context, pause *putgate.Pause, steps []*step) []diff.Note {
	for attempt := 1; ; attempt++ {
		if err := pause.Begin(ctx); err != nil {
			return []diff.Note{steps[0].note(err.Error())}
		}
		busy := slices.IndexFunc(steps, func(next *step) bool { return next.needsIdle && s.inUse(next) })
		if busy < 0 {
			return nil
		}
		pause.End()
		if attempt == pauseAttempts || !clock.Sleep(ctx, s.manager.Clock(), pauseInterval) {
			return []diff.Note{steps[busy].note("an application has opened the queue or put a message on it since the plan was checked")}
		}
	}
}

// inUse reports whether a step's queue is open, or has messages.
func (s *Service) inUse(next *step) bool {
	if o := s.manager.Lookup(objdef.ClassQueue, next.command.Name); o != nil && o.Queue != nil {
		return o.Queue.Use() != qmgr.QueueUse{}
	}
	return s.manager.Connections().OpenedVia(next.command.Name) > 0
}
