package distpub

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

func (e *Engine) hooks() []qmgr.ObjectHook {
	return []qmgr.ObjectHook{{Class: qmgr.ClassQmgr, Changed: e.managerChanged}, {Class: qmgr.ClassQueue, Changed: e.queueChanged}}
}

func (e *Engine) managerChanged(old, next *qmgr.Def) {
	if old != nil && old.Get("PARENT") != next.Get("PARENT") {
		e.pending.add(taskAnnounce)
	}
	e.pending.schedule()
}

func (e *Engine) queueChanged(old, next *qmgr.Def) {
	if next == nil {
		next = old
	}
	if next.Name == controlQueue && (!acceptsPuts(old) || old.Int("MAXDEPTH") < next.Int("MAXDEPTH") || old.Get("MAXFSIZE") != next.Get("MAXFSIZE")) {
		e.pending.add(taskResync)
	}
	switch {
	case next.Name == stateQueue:
		e.pending.schedule(taskCheckState)
	case strings.HasPrefix(next.Name, "SYSTEM.INTER.QMGR."),
		e.retrying.Load() && (next.Kind == "QREMOTE" || next.Get("USAGE") == "XMITQ"):
		e.pending.schedule()
	}
}

func acceptsPuts(queue *qmgr.Def) bool {
	_, rc := objdef.Availability(queue)
	return rc == 0
}

// run serves the queues unless PSMODE is DISABLED, and runs the maintenance when it is due.
func (e *Engine) run(ctx context.Context) {
	var failures backoff
	for ctx.Err() == nil {
		disabled := e.mode() == "DISABLED"
		var readers []func(context.Context)
		if !disabled {
			for _, r := range []*reader{e.controlReader(), e.requestReader(), e.publicationReader()} {
				readers = append(readers, r.task(&e.queues, e.m.Clock(), e.log, &e.counters))
			}
			readers = append(readers, e.replays.Run)
		}
		stop := spawn(ctx, readers...)
		for disabled == (e.mode() == "DISABLED") && e.awaitWork(ctx, &failures) {
			e.maintain(ctx)
			clock.Sleep(ctx, e.m.Clock(), maintenancePause)
		}
		stop()
	}
}

func (e *Engine) awaitWork(ctx context.Context, failures *backoff) bool {
	var retry <-chan time.Time
	switch {
	case e.view.Load().State.Parent.Retry:
		retry = e.m.Clock().After(retryDelay)
	case e.retrying.Load():
		retry = e.m.Clock().After(failures.next())
	case e.view.Load().State.AwaitsReply():
		retry = e.m.Clock().After(hierarchy.FirstReminder)
	default:
		*failures = 0
	}
	select {
	case <-e.pending.wake:
		*failures = 0
	case <-retry:
	case <-e.reminderTimer():
	case <-e.recoveryTimer():
	case <-e.moveTimer():
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// backoff is a delay that doubles with each use.
type backoff time.Duration

func (b *backoff) next() time.Duration {
	d := min(max(2*time.Duration(*b), retryDelay), maxRetryDelay)
	*b = backoff(d)
	return d
}

// maintain brings relations and proxy subscriptions in line with the definitions. Each step logs its own failures.
func (e *Engine) maintain(ctx context.Context) {
	e.turn.Lock()
	defer e.turn.Unlock()
	e.queues.logRefusals()
	if e.queues.putStatus[controlQueue] == 0 && e.pending.take(taskResync) {
		e.resyncAll()
		e.pending.add(taskAnnounce)
	}
	clustersChanged := e.pending.take(taskReadClusters)
	if clustersChanged {
		e.readClusters()
	}
	err := e.maintainRelations(ctx)
	e.updateView()
	if clustersChanged {
		e.followHosts()
		if failure := e.pruneCoverage(ctx); failure != nil {
			e.pending.add(taskReadClusters)
			err = failure
		}
	}
	if len(e.links) > 0 && e.pending.take(taskReadTopics) {
		e.readTopics()
	}
	e.maintainTopicWatch()
	e.followForgotten()
	e.repairRestored()
	e.requestDeleted()
	awaitsQueue := e.askForRefused()
	err = errors.Join(err, e.maintainRecovery(ctx), e.maintainMove(ctx))
	e.answerProbes()
	err = errors.Join(err, e.dropOrphans(ctx), e.flush(ctx), e.putRequests(ctx), e.pruneExchanges(ctx))
	e.retrying.Store(err != nil || awaitsQueue)
	if len(e.links) == 0 {
		e.queues.disconnect(ctx)
	}
}
