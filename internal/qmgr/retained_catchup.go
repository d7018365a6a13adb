package qmgr

import (
	"cmp"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/catchup"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The core's side of package catchup: the queues of subscriptions that are behind, and their copies. retained_missed.go decides when a
// subscription falls behind.

// The methods of subState for catchup.Owner.
func (s *subState) Behind() *atomic.Pointer[catchup.Behind] { return &s.behind }
func (s *subState) Born() uint64                            { return s.born }
func (s *subState) HasEnded() bool                          { return s.gone.Load() }

// catchUpQueues is Subscriptions as a catchup.Queues.
type catchUpQueues struct{ subs *Subscriptions }

func (q catchUpQueues) SpaceFor(b *catchup.Behind) int { return q.subs.spaceFor(b) }

func (q catchUpQueues) PutCurrentValues(s *pubsub.Sub, ready []missed.Ready) (done int, finish func()) {
	u := &uow{latched: true} // a publisher that waits for these copies may hold a latch
	return q.subs.putCurrentValues(u, s, ready), u.unlatched
}

func (subs *Subscriptions) newCatchUp() *catchup.Tracker {
	m := subs.m
	return catchup.New(catchup.Options{Tree: subs.tree, Retained: subs.retain, Queues: catchUpQueues{subs}, PageSize: maxPage,
		Submit: m.opt.Store.Submit, Range: m.RangeState})
}

// restoreBehind puts the subscriptions with stored markers behind again. Load the subscriptions, the prepared units of work and all
// retained publications first.
func (subs *Subscriptions) restoreBehind(stored catchup.Stored) {
	find := func(subID string) *pubsub.Sub {
		if o := subs.m.catalog.BySubID(subID); o != nil {
			return o.sub.Load()
		}
		return nil
	}
	subs.catchUp.Restore(stored, find, subs.trackPrepared)
}

// trackPrepared assumes that the subscription's queue has refused the retained publications that an earlier run has prepared.
func (subs *Subscriptions) trackPrepared(b *catchup.Behind, first uint64) {
	for _, branch := range subs.m.xa.branches {
		if branch.prepared == nil {
			continue
		}
		for _, change := range branch.prepared.retained {
			if change.Head != nil && b.Sub.Filter().Match(change.Topic) {
				tracked := b.Begin(change.Topic)
				tracked.Refused(first)
				branch.prepared.tracked = append(branch.prepared.tracked, tracked)
			}
		}
	}
}

// queueForValues returns the queue of a subscription if retained values can be sent to it now, and otherwise nil.
func (subs *Subscriptions) queueForValues(s *pubsub.Sub) *Queue {
	if m := subs.m; m.state.Load() != stateRunning || m.Alarm.Refuses(anyPut) || subs.RetainedReadable() != 0 {
		return nil
	}
	t, rc := subs.previewDestination(cfgOf(s), nil)
	if rc != 0 || t.res != nil && t.res.putInhibited() {
		return nil
	}
	return t.q
}

// spaceForValues returns how many retained values the queue can take in the background. At least half of it stays free, so that they
// take no space that live publications need. The caller holds the queue's lock.
func (q *Queue) spaceForValues() int {
	cfg := q.cfg.Load()
	if q.refusal(cfg, cfg.maxBytes/2) != 0 {
		return 0
	}
	return max(cfg.maxDepth/2, 1) - q.depthLocked()
}

// spaceFor returns how many current values the queue of a subscription that is behind can take now.
func (subs *Subscriptions) spaceFor(b *catchup.Behind) (space int) {
	q := subs.queueForValues(b.Sub)
	if q == nil {
		return 0
	}
	q.under(func() {
		space = q.spaceForValues()
		if space <= 0 || b.AllTracked {
			return
		}
		b.Tracked = cmp.Or(b.Tracked, q.nextSeq)
		b.AllTracked = !q.hasUncommittedPutBefore(b.Tracked) // it could be a newer value
	})
	if !b.AllTracked {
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
	} else if head, cleared := subs.catchUp.ClearOf(r.Topic); cleared && !r.Refused {
		p = subs.emptyPublication(r.Topic, head)
	}
	if p == nil || r.Last.Supersedes(missed.StampOf(p.head.MD, p.body)) {
		return nil
	}
	return p
}

// emptyPublication returns the publication of a clear, from the header that keepClear has encoded.
func (subs *Subscriptions) emptyPublication(topic string, encoded []byte) *publication {
	head, _ := msghead.Decode(encoded)
	p := newPublication(subs.m, topic, head, nil)
	p.clears = true
	return p
}
