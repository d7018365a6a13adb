package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// An instance may lose the active role because its disk hangs, and then every write blocks, also to the logs. So it first drops its
// clients, which needs no disk. It replaces the process only when the disk responds: exec would wait for the stuck threads, and
// nothing would answer the probes meanwhile.

// stuckAfter is how long a step-down may take before the health probe fails.
const stuckAfter = 5 * time.Second

// watchRole drops the clients at a step-down, whatever the start or the stop is waiting for.
func (d *daemon) watchRole(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-d.ha.Done():
		if d.ha.SteppedDown() {
			d.ha.dropOnce.Do(d.dropClients)
		}
	}
	return nil
}

func (d *daemon) steppedDown() bool {
	instance := d.starting.instance.Load()
	return instance != nil && instance.SteppedDown()
}

func (d *daemon) dropClients() {
	d.ha.droppedAt.Store(new(d.clk.Now()))
	if d.opt.Restart != nil { // the process is ours alone
		d.act.ShutDownSockets()
	}
	d.act.RefuseIdle(true)
	d.listeners.CloseAll()
	d.services.SignalAll()
}

// stuck returns an error while a step-down cannot finish.
func (d *daemon) stuck() error {
	if !d.steppedDown() {
		return nil
	}
	if at := d.ha.droppedAt.Load(); at != nil && d.clk.Now().Sub(*at) > stuckAfter {
		return fmt.Errorf("instance %s is no longer active, and cannot restart until its disk responds", d.cfg.NativeHA.Name)
	}
	return nil
}

// restartIfSteppedDown is called after any failure. If this instance has lost the active role, it replaces the process, so that
// nothing of the queue manager survives. It returns true instead if a stop is waiting in d.stops.
func (d *daemon) restartIfSteppedDown() (stopWaiting bool) {
	if d.ha == nil {
		return false
	}
	if d.store != nil {
		select {
		case <-d.store.Failed():
			<-d.ha.Done() // follows at once, with the cause
		default:
		}
	}
	if !d.ha.SteppedDown() {
		return false
	}
	d.ha.dropOnce.Do(d.dropClients)
	if d.stopIsWaiting() || d.opt.Restart == nil {
		return len(d.stops) > 0
	}
	d.log.Warn().Str(obs.FieldAMQ, "AMQ3202W").Err(d.ha.Err()).
		Msgf("instance %s of %s is no longer active, and restarts as a replica", d.cfg.NativeHA.Name, d.opt.Name)
	_ = d.ha.Close() // the next start finds any damage
	if d.stopIsWaiting() {
		return true
	}
	d.services.SignalAll() // a start may have added some
	d.act.KeepAcrossExec()
	err := d.opt.Restart()
	if errors.Is(err, errStopSignalled) {
		d.request(StopRequest{Mode: store.Immediate, Why: "a signal"})
		return true
	}
	d.log.Error().Str(obs.FieldAMQ, "AMQ3203E").Err(err).Msg("the instance cannot restart itself")
	return false
}

func (d *daemon) stopIsWaiting() bool {
	select {
	case r := <-d.opt.Stops:
		d.request(r)
	default:
	}
	return len(d.stops) > 0
}
