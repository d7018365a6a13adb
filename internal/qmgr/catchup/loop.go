package catchup

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

const (
	// Interval is how often the queues of subscriptions that are behind are checked.
	Interval = time.Second
	// maxPages bounds one subscription's share of a round, so that the others get their turn.
	maxPages = 256
)

// unlistedWalk searches the subscription's retained publications and clears for those with the numbers that missed.Topics could not list.
type unlistedWalk struct {
	from, upTo uint64
	cleared    []string // topics that are still to be listed
	page       pubsub.Page
}

// Run calls Round until ctx ends. It needs no timer while no subscription is behind.
func (t *Tracker) Run(ctx context.Context, clk clock.Clock) {
	for {
		if t.Len() == 0 {
			select {
			case <-ctx.Done():
				return
			case <-t.added:
			}
		}
		if !clock.Sleep(ctx, clk, Interval) {
			return
		}
		t.Round()
	}
}

// Round sends each subscription the values for which it has space, and forgets those that have caught up. Only one may run at a time.
func (t *Tracker) Round() {
	var left, done []*Behind
	for _, b := range t.all() {
		owner := ownerOf(b.Sub)
		if owner.HasEnded() {
			b.Close()
		} else {
			t.sendCurrentValues(b)
		}
		finished := (b.walk == nil || owner.HasEnded()) && b.CloseIfDone()
		if !finished {
			left = append(left, b)
			continue
		}
		done = append(done, b)
		t.remove(b)
	}
	t.saveMarkers(left, done)
}

func (t *Tracker) sendCurrentValues(b *Behind) {
	retrying := b.TakeRetried()
	if retrying { // one current value after all of them is enough
		return
	}
	for range maxPages {
		space := min(t.opt.Queues.SpaceFor(b), t.opt.Retained.BatchSize(), t.opt.PageSize)
		if space <= 0 {
			return
		}
		offered, finish := 0, func() {}
		sent := b.Send(space, func(ready []missed.Ready) (done int) {
			offered = len(ready)
			done, finish = t.opt.Queues.PutCurrentValues(b.Sub, ready)
			return done
		})
		finish()
		if sent < offered {
			return
		}
		if offered > 0 {
			continue
		}
		if listed := t.listNextPage(b); !listed {
			return
		}
	}
}

// listNextPage makes the next unlisted topics due. It returns false if there are none.
func (t *Tracker) listNextPage(b *Behind) bool {
	if b.walk == nil {
		from, found := b.TakeUnlisted()
		if !found {
			return false
		}
		b.walk = &unlistedWalk{from: from, upTo: t.opt.Retained.Last(), cleared: t.clearedTopics(b.Sub.Filter(), from)}
	}
	w := b.walk
	if n := min(len(w.cleared), t.opt.PageSize); n > 0 {
		for _, topic := range w.cleared[:n] {
			if _, replaced := t.opt.Tree.RetainedRefOf(topic); !replaced { // otherwise a page lists it
				b.Add(topic)
			}
		}
		w.cleared = w.cleared[n:]
		return true
	}
	var found []pubsub.RetainedAt
	w.page.Limit = t.opt.PageSize
	found, w.page = t.opt.Tree.RetainedForSub(b.Sub.Filter(), w.page)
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
