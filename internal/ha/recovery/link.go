// Package recovery keeps an asynchronous copy of a replicated queue manager in another region (docs/copy-in-another-region.md).
//
// Each region has a Raft group of package replica, and their leaders are connected. The live one sends its applied entries, and the
// other commits them again, together with its position. Package history decides the roles. One goroutine, the leader's loop, applies
// its rules and makes every commit; the others only read the last record.
package recovery

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	tick        = 100 * time.Millisecond
	startWait   = 2 * time.Second // for news of a takeover, before a live group serves
	stopWait    = 5 * time.Second // for a connected copy, at a clean stop
	retryPause  = 3 * time.Second // after a failed stream or rebase
	maxWarnings = 16              // different ones in a minute
)

// Config describes the link of the local instance.
type Config struct {
	QueueManager, Version string
	Name, Peer            string // of the groups
	Enabled               bool
	Listen                string   // host:port; "" if this group only calls
	Addresses             []string // of the other group
	TLS                   *tls.Config
	Store                 store.Options // with FS and Clock
	Log                   *zerolog.Logger

	// ReadRole returns GroupRole as the next start would read it.
	ReadRole func() (history.Role, error)
	// OnWaiting is called once if the leader does not serve at once.
	OnWaiting func()
	// StopServing must make the process stop its queue manager, call Finish, and start again. It must not wait for that.
	StopServing func()
}

// Link is the local end. It does nothing until its instance leads.
type Link struct {
	cfg      Config
	clk      clock.Clock
	id       uint64
	node     *replica.Node
	listener net.Listener
	ctx      context.Context
	cancel   context.CancelCauseFunc
	running  sync.WaitGroup

	lead   replica.Leadership     // set before record
	record atomic.Pointer[record] // the last that was committed; nil until the instance leads
	since  atomic.Uint64          // a copy of the store at this index or later has the current role

	chosen, conn atomic.Pointer[connection] // before and after the first reports
	serve        chan struct{}              // closed when the queue manager may start
	wake         chan struct{}
	calls        chan func()
	command      atomic.Bool // one is running
	serving      atomic.Bool // applications are admitted
	resolvedAt   atomic.Pointer[time.Time]
	currentAt    atomic.Int64
	rebases      atomic.Uint64
	progress     progress
	unsaved      atomic.Bool
	lacking      atomic.Int64 // as in report
	ownScratch   sync.Once    // either a replica removes the scratch directory, or the leader takes it over

	mu       invariants.Mutex
	problem  string
	tooLarge bool // problem is a tooLargeError
	warned   map[string]bool
	warnedAt time.Time

	loopState
}

// New binds the group's port.
func New(c Config, node *replica.Node) (_ *Link, err error) {
	l := &Link{cfg: c, clk: c.Store.Clock, id: random(), node: node, serve: make(chan struct{}), wake: make(chan struct{}, 1), calls: make(chan func())}
	if c.Enabled && c.Listen != "" {
		if l.listener, err = net.Listen("tcp", c.Listen); err != nil {
			return nil, fmt.Errorf("GroupLocalAddress: %w", err)
		}
	}
	l.ctx, l.cancel = context.WithCancelCause(context.Background())
	if l.listener != nil {
		l.running.Go(l.accept)
	}
	if c.Enabled {
		l.running.Go(l.prepareCalls)
	}
	l.running.Go(l.removeStaleScratch)
	l.running.Go(l.keepReadingRole)
	return l, nil
}

func random() uint64 {
	var b [8]byte
	rand.Read(b[:])
	return be.Uint64(b[:])>>11 | 1 // exact in any reader of JSON
}

// AwaitLive runs the link on a new leader, and returns when the queue manager may start. hasData counts only for a new link.
func (l *Link) AwaitLive(ctx context.Context, lead replica.Leadership, hasData bool) error {
	l.lead = lead
	l.ownScratch.Do(func() {})
	l.running.Go(func() { l.cancel(l.run(hasData)) })
	select {
	case <-l.serve:
		return nil
	case <-l.ctx.Done():
		return context.Cause(l.ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Admitted says that the queue manager accepts applications.
func (l *Link) Admitted() { l.serving.Store(true) }

// NoteUnsaved says that the stop has lost NPMCLASS(HIGH) messages. It precedes Finish.
func (l *Link) NoteUnsaved() { l.unsaved.Store(true) }

// Finish commits a handover if one is due, and gives a connected copy time to catch up. Call it after the queue manager has stopped.
func (l *Link) Finish(ctx context.Context) (err error) {
	select {
	case <-l.serve:
	default:
		return nil
	}
	l.serving.Store(false)
	err = l.call(ctx, l.finish)
	for began := l.clk.Now(); err == nil && l.clk.Now().Sub(began) < stopWait && clock.Sleep(ctx, l.clk, tick/10); {
		if !l.command.Load() && !l.copyIsBehind() {
			return nil
		}
	}
	if err == nil && l.state().Role == history.Live && l.copyIsBehind() {
		l.noteProblem(errors.New("the queue manager has stopped before the copy caught up, so a forced switch now would lose the rest"))
	}
	return err
}

// copyIsBehind reports whether a stop has a reason to wait.
func (l *Link) copyIsBehind() bool {
	c := l.connected()
	if c == nil || c.partitioned.Load() {
		return false
	}
	if l.state().Role != history.Live {
		return c.streaming.Load() // after a handover, the other group closes the connection when it is live
	}
	return !c.streaming.Load() || l.report(c).Backlog > 0
}

// Close ends the link. It waits for a commit in progress, unless the store has failed.
func (l *Link) Close() {
	l.cancel(context.Canceled)
	if l.listener != nil {
		l.listener.Close()
	}
	l.running.Wait()
}

// call runs fn in the leader's loop.
func (l *Link) call(ctx context.Context, fn func() error) error {
	result := make(chan error, 1)
	select {
	case l.calls <- func() { result <- fn() }:
		return <-result
	case <-l.ctx.Done():
		return context.Cause(l.ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *Link) state() history.State { return l.record.Load().At(l.lead.Log.Applied().Index) }

func (l *Link) moment() history.Moment {
	applied := l.lead.Log.Applied()
	return history.Moment{Group: l.cfg.Name, Random: random(), Term: applied.Term, Index: applied.Index, Millis: l.clk.Now().UnixMilli()}
}

// commit makes a unit of work durable together with the next record. An error with an unknown outcome ends the link.
func (l *Link) commit(tx *store.Tx, next record) (err error) {
	if err := context.Cause(l.ctx); err != nil {
		return err
	}
	next.write(tx, l.stored, next.Role == history.Live && !l.finished)
	if l.finished {
		err = l.lead.Log.CommitLast(tx)
	} else {
		err = l.lead.Store.Commit(l.ctx, tx)
	}
	if err != nil {
		return cmp.Or(l.lead.Log.Err(), err)
	}
	if next.IsSource() && (l.record.Load() == nil || next.Last() != l.stored.Last()) {
		l.since.Store(l.lead.Log.Applied().Index)
	}
	l.stored = next
	l.record.Store(&next)
	return nil
}

// noteProblem shows an error in the status, and logs it unless it has been logged lately.
func (l *Link) noteProblem(err error) {
	if isDisconnect(err) || l.ctx.Err() != nil {
		return
	}
	if network, ok := errors.AsType[*net.OpError](err); ok && network.Source != nil {
		err = network.Err // without the port numbers, which differ each time
	}
	text, now := fmt.Sprintf("%.*s", maxProblemLen, err), l.clk.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.problem = text
	_, l.tooLarge = errors.AsType[tooLargeError](err)
	if now.Sub(l.warnedAt) > time.Minute {
		l.warned, l.warnedAt = map[string]bool{}, now
	}
	if !l.warned[text] && len(l.warned) < maxWarnings {
		l.warned[text] = true
		l.cfg.Log.Warn().Str(obs.FieldAMQ, "AMQ3211W").Msgf("replication with group %s is interrupted: %s", l.cfg.Peer, text)
	}
}
