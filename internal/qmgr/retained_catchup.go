package qmgr

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A subscription is behind if it may lack the retained value of a topic; retained_missed.go notes that. It catches up when at most half
// of its queue is in use, so that the current values take no space that live publications need.

// catchUpInterval is how often the queues of subscriptions that are behind are checked.
const catchUpInterval = time.Second

// catchUp has the subscriptions that are behind.
type catchUp struct {
	budget missed.Budget
	added  chan struct{}

	clears       missed.Clears
	deadLettered atomic.Bool // the copy of a retained publication has been, in this run or an earlier one

	saving  invariants.Turn         // guards markers, and is held while they or clears are submitted
	markers map[string]behindMarker // by behindSub.key

	mu   invariants.Ranked[invariants.Leaf]
	subs map[*behindSub]bool
}

// behindSub is the state of a subscription that is behind. It is in catchUp.subs and in subState.behind until its topics are closed.
type behindSub struct {
	*missed.Topics
	sub *pubsub.Sub
	key string // of its marker in the store; empty unless the subscription is durable

	hasUnitMarker atomic.Bool

	// Only runCatchUp uses these.
	tracked    store.Seq // the queue's messages from this one on were put since the subscription has been behind; 0 until it is known
	allTracked bool      // no earlier put is uncommitted
	walk       *unlistedWalk
}

// unlistedWalk searches the subscription's retained publications and clears for those with the numbers that missed.Topics could not list.
type unlistedWalk struct {
	from, upTo uint64
	cleared    []string // topics that are still to be listed
	page       pubsub.Page
}

func (c *catchUp) init() {
	c.subs, c.markers, c.added = map[*behindSub]bool{}, map[string]behindMarker{}, make(chan struct{}, 1)
}

// add puts a subscription behind, unless it is. It returns the subscription's state.
func (c *catchUp) add(s *pubsub.Sub, topics *missed.Topics) *behindSub {
	state := s.Owner.(*subState)
	b := &behindSub{Topics: topics, sub: s}
	if s.Durable {
		b.key = behindPrefix + HexID(s.ID)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if current := state.behind.Load(); current != nil {
		return current
	}
	state.behind.Store(b)
	c.subs[b] = true
	select {
	case c.added <- struct{}{}:
	default:
	}
	return b
}

// all returns the subscriptions in the order of their creation.
func (c *catchUp) all() []*behindSub {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Keys(c.subs), func(a, b *behindSub) int {
		return cmp.Compare(a.sub.Owner.(*subState).born, b.sub.Owner.(*subState).born)
	})
}

// remove forgets a subscription that has caught up or ended. Close b's topics first, so that no publisher adds to them.
func (c *catchUp) remove(b *behindSub) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.subs, b)
	b.sub.Owner.(*subState).behind.CompareAndSwap(b, nil)
}

// runCatchUp runs until the manager ends. It needs no timer while no subscription is behind.
func (subs *Subscriptions) runCatchUp() {
	m, c := subs.m, &subs.catchUp
	for {
		if len(c.all()) == 0 {
			select {
			case <-m.ctx.Done():
				return
			case <-c.added:
			}
		}
		if !clock.Sleep(m.ctx, m.opt.Clock, catchUpInterval) {
			return
		}
		subs.catchUpAll()
	}
}

func (subs *Subscriptions) catchUpAll() {
	c := &subs.catchUp
	var left, done []*behindSub
	for _, b := range c.all() {
		if hasEnded(b.sub) {
			b.Close()
		} else {
			subs.sendCurrentValues(b)
		}
		finished := (b.walk == nil || hasEnded(b.sub)) && b.CloseIfDone()
		if !finished {
			left = append(left, b)
			continue
		}
		done = append(done, b)
		c.remove(b)
	}
	subs.saveBehind(left, done)
}

// maxCatchUpPages bounds one subscription's share of a round, so that the others get their turn.
const maxCatchUpPages = 256

func (subs *Subscriptions) sendCurrentValues(b *behindSub) {
	m := subs.m
	retrying := b.TakeRetried()
	if retrying { // one current value after all of them is enough
		return
	}
	for range maxCatchUpPages {
		if m.state.Load() != stateRunning || m.Alarm.Refuses(anyPut) || subs.RetainedReadable() != 0 {
			return
		}
		space := min(subs.spaceFor(b), subs.retain.BatchSize(), maxPage)
		if space <= 0 {
			return
		}
		u, offered := &uow{latched: true}, 0 // a publisher that waits for Send may hold a latch
		sent := b.Send(space, func(ready []missed.Ready) int {
			offered = len(ready)
			return subs.putCurrentValues(u, b.sub, ready)
		})
		u.unlatched()
		if sent < offered {
			return
		}
		if offered > 0 {
			continue
		}
		if listed := subs.listNextPage(b); !listed {
			return
		}
	}
}

// spaceFor returns how many current values the subscription's queue can take now.
func (subs *Subscriptions) spaceFor(b *behindSub) (space int) {
	t, rc := subs.previewDestination(cfgOf(b.sub), nil)
	if rc != 0 || t.res != nil && t.res.putInhibited() {
		return 0
	}
	q, cfg := t.q, t.q.cfg.Load()
	q.under(func() {
		if q.refusal(cfg, cfg.maxBytes/2) != 0 {
			return
		}
		space = max(cfg.maxDepth/2, 1) - q.depthLocked()
		if space <= 0 || b.allTracked {
			return
		}
		b.tracked = cmp.Or(b.tracked, q.nextSeq)
		b.allTracked = !q.hasUncommittedPutBefore(b.tracked) // it could be a newer value
	})
	if !b.allTracked {
		return 0
	}
	return space
}

// hasUncommittedPutBefore is called with the queue's lock.
func (q *Queue) hasUncommittedPutBefore(seq store.Seq) (found bool) {
	if q.msgs.Uncommitted() > q.msgs.Got() {
		q.msgs.Each(func(_ uint32, e index.Entry) bool {
			found = e.Uncommitted() && e.Seq < seq
			return !found
		})
	}
	return found
}

// putCurrentValues commits u with copies for the topics, until one must wait. It returns how many need nothing more.
func (subs *Subscriptions) putCurrentValues(u *uow, s *pubsub.Sub, ready []missed.Ready) (done int) {
	m := subs.m
	defer m.leftover(u)
	copies := subs.copier(u, currentCopy)
	for _, r := range ready {
		if p := subs.currentValue(r); p != nil && currentCopy.wants(p, s, p.now().UnixMilli()) == discard.None {
			_, refusal := copies.send(s, p)
			if mover.Classify(refusal) != mover.Refused {
				break
			}
		}
		done++
	}
	err := m.commit(u)
	if err != nil {
		return 0
	}
	return done
}

// currentValue returns the publication that a subscription still needs on a topic, or nil.
func (subs *Subscriptions) currentValue(r missed.Ready) *publication {
	if r.Clear != nil {
		return subs.emptyPublication(r.Topic, r.Clear)
	}
	var value retain.Message
	err := subs.retain.ReadCurrent(&pubsub.RetainedAt{Topic: r.Topic}, &value)
	if err != nil {
		subs.m.opt.Log.Error().Err(err).Str("topic", r.Topic).Msg("retained publications not readable")
		return nil
	}
	var p *publication
	if value.Found {
		p = newPublication(subs.m, r.Topic, &value.Head, value.Body)
		p.opts, p.retained = mqi.MQPMO_RETAIN, true
	} else if last, cleared := subs.catchUp.clears.Of(r.Topic); cleared && !r.Refused {
		p = subs.emptyPublication(r.Topic, last.Head)
	}
	if p == nil || r.Last.Supersedes(missed.StampOf(p.head.MD, p.body)) {
		return nil
	}
	return p
}

// listNextPage makes the next unlisted topics due. It returns false if there are none.
func (subs *Subscriptions) listNextPage(b *behindSub) bool {
	if b.walk == nil {
		from, found := b.TakeUnlisted()
		if !found {
			return false
		}
		b.walk = &unlistedWalk{from: from, upTo: subs.retain.Last(), cleared: subs.clearedTopics(b.sub.Filter(), from)}
	}
	w := b.walk
	if n := min(len(w.cleared), maxPage); n > 0 {
		for _, topic := range w.cleared[:n] {
			if _, replaced := subs.tree.RetainedRefOf(topic); !replaced { // otherwise a page lists it
				b.Add(topic)
			}
		}
		w.cleared = w.cleared[n:]
		return true
	}
	var found []pubsub.RetainedAt
	w.page.Limit = maxPage
	found, w.page = subs.tree.RetainedForSub(b.sub.Filter(), w.page)
	for _, at := range found {
		if n := retain.Number(at.Ref); w.from <= n && n <= w.upTo {
			b.Add(at.Topic)
		}
	}
	if w.page.Done() {
		b.walk = nil
	}
	return true
}
