package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
	"github.com/qmgrd/qmgrd/internal/store"
)

// multiInstance is the role of a process that shares its directory with another one (strmqm -x).
type multiInstance struct {
	*process
	ownLog  *zerolog.Logger // for the time in which the directory belongs to the other instance
	active  *standby.Active // nil until this instance is active
	watcher *obs.Group
	lost    chan struct{}

	fenceOnce sync.Once
	hosting   atomic.Bool // the process has its listeners and services

	// See servingFile.
	described []byte        // by this instance
	heard     servingRecord // from the other one
	warnOnce  sync.Once
}

// fenceLogWait limits the wait for the last log entry, whose file can be on the file server.
const fenceLogWait = time.Second

func newMultiInstance(p *process) *multiInstance {
	log := obs.NewLogger(p.opt.StandbyLog, p.opt.LogLevel, p.opt.Name, nil)
	return &multiInstance{process: p, ownLog: log, watcher: obs.NewGroup(context.Background(), log), lost: make(chan struct{})}
}

// fence ends the process without another change to the directory. It drops the clients first, because a process that exits keeps
// its sockets for as long as its files hang.
func (m *multiInstance) fence() {
	m.fenceOnce.Do(func() {
		m.dropClients(!m.opt.Embedded)
		exit := sync.OnceFunc(func() { m.opt.Exit(faultCode) })
		defer m.clk.AfterFunc(fenceLogWait, exit).Stop()
		if m.hosting.Load() {
			m.services.SignalAll()
		}
		m.ownLog.Error().Str(obs.FieldAMQ, "AMQ7279E").Msgf("this instance of %s ends, because %v", m.opt.Name, m.active.Err())
		exit()
	})
}

// fenceUnlessActive fences this instance if it cannot confirm that it is still active. Call it before changing the directory by name. It
// blocks while the file server does, until the lease ends the process. m may be nil.
func (m *multiInstance) fenceUnlessActive() {
	if m != nil && m.active != nil && m.active.Confirm() != nil {
		m.fence()
	}
}

func (m *multiInstance) AwaitActive(ctx context.Context) (err error) {
	options := standby.Options{Dir: m.dir, Clock: m.clk, TryLock: m.tryLock, Waiting: m.announce}
	check := m.newStartCheck(m.ownLog)
	defer check.trials.Close()
	options.Check = func(active standby.Instance) string { return m.checkStandby(ctx, check, active) }
	if !vfs.IsLocal(m.dir) {
		options.ConfirmLock = vfs.ConfirmLock
	}
	m.active, err = standby.Acquire(ctx, options)
	switch {
	case errors.Is(err, standby.ErrEnded):
		m.life.Send(StopRequest{Why: "a command"})
		return ctx.Err()
	case errors.Is(err, standby.ErrNotPermitted), errors.Is(err, standby.ErrEnding):
		return fmt.Errorf("%w: %s: %w", qmdir.ErrRunning, m.opt.Name, err)
	case err != nil:
		return err
	}
	m.watcher.Go("lock", func(ctx context.Context) error {
		m.active.KeepConfirming(ctx)
		return nil
	})
	m.watcher.Go("instance", func(ctx context.Context) error {
		if m.active.AwaitLoss(ctx) {
			close(m.lost)
		}
		return nil
	})
	return nil
}

func (m *multiInstance) Lost() <-chan struct{} { return m.lost }

func (m *multiInstance) Leave(context.Context) error {
	m.watcher.Stop()
	if m.active == nil {
		return nil
	}
	return errors.Join(m.watcher.Wait(), m.history.Leave(m.active.Close))
}

func (m *multiInstance) tryLock() (io.Closer, error) {
	held, err := qmdir.Lock(m.dir, m.opt.Name)
	if errors.Is(err, qmdir.ErrRunning) {
		return nil, nil
	}
	return held, err
}

func (m *multiInstance) announce() {
	m.life.Send(lifecycle.Wait{As: lifecycle.StatusStandby})
	m.ownLog.Info().Str(obs.FieldAMQ, "AMQ8060I").Msgf("queue manager %s started as a standby instance", m.opt.Name)
	m.unit.Ready()
	if m.opt.OnStandby != nil {
		m.opt.OnStandby()
	}
}

// addFeature makes every call check the lease, and reports that a standby is permitted. m may be nil.
func (m *multiInstance) addFeature(f *features) error {
	if m == nil {
		return nil
	}
	m.metrics = append(m.metrics, m.samples)
	f.options.Replication.Lease = func() bool { return m.active.Err() == nil }
	if m.life.State().WaitedAs != "" {
		m.log.Info().Str(obs.FieldAMQ, "AMQ8352I").Msgf("the standby instance of %s on %s is becoming active", m.opt.Name, standby.Host())
	}
	f.providers = append(f.providers, admin.Provider{Object: "QMSTATUS", Amend: func(_ *executor.Request, row map[string]string) {
		row["STANDBY"] = "PERMIT"
	}})
	return nil
}

func (m *multiInstance) samples(emit func(obs.Sample)) {
	ready := 0.0
	if standby.RequireSuccessor(m.dir) == nil {
		ready = 1
	}
	emit(obs.Sample{Name: "qmgrd_standby_ready", Help: "1 if a standby instance is waiting and could take over.",
		Labels: []string{"qmgr"}, Values: []string{m.opt.Name}, Value: ready})
}

// prepareSwitchover returns a function that stops this instance and leaves the standby running.
func (m *multiInstance) prepareSwitchover() (func(store.StopMode), error) {
	if err := standby.RequireSuccessor(m.dir); err != nil {
		return nil, err
	}
	return func(mode store.StopMode) { m.life.Send(StopRequest{Mode: mode, Why: "a command"}) }, nil
}

// stopBoth ends the standby too.
func (m *multiInstance) stopBoth(mode store.StopMode) {
	if err := m.active.EndStandby(); err != nil {
		m.log.Error().Err(err).Msg("cannot tell the standby instance to end; it will take over")
	}
	m.life.Send(StopRequest{Mode: mode, Why: "a command"})
}
