package qmdir

import (
	"context"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// RefuseIfStandby fails while a standby waits, because the lock is free for a moment before each takeover.
func RefuseIfStandby(dir, qm string) error {
	if _, waiting := standby.Instances(dir); waiting != nil {
		return fmt.Errorf("%w: %s has a standby instance on %s", ErrRunning, qm, waiting.Host)
	}
	return nil
}

// InstanceStatus lists the instances of a multi-instance queue manager, and gives its status if the active one is on another host.
func InstanceStatus(dir string) (instances []api.Instance, elsewhere string) {
	active, waiting := standby.Instances(dir)
	if active != nil {
		instances = append(instances, api.Instance{Host: active.Host, PID: active.PID, Mode: "Active"})
	}
	if waiting != nil {
		instances = append(instances, api.Instance{Host: waiting.Host, PID: waiting.PID, Mode: "Standby"})
	}
	switch here := standby.Host(); {
	case active != nil && active.Host == here:
	case waiting != nil && waiting.Host == here:
		elsewhere = lifecycle.StatusStandby
	case len(instances) > 0:
		elsewhere = lifecycle.StatusElsewhere
	}
	return instances, elsewhere
}

// StandbyHere reports whether this host runs the standby instance and not the active one.
func StandbyHere(dataDir, qm string) bool {
	_, status := InstanceStatus(paths.Dir(dataDir, qm))
	return status == lifecycle.StatusStandby
}

// ActiveElsewhere returns the host of the active instance if that is another one.
func ActiveElsewhere(dataDir, qm string) string {
	if active, _ := standby.Instances(paths.Dir(dataDir, qm)); active != nil && active.Host != standby.Host() {
		return active.Host
	}
	return ""
}

// EndStandby ends the standby instance.
func EndStandby(ctx context.Context, dataDir, qm string) error {
	dir, err := Find(dataDir, qm)
	if err != nil {
		return err
	}
	return standby.End(ctx, dir, clock.Real())
}

// EndWaiter returns a function that waits until the instances that run now have ended. Call it before asking them to stop, because
// a service manager may start new ones at once.
func EndWaiter(dataDir, qm string) (wait func(context.Context) error) {
	dir := paths.Dir(dataDir, qm)
	active, waiting := standby.Instances(dir)
	if active == nil {
		return reportingLoss(dir, qm, func(ctx context.Context) error { return WaitEnded(ctx, dataDir, qm) })
	}
	return reportingLoss(dir, qm, func(ctx context.Context) error { return standby.AwaitEnd(ctx, dir, clock.Real(), active, waiting) })
}

// SwitchoverWaiter returns a function that waits until the instance that is active now has ended, whoever holds the lock then.
func SwitchoverWaiter(dataDir, qm string) (wait func(context.Context) error, err error) {
	dir := paths.Dir(dataDir, qm)
	active, _ := standby.Instances(dir)
	if active == nil {
		return nil, standby.ErrNoStandby
	}
	if err := standby.RequireSuccessor(dir); err != nil {
		return nil, err
	}
	return reportingLoss(dir, qm, func(ctx context.Context) error { return standby.AwaitEnd(ctx, dir, clock.Real(), active, nil) }), nil
}

// stoppedInstance returns the instances that qm.ini names, or nil.
func stoppedInstance(dir string) *api.NativeHA {
	if c, _ := config.Read(dir); c.NativeHA.Enabled() {
		return c.NativeHA.StoppedStatus()
	}
	return nil
}

// ErrMessagesLost is the result of waiting for a stop that could not save the NPMCLASS(HIGH) messages.
var ErrMessagesLost = errors.New("nonpersistent messages on NPMCLASS(HIGH) queues could not be saved and are lost")

// reportingLoss makes wait fail if a stop loses messages from now on.
func reportingLoss(dir, qm string, wait func(context.Context) error) func(context.Context) error {
	before, _ := readState(dir) // a file that cannot be read records no loss
	return func(ctx context.Context) error {
		if err := wait(ctx); err != nil {
			return err
		}
		if after, _ := readState(dir); after.LossAt != 0 && after.LossAt != before.LossAt {
			return fmt.Errorf("queue manager %s has ended, but %w; see AMQ7492E in its log", qm, ErrMessagesLost)
		}
		return nil
	}
}

// StandbyWarnings says why the standby instance could not take over, if there is one.
func StandbyWarnings(dir string) []string {
	if err := standby.RequireSuccessor(dir); errors.Is(err, standby.ErrNotReady) {
		return []string{err.Error()}
	}
	return nil
}
