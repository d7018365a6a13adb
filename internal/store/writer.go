package store

import (
	"cmp"
	"errors"
	"hash/crc32"
	"slices"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// logWriter turns units into frames and puts them behind each other. Only the committer's goroutine uses it.
// Nothing it wrote counts before sync.
type logWriter struct {
	files   *files
	segSize int64
	cur     *segment // nil or ended: the next frame opens a segment
	ended   bool
	off     int64  // of the next frame in cur
	lsn     uint64 // of the next frame
	synced  uint64 // the highest durable one
	last    uint32 // highest segment number ever used
	buf     []byte // not yet written; ends at off
	encoder unitEncoder
	torn    bool // a write failed: of buf anything may be in the file
	created []*segment
	dirty   []*segment
	nextBig uint64
	written uint64
	ahead   aheadState
	// reserve is asked for a segment when there is no room for a new one; nil: not for this unit.
	reserve func(no uint32, least int64, first, synced uint64) (*segment, error)
	spare   func(*segment) error // takes a segment that is not needed
	// room is asked before a segment is made: it may allow less than size, at least least. Its refusal does not count
	// while reserve is set.
	room func(size, least int64) (int64, error)
	// mayPatch is asked before a patch is written; nil: never.
	mayPatch func() (bool, error)
}

const (
	flushAt  = 4 << 20
	bigValue = 1 << 20

	writebackFrom = 512 << 10 // the disk writes a value of this length while the rest of the batch is prepared
)

// firstAllocation is the size at which a segment starts. It then doubles as it fills, up to segSize. Tests make it small.
var firstAllocation int64 = 4 << 20

// limits by segment size, so that small disks and tests work the same way.
func (w *logWriter) inlineMax() int { return int(min(64<<10, w.segSize/16)) }
func (w *logWriter) opsMax() int    { return int(min(4<<20, w.segSize/4)) }
func (w *logWriter) bigMin() int    { return int(min(bigValue, w.segSize/4)) }

// bodyMax is the longest value in a body frame. A file of its own would cost two more syncs.
func (w *logWriter) bodyMax() int { return max(w.bigMin(), int(min(4<<20, w.segSize/16))) }

// mark is a state to roll back to.
type mark struct {
	cur     *segment
	ended   bool
	off     int64
	lsn     uint64
	created int
	big     uint64
}

func (w *logWriter) mark() mark {
	return mark{w.cur, w.ended, w.off, w.lsn, len(w.created), w.nextBig}
}

// secure writes what a failed write may have lost of the frames before m: units of the same batch that are to stay.
// rollback cuts off the rest. Its error leaves everything as it was.
func (w *logWriter) secure(m mark) error {
	written := w.off - int64(len(w.buf))
	if !w.torn || w.cur != m.cur || written >= m.off {
		return nil
	}
	before := w.buf[:m.off-written]
	if _, err := w.cur.f.WriteAt(before, written); err != nil {
		return err
	}
	w.written += uint64(len(before))
	w.buf = w.buf[:copy(w.buf, w.buf[len(before):])]
	return nil
}

// rollback takes back every frame since m, as if they had never been. When a write has failed, secure comes first.
func (w *logWriter) rollback(m mark) error {
	var errs []error
	invariants.True(!w.torn || w.cur != m.cur || w.off-int64(len(w.buf)) >= m.off, "a rollback would lose units before it")
	if len(w.created) > m.created {
		w.last = w.created[m.created].no - 1
	}
	for _, s := range w.created[m.created:] {
		w.dirty = slices.DeleteFunc(w.dirty, func(d *segment) bool { return d == s })
		errs = append(errs, w.spare(s))
	}
	if len(w.created) > m.created {
		// A crash must not bring the segments back with what was refused in them.
		errs = append(errs, w.files.fs.SyncDir(w.files.dir))
	}
	written := w.off - int64(len(w.buf)) // up to here cur is in the file
	switch {
	case w.cur == m.cur && written <= m.off && !w.torn:
		w.buf = w.buf[:m.off-written]
		w.ended = m.ended
	case m.cur != nil && !m.ended:
		// A part of it is in the file. It is gone from the disk before anything is written there again.
		w.buf, w.ended = w.buf[:0], false
		errs = append(errs, w.files.eraseFrom(m.cur, m.off))
	default:
		w.buf, w.ended = w.buf[:0], m.ended
	}
	w.torn = false
	w.created = w.created[:m.created]
	w.cur, w.off, w.lsn = m.cur, m.off, m.lsn
	for id := m.big; id < w.nextBig; id++ {
		_ = w.files.removeBig(id) // what is left nobody names; the next start sweeps it
	}
	return errors.Join(errs...)
}

func (w *logWriter) soil(s *segment) {
	if !slices.Contains(w.dirty, s) {
		w.dirty = append(w.dirty, s)
	}
}

// place makes sure that a frame with n bytes of payload fits at cur/off.
func (w *logWriter) place(n int) error {
	size := frameSize(n)
	if w.cur != nil && !w.ended {
		if w.off+size <= w.cur.size {
			return nil
		}
		if ok, err := w.extend(size); ok || err != nil {
			return err
		}
	}
	if err := w.flush(); err != nil {
		return err
	}
	first := min(firstAllocation, w.segSize)
	full := max(first, size+segHeaderLen)
	if w.room != nil {
		var err error
		if full, err = w.room(full, size+segHeaderLen); err != nil {
			if w.reserve == nil {
				return err
			}
			full = max(size+segHeaderLen, min(w.segSize, minSegmentSize)) // what is left is for the checkpoint
		}
	}
	s, err := w.files.create(w.last+1, full, w.lsn, w.synced)
	shortSegments := full < first || w.cur != nil && w.cur.size < w.segSize
	if err == nil && shortSegments && w.reserve == nil {
		w.trimTail()
	}
	if err != nil && isFull(err) && w.reserve != nil {
		s, err = w.fromReserve(size+segHeaderLen, err)
	}
	if err != nil {
		return err
	}
	w.last = s.no
	w.created = append(w.created, s)
	w.cur, w.off, w.ended = s, segHeaderLen, false
	w.soil(s)
	return nil
}

// tail returns the unused bytes of the current segment.
func (w *logWriter) tail() int64 {
	if w.cur == nil || w.ended {
		return 0
	}
	return max(w.cur.size-w.off, 0)
}

// trimTail frees the end of a segment that was too short for the next frame. Of a short segment, that can be a large part.
func (w *logWriter) trimTail() {
	if w.tail() > 4*filePage && w.cur.f.Truncate(w.off) == nil {
		w.files.resize(w.cur, w.off)
	}
}

// fromReserve makes the next segment from the reserve; without one the error is the one that there was.
func (w *logWriter) fromReserve(least int64, was error) (*segment, error) {
	s, err := w.reserve(w.last+1, least, w.lsn, w.synced)
	if err != nil || s == nil {
		return nil, cmp.Or(err, was)
	}
	return s, w.files.fs.SyncDir(w.files.dir)
}

// extend grows the current segment for a frame of the given size. ok is false if the segment would exceed segSize, or if the disk
// is too full for a segment of the new length.
func (w *logWriter) extend(size int64) (ok bool, err error) {
	s := w.cur
	if s.size >= w.segSize || w.off+size > w.segSize {
		return false, nil
	}
	length := min(max(2*s.size, firstAllocation, w.off+size), w.segSize)
	if w.room != nil {
		if n, err := w.room(length, size); err != nil || n < length {
			return false, nil // place opens a segment as small as the disk allows, or says why not
		}
	}
	if err := s.f.Allocate(s.size, length-s.size); err != nil {
		if !isFull(err) {
			return false, err
		}
		w.ended = true
		return false, s.f.Truncate(s.size)
	}
	w.files.resize(s, length)
	w.soil(s)
	return true, nil
}

// frame appends a frame and returns where its payload lies. rest continues the payload.
func (w *logWriter) frame(kind frameKind, payload []byte, rest ...byte) (seg uint32, base uint64, err error) {
	if len(rest) > w.inlineMax() {
		return w.longFrame(kind, payload, rest, crc32.Checksum(rest, castagnoli))
	}
	if err := w.place(len(payload) + len(rest)); err != nil {
		return 0, 0, err
	}
	w.buf = appendFrame(w.buf, frame{lsn: w.lsn, synced: w.synced, kind: kind, payload: payload, rest: rest})
	base = uint64(w.off + frameHeaderLen)
	w.off += frameSize(len(payload) + len(rest))
	w.lsn++
	w.soil(w.cur)
	if len(w.buf) >= flushAt {
		err = w.flush()
	}
	return w.cur.no, base, err
}

// longFrame is frame for a long rest with the checksum sum. It is written from where it is, and not read here.
func (w *logWriter) longFrame(kind frameKind, payload, rest []byte, sum uint32) (seg uint32, base uint64, err error) {
	if err := w.place(len(payload) + len(rest)); err != nil {
		return 0, 0, err
	}
	f, at := frame{lsn: w.lsn, synced: w.synced, kind: kind, payload: payload, rest: rest}, len(w.buf)
	w.buf = f.appendStart(w.buf)
	le.PutUint32(w.buf[at+4:], joinCRC(frameCRC(w.buf[at:at+frameHeaderLen], payload), sum, len(rest)))
	base = uint64(w.off + frameHeaderLen)
	w.off += int64(len(w.buf) - at)
	w.lsn++
	w.soil(w.cur)
	if err := w.flush(); err != nil {
		return 0, 0, err
	}
	if err := w.write(rest, w.off); err != nil {
		return 0, 0, err
	}
	if len(rest) >= writebackFrom {
		vfs.StartWriteback(w.cur.f, w.off, int64(len(rest)))
	}
	w.buf = f.appendPadding(w.buf)
	w.off += int64(len(rest) + len(w.buf))
	return w.cur.no, base, nil
}

func (w *logWriter) write(b []byte, off int64) error {
	if _, err := w.cur.f.WriteAt(b, off); err != nil {
		w.torn = true
		return err
	}
	w.written += uint64(len(b))
	return nil
}

func (w *logWriter) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	if err := w.write(w.buf, w.off-int64(len(w.buf))); err != nil {
		return err
	}
	w.buf = w.buf[:0]
	if cap(w.buf) > 3*flushAt {
		w.buf = nil
	}
	return nil
}

// sync makes every frame durable.
func (w *logWriter) sync() error {
	if err := w.flush(); err != nil {
		return err
	}
	w.fillAhead()
	for _, s := range w.dirty {
		if err := s.f.Sync(); err != nil {
			return err
		}
	}
	clear(w.dirty)
	clear(w.created)
	w.dirty, w.created = w.dirty[:0], w.created[:0]
	invariants.True(w.synced < w.lsn, "synced LSN %d, next LSN %d", w.synced, w.lsn)
	w.synced = w.lsn - 1
	return nil
}

// unitEncoder writes one unit.
type unitEncoder struct {
	w       *logWriter
	unit    uint64 // LSN of the first part, 0 = no parts
	parts   uint32
	out     []logOp
	payload []byte
	small   []byte // the encoder's own buffer, while payload is a pooled one
	count   uint32
	firstOp int          // in out, of the payload
	large   map[span]ref // values in parts and big files, once for each slice
	same    map[span]uint32
	bigs    bool

	patcher   patcher
	noPatches bool // mayPatch has refused

	lastSpilled *Spilled
	lastBody    []byte // read from lastSpilled
}

// span is the identity of a slice: the same body put on several queues is stored once.
type span struct {
	first *byte
	n     int
}

func spanOf(b []byte) span { return span{&b[0], len(b)} }

// unit writes the persistent intents of t. The refs of the result are valid once sync returned nil.
func (w *logWriter) unit(t *Tx) ([]logOp, error) {
	e := &w.encoder
	*e = unitEncoder{w: w, out: make([]logOp, 0, len(t.ops)), payload: e.payload, same: e.same, patcher: patcher{buf: e.patcher.buf}}
	e.reset()
	defer e.release()
	for i := range t.ops {
		o := &t.ops[i]
		if !o.persistent {
			continue
		}
		for _, b := range o.values() {
			if err := e.storeLarge(b); err != nil {
				return nil, err
			}
		}
	}
	for i := range t.ops {
		var err error
		switch o := &t.ops[i]; {
		case !o.persistent:
		case o.spilled != nil:
			err = e.spilledOp(*o)
		default:
			err = e.op(o)
		}
		if err != nil {
			return nil, err
		}
	}
	if e.bigs {
		if err := w.files.fs.SyncDir(w.files.big); err != nil {
			return nil, err
		}
	}
	return e.out, e.emit(kindTx)
}

func (e *unitEncoder) reset() {
	var head [txHeaderLen]byte
	e.payload = append(e.payload[:0], head[:]...)
	clear(e.same)
	e.patcher.reset()
	e.count, e.firstOp = 0, len(e.out)
}

const (
	payloadKept = 1 << 20 // the largest payload that the encoder keeps; see largePayloads
	sameKept    = 1024    // the most operations after which the map same is used again: each later unit pays for clearing all of it
)

// release lets go of what the unit does not need any more; small memory is kept for the next.
func (e *unitEncoder) release() {
	clear(e.same)
	e.patcher.reset()
	if len(e.out) > sameKept {
		e.same = nil
	}
	e.out, e.large, e.lastBody = nil, nil, nil
	if cap(e.payload) > payloadKept {
		large := e.payload
		largePayloads.Put(&large)
		e.payload, e.small = e.small, nil
	}
}

// largePayloads saves a series of large units of work, such as a channel's batches, from growing a payload each. The garbage collector
// frees unused ones.
var largePayloads sync.Pool

// growPayload makes the payload's capacity at least size. It doubles, because append's smaller steps would allocate five times the final
// size. Beyond payloadKept, it sets the encoder's own buffer aside and tries a pooled one first.
func (e *unitEncoder) growPayload(size int) {
	if size <= cap(e.payload) {
		return
	}
	var larger []byte
	limit := payloadKept
	if size > payloadKept {
		limit = max(size, e.w.opsMax())
		if cap(e.payload) <= payloadKept {
			e.small = e.payload
			pooled, _ := largePayloads.Get().(*[]byte)
			if pooled != nil {
				larger = (*pooled)[:0]
			}
		}
	}
	if cap(larger) < size {
		larger = make([]byte, 0, min(2*size, limit))
	}
	e.payload = append(larger, e.payload...)
}

func (e *unitEncoder) isLarge(b []byte) bool { return len(b) > e.w.inlineMax() }

// values are the parts of an intent that may lie outside its frame; a table's key may not.
func (o *op) values() [][]byte {
	if o.kind == opSet || o.kind == opUnset {
		return [][]byte{o.b}
	}
	return [][]byte{o.a, o.b}
}

// storeLarge writes a value that does not go inline.
func (e *unitEncoder) storeLarge(b []byte) error {
	if !e.isLarge(b) {
		return nil
	}
	if e.large == nil {
		e.large = map[span]ref{}
	}
	if _, ok := e.large[spanOf(b)]; ok {
		return nil
	}
	r := ref{n: uint32(len(b)), crc: crc32.Checksum(b, castagnoli)}
	if len(b) > e.w.bodyMax() {
		r.seg, r.off = segBig, e.w.nextBig
		e.w.nextBig++
		if err := e.w.files.writeBig(r.off, b); err != nil {
			return err
		}
		e.w.written += uint64(len(b))
		e.bigs = true
	} else {
		seg, base, err := e.w.longFrame(kindBody, le.AppendUint64(nil, e.partLSN()), b, r.crc)
		if err != nil {
			return err
		}
		r.seg, r.off = seg, base+8
	}
	e.large[spanOf(b)] = r
	return nil
}

// partLSN counts a part and returns the unit's number.
func (e *unitEncoder) partLSN() uint64 {
	if e.unit == 0 {
		e.unit = e.w.lsn
	}
	e.parts++
	return e.unit
}

func (e *unitEncoder) op(o *op) error {
	need := opHeaderLen + 2*valueMaxHead + min(len(o.a), maxKey) + min(len(o.b), e.w.inlineMax())
	if len(e.payload)+need > e.w.opsMax() && e.count > 0 {
		if err := e.emit(kindOps); err != nil {
			return err
		}
	}
	e.growPayload(len(e.payload) + need)
	e.payload = append(e.payload, byte(o.kind), byte(o.table), 0, 0)
	e.payload = le.AppendUint32(e.payload, uint32(o.q))
	e.payload = le.AppendUint64(e.payload, uint64(o.s))
	l := logOp{kind: o.kind, table: o.table, q: o.q, s: o.s}
	if o.kind == opSet || o.kind == opUnset {
		l.key = o.a
		l.a = e.value(o.a, false)
	} else {
		var err error
		if l.a, err = e.header(o); err != nil {
			return err
		}
	}
	l.b = e.value(o.b, e.isLarge(o.b))
	e.out = append(e.out, l)
	e.count++
	return nil
}

// header is value for the first part of an intent that has no key. It may append a patch.
func (e *unitEncoder) header(o *op) (ref, error) {
	base, at := e.patcher.baseOf(o), len(e.payload)+valueMinLen
	if patch := e.patcher.patch(base, o.a, at); patch != nil && e.w.mayPatch != nil && !e.noPatches {
		allowed, err := e.w.mayPatch()
		if err != nil {
			return ref{}, err
		}
		if allowed {
			r := ref{n: uint32(len(patch)), crc: crc32.Checksum(patch, castagnoli), off: uint64(at)}
			e.payload = append(le.AppendUint32(le.AppendUint32(append(e.payload, tagPatch), r.n), r.crc), patch...)
			return r.asPatch(patch), nil
		}
		e.noPatches = true
	}
	r := e.value(o.a, e.isLarge(o.a)) // a base is never large
	base.storedAt(int(r.off))
	return r, nil
}

// value appends b. The ref of an inline value is relative to the payload until emit.
func (e *unitEncoder) value(b []byte, large bool) ref {
	var r ref
	head := func(tag byte) {
		e.payload = append(e.payload, tag)
		e.payload = le.AppendUint32(e.payload, r.n)
		e.payload = le.AppendUint32(e.payload, r.crc)
	}
	if large {
		r = e.large[spanOf(b)]
		if r.seg == segBig {
			head(tagBig)
		} else {
			head(tagPart)
			e.payload = le.AppendUint32(e.payload, r.seg)
		}
		e.payload = le.AppendUint64(e.payload, r.off)
		return r
	}
	r = ref{n: uint32(len(b)), crc: crc32.Checksum(b, castagnoli)}
	if len(b) >= 64 {
		if off, ok := e.same[spanOf(b)]; ok {
			head(tagSame)
			e.payload = le.AppendUint32(e.payload, off)
			r.off = uint64(off)
			return r
		}
	}
	head(tagInline)
	r.off = uint64(len(e.payload))
	if len(b) >= 64 {
		if e.same == nil {
			e.same = map[span]uint32{}
		}
		e.same[spanOf(b)] = uint32(len(e.payload))
	}
	e.payload = append(e.payload, b...)
	return r
}

// emit writes the payload as a frame and makes its refs absolute.
func (e *unitEncoder) emit(kind frameKind) error {
	if kind == kindOps {
		e.partLSN()
	}
	le.PutUint64(e.payload, e.unit)
	le.PutUint32(e.payload[8:], e.parts)
	le.PutUint32(e.payload[12:], e.count)
	seg, base, err := e.w.frame(kind, e.payload)
	if err != nil {
		return err
	}
	for i := e.firstOp; i < len(e.out); i++ {
		for _, r := range []*ref{&e.out[i].a, &e.out[i].b} {
			if r.seg == 0 {
				r.seg, r.off = seg, base+r.off
			}
		}
	}
	e.reset()
	return nil
}
