package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"runtime"

	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// The recovery end of a stream. It runs in the leader's loop.

// Batches that have arrived are committed together, up to this many entries and the store's MergeLimit.
const maxMergedEntries = 4096

// follower has indexes of the source's log.
type follower struct {
	batches  store.RemoteBatches
	last     uint64 // received; 0 if a copy must come first
	boundary uint64 // the last with no unfinished batch
	applied  uint64 // batches that end up to here are in the store already
}

func (f *follower) discard() { f.batches.Discard() }

func (l *Link) follow(c *connection) error {
	from, _ := c.first.State.Stream(l.stored.State)
	l.follower = &follower{store.RemoteBatches{Spiller: l.lead.Store}, from.Resume, from.Resume, from.Index}
	request := l.report(c)
	request.CopyUpTo, request.Damaged = l.copyUpTo, l.damaged
	request.Records = l.hasNoData()
	l.copyUpTo, l.damaged = 0, false
	return c.send(frame{frameFollow, encode(request)})
}

// hasNoData reports whether the group has never had a whole copy.
func (l *Link) hasNoData() bool { return l.stored.Empty() || l.stored.Partial }

// streamFailed asks for a copy if the disk is full, because the gets that would free space come after the put that does not fit.
func (l *Link) streamFailed(err error) error {
	if !errors.Is(err, store.ErrFull) {
		return err
	}
	l.copyUpTo = l.largestCopy()
	return fmt.Errorf("group %s is full; add space there, or re-create it. It takes a new copy if one fits beside its data: %w", l.cfg.Name, err)
}

// largestCopy is the size of a copy that fits beside the leader's data, and twice in place of the data of a quorum.
func (l *Link) largestCopy() int64 {
	const huge = math.MaxInt64 / 4
	o := l.cfg.Store
	free := huge - int64(store.SpaceMissing(o.FS, o.Dir, huge))
	return max(min(free, (free+int64(store.DiskUsage(o.FS, o.Dir)))/2, l.node.QuorumSpace(space.Ledger.LargestLoad)), 0)
}

// applyEntries commits the whole batches among an entry and those that wait after it.
func (l *Link) applyEntries(c *connection, f frame) error {
	tx, next, maxBytes := &store.Tx{}, l.stored, l.lead.Log.MergeLimit()
	for n := 1; f.kind == frameEntry; n++ {
		if err := l.follower.add(f.payload, tx, &next); err != nil {
			tx.FreeSpilled()
			return l.streamFailed(err)
		}
		f = frame{}
		if len(c.received) == 0 {
			runtime.Gosched() // the reader may have more
		}
		if len(c.received) > 0 && n < maxMergedEntries && tx.Bytes() < maxBytes {
			f = <-c.received
		}
	}
	if next.Position != l.stored.Position {
		if err := l.commit(tx, next); err != nil {
			return l.streamFailed(err)
		}
		c.needed.Store(next.Position.Resume)
	}
	c.confirmed.Store(l.follower.last)
	signal(c.urge)
	signal(l.wake)
	if f.kind != 0 {
		return l.receive(c, f)
	}
	return nil
}

func (f *follower) add(payload []byte, tx *store.Tx, next *record) error {
	e, err := parseEntry(payload)
	if err != nil {
		return err
	}
	if f.applied == history.End { // nothing after a handover is data
		return nil
	}
	if f.last == 0 || e.Index != f.last+1 {
		return fmt.Errorf("entry %d has arrived after entry %d", e.Index, f.last)
	}
	batch, changes, err := f.batches.Add(e.LogEntry)
	if err != nil {
		return err
	}
	f.last = e.Index
	if !f.batches.Open() {
		f.boundary = e.Index
	}
	if batch == nil {
		return nil
	}
	if e.Index <= f.applied {
		batch.FreeSpilled()
		return nil
	}
	tx.Join(batch)
	err = next.advance(history.Position{Index: e.Index, Sum: entrySum(e.LogEntry), Resume: f.boundary, Stamp: e.stamp}, changes)
	next.Time, f.applied = cmp.Or(e.millis, next.Time), next.Position.Index
	return err
}
