package owed

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Interval is how often the queues without space are checked, and how often the progress is stored.
const Interval = time.Second

// maxTurn is how long the ledger searches for one switch before it serves the next.
const maxTurn = 50 * time.Millisecond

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

// Queues is the core's part of the delivery.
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
	// Put adds the topic's value if that is still owed. done is false if the copy must wait.
	Put(d *Debt, topic string) (c Copy, done bool)
	// Commit lets progress add entries to the unit's transaction, or to one that follows it.
	Commit(progress func(*store.Tx)) error
	// End follows Commit, once no publisher waits for the unit.
	End()
}

// Copy is what Unit.Put has done. It is zero if the value was not owed.
type Copy struct {
	Of      pubsub.RetainedRef
	Refusal mqi.RC // not zero if the queue can never take the value
}

// Ledger has the debts of one queue manager. It is safe for concurrent use.
type Ledger struct {
	opt   Options
	added chan struct{}

	// Only Run uses these.
	deliveries []*delivery
	waiters    []waiter

	mu           invariants.Ranked[invariants.Leaf]
	fresh        []*Record // added since Run last looked
	freshWaiters []waiter
}

// delivery is the state of one stored record.
type delivery struct {
	record *Record
	done   []byte  // the last doneBits that were written
	active []*Debt // those that are not stalled, in the order of their next pages
}

// waiter is a caller of Await.
type waiter struct {
	record *Record
	idle   chan struct{}
}

// New returns a ledger without debts. Load and Restore give it those of the last run.
func New(o Options) *Ledger { return &Ledger{opt: o, added: make(chan struct{}, 1)} }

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

// Await waits until the subscriptions of a switch have all that fits. A nil record stands for all switches. The error is that of ctx.
func (l *Ledger) Await(ctx context.Context, r *Record) error {
	w := waiter{r, make(chan struct{})}
	l.notify(func() { l.freshWaiters = append(l.freshWaiters, w) })
	invariants.Blocking("waiting for the delivery of retained publications")
	select {
	case <-w.idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Run delivers until ctx ends. The switches take turns, so that a large one does not hold up a small one. It needs no timer while nothing
// is owed.
func (l *Ledger) Run(ctx context.Context) {
	var retried time.Time
	for busy := false; ctx.Err() == nil; {
		isAwaited := l.takeFresh()
		if now := l.opt.Clock.Now(); !busy || isAwaited || now.Sub(retried) >= Interval {
			l.saveProgress()
			l.retryStalled()
			retried = now
		}
		for _, v := range l.deliveries {
			l.turn(ctx, v)
		}
		busy = l.isBusy(nil)
		if !busy || slices.ContainsFunc(l.waiters, l.isServed) {
			l.saveProgress()
			l.releaseWaiters()
		}
		if !busy {
			l.sleep(ctx)
		}
	}
}

func (l *Ledger) sleep(ctx context.Context) {
	var tick <-chan time.Time
	if len(l.deliveries) > 0 {
		tick = l.opt.Clock.After(Interval)
	}
	select {
	case <-ctx.Done():
	case <-l.added:
	case <-tick:
	}
}

// takeFresh takes up the new records and callers of Await, and reports whether there is a new caller.
func (l *Ledger) takeFresh() (isAwaited bool) {
	l.mu.Lock()
	fresh, waiters := l.fresh, l.freshWaiters
	l.fresh, l.freshWaiters = nil, nil
	l.mu.Unlock()
	for _, r := range fresh {
		l.deliveries = append(l.deliveries, &delivery{record: r, done: make([]byte, (len(r.debts)+7)/8), active: slices.Clone(r.debts)})
	}
	l.waiters = append(l.waiters, waiters...)
	return len(waiters) > 0
}

func (l *Ledger) retryStalled() {
	for _, v := range l.deliveries {
		for _, d := range v.record.debts {
			if d.stalled {
				d.stalled, v.active = false, append(v.active, d)
			}
		}
	}
}

// isBusy reports whether more can be done now for a switch, or for any if r is nil.
func (l *Ledger) isBusy(r *Record) bool {
	return slices.ContainsFunc(l.deliveries, func(v *delivery) bool { return len(v.active) > 0 && (r == nil || v.record == r) })
}

func (l *Ledger) isServed(w waiter) bool { return !l.isBusy(w.record) }

func (l *Ledger) releaseWaiters() {
	for _, w := range l.waiters {
		if l.isServed(w) {
			close(w.idle)
		}
	}
	l.waiters = slices.DeleteFunc(l.waiters, l.isServed)
}

func (l *Ledger) pageSize() int { return min(l.opt.PageSize, l.opt.Retained.BatchSize()) }

// turn sends one unit of work for a switch. Short pages of several debts share it.
func (l *Ledger) turn(ctx context.Context, v *delivery) {
	var served, batch []*Debt
	began, listed, limit := l.opt.Clock.Now(), 0, l.pageSize()
	for len(v.active) > 0 && listed < limit && ctx.Err() == nil && l.opt.Clock.Now().Sub(began) < maxTurn {
		d := v.active[0]
		served, v.active = append(served, d), v.active[1:]
		membudget.BrakeSometimes()
		ready := l.prepare(d, limit)
		if ready > 0 {
			batch, listed = append(batch, d), listed+ready
		}
	}
	l.send(batch, limit)
	v.active = append(v.active, slices.DeleteFunc(served, func(d *Debt) bool { return d.stalled || d.hasEnded() })...)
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
	topics, next, err := l.search(d, limit)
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

// search returns the topics of a debt's next page whose values are owed, and the page after it.
func (l *Ledger) search(d *Debt, limit int) (topics []string, next pubsub.Page, err error) {
	d.page.Limit = limit
	found, next := l.opt.Tree.RetainedForSub(d.Sub.Filter(), d.page)
	found = slices.DeleteFunc(found, func(at pubsub.RetainedAt) bool { // these need not be read
		return d.sent.has(at.Ref) || !d.Owes(at, func(old *Predecessor) bool { return old.takesAllOf(d.Sub) })
	})
	topics, err = l.opt.Queues.Owed(d, found)
	return topics, next, err
}

// Preview counts the values that a subscription would be owed if its switch took place now. It stops once there are more than limit.
// The debt must be of a record that is never stored.
func (l *Ledger) Preview(ctx context.Context, d *Debt, limit int) (values int, err error) {
	d.record.upTo = math.MaxUint64
	if d.record.covers(d.to, d.Sub) {
		return 0, nil
	}
	for !d.page.Done() && values <= limit && err == nil && ctx.Err() == nil {
		var topics []string
		topics, d.page, err = l.search(d, l.pageSize())
		values += len(topics)
	}
	return values, cmp.Or(err, ctx.Err())
}

// heldPage is a debt's part of a unit of work.
type heldPage struct {
	debt    *Debt
	ready   []missed.Ready
	release func(sent int)
	copies  []Copy // for the first topics of ready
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
	var pages []*heldPage
	committed := false
	defer func() {
		for _, p := range pages {
			p.end(committed)
		}
	}()
	for _, d := range batch {
		if limit == 0 {
			break
		}
		p := &heldPage{debt: d}
		p.ready, p.release = d.topics.Hold(min(l.opt.Queues.SpaceFor(d.Sub), limit))
		pages = append(pages, p)
		p.put(unit)
		limit -= len(p.copies)
	}
	err := unit.Commit(func(tx *store.Tx) {
		for _, p := range pages {
			p.store(tx)
		}
	})
	committed = err == nil
}

func (p *heldPage) put(unit Unit) {
	slices.SortFunc(p.ready, missed.ByTopic)
	for _, r := range p.ready {
		c, done := unit.Put(p.debt, r.Topic)
		if !done {
			return
		}
		p.copies = append(p.copies, c)
	}
}

func (p *heldPage) store(tx *store.Tx) {
	var numbers []uint64
	for _, c := range p.copies {
		if retain.Persistent(c.Of) {
			numbers = append(numbers, retain.Number(c.Of))
		}
	}
	if len(numbers) > 0 {
		p.debt.storeSent(tx, numbers)
	}
}

func (p *heldPage) end(committed bool) {
	if !committed {
		p.copies = nil
	}
	for i, c := range p.copies {
		if c.Refusal != 0 {
			p.debt.countRefusal(p.ready[i].Topic, c.Refusal)
		}
	}
	p.debt.stalled = len(p.copies) < len(p.ready)
	p.release(len(p.copies))
}

// saveProgress stores which debts have ended, and deletes the entries that no debt needs. After a failure, its next call tries again.
func (l *Ledger) saveProgress() {
	// A switch can end a debt at any moment, so everything below follows from one reading.
	needed, done := map[*Record]bool{}, map[*Record][]byte{}
	var tx store.Tx
	var ended []*Debt
	for _, v := range l.deliveries {
		r := v.record
		done[r] = r.doneBits()
		for i, d := range r.debts {
			if !isSet(done[r], i) {
				r.markNeeded(needed)
			} else if !isSet(v.done, i) {
				d.deleteSent(&tx)
				ended = append(ended, d)
			}
		}
	}
	for _, v := range l.deliveries {
		if r := v.record; !needed[r] {
			tx.Unset(store.TableMeta, r.key())
			tx.Unset(store.TableMeta, r.doneKey())
		} else if !bytes.Equal(done[r], v.done) {
			tx.Set(store.TableMeta, r.doneKey(), done[r])
		}
	}
	if tx.Len() == 0 {
		return
	}
	err := l.opt.Submit(&tx).Wait(context.Background())
	if err != nil {
		return
	}
	for _, d := range ended {
		d.sent = sent{}
	}
	for _, v := range l.deliveries {
		v.done = done[v.record]
	}
	l.deliveries = slices.DeleteFunc(l.deliveries, func(v *delivery) bool { return !needed[v.record] })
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
