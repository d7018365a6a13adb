package aggr

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/flow/waits"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Queues reaches the storage queues inside one unit of work.
type Queues interface {
	Put(queue string, md *mqi.MD, body []byte) error
	// Take removes the first message with these identifiers; a zero identifier matches any. md is nil if there is none.
	Take(queue string, msgID, correlID mqi.ID) (md *mqi.MD, body []byte, err error)
}

// deadlockTimeout ends a wait for a lock by a unit of work that holds another. The holder may be waiting for a message.
const deadlockTimeout = 10 * time.Second

// ErrDeadlock asks the caller to back out and try again.
var ErrDeadlock = waits.ErrDeadlock

// anyID matches every identifier in Take and generates one in Put.
var anyID mqi.ID

type lockKey struct {
	id      mqi.ID
	isReply bool
}

// Tx is the aggregation work of one unit of work. The caller runs Flush, commits or backs out, and then calls End.
//
// Errors are sticky: after the first one every method does nothing, and the unit of work must be backed out.
type Tx struct {
	// Thread holds the locks.
	Thread *waits.Thread
	// OnReply, if set, sees each stored reply as it is removed from its queue. It may drop the data.
	OnReply func(*Reply) error
	// AwaitPrepared, if set, waits for the prepared units of work that change a record with this identifier. Such a unit may have
	// released its locks, and its requests may have been answered already.
	AwaitPrepared func(mqi.ID) error
	// Observer may be nil.
	Observer Observer
	// CommitEarlier, if set, ends the units of work that Finish has taken from this Tx.
	CommitEarlier func()

	ctx    context.Context
	queues Queues
	work   Finished // so far
	err    error
}

// Finished is what remains to be done when a unit of work ends.
type Finished struct {
	held        map[heldKey]*working
	outcomes    []*Outcome
	corrections []func() // of the index and the Observer, after a commit
}

// sharedLock exists while a Tx holds it or waits for it.
type sharedLock struct {
	*waits.Lock
	users  int
	commit func() // ends the unit of work that holds the lock, if that has finished
}

type heldKey struct {
	store *Store
	lockKey
}

// working is a locked aggregation, including the changes of this unit of work.
type working struct {
	aggregation
	// replies are written by Flush, because a unit of work cannot get back what it has put.
	replies []Reply
	// controlIsNew means that this unit of work put the control record, and so cannot consume it.
	completesLater bool // see ReplyLater
	controlIsNew   bool
}

// Begin starts a Tx. ctx ends its waits for locks.
func Begin(ctx context.Context, queues Queues) *Tx {
	return &Tx{Thread: &waits.Thread{}, ctx: ctx, queues: queues}
}

// Err returns the first error.
func (tx *Tx) Err() error { return tx.err }

// Flush writes the replies that did not complete their aggregations.
func (tx *Tx) Flush() error {
	for key, w := range tx.work.held {
		for i := range w.replies {
			Aggregator{tx, key.store, w.group.Name}.putReply(ReplyQueue, anyID, key.id, &w.replies[i])
		}
		w.replies = nil
	}
	return tx.err
}

// End releases the locks once the unit of work has ended. The Tx can then be used for the next one.
func (tx *Tx) End(committed bool) {
	tx.work.End(committed)
	tx.work, tx.err = Finished{}, nil
}

// Finish takes the place of End for a unit of work that has been flushed, but will be committed later. Its locks stay held, and
// a Tx that needs one of them calls commit, which must lead to Finished.End. If one is waiting already, awaited is true, and
// the caller must commit at once.
func (tx *Tx) Finish(commit func()) (rest *Finished, awaited bool) {
	rest, tx.work = new(tx.work), Finished{}
	for key := range rest.held {
		key.store.mu.Lock()
		l := key.store.locks[key.lockKey]
		l.commit, awaited = commit, awaited || l.users > 1
		key.store.mu.Unlock()
	}
	return rest, awaited
}

// End releases the locks once the unit of work has ended.
func (f *Finished) End(committed bool) {
	if committed {
		for _, correct := range f.corrections {
			correct()
		}
		for _, o := range f.outcomes {
			o.store.mu.Lock()
			o.store.group(o.name).count(o, o.store.clock.Now)
			o.store.mu.Unlock()
		}
	}
	for key := range f.held {
		key.store.leaveLock(key.lockKey, true)
	}
}

// OnCommit arranges a call for when the unit of work has been committed.
func (tx *Tx) OnCommit(correct func()) { tx.work.corrections = append(tx.work.corrections, correct) }

// Fail records an error, which may be nil.
func (tx *Tx) Fail(err error) {
	if tx.err == nil {
		tx.err = err
	}
}

// lock returns the state behind a key once this Tx holds it. After an error the state is empty.
func (tx *Tx) lock(s *Store, key lockKey) *working {
	if w := tx.work.held[heldKey{s, key}]; w != nil {
		return w
	}
	if tx.err != nil {
		return &working{}
	}
	l, commitHolder := s.joinLock(key)
	if commitHolder != nil {
		commitHolder()
	}
	if !l.TryAcquire(tx.Thread) {
		var timeout <-chan time.Time
		if len(tx.work.held) > 0 {
			timeout = s.clock.After(deadlockTimeout)
		}
		if tx.err = l.Acquire(tx.ctx, tx.Thread, timeout); tx.err != nil {
			s.leaveLock(key, false)
			return &working{}
		}
	}
	if tx.work.held == nil {
		tx.work.held = map[heldKey]*working{}
	}
	w := &working{}
	tx.work.held[heldKey{s, key}] = w
	tx.awaitPrepared(key.id)
	if tx.err == nil {
		w.aggregation = s.snapshot(key.id)
	}
	return w
}

func (tx *Tx) awaitPrepared(id mqi.ID) {
	if tx.err == nil && tx.AwaitPrepared != nil {
		tx.err = tx.AwaitPrepared(id)
	}
}

// joinLock adds a user to a lock. commitHolder is not nil if a finished unit of work holds the lock.
func (s *Store) joinLock(key lockKey) (_ *waits.Lock, commitHolder func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.locks[key]
	if l == nil {
		l = &sharedLock{Lock: waits.NewLock()}
		s.locks[key] = l
	}
	l.users++
	return l.Lock, l.commit
}

// leaveLock removes a user from a lock, and releases the lock if that user held it.
func (s *Store) leaveLock(key lockKey, held bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.locks[key]
	if held {
		l.commit = nil
		l.Release()
	}
	if l.users--; l.users == 0 {
		delete(s.locks, key)
	}
}

// Aggregator applies events to the aggregations of one name. Check Tx.Err before using a result.
type Aggregator struct {
	tx    *Tx
	store *Store
	name  string
}

// Aggregator selects an aggregate name in a store.
func (tx *Tx) Aggregator(s *Store, name string) Aggregator { return Aggregator{tx, s, name} }

func (a Aggregator) lock(id mqi.ID) *working { return a.tx.lock(a.store, lockKey{id: id}) }

// lockUnknown guards the stored unknown replies with one reply identifier, and their timers.
func (a Aggregator) lockUnknown(replyID mqi.ID) { a.tx.lock(a.store, lockKey{replyID, true}) }

func (a Aggregator) put(kind Kind, msgID, correlID mqi.ID, persistent bool, r record) {
	if a.tx.err != nil {
		return
	}
	r.name = a.name
	md := mqi.DefaultMD()
	md.Format, md.MsgID, md.CorrelID, md.Priority, md.Persistence = recordFormat, msgID, correlID, 0, mqi.MQPER_NOT_PERSISTENT
	if persistent {
		md.Persistence = mqi.MQPER_PERSISTENT
	} else {
		md.ReplyToQ = r.source // the queue manager reads it at shutdown
	}
	a.tx.Fail(a.tx.queues.Put(QueueName(a.store.prefix, kind), &md, r.encode()))
}

func (a Aggregator) putReply(kind Kind, msgID, correlID mqi.ID, reply *Reply) {
	r, err := reply.record(a.name)
	a.tx.Fail(err)
	a.put(kind, msgID, correlID, reply.Persistent(), r)
}

// taken is a record that has been removed from its queue.
type taken struct {
	record
	md *mqi.MD
}

// take returns nil if there is no such record.
func (a Aggregator) take(kind Kind, msgID, correlID mqi.ID) *taken {
	if a.tx.err != nil {
		return nil
	}
	md, body, err := a.tx.queues.Take(QueueName(a.store.prefix, kind), msgID, correlID)
	if a.tx.Fail(err); md == nil {
		return nil
	}
	r, err := decodeRecord(body)
	a.tx.Fail(err)
	return &taken{r, md}
}

func (a Aggregator) replyOf(t *taken) Reply {
	reply, err := t.reply()
	reply.Source = t.md.ReplyToQ
	if a.tx.Fail(err); a.tx.err == nil && a.tx.OnReply != nil {
		a.tx.Fail(a.tx.OnReply(&reply))
	}
	return reply
}
