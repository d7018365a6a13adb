package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// ReplicaLog is a store whose recovery log is a replicated log. Its owner supplies the consensus: it calls Append from one goroutine,
// and Apply and Activate from another. The other methods are safe for concurrent use.
type ReplicaLog struct {
	s *logStore

	// Guarded by s.ck.mu.
	index     entryIndex
	end       position      // after the last synced frame
	applied   Applied       // the last entry that was applied
	boundary  Applied       // the last one that left no batch unfinished: the state that the delta has
	frozen    Applied       // the boundary of the last freeze
	gate      uint64        // no checkpoint before this index is applied; see freeze
	complete  bool          // the state file is as a complete checkpoint left it
	exact     bool          // and that checkpoint applied no later removals
	staging   bool          // a staged batch is unfinished
	keptFrom  uint32        // the segments before it are given up
	waiters   int           // callers that are interrupting checkpoints
	interrupt chan struct{} // closed while there are any

	copies   CopySource
	retained retained
	remote   remoteNeed
	batches  openBatches // used by Apply only
	active   atomic.Pointer[activeStore]

	leaderSpace     atomic.Pointer[SpaceReport] // see FollowSpace
	writtenAtReport atomic.Uint64               // logStore.written when leaderSpace last had a report
	restored        atomic.Bool                 // RestoreSaved has ended
	waitedInVain    atomic.Int64                // clock.Ticks of the last commit that got no newer report

	loading       atomic.Bool  // see replaceContents
	retainedBytes atomic.Int64 // see measureRetained
	spaceWaiters  atomic.Int32 // callers that wait for the retained log to be given up

	needed   atomic.Uint64 // see Retain
	format   atomic.Uint32 // see AllowFormat
	mayPin   atomic.Bool   // see NoteReadable
	mayPatch atomic.Bool   // see AllowPatches
	closed   atomic.Bool
	damaged  chan error // see Damaged
}

func newReplicaLog(s *logStore) *ReplicaLog {
	return &ReplicaLog{s: s, interrupt: make(chan struct{}), damaged: make(chan error, 1), batches: newOpenBatches(s.files.addExtents),
		copies: func(QID, Seq, func(Rec) bool) (Rec, bool) { return Rec{}, false }}
}

// AllowFormat sets the newest replication format that may be written, because all instances read it.
func (r *ReplicaLog) AllowFormat(format uint16) {
	r.format.Store(uint32(format))
	r.NoteReadable(format)
}

// AllowPatches says that every instance that may receive this log has recorded EntryFormatPatched.
func (r *ReplicaLog) AllowPatches() { r.mayPatch.Store(true) }

// NoteReadable says that all instances have once reported that they read a format. That is enough to pin files, which must not stop
// while an instance is down: the shared bodies in the log have no space for their copies.
func (r *ReplicaLog) NoteReadable(format uint16) {
	if format >= formatStaged {
		r.mayPin.Store(true)
	}
}

// Bounds returns the index before the first entry in the log, and the index of the last.
func (r *ReplicaLog) Bounds() (prev, last uint64) {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	return r.index.prev, r.index.last()
}

// Committed returns the highest commit index that a restart would find.
func (r *ReplicaLog) Committed() uint64 {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	return r.index.commit
}

// Applied returns the last entry that was applied.
func (r *ReplicaLog) Applied() Applied {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	return r.applied
}

// Term returns the term of an entry within Bounds, both included.
func (r *ReplicaLog) Term(index uint64) (term uint64, ok bool) {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	return r.index.term(index)
}

// BytesAfter returns the size of the entries after index that are still in the log.
func (r *ReplicaLog) BytesAfter(index uint64) uint64 {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	next, ok := r.index.slot(max(index, r.index.prev) + 1)
	if !ok {
		return 0
	}
	last, _ := r.index.slot(r.index.last())
	return last.total - next.total + uint64(next.size)
}

func (r *ReplicaLog) slot(index uint64) (entrySlot, bool) {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	return r.index.slot(index)
}

// Entry reads an entry from the log. It returns ErrNoEntry if the log does not have it.
func (r *ReplicaLog) Entry(index uint64) (LogEntry, error) {
	slot, ok := r.slot(index)
	if !ok {
		return LogEntry{}, ErrNoEntry
	}
	e, err := r.s.files.readEntry(slot)
	if IsDamage(err) && r.giveUpEntries(index) {
		return e, ErrNoEntry
	}
	return e, err
}

// giveUpEntries forgets the log up to a damaged entry, if that has been applied. A replica that needs it gets a snapshot.
func (r *ReplicaLog) giveUpEntries(last uint64) bool {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	if x := &r.index; last > x.prev && last <= r.boundary.Index {
		n := last - x.prev
		x.prev, x.prevTerm, x.slots = last, x.slots[n-1].term, x.slots[n:]
		r.s.ck.ask() // a start could not pass it
	}
	return last <= r.index.prev
}

// Append writes consecutive entries with one sync, and with them the highest index that is known to be committed. After ErrFull nothing was
// written and the call can be repeated. Any other error fails the store.
func (r *ReplicaLog) Append(entries []LogEntry, commit uint64) error {
	// The active instance limits its log before it proposes. A replica has twice the limit, so that it seldom delays the group.
	if r.active.Load() == nil && slices.ContainsFunc(entries, func(e LogEntry) bool { return !e.mayUseReserve() }) {
		if err := r.awaitShortLog(2 * r.s.opt.LogSegments); err != nil {
			return cmp.Or(r.Err(), full(err))
		}
	}
	err := r.append(entries, commit)
	if errors.Is(err, ErrFull) && !errors.Is(err, ErrFailed) {
		r.s.refusing.Store(true)
		r.ReleaseStopSpace()
		r.s.moreRoom()
		err = r.append(entries, commit)
	}
	if errors.Is(err, ErrFull) && !errors.Is(err, ErrFailed) && r.retainedBytes.Load() > 0 {
		r.GiveUpRetained()
		err = r.append(entries, commit)
	}
	return err
}

// mayUseReserve reports whether an entry adds nothing to the state file.
func (e LogEntry) mayUseReserve() bool {
	return e.Type != 0 || len(e.Data) < entryDataHeader || e.Data[1]&flagRemovesOnly != 0
}

func (r *ReplicaLog) append(entries []LogEntry, commit uint64) error {
	s, w := r.s, r.s.w
	if p := s.failure(); p != nil {
		return *p
	}
	began, before := s.clk.Now(), w.mark()
	places := make([]position, len(entries))
	for i := 1; i < len(entries); i++ {
		if entries[i].Index != entries[i-1].Index+1 {
			return s.fail(fmt.Errorf("entry %d follows entry %d in one append", entries[i].Index, entries[i-1].Index))
		}
	}
	var header [entryHeaderLen]byte
	for i, e := range entries {
		if w.reserve = nil; e.mayUseReserve() {
			w.reserve = s.useReserve
		}
		seg, base, err := w.frame(kindEntry, appendEntryHeader(header[:0], e, min(commit, e.Index)), e.Data...)
		if err != nil {
			return r.undoAppend(before, err, isFull(err))
		}
		places[i] = position{lsn: w.lsn - 1, seg: seg, off: int64(base) - frameHeaderLen}
	}
	if err := w.sync(); err != nil {
		return r.undoAppend(before, err, w.torn && isFull(err))
	}
	s.vouch.say(w.synced)
	s.noteSync(began)

	s.ck.mu.Lock()
	defer s.ck.mu.Unlock()
	s.written.Store(w.written)
	s.logTail.Store(w.tail())
	r.end = w.position()
	for i, e := range entries {
		if err := r.index.add(e, min(commit, e.Index), places[i]); err != nil {
			return s.fail(err)
		}
		r.gate = min(r.gate, e.Index-1)
	}
	return nil
}

// undoAppend takes back an append that found no space. After any other error the contents of the log are unknown.
func (r *ReplicaLog) undoAppend(before mark, cause error, noSpace bool) error {
	err := cause
	if noSpace {
		if err = r.s.w.rollback(before); err == nil {
			err = r.s.w.sync()
		}
	}
	if err != nil {
		return r.s.fail(fmt.Errorf("write log: %w", err))
	}
	return full(cause)
}

// Apply applies the next committed entry, which must have been appended. It writes nothing. Unless members is nil, it replaces
// Applied.Members. An error fails the store.
func (r *ReplicaLog) Apply(e LogEntry, members []byte) error {
	s, last := r.s, r.Applied()
	slot, ok := r.slot(e.Index)
	if !ok || e.Index != last.Index+1 || slot.term != e.Term {
		return s.fail(fmt.Errorf("entry %d of term %d cannot be applied after entry %d", e.Index, e.Term, last.Index))
	}
	newTerm, isBatch := e.Term != last.Term, e.Type == 0 && len(e.Data) > 0
	if newTerm {
		r.batches.reset() // their end marks will never come
	}
	var finished *batchDecoder
	if isBatch {
		d := r.batches.of(e.Data)
		if d == &r.batches.staged && !d.open { // the last chance until it ends
			r.freeze(false)
			s.ck.ask()
		}
		end, err := d.decode(e.Data, slot.seg, uint64(slot.off)+frameHeaderLen+entryHeaderLen)
		if err != nil {
			return s.fail(fmt.Errorf("entry %d cannot be read: %w", e.Index, err))
		}
		if end {
			finished = d
		}
		if !e.mayUseReserve() {
			s.refusing.Store(false)
		}
	}
	if members == nil {
		members = last.Members
	}
	r.advance(Applied{Index: e.Index, Term: e.Term, Members: members}, newTerm, finished)
	if a := r.active.Load(); a != nil && isBatch && e.Term == a.leader.Term {
		a.applied <- struct{}{}
	}
	return nil
}

// advance moves the delta and the boundary together, so that a freeze sees both or neither.
func (r *ReplicaLog) advance(to Applied, newTerm bool, finished *batchDecoder) {
	s := r.s
	s.ck.mu.Lock()
	defer s.ck.mu.Unlock()
	if newTerm {
		// Each term has its own manager, which may reuse the number of a consumed message that is still in the state file.
		// Its put replaces the tombstone, so its get must leave a new one.
		s.delta.mu.Lock()
		s.delta.cur.recovered = true
		s.delta.mu.Unlock()
	}
	if finished != nil {
		s.delta.apply(finished.ops)
		finished.reset()
	}
	if r.applied, r.staging = to, r.batches.staged.open; r.staging || r.batches.ordinary.open {
		return
	}
	r.boundary = to
	if s.checkpointIsDue() {
		s.ck.ask()
	}
}

// Checkpoint writes what has been applied to the state file, also after the active Store was closed.
func (r *ReplicaLog) Checkpoint(ctx context.Context) error {
	if err := cmp.Or(r.Err(), ctx.Err()); err != nil {
		return err
	}
	leftover, err := r.s.checkpoint()
	if leftover && err == nil {
		_, err = r.s.checkpoint()
	}
	return err
}

// Watch is Watcher.Watch.
func (r *ReplicaLog) Watch(ctx context.Context, interval time.Duration) error {
	return r.s.Watch(ctx, interval)
}

// Scrub is Scrubber.Scrub, but leaves damaged bodies to RepairBodies. After Fail with its result, the next OpenReplica finds the damage too.
func (r *ReplicaLog) Scrub(ctx context.Context) error {
	_, other := r.s.scrub(ctx)
	return other
}

// Damaged delivers damage that a backup or a repair has noticed, and that calls for Examine. It does not fail the store.
func (r *ReplicaLog) Damaged() <-chan error { return r.damaged }

// Committing reports whether the active instance is working on a commit.
func (r *ReplicaLog) Committing() bool { return r.active.Load() != nil && r.s.com.Busy() }

// Fail makes the store refuse all work with ErrFailed. Only the first cause is kept.
func (r *ReplicaLog) Fail(cause error) { _ = r.s.fail(cause) }

// Failed is closed when the store has failed.
func (r *ReplicaLog) Failed() <-chan struct{} { return r.s.failed }

// Err returns why the store has failed, or nil.
func (r *ReplicaLog) Err() error {
	if p := r.s.failure(); p != nil {
		return *p
	}
	return nil
}

// errReplicaClosed is the cause that units of work in progress see when their instance stops.
var errReplicaClosed = errors.New("the instance has stopped")

// Close releases the files, without a checkpoint. Append, Apply and Receive must have returned.
func (r *ReplicaLog) Close() error {
	if r.closed.Swap(true) {
		return nil
	}
	s := r.s
	r.addWaiter(1)
	r.Fail(errReplicaClosed)
	s.closed.Store(true)
	s.ck.stop()
	s.com.Stop(r.Err())
	s.ck.run.Lock()
	defer s.ck.run.Unlock()
	if r.retained.indexed != nil {
		<-r.retained.indexed
	}
	var err error
	if IsDamage(r.Err()) { // the next start checks everything
		err = removeIfPresent(s.opt.FS, cleanPath(s.opt.Dir))
	}
	s.vouch.close()
	return errors.Join(err, s.files.close(), s.release(false))
}

// Range is Store.Range for the entries that have been applied. Entries that are applied during the call may be seen in part.
func (r *ReplicaLog) Range(table Table, from, to []byte, fn func(k, v []byte) error) error {
	return r.s.Range(table, from, to, fn)
}
