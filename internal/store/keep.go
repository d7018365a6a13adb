package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// The kept file (docs/format/state.md): nonpersistent messages of NPMCLASS(HIGH) queues between a clean Close and the
// next Open. It exists only under its final name when it is whole, and Open removes it, durably, before it serves
// anybody: so a kill can never bring back what it held.

const (
	keptMagic     = "QMKEPT1\n"
	keptHeaderLen = 28       // len u32 | crc u32 | qid u32 | seq u64 | head u32 | body u32
	keptMaxRecord = 1 << 30  // head and body together
	copyBuffer    = 64 << 10 // of the sequential reader and writer
)

func keptPath(dir string) string    { return filepath.Join(dir, "kept") }
func newKeptPath(dir string) string { return keptPath(dir) + ".new" }

const keptKey = "kept"

// keptSaid reads how many messages the last orderly end left in the kept file.
func (s *state) keptSaid() (n uint64, err error) {
	err = s.view(func(tx *bolt.Tx) error {
		rec := storedRecord(tx, []byte(bucketLog), []byte(keptKey))
		if rec == nil {
			return nil
		}
		v, err := openRecord(s.path, []byte(bucketLog), []byte(keptKey), rec)
		if err == nil && len(v) == 8 {
			n = le.Uint64(v)
		}
		return err
	})
	return n, err
}

// sayKept writes that down. The kept file does not need it: it only lets a start notice that the file went away.
func (s *state) sayKept(n uint64) error {
	return s.update(func(t *stateTx) error {
		if storedRecord(t.tx, []byte(bucketLog), []byte(replayKey)) == nil {
			if err := t.setReplay(position{}); err != nil {
				return err
			}
		}
		return t.putRecord([]byte(bucketLog), []byte(keptKey), sealRecord([]byte(bucketLog), []byte(keptKey), le.AppendUint64(nil, n)))
	})
}

// KeepError says that an orderly end could not write some or all of the nonpersistent messages of these queues: they are lost.
type KeepError struct {
	Queues []QID
	Err    error
}

func (e *KeepError) Error() string { return "store: save nonpersistent messages: " + e.Err.Error() }

// Unwrap is for errors.Is.
func (e *KeepError) Unwrap() error { return e.Err }

// appendKeptHead appends a record up to its body.
func appendKeptHead(b []byte, q QID, s Seq, rec Rec) []byte {
	b = append(b, make([]byte, keptHeaderLen)...)
	h, head, body := b[len(b)-keptHeaderLen:], rec.Head, rec.Body
	le.PutUint32(h, uint32(len(head)+len(body)))
	le.PutUint32(h[8:], uint32(q))
	le.PutUint64(h[12:], uint64(s))
	le.PutUint32(h[20:], uint32(len(head)))
	le.PutUint32(h[24:], uint32(len(body)))
	le.PutUint32(h[4:], recordCRC(h[8:], head, body))
	return append(b, head...)
}

const maxBadKept = 100 // damaged messages that are told one by one

// readKept calls fn for each kept message that is whole, also behind one that is not: what is damaged is in the error. A
// missing file has none. Head and body are valid only during the call. A record of queue 0 is a spillRef.
func readKept(fsys vfs.FS, dir string, describe func(messageKey, []byte) string, fn func(q QID, s Seq, off int64, head, body []byte) error) error {
	name := keptPath(dir)
	f, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("store: open %s: %w", name, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return fmt.Errorf("store: %s: %w", name, err)
	}
	magic := make([]byte, len(keptMagic))
	var bad []error
	if err := readFull(f, magic, 0); err != nil || string(magic) != keptMagic {
		bad = append(bad, corrupt(name, "offset 0", "not a file of saved messages"))
	}
	off, count := int64(len(keptMagic)), uint64(0)
	h, short := make([]byte, keptHeaderLen), make([]byte, copyBuffer)
	var in aheadReader
	for {
		start := off
		where := func() string { return fmt.Sprintf("offset %d", start) }
		if err := in.readAt(f, h, off); err != nil {
			return errors.Join(append(bad, corrupt(name, where(), "the file ends too early"))...)
		}
		n, hn, bn := int64(le.Uint32(h)), int64(le.Uint32(h[20:])), int64(le.Uint32(h[24:]))
		off += keptHeaderLen
		if n != hn+bn && startsKeptRecord(f, off+hn+bn) {
			bad, n = append(bad, corrupt(name, where(), "impossible lengths")), hn+bn // the checksum covers these two
		} else if n != hn+bn && startsKeptRecord(f, off+n) {
			hn = min(hn, n)
			bn = n - hn
		}
		if n != hn+bn || n > keptMaxRecord || off+n > size {
			return errors.Join(append(bad, corrupt(name, where(), "impossible lengths"))...)
		}
		data := short[:min(n, copyBuffer)]
		if n > copyBuffer {
			membudget.CollectFor(n)
			data = make([]byte, n)
		}
		if err := in.readAt(f, data, off); err != nil {
			return errors.Join(append(bad, corrupt(name, where(), "the file ends too early"))...)
		}
		off += n
		q, s := QID(le.Uint32(h[8:])), Seq(le.Uint64(h[12:]))
		if recordCRC(h[8:], data[:hn], data[hn:]) != le.Uint32(h[4:]) {
			if ref, ok := parseSpillRef(data[:hn]); ok && q == 0 {
				q = ref.q
			}
			if len(bad) < maxBadKept {
				bad = append(bad, affecting(corrupt(name, where(), "checksum does not match"), describe(messageKey{q, s}, data[:hn])))
			}
			count++
			continue
		}
		if q == 0 && n == 0 {
			if uint64(s) != count || off != size {
				bad = append(bad, corrupt(name, where(), fmt.Sprintf("the end record says %d messages, there are %d", s, count)))
			}
			return errors.Join(bad...)
		}
		if err := fn(q, s, off-n, data[:hn:hn], data[hn:]); err != nil {
			return err
		}
		count++
	}
}

// startsKeptRecord reports whether the lengths at an offset agree with each other.
func startsKeptRecord(f vfs.File, off int64) bool {
	h := make([]byte, keptHeaderLen)
	return readFull(f, h, off) == nil && !isZero(h) && le.Uint32(h) == le.Uint32(h[20:])+le.Uint32(h[24:])
}

func readFull(f vfs.File, b []byte, off int64) error {
	n, err := f.ReadAt(b, off)
	if n == len(b) {
		return nil
	}
	if err == nil {
		err = io.ErrUnexpectedEOF
	}
	return err
}
