package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// The commit path of the active instance. Group commit, the overlay and nonpersistent messages work as in an ordinary store.

// maxInFlight is the number of entries that may be proposed and not yet applied.
const maxInFlight = 8

// Leader is what the active store needs from the consensus.
type Leader struct {
	Term uint64
	// Propose queues an entry. The entry must be applied in Term, or the store must be failed.
	Propose func(data []byte)
	// Space returns what the other voting instances have last reported.
	Space func() *ReplicaSpace
	// AwaitReports waits briefly until Space has reports from after the election. It may be nil.
	AwaitReports func()
}

// activeStore is the Store of the active instance.
type activeStore struct {
	*logStore
	leader  Leader
	applied chan struct{} // one signal for each entry of leader.Term

	stageTurn chan struct{} // holds a token while a batch is staged

	// Used by the committer only.
	inFlight   int
	stageCost  space.Cost    // what the staged batch has still to write
	commitTime time.Duration // a moving average
}

// Activate returns the Store of the leader, which must have applied an entry of its term. It may be called once.
// Call RestoreSaved before using the Store.
func (r *ReplicaLog) Activate(l Leader) Store {
	a := &activeStore{logStore: r.s, leader: l, applied: make(chan struct{}, maxInFlight), stageTurn: make(chan struct{}, 1)}
	r.active.Store(a)
	return a
}

// ErrBetterSuccessor says that an instance has left the saved messages to a replica. The store has not failed, but must not be used.
var ErrBetterSuccessor = errors.New("another instance has more disk space for the saved NPMCLASS(HIGH) messages")

// RestoreSaved restores the NPMCLASS(HIGH) messages that the previous active instance saved. It removes none from the table before it
// knows whether all fit, so that it can still return ErrBetterSuccessor.
func (r *ReplicaLog) RestoreSaved(ctx context.Context) error {
	r.ReleaseStopSpace()
	defer r.restored.Store(true)
	own := r.s.disk.refresh().WithoutRetained().Disk()
	err := r.s.loadSaved(ctx)
	if lacksSpace(err) && r.replicaCanRestore(own) {
		return ErrBetterSuccessor
	}
	if err == nil || lacksSpace(err) {
		err = r.s.restoreSaved(ctx, func(discarded error) { r.s.notice(WideDamage, discarded.Error()) })
	}
	return r.active.Load().checked(err)
}

// commitBatch replaces logStore.commitBatch. Once an entry is proposed the batch may still commit on the other instances, so the only
// possible error from then on is ErrFailed.
func (r *ReplicaLog) commitBatch(batch []*unit) {
	s, a := r.s, r.active.Load()
	e := &batchEncoder{limit: a.entryLimit(), flags: flagRemovesOnly, emit: a.propose}
	var cost space.Cost
	if i := slices.IndexFunc(batch, func(u *unit) bool { return u.tx.stage != nil }); i >= 0 && len(batch) > 1 {
		r.commitBatch(batch[:i])
		r.commitBatch(batch[i : i+1])
		r.commitBatch(batch[i+1:])
		return
	} else if i >= 0 {
		e, cost = a.takeStage(batch[0].tx)
	} else {
		batch, cost = a.admitBatch(batch)
	}
	defer s.disk.settle(cost)
	if len(batch) == 0 {
		return
	}
	e.mayPatch = r.mayPatch.Load()
	for _, u := range batch {
		e.pending += encodedSize(u.tx)
		if !u.mayUseReserve {
			e.flags &^= flagRemovesOnly
		}
	}
	began := s.clk.Now()
	for _, u := range batch {
		e.unit(u.tx)
	}
	err := e.end()
	if err == nil {
		err = a.awaitApplied(0)
	}
	if err != nil {
		s.finishAll(batch, s.fail(err))
		return
	}
	a.adaptJoinDelay(s.clk.Now().Sub(began))
	for _, u := range batch {
		s.cache.apply(u.tx)
		s.finish(u, nil)
	}
}

func (a *activeStore) entryLimit() int { return int(min(maxEntryData, a.opt.SegmentSize/4)) }

// maxJoinDelay limits adaptJoinDelay.
const maxJoinDelay = 2 * time.Millisecond

// adaptJoinDelay lets a lone put or get wait up to half the time of a commit for the other to share it. JoinDelay suits a local
// sync; after the longer replicated commit, the previous batch would never count as recent.
func (a *activeStore) adaptJoinDelay(took time.Duration) {
	a.commitTime = (7*cmp.Or(a.commitTime, took) + took) / 8
	a.com.SetDelay(max(a.opt.JoinDelay, min(a.commitTime/2, maxJoinDelay)))
}

// admitBatch refuses the units of work for which a majority that includes this instance has no space. It returns the others, and
// their cost for the caller to settle.
func (a *activeStore) admitBatch(batch []*unit) (admitted []*unit, charged space.Cost) {
	a.awaitSmallDelta()
	var logFull error
	if slices.ContainsFunc(batch, func(u *unit) bool { return !addsNothing(u.tx) }) {
		logFull = a.rep.awaitShortLog(a.opt.LogSegments)
		a.disk.refresh() // the append cannot be refused
	}
	admitted = batch[:0]
	for _, u := range batch {
		var cost space.Cost
		err := u.tx.checkRequirements()
		if err == nil {
			cost, u.mayUseReserve, err = a.admit(u.tx, logFull)
		}
		if err != nil {
			a.finish(u, cmp.Or(a.rep.Err(), err))
			continue
		}
		u.tx.accepted = true
		admitted, charged = append(admitted, u), charged.Plus(cost)
	}
	return admitted, charged
}

func (a *activeStore) propose(data []byte) error {
	if err := a.awaitApplied(maxInFlight - 1); err != nil {
		return err
	}
	if p := a.failure(); p != nil {
		return *p
	}
	a.inFlight++
	a.leader.Propose(data)
	return nil
}

// awaitApplied waits until at most n entries are in flight.
func (a *activeStore) awaitApplied(n int) error {
	for ; a.inFlight > n; a.inFlight-- {
		select {
		case <-a.applied:
		case <-a.failed:
			return *a.failure()
		}
	}
	return nil
}

// Close implements Store. It ends the commits and saves the NPMCLASS(HIGH) messages; the log stays open until ReplicaLog.Close.
func (a *activeStore) Close(m StopMode, keep func(QID) bool) error {
	if a.closed.Swap(true) {
		return ErrClosed
	}
	var drop error
	if m == Preempt {
		drop = ErrClosed
	}
	a.com.Stop(drop)
	if p := a.failure(); p != nil {
		return a.failedStop(m, keep, *p)
	}
	if m == Preempt || keep == nil {
		return nil
	}
	return a.saveMessages(keep, func(t *Tx) error {
		u := &unit{tx: t}
		a.rep.commitBatch([]*unit{u})
		return u.Err()
	})
}

// checked fails the store if err reports damage, so that an instance with an intact copy takes over.
func (a *activeStore) checked(err error) error {
	switch {
	case err == nil:
	case IsDamage(err):
		_ = a.fail(err)
		return ErrFailed // without the cause: callers skip a message that is ErrCorrupt
	case (errors.Is(err, errMoved) || errors.Is(err, ErrClosed)) && a.failure() != nil:
		return ErrFailed // the files were closed during the call
	}
	return err
}

// Submit implements Store. A unit of work that meets the end of the instance gets ErrFailed, like those before and after it.
func (a *activeStore) Submit(t *Tx) Ticket {
	if !t.place.Held { // otherwise Admit has done it, and the caller may hold a lock
		a.stage(t)
	}
	u := a.logStore.Submit(t).(*unit)
	if !u.Queued() && t.stage != nil {
		a.abandonStage(t)
	}
	if !u.Queued() && errors.Is(u.Err(), ErrClosed) {
		return refused(a.checked(u.Err()))
	}
	return u
}

// Commit implements Store.
func (a *activeStore) Commit(ctx context.Context, t *Tx) error {
	err := a.Submit(t).Wait(ctx)
	if errors.Is(err, ErrClosed) {
		return a.checked(err)
	}
	return err
}

// Read implements Store.
func (a *activeStore) Read(q QID, s Seq) (Rec, error) {
	rec, err := a.logStore.Read(q, s)
	return a.orCopy(messageKey{q, s}, rec, err)
}

// Peek implements Store.
func (a *activeStore) Peek(q QID, s Seq, buf []byte) (Rec, error) {
	rec, err := a.logStore.Peek(q, s, buf)
	return a.orCopy(messageKey{q, s}, rec, err)
}

// Live implements Store.
func (a *activeStore) Live(fn func(Live) error) error { return a.checked(a.logStore.Live(fn)) }

// Get implements Store.
func (a *activeStore) Get(table Table, key []byte) ([]byte, error) {
	v, err := a.logStore.Get(table, key)
	return v, a.checked(err)
}

// GetMany implements Store.
func (a *activeStore) GetMany(table Table, keys [][]byte, fn func(i int, v []byte) error) error {
	return a.checked(a.logStore.GetMany(table, keys, fn))
}

// Range implements Store.
func (a *activeStore) Range(table Table, from, to []byte, fn func(k, v []byte) error) error {
	return a.checked(a.logStore.Range(table, from, to, fn))
}
