package daemon

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/store"
)

// replication is the role of a replicated queue manager's instance. The process has already locked its own directory.
type replication struct {
	*process
	storeOptions store.Options
	webOptions   web.Options
	began        time.Time

	instance    atomic.Pointer[nativeha.Instance] // nil until it has opened its data
	store       store.Store                       // nil until it is active
	stopMetrics func()                            // frees the metrics port for the queue manager
	replicaOnce sync.Once

	lost      chan struct{}
	fenceOnce sync.Once
	fencedAt  atomic.Pointer[time.Time]
}

func (r *replication) AwaitActive(ctx context.Context) error {
	if err := r.refuseReplication(); err != nil {
		return err
	}
	settings := r.cfg.NativeHA
	settings.AssumeRestored = settings.AssumeRestored && !wasRestarted() // nothing was restored while this process ran
	check := r.newStartCheck(r.log)
	defer check.trials.Close()
	instance, err := nativeha.Start(nativeha.Options{Config: settings, QueueManager: r.opt.Name, Version: Version, Store: r.storeOptions, Log: r.log,
		Keys: &tlsconfig.Keys{Log: r.log, Home: r.dir, PasswordFile: r.cfg.KeyPasswordFile}, ReadUsers: r.usersToImport,
		Readiness: check.run(ctx, r.cfg, readiness.Needs{}, r.copyDefinitions), ReadConfig: r.rereadSettings,
		OnLeader: r.leadsWithoutServing, StopServing: func() { r.life.Send(lifecycle.GroupRoleEnded{}) }})
	if err != nil {
		return err
	}
	r.instance.Store(instance)
	r.group.Go("role", r.watchRole)
	r.group.Go("stop announcement", r.announceStop)
	_ = spare.Do(r.dir, func() error { return qmdir.RecordTakeover(r.dir, os.Geteuid()) }) // repeated, with a warning, at the promotion
	r.life.Send(lifecycle.Wait{As: lifecycle.StatusReplica})
	r.stopMetrics = r.serveMetrics()
	r.act.RefuseIdle(true)
	r.unit.Ready()

	waiting := obs.NewGroup(ctx, r.log)
	waiting.Go("role", r.announceReplica)
	waiting.Go("readiness", func(ctx context.Context) error { return r.keepChecking(ctx, check) })
	r.store, err = instance.AwaitActive(ctx)
	waiting.Stop()
	return errors.Join(err, waiting.Wait())
}

func (r *replication) rereadSettings() (nativeha.Config, error) {
	cfg, err := r.currentConfig()
	return cfg.NativeHA, err
}

func (r *replication) Lost() <-chan struct{} { return r.lost }

func (r *replication) announceStop(ctx context.Context) error {
	stopping := func(s lifecycle.State) bool { return s.Phase >= lifecycle.Stopping }
	if stopping(r.life.Await(ctx, stopping)) {
		r.instance.Load().AnnounceStop(ctx)
	}
	return nil
}

// awaitDispensable waits until the other instances can do without this one. Call it before Leave. A preemptive stop or the end of a
// container's grace period ends the wait.
func (r *replication) awaitDispensable() error {
	instance := r.instance.Load()
	if instance == nil {
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel()
	watcher.Go(func() {
		defer cancel()
		var limit <-chan time.Time
		signals := 1 // the first one begins the stop
		for s, changed := r.life.Watch(); s.Mode != store.Preempt; s, changed = r.life.Watch() {
			if s.Signals > signals && r.store == nil {
				signals = s.Signals
				r.log.Info().Msgf("signal %d received: %s", signals, signalAdvice(signals, s.Mode))
			}
			if limit == nil && s.Terminated && r.cfg.GracePeriod > 0 {
				limit = r.clk.After(r.cfg.GracePeriod)
			}
			select {
			case <-changed:
			case <-limit:
				return
			case <-ctx.Done():
				return
			}
		}
	})
	instance.AwaitDispensable(ctx)
	return nil
}

// Leave hands over if it can, and ends replication. The store is closed.
func (r *replication) Leave(ctx context.Context) error {
	instance := r.instance.Load()
	if instance == nil {
		return nil
	}
	defer r.stopMetrics()
	err := instance.Stop(ctx)
	err = errors.Join(err, r.restartInNewRole())
	if instance.SteppedDown() && !r.life.State().Served { // after a step-down, closing the store fails
		return nil
	}
	return err
}

// serveMetrics serves a replica's metrics, if a container asks for them.
func (r *replication) serveMetrics() (stop func()) {
	if !r.opt.containerEnables("MQ_ENABLE_METRICS") {
		return func() {}
	}
	l, err := net.Listen("tcp", metricsAddr)
	if err != nil {
		r.log.Error().Err(err).Msgf("MQ_ENABLE_METRICS: cannot serve metrics on %s", metricsAddr)
		return func() {}
	}
	server := web.NewReplica(r.webOptions, true)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(r.early.Limit("metrics", l, r.clk, r.log)) }) // a step-down shuts the port
	return func() {
		server.Close()
		serving.Wait()
	}
}

func (r *replication) samples(emit func(obs.Sample)) {
	if instance := r.instance.Load(); instance != nil {
		instance.Metrics(emit)
	}
}

// addFeature adds the lease and the status of a replicated queue manager. r may be nil.
func (r *replication) addFeature(f *features) error {
	if r != nil {
		instance := r.instance.Load()
		instance.Register(&f.options)
		if link := r.link(); link != nil {
			f.options.Components = append([]qmgr.Component{publicationHold{link}}, f.options.Components...)
		}
		f.providers = append(f.providers, admin.Provider{Object: "QMSTATUS", Amend: instance.AmendStatus})
	}
	return nil
}

// addStatus adds the instances to a status. r may be nil.
func (r *replication) addStatus(st *api.Status) {
	if r == nil {
		return
	}
	instance := r.instance.Load()
	if instance == nil {
		st.NativeHA = r.cfg.NativeHA.StoppedStatus()
		st.NativeHA.Started, st.NativeHA.Waiting = r.began, "this instance is opening its data"
		return
	}
	st.NativeHA = instance.Status()
	st.AddPort("Replica", st.NativeHA.Local().Address)
	if groups := st.NativeHA.Groups; groups != nil {
		st.AddPort("Recovery", groups.Local.Address)
	}
	if s := r.life.State().Next(lifecycle.RoleLost{}); instance.SteppedDown() && s.Phase == lifecycle.SteppedDown { // the event may be on its way
		st.Status, st.NativeHA.Waiting = s.Status(), instance.Err().Error()
	}
	if err := r.stuck(); err != nil {
		st.NativeHA.Waiting = err.Error()
	}
}

const (
	rolePoll = 20 * time.Millisecond
	// An instance reports that it is a replica after aloneWait if too few others run, and after electionWait in any case.
	aloneWait    = 500 * time.Millisecond
	electionWait = 5 * time.Second
)

// announceReplica reports that this instance is not the active one, as soon as that is known or unlikely to change.
func (r *replication) announceReplica(ctx context.Context) error {
	for waited := time.Duration(0); waited < electionWait && r.life.State().Status() != lifecycle.StatusLeader; waited += rolePoll {
		status := r.instance.Load().Status()
		if active := status.Active().Name; active != "" && active != status.Instance || waited >= aloneWait && !r.instance.Load().CanElect() {
			break
		}
		select {
		case <-ctx.Done():
			return nil
		case <-r.clk.After(rolePoll):
		}
	}
	r.log.Info().Str(obs.FieldAMQ, "AMQ3200I").Msgf("instance %s of %s has started as a replica", r.cfg.NativeHA.Name, r.opt.Name)
	r.reportReplica()
	return nil
}

func (r *replication) reportReplica() {
	if r.opt.OnReplica != nil {
		r.replicaOnce.Do(r.opt.OnReplica)
	}
}

func (r *replication) refuseReplication() error {
	switch _, err := os.Stat(filepath.Join(r.dir, GroupDir)); {
	case err == nil:
		return errors.New("a member of a queue-sharing group cannot be replicated")
	case r.opt.Standby:
		return errors.New("a replicated queue manager cannot have a standby instance; start it without -x or --standby")
	case r.opt.ResetDefaults:
		return errors.New("strmqm -c is not supported for a replicated queue manager")
	}
	return nil
}

func (r *replication) usersToImport() ([]byte, error) {
	users, err := qmdir.ReadUsers(r.dir)
	if err != nil {
		return nil, err
	}
	return users.Format(), nil
}
