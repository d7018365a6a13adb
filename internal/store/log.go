package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/store/commit"
)

// logStore is the Store on disk: a log in front of the state file. doc.go describes its parts.
type logStore struct {
	opt  Options
	clk  clock.Clock
	lock io.Closer // of the directory

	com   *commit.Queue[*unit]
	ov    overlay
	files *files
	w     *logWriter
	delta *delta
	cache *cache
	state *state
	vol   *volatile
	spill *spill
	view  *savedView // nil in a started store, which has the saved messages in vol

	closed atomic.Bool
	failed chan struct{}
	cause  atomic.Pointer[error] // of the failure
	once   sync.Once

	commits, syncs, written atomic.Uint64
	syncLatency             atomic.Int64 // Stats.SyncLatency; written only by the committer

	disk           disk
	keptAllocated  atomic.Int64 // see allocateKept
	allocating     turn         // held during allocateKept
	compactSkipped bool         // the last compaction was skipped, and that has been reported

	format         atomic.Int32 // the highest that requireFormat has ensured
	formatting     turn         // held while the format file is read or written
	formatUnsynced bool         // the last write of it has failed; guarded by formatting

	ck     checkpointer
	damage damageList
	rep    *ReplicaLog // nil unless the store is replicated

	longest   atomic.Int64 // no message in the state file is longer; written under ck.run
	logTail   atomic.Int64 // unused bytes of the current segment
	noReserve atomic.Bool  // the reserve is in use, or too short: what room there is, is for what gives room back
	noSpare   atomic.Bool  // the same of the free pages in the state file
	refusing  atomic.Bool  // the last unit that needed space was refused
	reserveMu invariants.Ranked[invariants.Store]
	tried     attemptAt // committer's goroutine only
	relieved  relief

	// reserveSync keeps the log from opening the reserve between a failed sync and the store's failure. It would not get the error.
	reserveSync invariants.Turn

	vouch voucher // committer's goroutine only
}

const replayKey = "replay"

// replayFrom reads where the log begins that the state file does not hold.
func (s *state) replayFrom() (p position, err error) {
	err = s.view(func(tx *bolt.Tx) error {
		b := tx.Bucket([]byte(bucketLog))
		if b == nil {
			return nil
		}
		rec := b.Get([]byte(replayKey))
		if rec == nil {
			return corrupt(s.path, "bucket log", "the log position is missing")
		}
		v, err := openRecord(s.path, []byte(bucketLog), []byte(replayKey), rec)
		if err != nil {
			return err
		}
		if len(v) != 20 {
			return corrupt(s.path, "bucket log", "the log position has the wrong length")
		}
		p = position{lsn: le.Uint64(v), seg: le.Uint32(v[8:]), off: int64(le.Uint64(v[12:]))}
		return nil
	})
	return p, err
}

func (t *stateTx) setReplay(p position) error {
	t.last = true
	v := le.AppendUint64(nil, p.lsn)
	v = le.AppendUint32(v, p.seg)
	v = le.AppendUint64(v, uint64(p.off))
	return t.putRecord([]byte(bucketLog), []byte(replayKey), sealRecord([]byte(bucketLog), []byte(replayKey), v))
}

// recover plays the log on the delta, cuts off what a crash left behind its end, and readies the writer.
func (s *logStore) recover() error {
	start, err := s.state.replayFrom()
	if err != nil {
		return err
	}
	flag := os.O_RDWR
	if s.opt.ReadOnly {
		flag = os.O_RDONLY
	}
	s.delta.cur.recovered = true
	rep := &replayer{apply: s.delta.apply}
	sc := &scanner{files: s.files, flag: flag, visit: rep.visit, vouched: s.files.durable()}
	first := start.seg
	var salvage logSalvage
	if s.opt.AcceptLoss && s.rep == nil {
		sc.salvage = &salvage
	}
	if s.rep != nil {
		if first, err = s.rep.load(sc, start); err != nil {
			return err
		}
	}
	sc.step = s.opt.Progress.begin("reading the recovery log", 0)
	defer sc.step.end()
	if err := sc.run(start); err != nil {
		if !errors.Is(err, ErrCorrupt) || !s.opt.AcceptLoss {
			return err
		}
		if len(salvage.unproven) > 0 { // not even its length can be trusted
			sc.pos = salvage.unproven[0].position()
		}
		s.notice(WideDamage, fmt.Sprintf("%v: it is discarded, with everything that was written after it: %s", err, sc.givenUp()))
		sc.torn = err.Error()
		s.reportLostLog(sc)
	} else if sc.torn != "" {
		s.notice(WideDamage, sc.torn+": no later unit of work was acknowledged, so the log is truncated there")
	}
	err = s.checkBig()
	salvaged := salvage.used || s.opt.AcceptLoss && errors.Is(err, ErrCorrupt)
	if salvaged {
		err = s.dropDamagedValues()
	}
	if err != nil {
		return err
	}
	s.ck.last = start
	s.w = &logWriter{files: s.files, segSize: s.opt.SegmentSize, lsn: sc.pos.lsn, synced: sc.pos.lsn - 1,
		last: sc.pos.seg, room: s.segmentSize, spare: s.spareSegment, mayPatch: s.mayWritePatches}
	if s.opt.ReadOnly {
		return nil
	}
	if s.opt.AcceptLoss {
		if err := s.dropDamagedRecords(s.delta); err != nil {
			return err
		}
	}
	if err := s.holdDoubtfulFiles(start); err != nil {
		return err
	}
	if err := s.tidy(sc, start, first); err != nil || !salvaged {
		return err
	}
	s.freezeNow() // so that the next start need not pass the damage again
	if err := s.writeFrozen(); !isFull(err) {
		return err
	}
	return nil
}

// checkBig makes sure that every big file a live record names is there.
func (s *logStore) checkBig() error {
	if err := s.delta.cur.refs(s.checkBigSize); err != nil {
		return err
	}
	return s.verifyBigs()
}

// checkBigSize checks that a value's big file exists and has its size. It accepts values that are stored elsewhere.
func (s *logStore) checkBigSize(r ref) error {
	if r.n == 0 || r.seg != segBig {
		return nil
	}
	name := s.files.bigName(r.off)
	st, err := s.opt.FS.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return corrupt(name, "file", "missing, though the log names it")
	case err != nil:
		return fmt.Errorf("store: %w", err)
	case st.Size() != int64(r.n):
		return corrupt(name, "size", fmt.Sprintf("%d bytes, the log says %d", st.Size(), r.n))
	}
	return nil
}

// refs calls fn for every place the generation names.
func (g *generation) refs(fn func(ref) error) error {
	for _, gq := range g.queues {
		for _, e := range gq.msgs {
			if err := errors.Join(fn(e.head), fn(e.body)); err != nil {
				return err
			}
		}
		for _, h := range gq.heads {
			if err := fn(h); err != nil {
				return err
			}
		}
	}
	for _, tab := range g.tables {
		var err error
		tab.each(func(r *entryRow) {
			if err == nil {
				err = fn(r.val)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// tidy makes the directory what the replay took it for. Every step may be cut short and is done again next time.
// Segments before first are deleted.
func (s *logStore) tidy(sc *scanner, start position, first uint32) error {
	fsys := s.opt.FS
	nos, err := s.files.numbers(s.files.dir, segSuffix)
	if err != nil {
		return err
	}
	kept := map[uint32]*segment{}
	for _, seg := range sc.segs {
		kept[seg.no] = seg
	}
	removed := false
	for _, n := range nos {
		no := uint32(n)
		if uint64(no) == n && (no >= max(first, 1) || s.state.pins.holds(fileID{seg: no})) && no <= sc.pos.seg {
			continue
		}
		if seg := kept[no]; seg != nil {
			delete(kept, no)
			err = s.spareSegment(seg)
		} else if uint64(no) != n {
			err = fsys.Remove(filepath.Join(s.files.dir, fmt.Sprintf("%016x%s", n, segSuffix)))
		} else if seg, err = s.files.openSeg(no, os.O_RDWR); err == nil {
			err = s.spareSegment(seg)
		}
		if err != nil {
			return fmt.Errorf("store: remove an obsolete segment: %w", err)
		}
		removed = true
	}
	if removed {
		if err := fsys.SyncDir(s.files.dir); err != nil {
			return fmt.Errorf("store: %w", err)
		}
	}
	if sc.startLost {
		if err := s.remakeStart(kept, start); err != nil {
			return fmt.Errorf("store: open log: %w", err)
		}
	}
	if err := s.resume(sc, kept); err != nil {
		return fmt.Errorf("store: open log: %w", err)
	}
	if err := s.sweepBig(); err != nil {
		return err
	}
	if s.opt.AcceptLoss && sc.torn != "" && len(s.state.pins.ids()) > 0 { // an interrupted checkpoint may have pinned the discarded log
		if err := s.dropDamagedRecords(s.delta); err != nil {
			return err
		}
	}
	s.shrinkReserve(true)
	s.releasePinned()
	s.makeReserve(0)
	if cause := s.failure(); cause != nil {
		return *cause
	}
	if err := s.keepSpare(); err != nil {
		return fmt.Errorf("store: %w", err)
	}
	return s.vouch.open(s.files, s.w.synced)
}

// remakeStart puts a good header where the log begins, when that was lost and the loss is accepted.
func (s *logStore) remakeStart(kept map[uint32]*segment, start position) error {
	seg := kept[start.seg]
	if seg == nil {
		var err error
		if seg, err = s.files.create(start.seg, start.off, start.lsn, start.lsn-1); err != nil {
			return err
		}
		kept[seg.no] = seg
		return nil
	}
	_, err := seg.f.WriteAt(segHeader(seg.no, start.lsn, start.lsn-1), 0)
	return err
}

// resume lets the writer go on at the end. What was replayed may only have been in the system's cache: it is written again
// and synced first.
func (s *logStore) resume(sc *scanner, kept map[uint32]*segment) error {
	cur := kept[sc.pos.seg]
	if cur != nil && sc.torn != "" {
		if err := s.files.eraseFrom(cur, sc.pos.off); err != nil {
			return err
		}
	}
	for no, seg := range kept {
		if no <= sc.pos.seg {
			if err := sc.rewriteUnsynced(seg); err != nil {
				return err
			}
			if err := seg.f.Sync(); err != nil {
				return err
			}
		}
	}
	if cur != nil {
		s.w.cur, s.w.off = cur, sc.pos.off
	}
	return nil
}

// sweepBig removes the big files that nothing names.
func (s *logStore) sweepBig() error {
	ids, err := s.files.numbers(s.files.big, "")
	if err != nil {
		return err
	}
	used := map[uint64]bool{}
	_ = s.delta.cur.refs(func(r ref) error {
		if r.seg == segBig {
			used[r.off] = true
		}
		return nil
	})
	for _, id := range ids {
		s.w.nextBig = max(s.w.nextBig, id+1)
		if !used[id] && !s.state.pins.holds(fileID{segBig, id}) {
			if err := s.files.removeBig(id); err != nil {
				return fmt.Errorf("store: %w", err)
			}
		}
	}
	for _, id := range s.state.pins.ids() {
		if id.seg == segBig { // the number of a lost file is not used again
			s.w.nextBig = max(s.w.nextBig, id.big+1)
		}
	}
	s.ck.firstBig = s.w.nextBig
	for id := range used {
		s.ck.firstBig = min(s.ck.firstBig, id)
	}
	return nil
}

// Read implements Store.
func (s *logStore) Read(q QID, sq Seq) (Rec, error) { return s.read(q, sq, nil, Rec.clone) }

// Peek implements Store.
func (s *logStore) Peek(q QID, sq Seq, buf []byte) (Rec, error) {
	return s.read(q, sq, buf, func(r Rec) Rec { return r })
}

// read passes a record that is in memory through inMemory.
func (s *logStore) read(q QID, sq Seq, buf []byte, inMemory func(Rec) Rec) (Rec, error) {
	if err := s.refuse(); err != nil {
		return Rec{}, err
	}
	if rec, ok, err := s.vol.readWith(q, sq, nil, inMemory); ok {
		return rec, err
	}
	if rec, ok := s.cache.get(q, sq); ok {
		return inMemory(rec), nil
	}
	// A checkpoint may move the record between the question and the read; it does not move twice.
	for range 3 {
		rec, err := s.readOnce(q, sq, buf)
		if err != nil && IsDamage(err) {
			s.noteDamaged(messageKey{q, sq}, err)
		}
		if s.view != nil && errors.Is(err, ErrNotFound) {
			return s.view.read(q, sq)
		}
		if !errors.Is(err, errMoved) {
			return rec, err
		}
		if err := s.refuse(); err != nil {
			return Rec{}, err
		}
	}
	return Rec{}, errMoved
}

// InMemory implements Store.
func (s *logStore) InMemory(q QID, sq Seq) bool { return s.cache.has(q, sq) }

func (s *logStore) readOnce(q QID, sq Seq, buf []byte) (Rec, error) {
	where, e, newHead := s.delta.find(q, sq)
	switch where {
	case gone:
		return Rec{}, ErrNotFound
	case inLog:
		head, body, err := s.files.readPair(e.head, e.body, buf)
		return Rec{Head: head, Body: body, Persistent: true}, err
	}
	rec, err := s.state.read(q, sq, buf)
	if err == nil && newHead != nil {
		rec.Head, err = s.files.read(*newHead)
	}
	return rec, err
}

// Live implements Store.
func (s *logStore) Live(fn func(Live) error) error {
	if err := s.refuse(); err != nil {
		return err
	}
	if s.rep != nil {
		defer s.rep.interruptCheckpoints()()
	}
	s.ck.run.Lock() // no checkpoint moves what is being listed
	defer s.ck.run.Unlock()
	step := s.opt.Progress.begin("loading messages", countsMessages)
	defer step.end()
	return s.walkLive(&liveView{s: s}, func(l Live) error {
		step.add(1)
		if l.Persistent && int64(l.BodyLen) > s.longest.Load() {
			s.longest.Store(int64(l.BodyLen))
		}
		return fn(l)
	})
}

// Close implements Store.
func (s *logStore) Close(m StopMode, keep func(QID) bool) error {
	if s.closed.Swap(true) {
		return ErrClosed
	}
	s.ck.stop()
	var drop error
	if m == Preempt {
		drop = ErrClosed
	}
	s.com.Stop(drop)
	s.ck.run.Lock() // a Checkpoint that somebody asked for may still run
	defer s.ck.run.Unlock()
	var errs []error
	orderly := s.cause.Load() == nil && m != Preempt && !s.opt.ReadOnly
	if p := s.failure(); p != nil {
		errs = append(errs, s.failedStop(m, keep, *p))
	} else if orderly {
		errs = append(errs, s.cleanEnd(keep))
	}
	s.vouch.close()
	return errors.Join(append(errs, s.files.close(), s.release(orderly))...)
}

// cleanEnd leaves a short log and the nonpersistent messages that are to be kept.
func (s *logStore) cleanEnd(keep func(QID) bool) error {
	s.allocateKept() // before the checkpoint can take the space
	if err := s.endLog(); err != nil {
		return errors.Join(err, s.keepMessages(keep, nil))
	}
	usedReserve := false
	err := s.keepMessages(keep, func() {
		usedReserve = true
		_ = s.opt.FS.Remove(s.reserveName()) // if the space does not return, the next write reports it
		if s.w.tail() > 0 {
			_ = s.w.cur.f.Truncate(s.w.off)
		}
	})
	if usedReserve {
		s.makeReserve(0)
	}
	return err
}

// endLog makes a last checkpoint and marks the end of the log.
func (s *logStore) endLog() error {
	s.freezeNow()
	if err := s.writeFrozen(); err != nil && !isFull(err) {
		return err // when there is no room, the log still has everything
	}
	s.releasePinned()
	if w := s.w; w.cur != nil && !w.ended {
		if _, _, err := w.frame(kindStop, nil); err == nil {
			if err := w.sync(); err != nil {
				return fmt.Errorf("store: %w", err)
			}
		}
		// Give back the room that was reserved: the next start need not look at it. On a full disk others would take it.
		if !s.noReserve.Load() {
			if err := errors.Join(w.cur.f.Truncate(w.off), w.cur.f.Sync()); err != nil {
				return fmt.Errorf("store: %w", err)
			}
			s.trimReserve()
		}
	}
	return nil
}

// Stats implements Store.
func (s *logStore) Stats() Stats {
	st := Stats{Syncs: s.syncs.Load(), Commits: s.commits.Load(), BytesWritten: s.written.Load(),
		Checkpoints: s.ck.count.Load(), SegmentSize: uint64(s.opt.SegmentSize), SyncLatency: time.Duration(s.syncLatency.Load())}
	n, bytes := s.files.count()
	st.LogSegments, st.LogBytes = uint64(n), uint64(bytes)
	st.LogNeeded, st.LogLimit = uint64(s.uncheckpointed()), uint64(s.opt.LogSegments)*uint64(s.opt.SegmentSize)
	st.Damaged, st.Repairs = s.damageCounts()
	l := s.disk.estimate()
	st.SpaceForPuts, st.SpaceWarning = uint64(l.ForPuts()), uint64(l.WarningLevel())
	st.MemoryMessages, st.MemoryBytes = s.vol.stats()
	return st
}

// Checkpoint implements Store.
func (s *logStore) Checkpoint(ctx context.Context) error {
	if err := errors.Join(s.refuse(), ctx.Err()); err != nil {
		return err
	}
	if s.opt.ReadOnly {
		return errReadOnly
	}
	leftover, err := s.checkpoint()
	if leftover && err == nil {
		_, err = s.checkpoint()
	}
	return err
}
