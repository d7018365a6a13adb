package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// A replicated store passes NPMCLASS(HIGH) messages to the next active instance in a table instead of the kept file.
// The key is queue u32 | seq u64, big-endian, and the value is header length u32 | header | body.

// Limits of a unit of work that saves or restores messages.
const (
	savedBatchBytes    = 1 << 20
	savedBatchMessages = 4096
)

// saveMessages copies the nonpersistent messages of the queues that keep names to the table. One that cannot be read is skipped,
// and reported at the end.
func (s *logStore) saveMessages(keep func(QID) bool, commit func(*Tx) error) error {
	queues := s.queuesToKeep(keep)
	s.vol.dropAllBut(queues)
	s.allocateKept() // frees its space for a handover
	t, unread, buf := &Tx{}, &KeepError{}, make([]byte, copyBuffer)
	for _, q := range queues {
		for _, seq := range s.vol.seqs(q) {
			switch rec, ok, err := s.vol.readToSave(q, seq, buf); {
			case err != nil:
				unread.Queues, unread.Err = slices.Compact(append(unread.Queues, q)), cmp.Or(unread.Err, err)
			case ok:
				key := be.AppendUint64(be.AppendUint32(nil, uint32(q)), uint64(seq))
				t.Set(tableSaved, key, slices.Concat(le.AppendUint32(nil, uint32(len(rec.Head))), rec.Head, rec.Body))
			}
			if t.bytes >= savedBatchBytes || t.Len() >= savedBatchMessages {
				if err := commit(t); err != nil {
					return &KeepError{queues, err}
				}
				t = &Tx{}
			}
		}
	}
	if t.Len() > 0 {
		if err := commit(t); err != nil {
			return &KeepError{queues, err}
		}
	}
	if unread.Err != nil {
		return unread
	}
	s.vol.saved.Store(true)
	return nil
}

func parseSaved(key, value []byte) (q QID, s Seq, rec Rec, ok bool) {
	if len(key) != 12 || len(value) < 4 || uint64(le.Uint32(value)) > uint64(len(value)-4) {
		return 0, 0, Rec{}, false
	}
	n := 4 + le.Uint32(value)
	return QID(be.Uint32(key)), Seq(be.Uint64(key[4:])), Rec{Head: value[4:n], Body: value[n:]}.clone(), true
}

// savedMessage is an entry of the table.
type savedMessage struct {
	key []byte
	q   QID
	seq Seq
	rec Rec
}

// eachSavedBatch reads the table.
func (s *logStore) eachSavedBatch(fn func([]savedMessage) error) error {
	var batch []savedMessage
	size := 0
	err := s.Range(tableSaved, nil, nil, func(key, value []byte) error {
		q, seq, rec, ok := parseSaved(key, value)
		if !ok {
			return fmt.Errorf("store: the saved message %x cannot be read", key)
		}
		batch = append(batch, savedMessage{slices.Clone(key), q, seq, rec})
		size += len(key) + len(value)
		if size < savedBatchBytes && len(batch) < savedBatchMessages {
			return nil
		}
		err := fn(batch)
		batch, size = nil, 0
		return err
	})
	if err == nil && len(batch) > 0 {
		err = fn(batch)
	}
	return err
}

// loadSaved puts the table's messages on their queues until one finds no space, and changes nothing that is replicated.
// They must not be served before restoreSaved has removed them from the table.
func (s *logStore) loadSaved(ctx context.Context) error {
	return s.eachSavedBatch(func(batch []savedMessage) error {
		t := &Tx{class: space.Stop}
		for _, m := range batch {
			t.Put(m.q, m.seq, m.rec)
		}
		return s.Commit(ctx, t)
	})
}

// restoreSaved moves the table's messages to their queues. It calls report for those that find no space.
func (s *logStore) restoreSaved(ctx context.Context, report func(discarded error)) error {
	return s.eachSavedBatch(func(batch []savedMessage) error { return s.restoreBatch(ctx, batch, report) })
}

func lacksSpace(err error) bool { return errors.Is(err, ErrFull) && !errors.Is(err, ErrFailed) }

// restoreBatch deletes the table's entries, and in the same unit of work puts the messages that loadSaved has left.
func (s *logStore) restoreBatch(ctx context.Context, batch []savedMessage, report func(discarded error)) error {
	var missing []savedMessage
	for i, m := range batch {
		if i == 0 || m.q != batch[i-1].q {
			s.SetClass(m.q, restored)
		}
		if s.vol.messageSize(m.q, m.seq) == 0 {
			missing = append(missing, m)
		}
	}
	commit := func(puts []savedMessage) error {
		t := &Tx{}
		for _, m := range batch {
			t.Unset(tableSaved, m.key)
		}
		for _, m := range puts {
			t.Put(m.q, m.seq, m.rec)
		}
		return s.Commit(ctx, t)
	}
	err := commit(missing)
	if lacksSpace(err) {
		// A running checkpoint may be about to return space, and the next one frees that of earlier batches.
		s.resumeCheckpoints()
		_ = s.Checkpoint(ctx) // if it fails, the second attempt finds no space either, or reports the failure
		err = commit(missing)
	}
	if lacksSpace(err) && len(missing) > 0 {
		report(fmt.Errorf("%d saved nonpersistent messages are discarded: %w", len(missing), err))
		err = commit(nil)
	}
	return err
}

func (s *logStore) clearSaved() error {
	t := &Tx{}
	commit := func() error {
		removals := t
		t = &Tx{}
		return s.Commit(context.Background(), removals)
	}
	err := s.Range(tableSaved, nil, nil, func(key, _ []byte) error {
		t.Unset(tableSaved, slices.Clone(key))
		if t.Len() < savedBatchMessages {
			return nil
		}
		return commit()
	})
	if err != nil {
		return err
	}
	return commit()
}

// roomierReplicas returns the reports of the replicas that could win an election, and have more space than own.
func (r *ReplicaLog) roomierReplicas(reports []SpaceReport, own space.Measurement) []SpaceReport {
	return slices.DeleteFunc(slices.Clone(reports), func(report SpaceReport) bool {
		electable := report.Index+maxInFlight >= r.Applied().Index
		return !electable || report.Free <= own.Free && unpromised(report.Measurement) <= unpromised(own)
	})
}

// currentReports may wait: just after an election, a replica's last report can be missing, or make it seem far behind.
func (r *ReplicaLog) currentReports() []SpaceReport {
	leader := r.active.Load().leader
	if leader.AwaitReports != nil {
		leader.AwaitReports()
	}
	return leader.Space().Reports
}

// replicaCanRestore is for an instance on which the saved messages have not fitted, whatever own, its measurement before, promised.
// The replica must have more space by both measures, so that no two instances yield to each other.
func (r *ReplicaLog) replicaCanRestore(own space.Measurement) bool {
	least, _ := r.s.measureSaved().toRestore(r.s.vol.limit)
	return slices.ContainsFunc(r.roomierReplicas(r.currentReports(), own), func(report SpaceReport) bool {
		return report.Free > own.Free && unpromised(report.Measurement) > max(least, unpromised(own))
	})
}

func (s *logStore) hasSaved() (found bool) {
	_ = s.Range(tableSaved, nil, nil, func(_, _ []byte) error { // RestoreSaved reports an error
		found = true
		return io.EOF
	})
	return found
}

// BetterSuccessor reports whether the saved messages do not fit on this instance but do on a replica, whether a checkpoint could
// make only this instance discard some, or whether they would be in the memory of an instance whose disk is full. It follows Activate.
func (r *ReplicaLog) BetterSuccessor() bool {
	own, reports := r.s.disk.refresh().WithoutRetained().Disk(), r.active.Load().leader.Space().Reports
	if forPuts(own) <= own.Stored && r.s.hasSaved() { // on a roomy disk a takeover does not wait
		reports = r.currentReports()
	}
	candidates := r.roomierReplicas(reports, own)
	if len(candidates) == 0 {
		return false // without reading the table
	}
	saved := r.s.measureSaved()
	least, withCheckpoints := saved.toRestore(r.s.vol.limit)
	fitsOnlyThere := func(here, there int64) bool { return here < least && least <= there }
	if slices.ContainsFunc(candidates, func(report SpaceReport) bool {
		return fitsOnlyThere(own.Free, report.Free) || fitsOnlyThere(unpromised(own), unpromised(report.Measurement))
	}) {
		return true
	}
	_, withoutMemory := saved.toRestore(0)
	if saved.size > 0 && least == 0 && forPuts(own) < withoutMemory { // it could not save them again, and soon has to step down
		enough := forPuts(own) + withoutMemory // with this margin, two nearly full instances do not yield to each other
		return slices.ContainsFunc(candidates, func(report SpaceReport) bool { return forPuts(report.Measurement) >= enough })
	}
	// The messages probably fit here. Any replica may win the election, so each must be sure to keep them, whatever its memory limit.
	mayDiscard := func(report SpaceReport) bool { return unpromised(report.Measurement) < withoutMemory }
	return unpromised(own) < withCheckpoints && !slices.ContainsFunc(reports, mayDiscard)
}

// unpromised is the space that restored messages can certainly have. A checkpoint may leave them more of the free space.
func unpromised(m space.Measurement) int64 {
	m.Stop, m.StopPages = space.Promise{}, 0 // that stop has happened
	return m.Ledger().Available(space.Stop)
}

// forPuts is unpromised for producers.
func forPuts(m space.Measurement) int64 {
	m.Stop, m.StopPages = space.Promise{}, 0
	return m.Ledger().Available(space.Producer)
}

// SpaceMissingToRestore returns how many more bytes the saved messages need, on this disk or in the space that a quorum has reported.
// That includes the space of checkpoints while they are restored.
func (r *ReplicaLog) SpaceMissingToRestore(ofQuorum int64) int64 {
	_, needed := r.s.measureSaved().toRestore(r.s.vol.limit)
	return max(needed-min(r.s.disk.refresh().WithoutRetained().Available(space.Stop), ofQuorum), 0)
}

// savedSpace bounds the space that the restore of the saved messages takes.
type savedSpace struct {
	size      int64 // in memory and in the spill file
	rewritten int64 // what checkpoints during the restore add to the state file
}

// toRestore returns the disk space that the restore needs. That is none if the messages fit in memory.
func (s savedSpace) toRestore(memoryLimit int64) (least, withCheckpoints int64) {
	if s.size <= memoryLimit {
		return 0, 0
	}
	return s.size - memoryLimit, s.size - memoryLimit + s.rewritten
}

func (s *logStore) measureSaved() savedSpace {
	var size, longest int64
	_ = s.Range(tableSaved, nil, nil, func(_, value []byte) error { // RestoreSaved reports an error
		n := int64(len(value)) + min(int64(len(value))/2, filePage) + memOverhead
		size, longest = size+n, max(longest, n)
		return nil
	})
	// A checkpoint rewrites up to maxLeafRecords entries beside a removed one. That counts twice, because the next checkpoint may be
	// unable to reuse the freed pages.
	return savedSpace{size: size, rewritten: 2 * min(size, maxLeafRecords*longest)}
}
