// Package distpub runs distributed publish/subscribe: it serves the SYSTEM.INTER.QMGR queues and carries out the decisions
// of packages routing, recovery, hierarchy, topicroute and proxysub. publications.go follows a received publication.
//
// A publication moves in one unit of work from SYSTEM.INTER.QMGR.PUBS to its subscribers and transmission queues. All
// other messages are idempotent: their effects are committed before they are removed from their queue, and after a
// restart the queue manager exchanges a snapshot of the proxy subscriptions with each peer. They are numbered and confirmed,
// so they can arrive late, twice, out of order or not at all. Package replay sends the retained publications.
package distpub

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/freshness"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/incident"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
	"github.com/qmgrd/qmgrd/internal/network/distpub/replay"
	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
	"github.com/qmgrd/qmgrd/internal/network/distpub/topicroute"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	controlQueue = "SYSTEM.INTER.QMGR.CONTROL"
	requestQueue = "SYSTEM.INTER.QMGR.FANREQ"
	stateQueue   = "SYSTEM.HIERARCHY.STATE"

	retryDelay    = time.Second
	maxRetryDelay = 30 * time.Second
	// maintenancePause lets a burst of changes share one maintenance run.
	maintenancePause = 20 * time.Millisecond
)

// Engine is the distributed publish/subscribe of one queue manager.
type Engine struct {
	// ReceiverClusters lists the clusters to which the queue manager belongs. It may be replaced before Start.
	ReceiverClusters func() []string
	// SenderDown reports whether the channel of a transmission queue is stopped or retrying. It may be replaced before Start.
	SenderDown func(queue string) bool
	// SenderState reports whether a channel to a queue manager runs, and whether one is down. It may be replaced before Start.
	SenderState func(queue, manager string) (running, down bool)
	// ChannelPartner returns the queue manager to which a channel is connected, or "". It may be replaced before Start.
	ChannelPartner func(channel string) string
	// RetrySenders ends the retry interval of the channels to a queue manager. It may be replaced before Start.
	RetrySenders func(manager string)

	dir       string
	queues    systemQueues
	directory directory.Directory // nil without clusters
	m         *qmgr.Manager
	log       logger
	counters  counters
	replays   *replay.Service
	freshness freshness.Tracker
	stamps    stamps
	losses    losses
	view      atomic.Pointer[view]
	exchanges exchanges
	statuses  peerStatuses
	incidents incident.Table
	stop      func()

	startedAt      time.Time
	controlAtStart mqi.Token // the mark of the control queue

	runID    uint32             // see hierarchy.Entry
	entries  atomic.Uint64      // the last number in this run
	arrivals hierarchy.Arrivals // used only by the reader of publications
	recent   arrivalTable       // likewise

	pending  pending
	retrying atomic.Bool // the last maintenance run failed

	reports reports

	interest interestTable

	// turn orders all changes of relations and proxy subscriptions, and guards the fields below.
	turn      invariants.Turn
	relations relations
	clusters  clusters
	links     map[pubsub.Peer]*link
	standing  []qmgr.Subscription // interest that no subscription accounts for
	branches  branches
	repairs   repairs
	recovery  recovery.State
	holdEnded chan struct{} // is closed when the latest hold ends
	move      move
	bypass    bypass

	topicWatch *topicWatch // nil unless a restored cluster member may lack clustered topics
}

// view is an immutable snapshot of the topology, read by publishers without a lock.
type view struct {
	routing.View
	links      map[pubsub.Peer]*link // only for Told
	recovery   recovery.State
	holdEnded  <-chan struct{}
	topicWatch *topicWatch
	awaited    sync.Map // the members that a routing.Uncovered note has named in the log
}

// New creates an engine and adds it to the options of a queue manager. dir may be nil; otherwise its component must
// already be in the options, so that it starts first.
func New(o *qmgr.Options, dir directory.Directory) *Engine {
	e := &Engine{
		ReceiverClusters: func() []string { return nil },
		SenderDown:       func(string) bool { return false },
		SenderState:      func(string, string) (bool, bool) { return false, false },
		ChannelPartner:   func(string) string { return "" },
		RetrySenders:     func(string) {},

		dir:       o.Dir,
		directory: dir,
		log:       logger{o.Log, obs.NewRepeats(o.Clock)},
		pending:   pending{wake: make(chan struct{}, 1)},
		interest:  newInterestTable(),
		clusters:  clusters{table: topicroute.New(o.Name, nil)},
		links:     map[pubsub.Peer]*link{},
		repairs:   repairs{unconfirmed: map[pubsub.Peer]proxysub.ReplayRequest{}},
	}
	e.queues = systemQueues{identity: auth.System(o.User), log: e.log, putStatus: map[string]mqi.RC{}}
	e.view.Store(&view{View: routing.View{Self: o.Name, Topics: e.clusters.table}})
	o.Distributor = e
	o.Components = append(o.Components, e)
	executor.In(o).Add(e.commands()...)
	executor.In(o).Checks = append(executor.In(o).Checks, e.checks()...)
	o.Hooks = append(o.Hooks, e.hooks()...)
	return e
}

// Start loads the topology and starts serving the system queues. Unavailable queues are logged and retried.
func (e *Engine) Start(ctx context.Context, m *qmgr.Manager) (err error) {
	e.m, e.queues.m = m, m
	e.startedAt, e.controlAtStart = m.Clock().Now(), e.queues.mark(controlQueue)
	e.runID = uint32(proxysub.Digest(m.Name() + e.startedAt.Format(time.RFC3339Nano)))
	e.replays, err = replay.Load(m, replayNetwork{e})
	if err := errors.Join(err, e.loadMembers(), e.stamps.load(m), e.losses.load(m), e.loadRequests()); err != nil {
		return err
	}
	if err := e.loadRecovery(ctx); err != nil {
		return err
	}
	e.startTopicWatch()
	if e.directory != nil {
		e.directory.Watch(func() { e.pending.schedule(taskReadClusters) })
		e.pending.add(taskReadClusters)
	}
	e.maintain(ctx)
	e.replayLosses()
	e.stop = spawn(context.WithoutCancel(ctx), e.run)
	return nil
}

// Stop ends the engine's goroutines. Applications that are still connected can go on publishing to transmission queues.
func (e *Engine) Stop(context.Context, store.StopMode) {
	e.stop()
	e.log.repeats.Close()
}

// spawn runs each task in a goroutine. stop cancels them and waits.
func spawn(ctx context.Context, tasks ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, task := range tasks {
		wg.Go(func() { task(ctx) })
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

func (e *Engine) mode() string { return e.m.QmgrDef().Get("PSMODE") }
