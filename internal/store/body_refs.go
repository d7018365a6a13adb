package store

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"slices"
	"syscall"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// The state file's references to bodies in pinned files (docs/format/state.md). A message has a reference or a first chunk, never both.

const bodyRefLen = 4 + 8 + 4 + 4 // for each piece: segment | offset, or number of a big file | length | checksum

func sealBodyRef(bucket, key []byte, body extents) []byte {
	v := make([]byte, 0, len(body)*bodyRefLen)
	for _, r := range body {
		v = le.AppendUint32(le.AppendUint32(le.AppendUint64(le.AppendUint32(v, r.seg), r.off), r.n), r.crc)
	}
	return sealRecord(bucket, key, v)
}

func openBodyRef(file string, bucket, key, rec []byte) (extents, error) {
	return decodeBodyRef(nil, file, bucket, key, rec)
}

// decodeBodyRef is openBodyRef that may use the memory of body, which is empty.
func decodeBodyRef(body extents, file string, bucket, key, rec []byte) (extents, error) {
	v, err := openRecord(file, bucket, key, rec)
	if err != nil {
		return nil, err
	}
	for ; len(v) >= bodyRefLen; v = v[bodyRefLen:] {
		body = append(body, ref{})
		r := &body[len(body)-1]
		r.seg, r.off, r.n, r.crc = le.Uint32(v), le.Uint64(v[4:]), le.Uint32(v[12:]), le.Uint32(v[16:])
		if r.n == 0 || r.off >= math.MaxInt64/2 {
			break // v is not empty, so the record is refused
		}
	}
	if len(v) > 0 || len(body) == 0 || body.size() > maxValue || len(key) != 8 {
		return nil, corrupt(file, placeOf(bucket, key), "not a reference to a body")
	}
	return body, nil
}

// eachBodyRef skips damaged references, and reports whether it has: see holdDoubtfulFiles. The extents are valid only during
// the call of fn.
func eachBodyRef(tx *bolt.Tx, q QID, within seqRange, fn func(pinnedBody)) (skipped bool) {
	name := queueBucket(bucketRef, q)
	b := tx.Bucket(name)
	if b == nil {
		return false
	}
	c := b.Cursor()
	var body extents
	for key, rec := c.Seek(seqKey(within.first)); key != nil; key, rec = c.Next() {
		var err error
		body, err = decodeBodyRef(body[:0], "", name, key, rec)
		if err != nil {
			skipped = true
			continue
		}
		s := Seq(be.Uint64(key))
		if s > within.last {
			break
		}
		fn(pinnedBody{q, s, body})
	}
	return skipped
}

var allSeqs = seqRange{0, math.MaxUint64}

// damagedRefs returns the files that damaged references seem to name. It is empty only if there are no such references.
func (s *state) damagedRefs() (map[fileID]bool, error) {
	named := map[fileID]bool{}
	err := s.view(func(tx *bolt.Tx) error {
		buckets := tx.Cursor()
		for name, _ := buckets.Seek([]byte{bucketRef}); len(name) > 0 && name[0] == bucketRef; name, _ = buckets.Next() {
			refs := tx.Bucket(name).Cursor()
			for key, rec := refs.First(); key != nil; key, rec = refs.Next() {
				if _, err := openRecord("", name, key, rec); err == nil {
					continue
				}
				named[fileID{}] = true
				for v := rec[min(len(rec), recordHeader):]; len(v) >= bodyRefLen; v = v[bodyRefLen:] {
					named[ref{seg: le.Uint32(v), off: le.Uint64(v[4:])}.file()] = true
				}
			}
		}
		return nil
	})
	return named, err
}

// bodiesIn lists the messages that pin a file. The caller excludes writers.
func (s *state) bodiesIn(id fileID) (bodies []pinnedBody, err error) {
	f, found := s.pins.file(id), int64(0)
	err = s.view(func(tx *bolt.Tx) error {
		for _, q := range slices.Sorted(maps.Keys(f.queues)) {
			eachBodyRef(tx, q, f.queues[q], func(b pinnedBody) {
				if pieces := piecesIn(id, b); pieces != nil {
					b.body = slices.Clone(b.body)
					bodies, found = append(bodies, b), found+pieces.size()
				}
			})
		}
		return nil
	})
	if err == nil && found != f.bytes {
		err = corrupt(s.path, "body references", fmt.Sprintf("they cover %d bytes of a file, and covered %d", found, f.bytes))
	}
	return bodies, err
}

// putPinned stores a message with a sealed header, in place of any that has its number.
func (t *stateTx) putPinned(b pinnedBody, head sealedHead) error {
	refs, key := queueBucket(bucketRef, b.q), seqKey(b.s)
	isLast := t.endsBefore(b.q, b.s)
	if !isLast {
		if err := t.removeKey(b.q, key); err != nil {
			return err
		}
	}
	t.pinChanges = appendPinChanges(t.pinChanges, b, true)
	err := errors.Join(t.putHead(queueBucket(bucketHead, b.q), key, head), t.putRecord(refs, key, sealBodyRef(refs, key, b.body)))
	t.appended, t.hasAppended = messageKey{b.q, b.s}, isLast
	return err
}

// endsBefore reports whether a queue has no record of the message s or of a later one. Consecutive puts to a queue search once.
func (t *stateTx) endsBefore(q QID, s Seq) bool {
	if t.hasAppended && t.appended.q == q {
		return t.appended.s < s
	}
	for _, kind := range []byte{bucketHead, bucketBody, bucketRef} {
		if b, _ := t.bucket(queueBucket(kind, q), false); b != nil {
			if later, _ := b.Cursor().Seek(seqKey(s)); later != nil {
				return false
			}
		}
	}
	return true
}

// removeBodyRef deletes a message's reference, if it has one.
func (t *stateTx) removeBodyRef(q QID, key []byte) error {
	name := queueBucket(bucketRef, q)
	b, err := t.bucket(name, false)
	if b == nil {
		return err
	}
	rec := b.Get(key)
	if rec == nil {
		return nil
	}
	if r, err := openBodyRef("", name, key, rec); err == nil {
		t.pinChanges = appendPinChanges(t.pinChanges, pinnedBody{q, Seq(be.Uint64(key)), r}, false)
	}
	return b.Delete(key)
}

// bodyRef returns the reference of a message whose header gives a body of n bytes. pinned is false if it has none.
func (s *state) bodyRef(tx *bolt.Tx, q QID, key []byte, n uint32) (r extents, pinned bool, err error) {
	name := queueBucket(bucketRef, q)
	rec := storedRecord(tx, name, key)
	if rec == nil {
		return nil, false, nil
	}
	if r, err = openBodyRef(s.path, name, key, rec); err == nil && r.size() != int64(n) {
		err = corrupt(s.path, placeOf(name, key), fmt.Sprintf("body has %d bytes, the header says %d", r.size(), n))
	}
	return r, true, err
}

// readPinned reads a body through buf, and passes each chunk to fn. It verifies the checksum at the end.
func (s *state) readPinned(body extents, buf []byte, fn func(offset uint32, chunk []byte) error) error {
	return body.readChunks(s.readPinnedPiece, buf, fn)
}

// readPinnedPiece is an extentReader. It opens the file each time.
func (s *state) readPinnedPiece(b []byte, piece ref, skip uint32) (name string, err error) {
	f, err := s.openPinnedFile(piece.file())
	if err != nil {
		return s.names.nameOf(piece.file()), err
	}
	defer f.Close()
	return readPiece(f, b, piece, skip)
}

func (s *state) openPinnedFile(id fileID) (vfs.File, error) {
	name := s.names.nameOf(id)
	f, err := s.fs.OpenFile(name, os.O_RDONLY, 0)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, pinnedFileMissing(name)
	case isFull(err):
		return nil, full(err)
	case err != nil:
		return nil, fmt.Errorf("store: %w", err)
	}
	return f, nil
}

func readPiece(f vfs.File, b []byte, piece ref, skip uint32) (name string, err error) {
	return f.Name(), readErr(f.Name(), readFull(pinnedReader{f}, b, piece.at()+int64(skip)))
}

func pinnedFileMissing(name string) error {
	return corrupt(name, "file", "missing, though it holds the body of a queued message")
}

// pinnedReader reports an unreadable sector as damage, which affects only the message in it.
type pinnedReader struct{ vfs.File }

func (r pinnedReader) ReadAt(p []byte, off int64) (int, error) {
	n, err := r.File.ReadAt(p, off)
	if errors.Is(err, syscall.EIO) {
		err = corrupt(r.Name(), fmt.Sprintf("offset %d", off), syscall.EIO.Error())
	}
	return n, err
}

// namingMessage adds to the damage of a pinned file which message it costs.
func namingMessage(err error, bucket, key []byte) error {
	if c, ok := errors.AsType[*corruption](err); ok {
		return corrupt(c.File, c.Where+", "+placeOf(bucket, key), c.What)
	}
	return err
}

func ignoreChunk(uint32, []byte) error { return nil }

// viewBodies is view for a function that reads pinned bodies. A checkpoint may free a body that an older transaction still refers
// to. That looks like damage, so fn is then run again.
func (s *state) viewBodies(fn func(*bolt.Tx) error) error {
	for {
		removals := s.pins.removals.Load()
		if err := s.view(fn); !errors.Is(err, ErrCorrupt) || s.pins.removals.Load() == removals {
			return err
		}
	}
}

// dropEmptyRefBuckets leaves a file that the earlier formats allow.
func (t *stateTx) dropEmptyRefBuckets() error {
	for {
		name, _ := t.tx.Cursor().Seek([]byte{bucketRef})
		if len(name) == 0 || name[0] != bucketRef {
			return nil
		}
		if key, _ := t.tx.Bucket(name).Cursor().First(); key != nil {
			return corrupt(t.tx.DB().Path(), placeOf(name, key), "the body could not be copied")
		}
		if err := t.tx.DeleteBucket(slices.Clone(name)); err != nil {
			return err
		}
	}
}
