package qmgr

import (
	"cmp"
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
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

// behindPrefix and a SUBID are the key in store.TableMeta of a durable subscription that is behind. The value is missed.Topics.First.
const behindPrefix = "sub-behind/"

// catchUp has the subscriptions that are behind.
type catchUp struct {
	budget missed.Budget
	added  chan struct{}
	saving invariants.Turn // guards behindSub.stored

	mu   invariants.Ranked[invariants.Leaf]
	subs map[*behindSub]bool
}

// behindSub is the state of a subscription that is behind. It is in catchUp.subs and in subState.behind until its topics are closed.
type behindSub struct {
	*missed.Topics
	sub    *pubsub.Sub
	key    []byte // nil unless the subscription is durable
	stored uint64 // the value under key; 0 if there is none

	// Only runCatchUp uses these.
	tracked    store.Seq // the queue's messages from this one on were put since the subscription has been behind; 0 until it is known
	allTracked bool      // no earlier put is uncommitted
	walk       *unlistedWalk
}

// unlistedWalk searches the subscription's retained publications for those with the numbers that missed.Topics could not list.
type unlistedWalk struct {
	from, upTo uint64
	page       pubsub.Page
}

func (c *catchUp) init() { c.subs, c.added = map[*behindSub]bool{}, make(chan struct{}, 1) }

// add puts a subscription behind, unless it is. It returns the subscription's state.
func (c *catchUp) add(s *pubsub.Sub, topics *missed.Topics) *behindSub {
	state := s.Owner.(*subState)
	b := &behindSub{Topics: topics, sub: s}
	if s.Durable {
		b.key = []byte(behindPrefix + HexID(s.ID))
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

// remove follows the closing of b's topics.
func (c *catchUp) remove(b *behindSub) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.subs, b)
	b.sub.Owner.(*subState).behind.CompareAndSwap(b, nil)
}

// loadBehind follows the load of the subscriptions and of the retained publications.
func (subs *Subscriptions) loadBehind() error {
	var stale []StateEntry
	err := subs.m.RangeState(store.TableMeta, []byte(behindPrefix), func(key, value []byte) error {
		o := subs.m.catalog.BySubID(string(key[len(behindPrefix):]))
		if o == nil || o.sub.Load() == nil || len(value) != 8 {
			stale = append(stale, StateEntry{Table: store.TableMeta, Key: slices.Clone(key)})
			return nil
		}
		stored := binary.BigEndian.Uint64(value)
		first := min(stored, subs.retain.Last()+1) // the numbers of nonpersistent publications can be used again
		subs.catchUp.add(o.sub.Load(), missed.Restored(&subs.catchUp.budget, first)).stored = stored
		return nil
	})
	if len(stale) > 0 {
		_ = subs.m.SubmitState(stale...).Wait(context.Background()) // the next start tries again
	}
	return err
}

// saveBehind stores which durable subscriptions are behind, and forgets those that are done. After a failure, the next call tries again.
func (subs *Subscriptions) saveBehind(list, done []*behindSub) {
	c := &subs.catchUp
	c.saving.Lock()
	defer c.saving.Unlock()
	var entries []StateEntry
	for _, b := range done {
		if b.stored != 0 {
			entries = append(entries, StateEntry{Table: store.TableMeta, Key: b.key})
		}
	}
	changed := map[*behindSub]uint64{}
	for _, b := range list {
		if first, found := b.First(); found && b.key != nil && first != b.stored {
			entries = append(entries, StateEntry{store.TableMeta, b.key, binary.BigEndian.AppendUint64(nil, first)})
			changed[b] = first
		}
	}
	if len(entries) == 0 {
		return
	}
	err := subs.m.SubmitState(entries...).Wait(context.Background())
	if err != nil {
		return // an entry that stays only repeats values after a restart
	}
	for b, first := range changed {
		b.stored = first
	}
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
	resolver := subs.copier(&uow{dry: new(DryRun)}, currentCopy) // so that no router counts it
	t, rc := resolver.destination(cfgOf(b.sub), nil)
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
		var value retain.Message
		err := subs.retain.ReadCurrent(&pubsub.RetainedAt{Topic: r.Topic}, &value)
		if err != nil {
			m.opt.Log.Error().Err(err).Str("topic", r.Topic).Msg("retained publications not readable")
		}
		if err == nil && value.Found && !r.Last.Supersedes(missed.StampOf(value.Head.MD, value.Body)) {
			refusal := copies.sendCurrentValue(s, r.Topic, &value.Head, value.Body)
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

func (c *copier) sendCurrentValue(s *pubsub.Sub, topic string, head *msghead.Head, body []byte) mqi.RC {
	p := newPublication(c.m, topic, head, body)
	p.opts, p.retained = mqi.MQPMO_RETAIN, true
	if currentCopy.wants(p, s, p.now().UnixMilli()) != discard.None {
		return 0
	}
	_, rc := c.send(s, p)
	return rc
}

// listNextPage makes the next unlisted topics due. It returns false if there are none.
func (subs *Subscriptions) listNextPage(b *behindSub) bool {
	if b.walk == nil {
		from, found := b.TakeUnlisted()
		if !found {
			return false
		}
		b.walk = &unlistedWalk{from: from, upTo: subs.retain.Last()}
	}
	w := b.walk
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
