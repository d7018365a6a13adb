package qmgr

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/events"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
	"github.com/qmgrd/qmgrd/internal/qmgr/observe"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Options of Open. Store, Clock and Log are required.
type Options struct {
	Name    string
	Dir     string // data directory, for DISPLAY QMSTATUS only
	Store   store.Store
	Clock   clock.Clock
	Log     *zerolog.Logger
	User    string // user id the manager runs as
	Group   string // that user's primary group
	Version string
	// InstallPath returns the directory of the installation. It may be nil.
	InstallPath func() string

	// Sharing is the queue-sharing group; nil if the queue manager belongs to none.
	Sharing Sharing

	Replication Replication

	// Listeners starts and stops what a LISTENER object names; nil where there is no network (tests). It must not
	// call back into the Manager.
	Listeners hosted.ListenerHost
	// Services runs the programs of SERVICE objects; nil where there are none.
	Services hosted.ServiceHost
	// NoAutoStart ignores CONTROL of listeners and services (strmqm -ns).
	NoAutoStart bool
	// Configured reports whether the start-up scripts have run; nil if there can be none.
	Configured func() bool
	// Security brings passwords, accounts and keys; nil where there are none.
	Security access.SecurityHost
	// Identities supplies LDAP and tokens. It may be nil.
	Identities access.IdentityHost
	Access     access.Settings
	// HostNames finds the names of an IP address that lead back to it, for CHLAUTH; nil where there is no network.
	HostNames func(ctx context.Context, ip string) ([]string, error)

	// NoFlowControl stops persistent puts from waiting for getters that have fallen behind.
	NoFlowControl bool
	// NoFastPaths turns off direct handoff, repeated puts, batched publications and the other fast paths of ADR 0004.
	NoFastPaths bool
	// Alarm may be nil. It refuses work when the process is near its memory limit.
	Alarm *alarm.Alarm

	// Changes records changes of definitions, and Trace follows messages. Both may be nil.
	Changes *changelog.Log
	Trace   *trace.Hub
	// History records what happens to messages. It may be nil.
	History *history.History

	// Extension points (ARCHITECTURE.md).
	Components []Component
	Hooks      []ObjectHook
	Routers    []Router

	Distributor Distributor // nil: publish/subscribe is local

	// Retained are sent to new subscribers like retained publications, but are not stored.
	Retained []SystemPublication
}

// Manager is one queue manager. All exported methods are safe for concurrent use.
type Manager struct {
	Alarm *alarm.Alarm // Options.Alarm, which the features share

	opt     Options
	catalog *catalog.Catalog[*Object]

	componentsStarted atomic.Int32

	stamps   msghead.Stamps
	discards *discard.Ledger
	recorder *observe.Recorder
	keyQuota *membudget.Quota // for the selector indexes of all queues

	deadLetters deadLetters

	units  atomic.Uint64 // of work that connections began
	resets resets
	cfgs   cfgShare
	self   atomic.Pointer[Object] // the queue manager's own object, once it was asked for
	limit  atomic.Pointer[limits] // as they were when last asked for
	noQmgr *Def                   // stands in for the QMGR definition while there is none

	totals totals
	subs   Subscriptions
	conns  Connections
	rt     runtime         // identifiers and the expiry scanner
	access *access.Control // who may do what
	disk   diskState
	initQs sync.Map // names that are, or were, the INITQ of a local queue
	look   topicLook
	merged mergedCopies
	xa     xaState // two-phase units of work
	delay  delays  // messages that are delivered later

	events     *events.Raiser
	statistics *statistics.Collector
	hosted     *hosted.Supervisor // listeners and services

	parts     [2]atomic.Bool // by Part: whether it runs
	state     atomic.Int32   // stateStarting …
	startedAt time.Time
	ctx       context.Context // ends with Stop
	cancel    context.CancelFunc
	wg        sync.WaitGroup // the manager's own goroutines
}

// States of a manager, as DISPLAY QMSTATUS prints them.
const (
	stateStarting int32 = iota
	stateRunning
	stateQuiescing
	stateStopped
)

var stateNames = [...]string{"STARTING", "RUNNING", "QUIESCING", "STOPPED"}

// Part is something of a queue manager that others than this package run.
type Part int

const (
	PartCommandServer Part = iota // reads SYSTEM.ADMIN.COMMAND.QUEUE
	PartChannels                  // message channels and their initiator
)

// SetRunning tells DISPLAY QMSTATUS whether a part runs. Until it is told, none does.
func (m *Manager) SetRunning(p Part, running bool) { m.parts[p].Store(running) }

func (m *Manager) partStatus(p Part) string {
	if m.parts[p].Load() {
		return "RUNNING"
	}
	return "STOPPED"
}

// Open loads the objects of a store and the messages of its queues. It creates nothing and starts no listener.
func Open(o Options) (*Manager, error) {
	m, err := newManager(o)
	if err != nil {
		return nil, err
	}
	if err := m.loadObjects(); err != nil {
		return nil, fmt.Errorf("loading objects of %s: %w", o.Name, err)
	}
	if m.Lookup(ClassQmgr, objdef.QmgrName) == nil {
		return nil, fmt.Errorf("queue manager %s: no queue manager definition in the store: create it first", o.Name)
	}
	if err := load(m); err != nil {
		return nil, err
	}
	return m, nil
}

// load builds what follows from the definitions, and reads the messages.
func load(m *Manager) error {
	if err := m.access.Load(m.ctx); err != nil {
		m.cancel()
		return fmt.Errorf("queue manager %s: %w", m.opt.Name, err)
	}
	m.subs.load()
	if err := m.subs.retain.Load(m.opt.Clock.Now()); err != nil {
		m.cancel()
		return fmt.Errorf("loading retained publications of %s: %w", m.opt.Name, err)
	}
	m.subs.convertRetainedTopics()
	if err := m.subs.dropManagedOrphans(); err != nil {
		m.cancel()
		return fmt.Errorf("removing managed queues of %s without subscription: %w", m.opt.Name, err)
	}
	if err := m.startMessaging(); err != nil {
		m.cancel()
		return fmt.Errorf("loading messages of %s: %w", m.opt.Name, err)
	}
	markers, err := m.subs.catchUp.Load()
	if err != nil {
		m.cancel()
		return fmt.Errorf("loading the subscriptions of %s that lack retained values: %w", m.opt.Name, err)
	}
	debts, err := m.subs.ledger.Load()
	if err != nil {
		m.cancel()
		return fmt.Errorf("loading the retained values that %s owes to new subscriptions: %w", m.opt.Name, err)
	}
	m.subs.restoreRetained()
	m.subs.restoreBehind(markers)
	m.subs.restoreOwed(debts)
	return nil
}

func newManager(o Options) (*Manager, error) {
	switch {
	case o.Name == "":
		return nil, fmt.Errorf("qmgr: a name is required")
	case o.Store == nil || o.Clock == nil || o.Log == nil:
		return nil, fmt.Errorf("qmgr: Store, Clock and Log are required")
	}
	m := &Manager{
		Alarm:     o.Alarm,
		opt:       o,
		startedAt: o.Clock.Now(),
		keyQuota:  index.NewKeyQuota(),
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.catalog = catalog.New(catalogHost{m}, catalog.Options{Store: o.Store, Dir: o.Dir, Log: o.Changes, Go: m.wg.Go})
	var err error
	if m.noQmgr, err = objdef.New("QMGR", o.Name); err != nil {
		return nil, err
	}
	m.discards = discard.NewLedger(o.Log, obs.NewRepeats(o.Clock),
		o.Clock.Now)
	m.recorder = observe.New(observe.Options{Clock: o.Clock, Ledger: m.discards, Trace: o.Trace, History: o.History,
		ControlQueues: controlQueues})
	m.access = newAccess(m)
	m.instrument()
	m.hosted = m.newSupervisor()
	m.subs.init(m)
	m.conns.init()
	m.xa.m = m
	m.deadLetters.m = m
	m.delay.init(m)
	return m, nil
}

// Name is the queue manager's name.
func (m *Manager) Name() string { return m.opt.Name }

// Serving reports whether the queue manager accepts commands: it is not stopping, and it holds its lease.
func (m *Manager) Serving() bool { return m.state.Load() < stateQuiescing && m.leased() }

// loadObjects reads every definition, and which channels are stopped.
func (m *Manager) loadObjects() error {
	if err := m.catalog.Load(); err != nil {
		return err
	}
	return m.loadStopped()
}

// Start opens the doors that objects name: listeners and services with CONTROL(QMGR) or CONTROL(STARTONLY). One that
// cannot start is logged and does not keep the others from it, as in the vendor's product.
func (m *Manager) Start(ctx context.Context) error {
	m.subs.logUnsaved(m.subs.retain.OpenRecords())
	m.state.Store(stateRunning)
	m.wg.Go(m.subs.runSaves)
	m.subs.tree.SetLoading(false)
	m.wg.Go(m.subs.runTopics)
	m.wg.Go(m.subs.runSweeps)
	m.wg.Go(m.subs.runExpiry)
	m.wg.Go(func() { m.subs.catchUp.Run(m.ctx, m.opt.Clock) })
	m.wg.Go(func() { m.subs.ledger.Run(m.ctx) })
	if err := m.addSystemObjects(ctx); err != nil {
		m.opt.Log.Error().Err(err).Msg("missing SYSTEM objects could not be created; the next start tries again")
	}
	if err := m.startComponents(ctx); err != nil {
		return err
	}
	m.wg.Go(m.delay.run) // after the components, which route what is due
	m.wg.Go(func() {
		m.hosted.RetryListeners(m.ctx, func(do func(hosted.Object)) { m.eachHosted(m.ctx, ClassListener, do) })
	})
	if !m.opt.NoAutoStart {
		m.eachHosted(ctx, ClassListener, m.hosted.AutostartListener)
		m.eachHosted(ctx, ClassService, m.hosted.AutostartService)
	}
	m.startEvents()
	return nil
}

// logLost names the queues whose nonpersistent messages an orderly end could not keep.
func (m *Manager) logLost(err error) {
	var ke *store.KeepError
	if !errors.As(err, &ke) {
		return
	}
	for _, id := range ke.Queues {
		name, why := "", "has NPMCLASS(HIGH)"
		if o := m.catalog.ByQueueID(id); o != nil {
			name = o.Name
		} else if id == store.StashQID {
			name, why = RetainedQueue, "has NPMCLASS(HIGH) or retained messages from MQTT, qmgrd publish or the console"
		}
		m.opt.Log.Error().Str(obs.FieldAMQ, "AMQ7492E").Err(ke.Err).Str("queue", name).
			Msgf("some or all of the nonpersistent messages on queue %s, which %s, could not be saved at shutdown of the "+
				"queue manager and are lost", name, why)
	}
}

// Stop ends the manager: services, connections by mode, then listeners, then the store.
func (m *Manager) Stop(ctx context.Context, mode store.StopMode) error {
	if m.state.Swap(stateQuiescing) == stateQuiescing {
		return fmt.Errorf("queue manager %s is already stopping", m.opt.Name)
	}
	m.eachHosted(context.Background(), ClassService, m.hosted.ShutDownService) // first: a quiesced stop waits for their connections
	if mode != store.Quiesce {
		m.eachHosted(context.Background(), ClassListener, m.hosted.ShutDownListener)
	}
	m.stopComponents(ctx, mode)
	m.quiesceConns(ctx, mode)
	if mode == store.Quiesce {
		m.eachHosted(context.Background(), ClassListener, m.hosted.ShutDownListener)
	}
	m.stopEvents(mode)
	m.stopMessaging()
	m.delay.applyNPMClass(mode)
	if m.opt.Sharing != nil {
		m.sharing().Close()
	}
	if mode != store.Preempt {
		m.subs.logUnsaved(m.subs.retain.CloseRecords())
		m.subs.catchUp.ConfirmMarkers()
	}
	m.cancel()
	recordStopLosses(m, mode)
	err := closeStore(m, mode)
	m.catalog.Close()
	invariants.Blocking("waiting for the goroutines of a queue manager")
	m.wg.Wait()
	m.discards.Close()
	m.state.Store(stateStopped)
	return err
}

// quiesceConns ends all connections. With store.Quiesce it first waits until applications disconnect or ctx ends.
func (m *Manager) quiesceConns(ctx context.Context, mode store.StopMode) {
	m.conns.quiescing.Store(true)
	if mode == store.Quiesce {
		for _, o := range m.localQueues(nil) {
			o.Queue.quiesce()
		}
		m.conns.awaitDisconnects(ctx)
	}
	m.conns.breakAll()
}
