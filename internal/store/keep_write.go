package store

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// Writing the kept file. Spilled messages that do not stay in place move from the end of the spill file, which shrinks as the kept
// file grows. A message that cannot be read or written is lost alone.

// keptStep is how many bytes of messages are written at a time.
const keptStep = 256 << 10

// keptWriteback is how many bytes the disk starts to write at a time, so that little is left for the sync.
const keptWriteback = 4 << 20

// queuesToKeep lists the queues that keep names and that have nonpersistent messages.
func (s *logStore) queuesToKeep(keep func(QID) bool) []QID {
	return slices.DeleteFunc(s.vol.qids(), func(q QID) bool { return keep == nil || !keep(q) })
}

// failedStop returns the error of a store that failed before its stop. It is a KeepError if that stop would have saved messages.
func (s *logStore) failedStop(m StopMode, keep func(QID) bool, cause error) error {
	if m == Preempt {
		return cause
	}
	if queues := s.queuesToKeep(keep); len(queues) > 0 {
		return &KeepError{queues, cause}
	}
	return cause
}

// keepMessages saves the messages of the queues that keep names. freeSpace, if it is not nil, is the last resort on a full disk.
func (s *logStore) keepMessages(keep func(QID) bool, freeSpace func()) error {
	queues := s.queuesToKeep(keep)
	if len(queues) == 0 {
		s.vol.saved.Store(true)
		return nil
	}
	s.vol.dropAllBut(queues)
	w := &keptWriter{vol: s.vol, freeSpace: freeSpace, message: make([]byte, copyBuffer), lost: map[QID]bool{}}
	if err := w.writeMessages(s.opt.FS, s.opt.Dir, s.keepSpillFile); err != nil {
		_ = errors.Join(s.opt.FS.Remove(newKeptPath(s.opt.Dir)), removeUnusedKeptSpill(s.opt.FS, s.opt.Dir)) // a start removes them too
		return &KeepError{queues, err}
	}
	err := s.state.sayKept(w.count)
	if w.cause != nil {
		return &KeepError{slices.Sorted(maps.Keys(w.lost)), w.cause}
	}
	s.vol.saved.Store(true)
	if isFull(err) {
		return nil
	}
	return err
}

// dropAllBut discards the messages of other queues than the given ones, which are sorted. From then on the stop may use its space.
func (v *volatile) dropAllBut(queues []QID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.saving = true
	for q := range v.queues {
		if _, kept := slices.BinarySearch(queues, q); !kept {
			v.dropQueue(q)
		}
	}
}

// keptMessage is a message to be saved. Its extent is empty if it is in memory.
type keptMessage struct {
	q  QID
	s  Seq
	at byteRange
}

// toSave lists the messages in memory and in the spill file, the latter by offset. Nothing can be spilled afterwards.
func (v *volatile) toSave() (inMemory, spilled []keptMessage, file vfs.File) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.spill.draining = true
	_ = v.spill.buffer.write.wait() // a late write must not extend the file. Buffered messages are read from memory
	spilled = make([]keptMessage, 0, v.spill.live)
	for q, m := range v.queues {
		for s := range m.mem.all {
			inMemory = append(inMemory, keptMessage{q: q, s: s})
		}
		for s, at := range m.file.all {
			spilled = append(spilled, keptMessage{q, s, byteRange{at.off, at.size()}})
		}
	}
	slices.SortFunc(inMemory, func(a, b keptMessage) int { return cmp.Or(cmp.Compare(a.q, b.q), cmp.Compare(a.s, b.s)) })
	slices.SortFunc(spilled, func(a, b keptMessage) int { return cmp.Compare(a.at.off, b.at.off) })
	return inMemory, spilled, v.spill.f
}

type keptWriter struct {
	vol       *volatile
	freeSpace func()

	f        vfs.File
	off      int64  // of the end record
	count    uint64 // of the records before it
	message  []byte // into which a short one is read
	buf      []byte
	buffered []QID // the queue of each record in buf

	writtenBack int64 // the disk is writing what is before this offset

	lost  map[QID]bool
	cause error // of the first loss
}

func (w *keptWriter) writeMessages(fsys vfs.FS, dir string, keepSpillFile func([]keptMessage, vfs.File) bool) error {
	inMemory, spilled, spillFile := w.vol.toSave()
	return w.writeFile(fsys, dir, func() error {
		inPlace := w.vol.worthKeeping(spilled, spillFile) && w.allocateWithReferences(len(spilled)) && keepSpillFile(spilled, spillFile)
		if inPlace {
			w.addReferences(spilled)
		} else {
			w.moveSpilled(spilled, spillFile)
		}
		w.add(inMemory, func() {})
		return nil
	})
}

// writeFile durably replaces the kept file with one that has the records of fill, unless that fails.
func (w *keptWriter) writeFile(fsys vfs.FS, dir string, fill func() error) error {
	err := w.withSpace(func() (err error) {
		w.f, err = fsys.OpenFile(newKeptPath(dir), os.O_RDWR|os.O_CREATE, 0o600)
		return err
	})
	if err != nil {
		return err
	}
	w.f = vfs.WithSmallExtents(w.f) // it may become the next spill file
	if err = w.write(0, []byte(keptMagic)); err == nil {
		err = fill()
	}
	if err == nil {
		err = cmp.Or(w.write(0), w.f.Truncate(w.off+keptHeaderLen), w.f.Sync())
	}
	if err = errors.Join(err, w.f.Close()); err != nil {
		return err
	}
	if err := w.withSpace(func() error { return fsys.Rename(newKeptPath(dir), keptPath(dir)) }); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

func (w *keptWriter) moveSpilled(messages []keptMessage, from vfs.File) {
	for len(messages) > 0 {
		first := len(messages) - 1
		end := messages[first].at.end()
		_ = from.Truncate(end) // if the space does not return, a write reports it
		for first > 0 && end-messages[first-1].at.off <= keptStep {
			first--
		}
		w.add(messages[first:], func() { _ = from.Truncate(messages[first].at.off) })
		messages = messages[:first]
	}
	if from != nil {
		_ = from.Truncate(0)
	}
}

// add calls allRead before it writes the last message, so that a long one can take its own space.
func (w *keptWriter) add(messages []keptMessage, allRead func()) {
	for i, m := range messages {
		rec, ok, err := w.vol.readToSave(m.q, m.s, w.message)
		if i == len(messages)-1 {
			allRead()
		}
		switch {
		case err != nil:
			w.noteLoss(err, m.q)
		case ok:
			w.addRecord(m.q, m.s, rec)
		}
	}
	w.flush()
}

func (w *keptWriter) addRecord(q QID, s Seq, rec Rec) {
	if len(rec.Body) > copyBuffer {
		w.noteLoss(w.write(1, appendKeptHead(nil, q, s, rec), rec.Body), q)
	} else {
		w.buffer(q, q, s, rec)
	}
}

// buffer adds a record for a message of a queue. The record has the queue number recorded.
func (w *keptWriter) buffer(queue, recorded QID, s Seq, rec Rec) {
	w.buf = append(appendKeptHead(w.buf, recorded, s, rec), rec.Body...)
	w.buffered = append(w.buffered, queue)
	if len(w.buf) >= copyBuffer {
		w.flush()
	}
}

func (w *keptWriter) flush() {
	if len(w.buffered) > 0 {
		w.noteLoss(w.write(len(w.buffered), w.buf), w.buffered...)
		w.buf, w.buffered = w.buf[:0], w.buffered[:0]
	}
}

func (w *keptWriter) noteLoss(err error, queues ...QID) {
	if err == nil {
		return
	}
	w.cause = cmp.Or(w.cause, err)
	for _, q := range queues {
		w.lost[q] = true
	}
}

// write appends records and an end record, so that the file can always be completed. After an error they do not count.
func (w *keptWriter) write(records int, parts ...[]byte) error {
	off, count := w.off, w.count+uint64(records)
	for _, part := range append(parts, appendKeptHead(nil, 0, Seq(count), Rec{})) {
		if err := w.withSpace(func() error { _, err := w.f.WriteAt(part, off); return err }); err != nil {
			return err
		}
		off += int64(len(part))
	}
	w.off, w.count = off-keptHeaderLen, count
	if end := pageStart(w.off); end-w.writtenBack >= keptWriteback {
		vfs.StartWriteback(w.f, w.writtenBack, end-w.writtenBack)
		w.writtenBack = end
	}
	return nil
}

// withSpace repeats an operation that finds the disk full, after freeing what it can.
func (w *keptWriter) withSpace(try func() error) error {
	err := try()
	if isFull(err) {
		w.vol.trimSpill()
		w.vol.spill.gone.Wait()
		err = try()
	}
	if isFull(err) && w.freeSpace != nil {
		w.freeSpace()
		w.freeSpace = nil
		err = try()
	}
	return err
}
