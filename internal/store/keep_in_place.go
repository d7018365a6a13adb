package store

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// A stop does not copy a large backlog. It syncs the spill file and renames it to kept.spill, and the kept file refers to the
// messages in it. Only the kept file says which messages exist, so kept.spill means nothing without it.

const (
	// minInPlace is the least backlog that stays in the spill file. Copying it takes a fraction of a second.
	minInPlace = 16 << 20
	// A backlog of this many times that size stays even if most of the file is unused.
	sparseFactor = 16
)

func keptSpillPath(dir string) string { return keptPath(dir) + ".spill" }

// spillRef is the header of a record of queue 0 in the kept file. The record's body, if any, replaces the message's header.
type spillRef struct {
	q       QID
	at      extent
	adopted bool // the extent is a record of an earlier kept file; see spill.adopted
	newHead bool // the header in the extent is obsolete
}

const spillRefLen = 29 // queue u32 | offset u64 | head u32 | body u32 | head crc u32 | body crc u32 | flags u8

const (
	refAdopted = 1 << iota
	refNewHead
)

func (r spillRef) appendTo(b []byte) []byte {
	var flags byte
	if r.adopted {
		flags |= refAdopted
	}
	if r.newHead {
		flags |= refNewHead
	}
	b = le.AppendUint64(le.AppendUint32(b, uint32(r.q)), uint64(r.at.off))
	for _, field := range [...]uint32{r.at.head, r.at.body, r.at.hcrc, r.at.bcrc} {
		b = le.AppendUint32(b, field)
	}
	return append(b, flags)
}

func parseSpillRef(b []byte) (r spillRef, ok bool) {
	if len(b) != spillRefLen {
		return r, false
	}
	at := extent{int64(le.Uint64(b[4:])), le.Uint32(b[12:]), le.Uint32(b[16:]), le.Uint32(b[20:]), le.Uint32(b[24:])}
	r = spillRef{q: QID(le.Uint32(b)), at: at, adopted: b[28]&refAdopted != 0, newHead: b[28]&refNewHead != 0}
	return r, r.q != 0 && at.off >= 0 && at.size() <= keptMaxRecord
}

// occupies returns the range that spill.free releases with the message.
func (r spillRef) occupies() byteRange {
	if r.adopted {
		return byteRange{r.at.off - keptHeaderLen, r.at.size() + keptHeaderLen}
	}
	_, room := spillClass(int(r.at.size()))
	return byteRange{r.at.off, room}
}

// worthKeeping reports whether messages, which are sorted by offset, should stay in the spill file. The next run does not reuse the
// space between them, so a file that is mostly unused stays only if a copy would be slow and that space can be deallocated.
func (v *volatile) worthKeeping(messages []keptMessage, file vfs.File) bool {
	var size, occupied int64
	for _, m := range messages {
		_, room := spillClass(int(m.at.size))
		size, occupied = size+m.at.size, occupied+room
	}
	if size < v.inPlaceFrom {
		return false
	}
	end := messages[len(messages)-1].at.end()
	return occupied >= end/2 || size >= sparseFactor*v.inPlaceFrom && vfs.Deallocate(file, pageEnd(end), filePage) == nil
}

// keepSpillFile makes the spill file durable as kept.spill, and reports whether it has. Otherwise the stop copies the messages, which
// verifies them and compacts the file.
func (s *logStore) keepSpillFile(messages []keptMessage, file vfs.File) bool {
	v := s.vol
	if s.requireFormat(formatKeptSpill) != nil {
		return false
	}
	v.mu.RLock()
	name, buffer := v.spill.name, v.spill.buffer
	v.mu.RUnlock()
	for _, r := range [...]bufferedRange{buffer.full, buffer.filling} {
		if _, err := file.WriteAt(r.data, r.at.off); err != nil {
			return false
		}
	}
	_ = file.Truncate(messages[len(messages)-1].at.end()) // it only returns space
	if file.Sync() != nil {
		return false
	}
	return s.opt.FS.Rename(name, keptSpillPath(s.opt.Dir)) == nil // the directory is synced with the kept file
}

// allocateWithReferences reports false if the disk has no space for that many references and the messages in memory. A copy needs less,
// because the spill file shrinks.
func (w *keptWriter) allocateWithReferences(n int) bool {
	size := w.vol.totalSize()
	needs := w.off + (size.messages+1)*keptHeaderLen + int64(n)*spillRefLen + size.inMemory
	has, err := w.f.Size()
	if err == nil && needs > has {
		err = w.withSpace(func() error { return w.f.Allocate(has, needs-has) })
	}
	return !isFull(err)
}

// addReferences writes a record for each message that stays in kept.spill.
func (w *keptWriter) addReferences(messages []keptMessage) {
	encoded := make([]byte, 0, spillRefLen)
	for _, m := range messages {
		ref, newHead, ok := w.vol.spillRefOf(m.q, m.s)
		if ok {
			w.buffer(m.q, 0, m.s, Rec{Head: ref.appendTo(encoded), Body: newHead})
		}
	}
	w.flush()
}

// spillRefOf reports false if a get has overlapped the stop.
func (v *volatile) spillRefOf(q QID, s Seq) (ref spillRef, newHead []byte, ok bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	m := v.queues[q]
	if m == nil {
		return ref, nil, false
	}
	at, ok := m.file.get(s)
	newHead, replaced := m.heads[s]
	return spillRef{q: q, at: at, adopted: at.off < v.spill.adopted, newHead: replaced}, newHead, ok
}

// keptRecord is an intact saved message. Its slices are valid until the next one is read.
type keptRecord struct {
	q          QID
	s          Seq
	head, body []byte
	off        int64    // of the header, if the message is in the kept file
	ref        spillRef // zero unless it is in kept.spill
}

// keptReader reads the kept file, and the messages in kept.spill to which it refers.
type keptReader struct {
	fs       vfs.FS
	dir      string
	describe func(messageKey, []byte) string

	spilled vfs.File // nil if there is no kept.spill
	in      aheadReader
	buf     []byte
}

// openKeptSpill returns nil if the file is missing.
func openKeptSpill(fsys vfs.FS, dir string, flag int) (vfs.File, error) {
	f, err := fsys.OpenFile(keptSpillPath(dir), flag, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("store: open %s: %w", keptSpillPath(dir), err)
	}
	return f, nil
}

// browseKept is keptReader.each for a caller that changes nothing.
func browseKept(fsys vfs.FS, dir string, describe func(messageKey, []byte) string, fn func(keptRecord)) error {
	spilled, err := openKeptSpill(fsys, dir, os.O_RDONLY)
	if err != nil {
		return err
	}
	if spilled != nil {
		defer spilled.Close()
	}
	return (&keptReader{fs: fsys, dir: dir, describe: describe, spilled: spilled}).each(fn)
}

// each calls fn for every intact message. The error lists the damaged ones.
func (k *keptReader) each(fn func(keptRecord)) error {
	var bad []error
	err := readKept(k.fs, k.dir, k.describe, func(q QID, s Seq, off int64, head, body []byte) error {
		if q != 0 {
			fn(keptRecord{q: q, s: s, head: head, body: body, off: off})
			return nil
		}
		rec, damage := k.resolve(s, head, body)
		if damage == nil {
			fn(rec)
		} else if len(bad) < maxBadKept {
			bad = append(bad, damage)
		}
		return nil
	})
	if err != nil && !errors.Is(err, ErrCorrupt) {
		return err
	}
	return errors.Join(append(bad, err)...)
}

// resolve reads and verifies the message of a reference. Its error is ErrCorrupt.
func (k *keptReader) resolve(s Seq, encoded, newHead []byte) (keptRecord, error) {
	ref, ok := parseSpillRef(encoded)
	if !ok {
		return keptRecord{}, corrupt(keptPath(k.dir), fmt.Sprintf("message %d", s), "impossible reference")
	}
	rec, at := keptRecord{q: ref.q, s: s, ref: ref}, ref.at
	damaged := func(what string) (keptRecord, error) {
		damage := corrupt(keptSpillPath(k.dir), fmt.Sprintf("offset %d", at.off), what)
		return keptRecord{}, affecting(damage, k.describe(messageKey{ref.q, s}, rec.head))
	}
	if k.spilled == nil {
		return damaged("the file is missing")
	}
	if int64(len(k.buf)) < at.size() {
		k.buf = nil
		membudget.CollectFor(at.size())
		k.buf = make([]byte, max(at.size(), copyBuffer))
	}
	if err := k.in.readAt(k.spilled, k.buf[:at.size()], at.off); err != nil {
		return damaged("it cannot be read: " + err.Error())
	}
	rec.head, rec.body = k.buf[:at.head:at.head], k.buf[at.head:at.size()]
	headIntact := ref.newHead || crc32.Checksum(rec.head, castagnoli) == at.hcrc
	if ref.newHead {
		rec.head = newHead
	}
	if !headIntact || crc32.Checksum(rec.body, castagnoli) != at.bcrc {
		return damaged("checksum does not match")
	}
	return rec, nil
}

// removeUnusedKeptSpill removes what an interrupted stop or start has left.
func removeUnusedKeptSpill(fsys vfs.FS, dir string) error {
	if used, err := exists(fsys, keptPath(dir)); used || err != nil {
		return err
	}
	return removeIfPresent(fsys, keptSpillPath(dir))
}

// keptSpillRanges returns the parts of kept.spill that hold messages.
func keptSpillRanges(st *state) (used []byteRange, err error) {
	err = readKept(st.fs, st.dir, st.describe, func(q QID, _ Seq, _ int64, head, _ []byte) error {
		if ref, ok := parseSpillRef(head); ok && q == 0 {
			used = append(used, byteRange{ref.at.off, ref.at.size()})
		}
		return nil
	})
	return mergeRanges(used), err
}
