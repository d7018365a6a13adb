package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/store"
)

// An instance may lose the active role because its disk hangs, and then every write blocks, also to the logs. So it first drops its
// clients, which needs no disk. It replaces the process only when the disk responds: exec would wait for the stuck threads, and
// nothing would answer the probes meanwhile.

// stuckAfter is how long a step-down may take before the health probe fails.
const stuckAfter = 5 * time.Second

func (r *replication) watchRole(context.Context) error {
	<-r.instance.Load().Done() // at the latest in Leave
	if r.steppedDown() {
		close(r.lost)
	}
	return nil
}

// steppedDown reports whether the instance has lost the active role. r may be nil.
func (r *replication) steppedDown() bool {
	if r == nil {
		return false
	}
	instance := r.instance.Load()
	return instance != nil && instance.SteppedDown()
}

// explainsFailure is steppedDown for a caller that has just met a failure.
func (r *replication) explainsFailure() bool {
	if r.store != nil {
		select {
		case <-r.store.Failed():
			<-r.instance.Load().Done() // follows at once, with the cause
		default:
		}
	}
	return r.steppedDown()
}

// fence drops the clients. It writes nothing, not even to the log.
func (r *replication) fence() {
	r.fenceOnce.Do(func() {
		r.fencedAt.Store(new(r.clk.Now()))
		r.dropClients(r.opt.Restart != nil)
		r.listeners.CloseAll()
		r.services.SignalAll()
	})
}

// stuck returns an error while a step-down cannot finish.
func (r *replication) stuck() error {
	if at := r.fencedAt.Load(); at != nil && r.clk.Now().Sub(*at) > stuckAfter {
		return fmt.Errorf("instance %s is no longer active, and cannot restart until its disk responds", r.cfg.NativeHA.Name)
	}
	return nil
}

// restart replaces the process, so that nothing of the queue manager survives its role. It returns if it cannot, or if a stop comes.
func (r *replication) restart() {
	r.fence()
	if r.opt.Restart == nil {
		return
	}
	instance := r.instance.Load()
	r.log.Warn().Str(obs.FieldAMQ, "AMQ3202W").Err(instance.Err()).
		Msgf("instance %s of %s is no longer active, and restarts as a replica", r.cfg.NativeHA.Name, r.opt.Name)
	_ = instance.Close() // the next start finds any damage
	if r.life.State().Phase != lifecycle.SteppedDown {
		return
	}
	r.services.SignalAll() // a start may have added some
	r.act.KeepAcrossExec()
	err := r.opt.Restart()
	if errors.Is(err, ErrStopSignalled) {
		r.life.Send(StopRequest{Mode: store.Immediate, Why: "a signal"})
		return
	}
	r.log.Error().Str(obs.FieldAMQ, "AMQ3203E").Err(err).Msg("the instance cannot restart itself")
}
