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

	"github.com/qmgrd/qmgrd/internal/vfs"
)

// The state file's references to bodies in pinned files (docs/format/state.md). A message has a reference or a first chunk, never both.

const bodyRefLen = 4 + 8 + 4 + 4 // segment | offset, or number of a big file | length | checksum

func sealBodyRef(bucket, key []byte, r ref) []byte {
	v := le.AppendUint64(le.AppendUint32(make([]byte, 0, bodyRefLen), r.seg), r.off)
	return sealRecord(bucket, key, le.AppendUint32(le.AppendUint32(v, r.n), r.crc))
}

func openBodyRef(file string, bucket, key, rec []byte) (ref, error) {
	v, err := openRecord(file, bucket, key, rec)
	if err != nil {
		return ref{}, err
	}
	if len(v) == bodyRefLen && len(key) == 8 {
		r := ref{seg: le.Uint32(v), off: le.Uint64(v[4:]), n: le.Uint32(v[12:]), crc: le.Uint32(v[16:])}
		if r.n > 0 && r.n <= maxValue && r.off < math.MaxInt64/2 {
			return r, nil
		}
	}
	return ref{}, corrupt(file, placeOf(bucket, key), "not a reference to a body")
}

// eachBodyRef skips damaged references: their messages cannot be read, so they pin nothing.
func eachBodyRef(tx *bolt.Tx, q QID, within seqRange, fn func(pinnedBody)) {
	name := queueBucket(bucketRef, q)
	b := tx.Bucket(name)
	if b == nil {
		return
	}
	c := b.Cursor()
	for key, rec := c.Seek(seqKey(within.first)); key != nil; key, rec = c.Next() {
		r, err := openBodyRef("", name, key, rec)
		if err != nil {
			continue
		}
		s := Seq(be.Uint64(key))
		if s > within.last {
			return
		}
		fn(pinnedBody{q, s, r})
	}
}

var allSeqs = seqRange{0, math.MaxUint64}

// loadPins counts the references. It must precede any change to the messages in the state file.
func (s *state) loadPins() error {
	return s.view(func(tx *bolt.Tx) error {
		buckets := tx.Cursor()
		for name, _ := buckets.Seek([]byte{bucketRef}); len(name) > 0 && name[0] == bucketRef; name, _ = buckets.Next() {
			eachBodyRef(tx, QID(be.Uint32(name[1:])), allSeqs, func(b pinnedBody) { s.pins.apply(pinChange{b, true}) })
		}
		return nil
	})
}

// bodiesIn lists the messages that pin a file. The caller excludes writers.
func (s *state) bodiesIn(id fileID) (bodies []pinnedBody, err error) {
	f, found := s.pins.file(id), int64(0)
	err = s.view(func(tx *bolt.Tx) error {
		for _, q := range slices.Sorted(maps.Keys(f.queues)) {
			eachBodyRef(tx, q, f.queues[q], func(b pinnedBody) {
				if b.body.file() == id {
					bodies, found = append(bodies, b), found+int64(b.body.n)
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
func (t *stateTx) putPinned(b pinnedBody, head []byte) error {
	refs, key := queueBucket(bucketRef, b.q), seqKey(b.s)
	if err := t.removeKey(b.q, key); err != nil {
		return err
	}
	t.pinChanges = append(t.pinChanges, pinChange{b, true})
	return errors.Join(t.putRecord(queueBucket(bucketHead, b.q), key, head), t.putRecord(refs, key, sealBodyRef(refs, key, b.body)))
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
		t.pinChanges = append(t.pinChanges, pinChange{pinnedBody{q, Seq(be.Uint64(key)), r}, false})
	}
	return b.Delete(key)
}

// bodyRef returns the reference of a message whose header gives a body of n bytes. pinned is false if it has none.
func (s *state) bodyRef(tx *bolt.Tx, q QID, key []byte, n uint32) (r ref, pinned bool, err error) {
	name := queueBucket(bucketRef, q)
	var rec []byte
	if b := tx.Bucket(name); b != nil {
		rec = b.Get(key)
	}
	if rec == nil {
		return ref{}, false, nil
	}
	if r, err = openBodyRef(s.path, name, key, rec); err == nil && r.n != n {
		err = corrupt(s.path, placeOf(name, key), fmt.Sprintf("body has %d bytes, the header says %d", r.n, n))
	}
	return r, true, err
}

// readPinned reads a body through buf, and passes each piece to fn. It verifies the checksum at the end. The file is opened for each
// body, so a backlog holds no descriptors.
func (s *state) readPinned(r ref, buf []byte, fn func(offset uint32, chunk []byte) error) error {
	name := s.names.nameOf(r.file())
	f, err := s.fs.OpenFile(name, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return corrupt(name, "file", "missing, though it holds the body of a queued message")
	}
	if isFull(err) {
		return full(err)
	}
	if err != nil {
		return fmt.Errorf("store: %w", err)
	}
	defer f.Close()
	return readInPieces(pinnedReader{f}, name, r, buf, fn)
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
