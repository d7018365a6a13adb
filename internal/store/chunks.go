package store

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"slices"

	bolt "go.etcd.io/bbolt"
)

// bbolt rewrites a whole leaf of up to five values in memory, so a long body is stored in chunks. The first chunk has
// the message's key and is written last, with the header. The others have that key followed by their offset.

// Tests lower these.
var (
	chunkFrom uint32 = 256<<10 + 1
	chunkSize uint32 = 256 << 10
)

const chunkKeyLen = 8 + 4

func chunkKey(message []byte, offset uint32) []byte {
	return be.AppendUint32(slices.Clip(message), offset)
}

func (e entry) chunked() bool { return e.body.n >= chunkFrom }

// chunkedMessage copies a message from the log or its big file to the state file, one chunk at a time.
func (f *freezer) chunkedMessage(q QID, s Seq, e entry) error {
	if err := f.s.requireFormat(formatChunks); err != nil {
		return err
	}
	head, err := f.s.files.read(e.head)
	if err != nil {
		return err
	}
	heads, bodies, key := queueBucket(bucketHead, q), queueBucket(bucketBody, q), seqKey(s)
	// An earlier message with this number must not be left with some of the new chunks.
	if err := f.add(0, func(tx *stateTx) error { return tx.remove(q, s) }); err != nil {
		return err
	}
	chunks := &chunkWriter{f: f, bucket: bodies, key: key}
	err = f.s.files.readChunks(e.body, chunks.add)
	if chunks.err == nil && unreadable(err) {
		return f.withoutBody(q, s, e, err)
	}
	if err != nil {
		return err
	}
	sealed := plainHead(heads, key, e.body.n, head)
	return f.addStep(len(chunks.first), step{takes: true, do: func(tx *stateTx) error { return tx.putSealed(heads, bodies, s, sealed, chunks.first) }})
}

// chunkWriter adds the later chunks of a body, and keeps the first for the step that completes the message.
type chunkWriter struct {
	f           *freezer
	bucket, key []byte
	first       []byte // sealed
	err         error
}

func (w *chunkWriter) add(offset uint32, chunk []byte) error {
	if offset == 0 {
		w.first = sealRecord(w.bucket, w.key, chunk)
		return nil
	}
	at := chunkKey(w.key, offset)
	rec := sealRecord(w.bucket, at, chunk)
	w.err = w.f.addStep(len(rec), step{takes: true, do: func(tx *stateTx) error { return tx.putRecord(w.bucket, at, rec) }})
	return w.err
}

// readChunks passes a long value to fn in pieces and verifies its checksum at the end.
func (l *files) readChunks(r ref, fn func(offset uint32, chunk []byte) error) error {
	buf := make([]byte, chunkSize)
	if r.seg == segBig && !r.hasExtents() {
		return l.readBigChunks(r, buf, fn)
	}
	pieces, err := l.extentsOf(r)
	if err != nil {
		return err
	}
	return pieces.readChunks(l.readExtent, buf, fn)
}

func (l *files) readBigChunks(r ref, buf []byte, fn func(offset uint32, chunk []byte) error) error {
	name := l.bigName(r.off)
	file, err := l.fs.OpenFile(name, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return corrupt(name, "file", "missing, though the log names it")
	}
	if err != nil {
		return err
	}
	defer file.Close()
	return extents{r}.readChunks(func(b []byte, _ ref, skip uint32) (string, error) {
		return name, readErr(name, readFull(file, b, int64(skip)))
	}, buf, fn)
}

func (t *stateTx) putRecord(bucket, key, rec []byte) error {
	b, err := t.bucket(bucket, true)
	if err != nil {
		return err
	}
	t.hasAppended = false
	return b.Put(key, rec)
}

// joinChunks completes a body of n bytes, given a copy of its first chunk. The result is short if a chunk is missing.
func (s *state) joinChunks(b *bolt.Bucket, name, key, body []byte, n uint32) ([]byte, error) {
	for len(body) < int(n) {
		at := chunkKey(key, uint32(len(body)))
		rec := b.Get(at)
		if len(rec) <= recordHeader {
			break
		}
		chunk, err := openRecord(s.path, name, at, rec)
		if err != nil {
			return nil, err
		}
		body = append(body, chunk...)
		s.touched(b.Tx(), len(chunk))
	}
	return body, nil
}

// deleteWithChunks deletes a message's record and any chunks, including those that an interrupted checkpoint left.
func deleteWithChunks(b *bolt.Bucket, key []byte) error {
	var keys [][]byte // listed first: beside a damaged key, Delete may not find what the cursor finds
	c := b.Cursor()
	for found, _ := c.Seek(key); bytes.HasPrefix(found, key); found, _ = c.Next() {
		keys = append(keys, found)
	}
	for _, found := range keys {
		if err := b.Delete(found); err != nil {
			return err
		}
	}
	return nil
}
