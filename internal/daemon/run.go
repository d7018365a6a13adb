package daemon

import (
	"context"
	"errors"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Run starts a queue manager, and returns when it has ended. After an error before Options.Ready, nothing is left running.
// If a stop ends the start, Run returns nil without calling Options.Ready.
func Run(ctx context.Context, o Options) error {
	d, ctx := newDaemon(ctx, o)
	d.startController()
	defer d.opt.Controller.End() // after the lock and the files are released
	d.start(ctx)
	err := d.finish()
	if !o.EndsProcess { // the queue manager has ended, but no exit frees its directory from a write that is in progress
		err = errors.Join(err, d.history.Close())
	}
	return err
}

func (d *daemon) start(ctx context.Context) {
	started := d.runSteps(ctx,
		d.findDirectory,
		d.takeDirectory, // a standby waits here
		d.readConfig,
		d.openLogs,
		d.prepareHosts,
		d.openSpans,
		d.openHistory,
		d.serveWhileStarting,
		d.openStore, // a replica waits here
		d.startManager,
		d.runStartupScripts,
		d.startApplications,
		d.prepareClients,
		d.armMemoryAlarm,
		d.bindEndpoints,
		d.endTrial,
	)
	if started {
		d.admit()
		d.announce()
	}
}

// runSteps runs the steps until one fails or a stop comes, and reports whether the queue manager is running.
// A step that takes something registers its release with atEnd.
func (d *daemon) runSteps(ctx context.Context, steps ...func(context.Context) error) bool {
	for _, step := range steps {
		err := step(ctx)
		if err != nil && (ctx.Err() == nil || !errors.Is(err, context.Canceled)) && !d.giveRoleBack(ctx, err) {
			d.fail(lifecycle.Failure{Stop: StopRequest{Mode: store.Immediate, Why: "the start"}, Err: err})
		}
		if d.life.State().Leaving() {
			return false
		}
	}
	return d.life.Send(lifecycle.Started{}).Served
}

// finish waits for a reason to end, and undoes the steps in reverse. It serves failed, cancelled and complete starts alike.
func (d *daemon) finish() error {
	defer d.life.Close()
	defer d.act.Close()
	d.awaitEnd()
	if s := d.life.State(); s.Phase == lifecycle.SteppedDown {
		d.restart()
	}
	if s := d.life.State(); s.StartAborted() && !s.StartFailed() {
		d.unit.Ready()
	}
	for _, release := range slices.Backward(d.releases) {
		d.multi.fenceUnlessActive()
		d.releaseErr = errors.Join(d.releaseErr, release())
	}
	err := paths.ExplainDenied(errors.Join(d.failure, d.releaseErr))
	d.unit.Ended(err)
	return err
}

func (d *daemon) atEnd(release func() error) { d.releases = append(d.releases, release) }
