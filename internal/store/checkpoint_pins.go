package store

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/vfs"
)

// When a checkpoint pins a file (pins.go), and how the file's space returns. All of this runs under ck.run.

// minPinnedBody is the length from which a body is worth a read from a file of its own.
func (s *logStore) minPinnedBody() uint32 { return uint32(min(16<<10, s.opt.SegmentSize/256)) }

// ampleSpace reports whether the disk can afford segments that are partly unused.
func (s *logStore) ampleSpace() bool {
	free, err := s.opt.FS.Free(s.opt.Dir)
	return err == nil && free > 3*uint64(s.opt.LogSegments)*uint64(s.opt.SegmentSize) && !s.refusing.Load()
}

// worthPinning reports whether a generation has a backlog of long bodies. A replicated store pins nothing until all instances can
// receive a snapshot with references.
func (s *logStore) worthPinning(g *generation) bool {
	if s.opt.CopyBodies || s.rep != nil && s.rep.format.Load() < formatStaged {
		return false
	}
	var bytes int64
	for _, gq := range g.queues {
		for _, e := range gq.msgs {
			if e.body.n >= s.minPinnedBody() {
				bytes += int64(e.body.n)
			}
		}
	}
	return bytes >= s.opt.SegmentSize/8 && s.ampleSpace()
}

func (f *freezer) pins(e entry) bool { return f.pinning && e.body.n >= f.s.minPinnedBody() }

// pinnedMessage adds a message whose body stays in its file.
func (f *freezer) pinnedMessage(q QID, s Seq, e entry) error {
	if err := f.s.requireFormat(formatPinned); err != nil {
		return err
	}
	head, err := f.s.files.read(e.head)
	if err != nil {
		return err
	}
	body, err := f.s.files.extentsOf(e.body)
	if err != nil {
		return err
	}
	head = sealRecord(queueBucket(bucketHead, q), seqKey(s), le.AppendUint32(nil, e.body.n), head)
	return f.addStep(len(head)+len(body)*bodyRefLen, step{takes: true, do: func(tx *stateTx) error {
		return tx.putPinned(pinnedBody{q, s, body}, head)
	}})
}

// beforeLog reports whether a replay can do without a file.
func (s *logStore) beforeLog(id fileID) bool {
	if id.seg == segBig {
		return id.big < s.ck.firstBig
	}
	s.ck.mu.Lock()
	defer s.ck.mu.Unlock()
	return id.seg < s.ck.last.seg
}

// pinnedBeforeLog omits the segments that a replicated store retains for other instances.
func (s *logStore) pinnedBeforeLog() []fileID {
	return slices.DeleteFunc(s.state.pins.ids(), func(id fileID) bool { return !s.beforeLog(id) || s.files.isOpen(id.seg) })
}

// After this much work, releasePinned lets a checkpoint or a backup have its turn.
const (
	maxRemovalsInAHurry = 256 // as many big files as a full log has
	maxPacedRemoval     = 10 * time.Second
)

// releasePinned deletes the files that no message refers to. If space is short, it also deallocates the unused parts of the others.
// It needs no space, so it also follows a checkpoint that found none.
func (s *logStore) releasePinned() {
	pace, short, removed := s.newPacer(), !s.ampleSpace(), 0
	if short {
		pace = nil
	}
	began := s.clk.Now()
	for _, id := range s.pinnedBeforeLog() {
		var err error
		switch f := s.state.pins.file(id); {
		case s.rep != nil && s.rep.interrupted():
			return
		case f.bytes == 0:
			if removed++; removed > maxRemovalsInAHurry && s.hurry() || pace.yields() && s.clk.Now().Sub(began) > maxPacedRemoval {
				s.ck.ask()
				return
			}
			err = s.removePinned(id, pace)
		case short && !f.holes && id.seg != segBig:
			err = s.deallocateUnused(id)
			if f.holes = !isFull(err); !f.holes {
				continue // tried again next time
			}
		}
		if err != nil && !errors.Is(err, errors.ErrUnsupported) {
			s.notice(fmt.Sprintf("cannot free the space of consumed messages: %v", err))
		}
		if s.noReserve.Load() {
			s.makeReserve(0) // before another program takes the space
		}
	}
}

func (s *logStore) removePinned(id fileID, pace *pacer) error {
	s.state.pins.forget(id) // if it cannot be deleted now, the next start deletes it
	pace.shrink(s.files.nameOf(id))
	return removeIfPresent(s.opt.FS, s.files.nameOf(id))
}

func pageStart(offset int64) int64 { return offset &^ (filePage - 1) }
func pageEnd(offset int64) int64   { return pageStart(offset + filePage - 1) }

func (s *logStore) deallocateUnused(id fileID) error {
	bodies, err := s.state.bodiesIn(id)
	if err != nil {
		return err
	}
	seg, err := s.files.openSeg(id.seg, os.O_RDWR)
	if err != nil {
		return err
	}
	defer seg.f.Close()
	used := int64(segHeaderLen)
	for _, piece := range append(piecesIn(id, bodies...), ref{off: uint64(seg.size)}) {
		// Whole pages only: zeroing part of one would rewrite the body beside it.
		if from, to := pageEnd(used), pageStart(piece.at()); from < to {
			if err := vfs.Deallocate(seg.f, from, to-from); err != nil {
				return err
			}
		}
		used = max(used, piece.at()+int64(piece.n))
	}
	return seg.f.Sync() // a journaling file system reuses the blocks only afterwards
}

// unpinSparse copies the bodies out of segments that are mostly unused and are not being consumed. It takes as many segments as one
// checkpoint can pin, so it neither falls behind nor holds up the next checkpoint for long.
func (s *logStore) unpinSparse() error {
	allowed, pace := s.opt.LogSegments, s.newPacer()
	for _, id := range s.pinnedBeforeLog() {
		f := s.state.pins.file(id)
		recent := f.recent
		if f.recent = false; recent || f.damaged || id.seg == segBig || f.bytes == 0 || f.bytes >= s.opt.SegmentSize/3 {
			continue
		}
		if allowed--; allowed < 0 {
			s.ck.ask()
			continue
		}
		bodies, err := s.state.bodiesIn(id)
		if err == nil {
			if s.closed.Load() || !s.hasSpaceToCopy(bodies) {
				return nil
			}
			err = s.unpin(bodies)
		}
		switch {
		case errors.Is(err, ErrCorrupt), errors.Is(err, errPinnedUnreadable):
			if f.damaged = true; s.rep != nil && IsDamage(err) {
				s.rep.noteDamage(err)
			}
			s.notice(fmt.Sprintf("disk space cannot be reclaimed: %v", err))
		case isFull(err), errors.Is(err, errInterrupted):
			return nil
		case err != nil:
			return err
		case f.bytes == 0:
			_ = s.removePinned(id, pace) // otherwise the next start deletes it
		}
	}
	return nil
}

// hasSpaceToCopy leaves the space that puts were promised, and that gets need.
func (s *logStore) hasSpaceToCopy(bodies []pinnedBody) bool {
	size := s.opt.SegmentSize
	for _, b := range bodies {
		size += b.body.size()
	}
	free, err := s.opt.FS.Free(s.opt.Dir)
	return err == nil && free >= 2*(s.written.Load()-s.ck.base.Load()+uint64(size))+s.floor()
}

// unpinAll makes the state file hold every body.
func (s *logStore) unpinAll() error {
	for _, id := range s.state.pins.ids() {
		bodies, err := s.state.bodiesIn(id)
		if err == nil {
			err = s.unpin(bodies)
		}
		if err == nil && s.beforeLog(id) && s.state.pins.file(id).bytes == 0 {
			err = s.removePinned(id, nil)
		}
		if err != nil {
			return err
		}
	}
	return s.state.update((*stateTx).dropEmptyRefBuckets)
}

var errPinnedUnreadable = errors.New("a message body cannot be read")

// unpin copies bodies to the state file. Each reference stays until its body is complete.
func (s *logStore) unpin(bodies []pinnedBody) error {
	f, buf := s.newFreezer(nil), make([]byte, chunkSize)
	f.measure()
	for _, b := range bodies {
		if where, _, _ := s.delta.find(b.q, b.s); where != inState {
			continue // the next checkpoint removes its reference
		}
		bucket, key := queueBucket(bucketBody, b.q), seqKey(b.s)
		chunks := &chunkWriter{f: f, bucket: bucket, key: key}
		if err := s.state.readPinned(b.body, buf, chunks.add); chunks.err != nil || isFull(err) {
			return err
		} else if err != nil {
			return fmt.Errorf("%w: %w", errPinnedUnreadable, err)
		}
		err := f.addStep(len(chunks.first), step{takes: true, do: func(tx *stateTx) error {
			return errors.Join(tx.removeBodyRef(b.q, key), tx.putRecord(bucket, key, chunks.first))
		}})
		if err != nil {
			return err
		}
	}
	if err := f.flush(); err != nil {
		return err
	}
	// bbolt falls back on the previous commit if the last is damaged, so neither may refer to the file.
	return s.state.update(func(tx *stateTx) error { tx.last = true; return nil })
}
