// Package cluster makes a queue manager a member of clusters. It advertises the local definitions through the protocol
// of package repos, resolves names against what the others advertise, and defines the cluster-sender channels.
//
// All changes go through Service.update, which commits them and then publishes an immutable view. Opens, puts and
// displays read the view. A queue manager without cluster definitions opens no connection and runs no timer.
package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	commandQueue   = "SYSTEM.CLUSTER.COMMAND.QUEUE"
	transmitPrefix = "SYSTEM.CLUSTER.TRANSMIT."
	transmitQueue  = transmitPrefix + "QUEUE"
	transmitModel  = transmitPrefix + "MODEL.QUEUE"

	tickInterval = time.Second
	// coalesceDelay lets a script's definitions share one update.
	coalesceDelay = 20 * time.Millisecond
)

// Channels runs the cluster-sender channels. *channel.Engine implements it.
type Channels interface {
	AddSender(name string)
	StartSender(name string)
	RemoveSender(name string)
	SenderState(name string) channel.Change
	Probe(ctx context.Context, name string, attrs channel.Attributes) (channel.Partner, error)
}

// Options configure a Service.
type Options struct {
	Channels Channels
	Clients  Clients
	User     string   // the queue manager's own user
	Hosts    []string // advertised for a cluster-receiver whose CONNAME has no host
	Auto     AutoCluster
}

// Service is the cluster support of one queue manager.
type Service struct {
	opt    Options
	qm     *qmgr.Manager
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	view    atomic.Pointer[view]
	changes atomic.Uint64 // counts changes to local definitions
	wake    signal        // for maintain
	sweep   signal        // for sweepSenders
	workers sync.Once

	// These end the sleep of an idle worker, which then resumes its ticks.
	updated       signal // for maintain
	senderChanged signal // for sweepSenders

	turn        invariants.Turn // guards repo; held over commits
	repo        *repository     // nil until loaded, and after a failed commit
	queueStatus [2]mqi.RC       // of the system queues, as last logged; guarded by turn

	// suspension is held by SUSPEND and RESUME QMGR, so that a receiver is never stopped after the command that should start it.
	suspension invariants.Turn

	chooser  chooser
	misses   recent // names that the full repositories did not know
	logged   recent
	warnings warnings
	queries  atomic.Uint64
	counters counters

	mu       invariants.Mutex
	watchers []func()

	formerReceivers formerReceivers // used by the repository in its turn, and kept when that is reloaded
}

// signal wakes one goroutine without blocking the sender.
type signal chan struct{}

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// take clears the signal, and reports whether it was raised.
func (s signal) take() bool {
	select {
	case <-s:
		return true
	default:
		return false
	}
}

// New returns a service, which Register adds to a queue manager.
func New(o Options) *Service {
	s := &Service{opt: o, wake: make(signal, 1), sweep: make(signal, 1), updated: make(signal, 1), senderChanged: make(signal, 1)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.view.Store(&view{replaced: make(chan struct{})})
	return s
}

// Register adds the service to the options of a queue manager.
func (s *Service) Register(o *qmgr.Options) {
	s.chooser.absent = func(member string) bool { return o.Sharing != nil && o.Sharing.IsAbsent(member) } // the group registers later
	o.Routers = append([]qmgr.Router{s}, o.Routers...)
	o.Components = append(o.Components, s)
	executor.In(o).AddChecks(s.checks()...)
	o.Hooks = append(o.Hooks, s.hooks()...)
	executor.In(o).Add(s.commands()...)
}

// Start loads the repositories. It implements qmgr.Component.
func (s *Service) Start(_ context.Context, m *qmgr.Manager) error {
	s.qm = m
	if err := s.turnLoad(); err != nil {
		return err
	}
	s.changes.Add(1)
	s.becomeAutoRepository()
	s.current()
	s.wg.Go(s.maintain)
	return nil
}

// Stop implements qmgr.Component.
func (s *Service) Stop(context.Context, store.StopMode) {
	s.cancel()
	s.wg.Wait()
	s.turn.Lock()
	defer s.turn.Unlock()
	s.unload()
}

// current returns a view that includes all local definitions made so far. It may wait for a commit.
func (s *Service) current() *view {
	if s.view.Load().changes != s.changes.Load() {
		s.report(s.update(func(*repository) error { return nil }))
	}
	return s.view.Load()
}

// maintain advertises local changes and drives the protocol's timers.
func (s *Service) maintain() {
	for s.ctx.Err() == nil {
		began := s.now()
		idle := s.tick()
		s.defineAutoSenders()
		var tick <-chan time.Time
		var updated signal
		if v := s.view.Load(); len(v.clusters) > 0 || len(v.senders) > 0 || v.changes != s.changes.Load() {
			s.workers.Do(s.startWorkers)
			tick = s.qm.Clock().After(max(idle, tickInterval))
			if idle > tickInterval {
				updated = s.updated
			}
		}
		took := s.now().Sub(began)
		select {
		case <-s.wake:
			s.pause(min(coalesceDelay+2*took, tickInterval), nil)
		case <-updated:
			s.updated.raise() // for tick
		case <-tick:
		case <-s.ctx.Done():
		}
	}
}

// tick runs the timers. It returns how long they have nothing to do, unless another update comes.
func (s *Service) tick() (idle time.Duration) {
	busy := s.updated.take()
	old, next, err := s.updateInTurn(func(r *repository) error {
		r.tick()
		idle = r.idleTime()
		return nil
	})
	if old != next {
		s.announce(old, next)
	}
	s.report(err)
	if busy || err != nil || s.opt.Auto.Uniform { // defineAutoSenders retries with each tick
		return 0
	}
	return idle
}

func (s *Service) startWorkers() {
	s.wg.Go(s.readCommands)
	s.wg.Go(s.sweepSenders)
	s.wg.Go(s.nameSenders)
	if s.opt.Auto.Uniform {
		s.wg.Go(s.balance)
	}
}

func (s *Service) now() time.Time { return s.qm.Clock().Now() }

// pause waits for the duration or the signal, which may be nil. It returns false if the service stops.
func (s *Service) pause(d time.Duration, early signal) bool {
	select {
	case <-s.qm.Clock().After(d):
	case <-early:
	case <-s.ctx.Done():
	}
	return s.ctx.Err() == nil
}

// await waits until a view satisfies done, but no longer than limit.
func (s *Service) await(ctx context.Context, limit time.Duration, done func(*view) bool) {
	timeout := s.qm.Clock().After(limit)
	for v := s.view.Load(); !done(v); v = s.view.Load() {
		select {
		case <-v.replaced:
			continue
		case <-timeout:
		case <-ctx.Done():
		case <-s.ctx.Done():
		}
		return
	}
}
