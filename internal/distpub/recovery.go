package distpub

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/backup"
	"github.com/qmgrd/qmgrd/internal/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A restored or re-created queue manager holds publications until its neighbors have told it their subscriptions.

const (
	recoveryKey = "pubsub.1.recovery"
	// maxHold is the longest that a publication waits for a neighbor to report.
	maxHold = 5 * time.Minute
	// drainPoll is the interval between checks whether the held publications have left.
	drainPoll = 100 * time.Millisecond
)

// errHeld stops the reader of publications until the hold ends.
var errHeld = errors.New("publications are held during a recovery")

// recovery is the state of a recovery. The turn guards it, and each view has a copy.
type recovery struct {
	proxysub.Recovery
	awaited []pubsub.Peer // immutable; one without a name stands for the unknown members of its cluster
	hold    *hold         // nil once the held publications have left
	// drainBy is set when the hold ends. New publications follow the held ones through the queue until it is empty, or until then.
	drainBy time.Time
	expired bool // the hold was ended by maxHold, and a neighbor may still be unknown
}

type hold struct {
	ended  chan struct{}
	first  atomic.Pointer[time.Time] // when the limited wait began
	logged bool                      // guarded by the turn
}

// startLimit starts the time of maxHold, unless it is running.
func (h *hold) startLimit(now time.Time) { h.first.CompareAndSwap(nil, &now) }

// loadRecovery resumes a recovery, or starts one after a restore.
func (e *Engine) loadRecovery(ctx context.Context) error {
	e.turn.Lock()
	defer e.turn.Unlock()
	stored := proxysub.Recovery{Self: proxysub.IncarnationOf(e.m.QmgrDef().Get("QMID"))}
	err := e.m.RangeState(store.TableMeta, []byte(recoveryKey), func(_, data []byte) error { return json.Unmarshal(data, &stored) })
	if err != nil {
		return err
	}
	if !backup.IsMarkedRestored(e.dir) {
		e.enterPhase(stored)
		return nil
	}
	_ = e.loadState(ctx) // maintainRelations repeats and reports a failure
	next := stored.Restored(e.relations.state.Epoch, e.m.Clock().Now())
	if e.configuredParent() != "" || len(e.relations.state.Neighbors()) > 0 || e.sharesTopics() {
		next = next.Begin(stored.Self)
	}
	if err := e.storeRecovery(ctx, next); err != nil {
		return err
	}
	return backup.UnmarkRestored(e.dir)
}

// sharesTopics reports whether a cluster with other members has a topic.
func (e *Engine) sharesTopics() bool {
	shared := func(t directory.Topic) bool { return len(e.directory.Members(t.Cluster)) > 0 }
	return e.directory != nil && slices.ContainsFunc(e.directory.Topics(), shared)
}

// checkAddressee starts a recovery if a message was meant for an earlier incarnation. The caller holds the turn.
func (e *Engine) checkAddressee(ctx context.Context, m *proxysub.Message) error {
	if !e.recovery.IsNews(m.To) {
		return nil
	}
	next := e.recovery.Begin(m.To)
	if state := e.relations.state; e.recovery.Phase != proxysub.Holding && state.Serving().Active {
		next.Remembers = state.Epoch // this parent may have delivered publications, so a forgotten one is left instead of resumed
	}
	if err := e.storeRecovery(ctx, next); err != nil {
		return err
	}
	if m.Cluster == "" {
		e.inquiries[m.From] = unasked
	}
	e.recovery.awaited = e.findAwaited()
	e.updateView()
	e.logRecovery(proxysub.Holding)
	e.schedule()
	return nil
}

func (e *Engine) storeRecovery(ctx context.Context, next proxysub.Recovery) error {
	value, _ := json.Marshal(next) // plain data always encodes
	err := e.m.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: []byte(recoveryKey), Value: value}).Wait(context.WithoutCancel(ctx))
	if err == nil {
		e.enterPhase(next)
	}
	return err
}

// enterPhase begins or ends the hold.
func (e *Engine) enterPhase(next proxysub.Recovery) {
	r := &e.recovery
	switch was := r.Phase; {
	case next.Phase == proxysub.Holding && was != proxysub.Holding:
		*r = recovery{Recovery: next, hold: &hold{ended: make(chan struct{})}}
		e.inquiries = map[string]inquiry{}
		e.resyncAll()
	case next.Phase != proxysub.Holding && was == proxysub.Holding:
		r.Recovery, r.drainBy = next, e.m.Clock().Now().Add(maxHold)
		r.expired = slices.ContainsFunc(r.awaited, func(p pubsub.Peer) bool { return !e.isLinked(p) })
		e.endInquiries()
		e.resendAll() // with the probes that have waited
		r.awaited = e.findAwaited()
		e.updateView()
		close(r.hold.ended)
		e.schedule()
	case next.Backlog && r.hold == nil: // after a restart
		*r = recovery{Recovery: next, hold: &hold{ended: make(chan struct{})}, drainBy: e.m.Clock().Now().Add(maxHold)}
		close(r.hold.ended)
	default:
		r.Recovery = next
	}
}

// maintainRecovery finds out who is still awaited, and moves on to the next phase.
func (e *Engine) maintainRecovery(ctx context.Context) error {
	r, now := &e.recovery, e.m.Clock().Now()
	if r.Phase == "" && r.hold == nil {
		return nil
	}
	defer e.updateView()
	if r.Phase != proxysub.Holding && r.hold != nil && (e.drained() || now.After(r.drainBy)) {
		r.hold, r.expired, r.Backlog = nil, false, false
		e.updateView() // at once, so that publishers add nothing to the queue that later publications would overtake
		e.repairLinks(e.newRequest(), func(pubsub.Peer) bool { return true })
		if err := e.storeRecovery(ctx, r.Recovery); err != nil {
			return err
		}
	}
	if r.Phase == "" {
		return nil
	}
	if err := e.inquire(ctx); err != nil {
		return err
	}
	awaited := e.findAwaited()
	if e.clustersDue.Load() && len(r.awaited) > 0 { // the links do not reflect the directory yet, and another run follows
		return nil
	}
	r.awaited = awaited
	if r.Phase == proxysub.Holding && len(e.links) > 0 && !slices.ContainsFunc(awaited, e.isLinked) {
		r.hold.startLimit(now) // only partners remain, which may never answer
	}
	deadline := r.deadline()
	timeUp := !deadline.IsZero() && !now.Before(deadline)
	next := r.Advance(len(awaited), timeUp || e.awaitsOnlyDeadParent(), e.relations.state.Epoch)
	e.logRecovery(next.Phase)
	if next.Phase == r.Phase {
		return nil
	}
	return e.storeRecovery(ctx, next)
}

// awaitsOnlyDeadParent reports whether a change of PARENT waits only for the backup's parent, which cannot be reached. All other
// partners have then answered, so none is a forgotten neighbor, and the hold can end without a loss.
func (e *Engine) awaitsOnlyDeadParent() bool {
	r, state := &e.recovery, e.relations.state
	p := state.Parent
	leaving := p.Active && !state.Moving() && p.Since <= r.Remembers && p.Name != e.configuredParent()
	return leaving && slices.Equal(r.awaited, []pubsub.Peer{{QMgr: p.Name}}) && e.isDown(p.Name)
}

func (e *Engine) drained() bool {
	o := e.m.Lookup(qmgr.ClassQueue, qmgr.PublicationQueue)
	if o == nil || o.Queue == nil {
		return true
	}
	use := o.Queue.Use()
	return use.Depth == 0 && !use.Uncommitted
}

// deadline returns when the hold ends at the latest. It is zero while nothing has to wait.
func (r *recovery) deadline() time.Time {
	if r.Phase != proxysub.Holding || r.hold.first.Load() == nil {
		return time.Time{}
	}
	return r.hold.first.Load().Add(maxHold)
}

// recoveryTimer fires when maintainRecovery has work that no message announces.
func (e *Engine) recoveryTimer() <-chan time.Time {
	v := e.view.Load()
	switch r := &v.recovery; {
	case r.Phase == proxysub.Holding && v.state.Parent.Name != e.configuredParent(): // see awaitsOnlyDeadParent
		return e.m.Clock().After(retryDelay)
	case !r.deadline().IsZero():
		return e.m.Clock().After(max(r.deadline().Sub(e.m.Clock().Now()), retryDelay))
	case r.hold != nil && r.Phase != proxysub.Holding:
		return e.m.Clock().After(drainPoll)
	}
	return nil
}

func (e *Engine) logRecovery(next proxysub.Phase) {
	r := &e.recovery
	switch names := describePeers(r.awaited); {
	case next == "":
		e.log.eventf(zerolog.InfoLevel, msgRecovered, "publish/subscribe has recovered: no queue manager is awaited any longer")
	case next != r.Phase:
		effect := "Each gets all publications until it reports. " + awaitedRemedy
		if unknown := slices.DeleteFunc(slices.Clone(r.awaited), e.isLinked); len(unknown) > 0 {
			effect = fmt.Sprintf("These may be forgotten neighbors, whose subscribers now miss publications: %.500s", describePeers(unknown))
		}
		e.log.eventf(zerolog.WarnLevel, msgRecoveryOverdue, "publications are no longer held, although %.500s has not reported. %s",
			names, effect)
	case next == proxysub.Holding && !r.hold.logged && names != "":
		r.hold.logged = true
		e.log.eventf(zerolog.WarnLevel, msgRecovering, "this queue manager was restored or re-created, so publications from and for others "+
			"wait on %s for up to %v. It awaits the subscriptions of %.500s. %s", qmgr.PublicationQueue, maxHold, names, awaitedRemedy)
	}
}

// isLinked reports whether there is a link to a peer's queue manager, in the hierarchy or in a cluster.
func (e *Engine) isLinked(peer pubsub.Peer) bool {
	return slices.ContainsFunc(e.Peers(), func(p pubsub.Peer) bool { return p.QMgr == peer.QMgr })
}

// parentToFollow returns PARENT, unless its change must wait until the present parent is known. That wait has the limit of a hold.
func (e *Engine) parentToFollow() string {
	present, configured := e.relations.state.Parent.Name, e.configuredParent()
	if e.recovery.Phase != proxysub.Holding {
		return configured
	}
	if present != configured || e.relations.state.Moving() {
		e.recovery.hold.startLimit(e.m.Clock().Now())
	}
	return present
}

// checkHold returns errHeld if a publication must stay on its queue.
func (e *Engine) checkHold(ctx context.Context, m *proxysub.Message) (err error) {
	if e.view.Load().recovery.IsNews(m.To) {
		e.turn.Lock()
		err = e.checkAddressee(ctx, m)
		e.turn.Unlock()
	}
	if r := &e.view.Load().recovery; r.Phase == proxysub.Holding {
		r.hold.startLimit(e.m.Clock().Now())
		e.schedule()
		return errHeld
	}
	return err
}

func (e *Engine) awaitEndOfHold(ctx context.Context) {
	if h := e.view.Load().recovery.hold; h != nil {
		select {
		case <-h.ended:
		case <-ctx.Done():
		}
	}
}

// heldCopy returns the copy with which a local publication waits on this queue manager's own publication queue.
func (e *Engine) heldCopy(topic string, interested []pubsub.Peer) []qmgr.Forward {
	m := proxysub.Message{From: e.m.Name(), Publication: &proxysub.Publication{Held: true}}
	instead := func() []qmgr.Forward {
		e.log.logf(zerolog.WarnLevel, msgRecoveryOverdue, qmgr.PublicationQueue, "a publication on %.200q cannot be held, because %s does "+
			"not accept it. It is sent to the known neighbors, and forgotten ones miss it", topic, qmgr.PublicationQueue)
		return routing{e: e}.route(topic, interested)
	}
	return []qmgr.Forward{{Peer: pubsub.Peer{QMgr: e.m.Name()}, Header: m.Encode(), Instead: instead}}
}

// toAwaited adds copies for the neighbors whose subscriptions are unknown. They must not hold up a publisher or a known
// subscriber, so they are required only for a received publication that has no other destination.
func (r *routing) toAwaited(topic string) {
	e, dry, known := r.e, r.dry, len(r.copies)
	if t, viaHost := r.v.topics.Find(topic); t != nil && !viaHost && (r.in.Relay || r.from.Cluster == "") {
		r.toInterested(t.Cluster, r.v.recovery.awaited)
	}
	r.throughHierarchy(r.v.recovery.awaited)
	hasOther := slices.ContainsFunc(r.copies[:known], isDestination)
	if r.from != proxysub.Local && !hasOther && !r.in.Spare && !e.hasLocalSubscriber(topic) {
		return
	}
	for i := known; i < len(r.copies); i++ {
		name := r.copies[i].QMgr
		r.copies[i].Instead = func() []qmgr.Forward {
			if !dry {
				e.log.logf(zerolog.WarnLevel, msgRecoveryOverdue, name, "%s has not reported its subscriptions, and its transmission queue "+
					"is unavailable or half full. It misses the publications for which it has no proxy subscription here", name)
			}
			return nil
		}
	}
}

// isDestination reports whether an entry of a route is neither a spare copy nor only a note that a replay is owed.
func isDestination(f qmgr.Forward) bool { return f.Header != nil && !f.Optional }

func (e *Engine) hasLocalSubscriber(topic string) bool {
	return slices.ContainsFunc(e.m.Topics().Match(nil, topic), func(s *pubsub.Sub) bool { return s.Type != pubsub.SubProxy })
}

var errStranded = rejection{errors.New("its subscribers are still unknown after a recovery; retry it once all neighbors are ACTIVE"),
	mqi.MQRC_UNKNOWN_REMOTE_Q_MGR}

// stranded reports whether a publication that was held until the time was up has no destination.
func (r routing) stranded(topic string) bool {
	if !r.e.view.Load().recovery.expired || r.in.Spare || r.replay {
		return false
	}
	r.dry = true
	return !r.e.hasLocalSubscriber(topic) && !slices.ContainsFunc(r.route(topic, r.e.m.Subscriptions().InterestedPeers(topic)), isDestination)
}
