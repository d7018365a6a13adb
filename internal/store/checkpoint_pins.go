package store

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// When a checkpoint pins a file (pins.go), and how the file's space returns. All of this runs under ck.run.

// mayPin is false for a replicated store until all instances can receive a snapshot with references.
func (s *logStore) mayPin() bool {
	return !s.opt.CopyBodies && (s.rep == nil || s.rep.mayPin.Load())
}

// minPinnedBody is the length below which a pinned body, with the header beside it, takes much more space than a copy.
const minPinnedBody = 512

// pinChoice says which bodies a checkpoint leaves in their files.
type pinChoice struct {
	allowed, long, short bool   // shared bodies stay whenever it is allowed
	inSegment            uint32 // short bodies stay in this segment, which is pinned already; 0 if there is none
	compact              bool   // short bodies are copied wherever that takes less space
}

// choosePins pins the bodies of a backlog. A few bodies are copied, so that their segments can be deleted.
//
// On a tight disk, long bodies are copied only to free pages of the state file, which nothing else could use. Short ones are copied
// there, and the ledger has promised that space. The exception is in movesPinnedBacklog.
func (s *logStore) choosePins(g *generation) pinChoice {
	if !s.mayPin() {
		return pinChoice{}
	}
	l := s.disk.refresh()
	if l.Tight() {
		return pinChoice{allowed: true, long: inStateFile(0, g.pinnable) > l.Reusable(), short: s.movesPinnedBacklog(g, l)}
	}
	backlog := min(s.opt.SegmentSize, l.Available(space.Producer)) / 8
	choice := pinChoice{allowed: true, long: max(g.pinnable, g.short) >= backlog, short: g.short >= backlog}
	choice.compact = s.rep != nil && s.rep.loading.Load() // the data may have filled a disk of this size
	s.ck.mu.Lock()
	first := s.ck.last.seg
	s.ck.mu.Unlock()
	if f := s.state.pins.file(fileID{seg: first}); f != nil && f.bytes > 0 {
		choice.inSegment = first
	}
	return choice
}

// movesPinnedBacklog reports whether consumers on a full disk seem to be replacing pinned short bodies with new ones. Copies would take
// more space than their gets free, until they are refused. Without a reserve the bodies are copied all the same, because they may be in
// the segment that has to become the reserve again.
func (s *logStore) movesPinnedBacklog(g *generation, l space.Ledger) bool {
	if l.Disk().NoReserve || l.Available(space.Producer)+l.Reusable() > 0 {
		return false
	}
	s.ck.mu.Lock()
	logged := int64(s.ck.writtenAt) - int64(s.ck.base.Load())
	s.ck.mu.Unlock()
	return g.short >= logged/4 && slices.ContainsFunc(s.state.pins.ids(), func(id fileID) bool {
		return s.state.pins.file(id).hasShortBodies(s.delta.longBody)
	})
}

func (f *freezer) pins(e entry) bool {
	switch body, choice := e.body, f.pinning; {
	case !choice.allowed:
		return false
	case body.shared:
		return true
	case body.n >= f.g.longBody:
		return choice.long || int64(body.n) > f.mayCopy
	case choice.compact && copyTakesLess(int64(e.head.n), int64(body.n)):
		return false
	default:
		return body.n >= minPinnedBody && (choice.short || body.seg == choice.inSegment)
	}
}

// copyTakesLess compares a message's share of a page of the state file with a pinned message, whose header is stored twice.
func copyTakesLess(head, body int64) bool {
	const overhead = 50 // of a record, in either file
	perPage := filePage / (head + body + overhead)
	return perPage > 0 && filePage/perPage < 2*(head+overhead)+body
}

// pinnedMessage adds a message whose body stays in its file.
func (f *freezer) pinnedMessage(q QID, s Seq, e entry) error {
	if err := f.s.requireFormat(formatPinned); err != nil {
		return err
	}
	logged, err := f.s.files.readTo(make([]byte, e.head.n), e.head)
	if err != nil {
		return err
	}
	body, err := f.s.files.extentsOf(e.body)
	if err != nil {
		return err
	}
	head, err := f.sealHead(q, s, e, logged)
	if err != nil {
		return err
	}
	return f.addStep(len(head.rec)+len(body)*bodyRefLen, step{takes: true, do: func(tx *stateTx) error {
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

// pinnedBeforeLog omits the files that are held, and the segments that a replicated store retains for other instances.
func (s *logStore) pinnedBeforeLog() []fileID {
	return slices.DeleteFunc(s.state.pins.ids(), func(id fileID) bool {
		return !s.beforeLog(id) || s.files.isOpen(id.seg) || s.state.pins.file(id).held
	})
}

// maxRemovals is how many files releasePinned deletes while a checkpoint is awaited. A full log has as many big files.
const maxRemovals = 256

// releasePinned deletes the files that no message refers to. It deallocates the unused parts of those with shared bodies,
// which are never copied, and of all if space is short. It needs no space, so it also follows a checkpoint that found none.
func (s *logStore) releasePinned() {
	short, removed := s.shortOfSpace(), 0
	for _, id := range s.pinnedBeforeLog() {
		var err error
		switch f := s.state.pins.file(id); {
		case s.rep != nil && s.rep.interrupted():
			return
		case f.bytes == 0:
			if removed++; removed > maxRemovals && s.checkpointIsAwaited() {
				s.ck.ask()
				return
			}
			err = s.removePinned(id)
		case !f.holes && id.seg != segBig && (short || f.bytes > f.stored && totalSize(s.state.pins.usedPages(id)) < s.occupied(id)/4*3):
			err = s.deallocateUnused(id)
			if f.holes = !isFull(err); !f.holes {
				continue // tried again next time
			}
		}
		if err != nil && !errors.Is(err, errors.ErrUnsupported) {
			s.notice(Housekeeping, fmt.Sprintf("cannot free the space of consumed messages: %v", err))
		}
		if s.noReserve.Load() {
			s.makeReserve(0) // before another program takes the space
		}
	}
}

// checkpointIsAwaited reports whether the log or the disk is filling up, or the store is being closed.
func (s *logStore) checkpointIsAwaited() bool {
	select {
	case <-s.ck.quit:
		return true
	default:
	}
	n, _ := s.files.count()
	return n > s.opt.LogSegments/2 || s.noReserve.Load()
}

func (s *logStore) removePinned(id fileID) error {
	s.state.pins.forget(id)       // if it cannot be deleted now, the next start deletes it
	s.state.closePinned(id)       // an open file would be freed in one step
	defer s.state.closePinned(id) // a late get may have opened it again
	if err := s.removeLogFile(s.files.nameOf(id)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// removeLogFile frees the space in steps that do not delay commits. That takes longer, so a start, a stop, a conversion and a checkpoint
// that something waits for free it at once.
func (s *logStore) removeLogFile(name string) error {
	if !s.ck.routine || s.ck.waiters.Load() > 0 || s.checkpointIsAwaited() || s.rep != nil && s.rep.interrupted() {
		return s.opt.FS.Remove(name)
	}
	return vfs.RemoveInSteps(s.opt.FS, name)
}

// occupied returns the space that a file takes, or 0 if that is unknown.
func (s *logStore) occupied(id fileID) int64 {
	info, err := s.opt.FS.Stat(s.files.nameOf(id))
	if err != nil {
		return 0
	}
	return allocated(info)
}

func (s *logStore) deallocateUnused(id fileID) error {
	seg, err := s.files.openSeg(id.seg, os.O_RDWR)
	if err != nil {
		return err
	}
	defer seg.f.Close()
	// Whole pages only: zeroing part of one would rewrite the body beside it.
	used := mergeRanges(append(s.state.pins.usedPages(id), byteRange{0, filePage}))
	for _, unused := range gapsBetween(used, pageStart(seg.size)) {
		if err := vfs.Deallocate(seg.f, unused.off, unused.size); err != nil {
			return err
		}
	}
	return seg.f.Sync() // a journaling file system reuses the blocks only afterwards
}

// unpinSparse copies the bodies out of segments that are mostly unused and are not being consumed. It takes as many segments as one
// checkpoint can pin, so it neither falls behind nor holds up the next checkpoint for long.
func (s *logStore) unpinSparse() error {
	allowed := s.opt.LogSegments
	for _, id := range s.pinnedBeforeLog() {
		f := s.state.pins.file(id)
		recent := f.recent
		f.recent = false
		if recent || f.damaged || id.seg == segBig || f.bytes == 0 || f.bytes >= s.opt.SegmentSize/3 {
			continue
		}
		occupied := s.occupied(id)
		if f.stored <= occupied && f.bytes >= max(occupied/3, int64(s.delta.longBody)) { // a short segment, or one with holes
			continue
		}
		if allowed--; allowed < 0 {
			s.ck.ask()
			continue
		}
		bodies, err := s.state.bodiesIn(id)
		if err == nil {
			if s.closed.Load() {
				return nil
			}
			if f.hasShortBodies(s.delta.longBody) {
				bodies = s.affordablePart(bodies)
			}
			err = s.unpinWithinSpace(bodies)
		}
		switch {
		case errors.Is(err, ErrCorrupt), errors.Is(err, errPinnedUnreadable):
			f.damaged = true
			s.examineFile(id)
			s.notice(Housekeeping, fmt.Sprintf("disk space cannot be reclaimed: %v", err))
		case isFull(err), errors.Is(err, errInterrupted):
			return nil
		case err != nil:
			return err
		case f.bytes == 0:
			_ = s.removePinned(id) // otherwise the next start deletes it
		}
	}
	return nil
}

// affordablePart returns the first bodies of a segment if the disk has no space to copy all. Short bodies can occupy every page of a
// mostly unused segment. The next review deallocates the pages of those that were copied, which makes space for more.
func (s *logStore) affordablePart(bodies []pinnedBody) []pinnedBody {
	slices.SortStableFunc(bodies, func(a, b pinnedBody) int { return cmp.Compare(a.body[0].off, b.body[0].off) })
	available, n := s.disk.refresh().Available(space.Producer), len(bodies)
	for n > len(bodies)/16 && unpinCost(bodies[:n]).Files > available {
		n /= 2
	}
	return bodies[:max(n, 1)]
}

func unpinCost(bodies []pinnedBody) (cost space.Cost) {
	for _, b := range bodies {
		cost.Files += inStateFile(1, b.body.size()) // the free pages may be too scattered for it
	}
	return cost
}

// unpinWithinSpace is unpin with the space of a producer.
func (s *logStore) unpinWithinSpace(bodies []pinnedBody) error {
	cost := unpinCost(bodies)
	if _, err := s.disk.admit(nil, cost); err != nil {
		return err
	}
	defer s.disk.settle(cost)
	return s.unpin(bodies)
}

// unpinFiles makes the state file hold the bodies of some files. It leaves the space to save all nonpersistent messages.
func (s *logStore) unpinFiles(files []fileID) error {
	unpin := s.unpin
	for _, q := range s.vol.qids() {
		unpin = s.unpinWithinSpace
		s.SetClass(q, High)
		defer func() {
			s.allocating.Lock() // allocateKept must see the promise or the class
			defer s.allocating.Unlock()
			s.SetClass(q, restored)
		}()
	}
	for _, id := range files {
		bodies, err := s.state.bodiesIn(id)
		if err == nil {
			err = unpin(bodies)
		}
		if err == nil && s.beforeLog(id) && s.state.pins.file(id).bytes == 0 {
			err = s.removePinned(id)
		}
		if err != nil {
			return err
		}
	}
	return nil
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
