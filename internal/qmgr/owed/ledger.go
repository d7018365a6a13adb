package owed

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Interval is how often the queues without space are checked, and how often the progress is stored.
const Interval = time.Second

// Options are what a Ledger needs.
type Options struct {
	Tree     *pubsub.Tree
	Retained *retain.Store
	Clock    clock.Clock
	Queues   Queues
	PageSize int // the most values in one unit of work
	// Submit writes to the store, and Range reads the entries whose keys have a prefix.
	Submit func(*store.Tx) store.Ticket
	Range  func(table store.Table, prefix []byte, visit func(key, value []byte) error) error
}

// Queues is the core's part of the delivery. Only Ledger.Run calls it.
type Queues interface {
	// SpaceFor returns how many values the subscription's queue can take now.
	SpaceFor(s *pubsub.Sub) int
	// Owed reads retained publications, and returns the topics of those that the subscription wants and is owed.
	Owed(d *Debt, list []pubsub.RetainedAt) (topics []string, err error)
	// Begin starts a unit of work, after any pause of puts. It returns nil if the queue manager stops meanwhile.
	Begin() Unit
}

// Unit is a unit of work with owed values.
type Unit interface {
	// Put adds the topic's value if that is still owed. It returns false if the copy must wait.
	Put(d *Debt, topic string) bool
	Commit() error
	// End follows Commit, once no publisher waits for the unit.
	End()
}

// Ledger has the debts of one queue manager. It is safe for concurrent use.
type Ledger struct {
	opt   Options
	added chan struct{}

	// Only Run uses these.
	debts  []*Debt
	stored map[*Record][]byte // with the last doneBits that were written

	mu      invariants.Ranked[invariants.Leaf]
	fresh   []*Record       // added since Run last looked
	waiters []chan []string // of Await
}

// New returns a ledger without debts. Load and Restore give it those of the last run.
func New(o Options) *Ledger {
	return &Ledger{opt: o, added: make(chan struct{}, 1), stored: map[*Record][]byte{}}
}

// Add begins the delivery for a switch that has been committed. It does nothing after Record.EndDebts.
func (l *Ledger) Add(r *Record) {
	if len(r.debts) > 0 {
		l.notify(func() { l.fresh = append(l.fresh, r) })
	}
}

func (l *Ledger) notify(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	select {
	case l.added <- struct{}{}:
	default:
	}
}

// Await waits until everything that fits has been delivered, and returns the names of the subscriptions that are owed more.
// The error is that of ctx.
func (l *Ledger) Await(ctx context.Context) (waiting []string, err error) {
	result := make(chan []string, 1)
	l.notify(func() { l.waiters = append(l.waiters, result) })
	invariants.Blocking("waiting for the delivery of retained publications")
	select {
	case waiting = <-result:
		return waiting, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Run delivers until ctx ends. It needs no timer while nothing is owed.
func (l *Ledger) Run(ctx context.Context) {
	var waiters []chan []string
	for ctx.Err() == nil {
		waiters = append(waiters, l.takeFresh()...)
		idle := l.round(ctx)
		l.saveProgress()
		if !idle {
			continue
		}
		for _, result := range waiters {
			result <- l.waiting()
		}
		waiters = nil
		var tick <-chan time.Time
		if len(l.stored) > 0 {
			tick = l.opt.Clock.After(Interval)
		}
		select {
		case <-ctx.Done():
		case <-l.added:
		case <-tick:
		}
	}
}

// takeFresh takes up the new records, and returns the new callers of Await.
func (l *Ledger) takeFresh() (waiters []chan []string) {
	l.mu.Lock()
	fresh := l.fresh
	waiters, l.fresh, l.waiters = l.waiters, nil, nil
	l.mu.Unlock()
	for _, r := range fresh {
		l.debts, l.stored[r] = append(l.debts, r.debts...), make([]byte, (len(r.debts)+7)/8)
	}
	return waiters
}

func (l *Ledger) waiting() (names []string) {
	for _, d := range l.debts {
		names = append(names, d.Sub.Name)
	}
	return names
}

// round gives the debts a page each in turn, for about an Interval. It reports whether nothing more can be done now.
func (l *Ledger) round(ctx context.Context) (idle bool) {
	began, active := l.opt.Clock.Now(), slices.Clone(l.debts)
	for _, d := range active {
		d.stalled = false
	}
	for len(active) > 0 && ctx.Err() == nil && l.opt.Clock.Now().Sub(began) < Interval {
		l.pass(ctx, active)
		active = slices.DeleteFunc(active, func(d *Debt) bool { return d.stalled || d.hasEnded() })
	}
	l.debts = slices.DeleteFunc(l.debts, (*Debt).hasEnded)
	return len(active) == 0
}

// pass sends one page for each debt. Short pages share a unit of work.
func (l *Ledger) pass(ctx context.Context, debts []*Debt) {
	var batch []*Debt
	listed, limit := 0, min(l.opt.PageSize, l.opt.Retained.BatchSize())
	for _, d := range debts {
		if ctx.Err() != nil {
			return
		}
		membudget.BrakeSometimes()
		ready := l.prepare(d, limit)
		if ready > 0 {
			batch, listed = append(batch, d), listed+ready
		}
		if listed >= limit {
			l.send(batch, limit)
			batch, listed = batch[:0], 0
		}
	}
	l.send(batch, limit)
}

// prepare lists a debt's next page if it has nothing else to send, and returns how many topics are ready. It ends a debt that is paid, and
// stalls one that must wait.
func (l *Ledger) prepare(d *Debt, limit int) (ready int) {
	if d.hasEnded() || ownerOf(d.Sub).HasEnded() || !d.searched && d.record.covers(d.to, d.Sub) {
		d.End()
		return 0
	}
	if !d.searched {
		l.opt.Retained.Await(d.record.upTo)
		d.searched = true
	}
	hasSpace := l.opt.Queues.SpaceFor(d.Sub) > 0
	due, ready := d.topics.Count()
	switch {
	case !hasSpace && (d.hasMore || ready > 0), ready == 0 && due > 0 && d.page.Done():
		d.stalled = true
		return 0
	case ready > 0:
		return ready
	case d.page.Done():
		d.End()
		return 0
	}
	d.page.Limit = limit
	found, next := l.opt.Tree.RetainedForSub(d.Sub.Filter(), d.page)
	found = slices.DeleteFunc(found, func(at pubsub.RetainedAt) bool { // these need not be read
		return !d.Owes(at, func(old *Predecessor) bool { return old.takesAllOf(d.Sub) })
	})
	topics, err := l.opt.Queues.Owed(d, found)
	d.hasMore = len(topics) > 0 && !hasSpace // so a full queue takes no memory
	if err != nil || d.hasMore {
		d.stalled = true
		return 0
	}
	d.page = next
	for _, topic := range topics {
		d.topics.Add(topic)
	}
	return len(topics)
}

// send commits up to limit values. The publishers of retained publications for these subscriptions wait meanwhile.
func (l *Ledger) send(batch []*Debt, limit int) {
	if len(batch) == 0 {
		return
	}
	unit := l.opt.Queues.Begin()
	if unit == nil {
		return
	}
	defer unit.End()
	committed := false
	for _, d := range batch {
		if limit == 0 {
			break
		}
		ready, release := d.topics.Hold(min(l.opt.Queues.SpaceFor(d.Sub), limit))
		slices.SortFunc(ready, missed.ByTopic)
		done := 0
		defer func() {
			if !committed {
				done = 0
			}
			d.stalled = done < len(ready)
			release(done)
		}()
		for done < len(ready) && unit.Put(d, ready[done].Topic) {
			done++
		}
		limit -= done
	}
	committed = unit.Commit() == nil
}

// saveProgress stores which debts have ended, and deletes the records that no debt needs. After a failure, its next call tries again.
func (l *Ledger) saveProgress() {
	needed := map[*Record]bool{}
	for _, d := range l.debts {
		d.record.markNeeded(needed)
	}
	var tx store.Tx
	next := maps.Clone(l.stored)
	for r, written := range l.stored {
		next[r] = r.doneBits()
		if !needed[r] {
			tx.Unset(store.TableMeta, r.key())
			tx.Unset(store.TableMeta, r.doneKey())
			delete(next, r)
		} else if !bytes.Equal(next[r], written) {
			tx.Set(store.TableMeta, r.doneKey(), next[r])
		}
	}
	if tx.Len() == 0 {
		return
	}
	err := l.opt.Submit(&tx).Wait(context.Background())
	if err == nil {
		l.stored = next
	}
}

// markNeeded adds the record to a set, with the earlier ones that it consults.
func (r *Record) markNeeded(needed map[*Record]bool) {
	if r == nil || needed[r] {
		return
	}
	needed[r] = true
	for _, old := range r.predecessors {
		old.earlier.markNeeded(needed)
	}
}
