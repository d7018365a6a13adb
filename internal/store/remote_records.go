package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"math"

	bolt "go.etcd.io/bbolt"
)

// A copy as a sequence of records (docs/format/recovery.md). A group without data commits them as they arrive, so it needs
// space for the data only once.

const (
	copyEntry   = iota + 1
	copyMessage // with its body
	copySharer  // a message with the body of the last copyMessage
	copyEnd

	copyHeaderLen = 1 + 1 + 4 + 8 + 4 + 4 // kind | table | queue | number | length of a | length of b
)

var errCopyRecord = errors.New("store: a record of the copy cannot be read")

// copyRecord has a key and a value, or a message's header and body.
type copyRecord struct {
	kind  byte
	table Table
	messageKey
	a, b []byte
}

func (c copyRecord) writeTo(w io.Writer) error {
	header := append(make([]byte, 0, copyHeaderLen), c.kind, byte(c.table))
	header = be.AppendUint64(be.AppendUint32(header, uint32(c.q)), uint64(c.s))
	header = be.AppendUint32(be.AppendUint32(header, uint32(len(c.a))), uint32(len(c.b)))
	for _, part := range [][]byte{header, c.a, c.b} {
		if _, err := w.Write(part); err != nil {
			return err
		}
	}
	return nil
}

// readCopyRecords passes on the records before copyEnd, and reads nothing after it.
func readCopyRecords(in io.Reader, fn func(copyRecord) error) error {
	for last := byte(copyEntry); ; {
		var h [copyHeaderLen]byte
		_, err := io.ReadFull(in, h[:])
		if err != nil {
			return err
		}
		c := copyRecord{kind: h[0], table: Table(h[1]), messageKey: messageKey{QID(be.Uint32(h[2:])), Seq(be.Uint64(h[6:]))}}
		switch {
		case c.kind == copyEnd:
			return nil
		case c.kind < copyEntry, c.kind > copyEnd, c.table == TableRecovery, c.kind == copySharer && last == copyEntry:
			return errCopyRecord
		}
		if c.a, err = readCopyValue(in, be.Uint32(h[14:])); err != nil {
			return err
		}
		if c.b, err = readCopyValue(in, be.Uint32(h[18:])); err != nil {
			return err
		}
		if err := fn(c); err != nil {
			return err
		}
		last = c.kind
	}
}

// readCopyValue allocates a long value only as it arrives.
func readCopyValue(in io.Reader, n uint32) ([]byte, error) {
	if int64(n) > maxValue {
		return nil, errCopyRecord
	}
	if n > loadBytes {
		var long bytes.Buffer
		_, err := io.CopyN(&long, in, int64(n))
		return long.Bytes(), err
	}
	value := make([]byte, n)
	_, err := io.ReadFull(in, value)
	return value, err
}

// eachCopyRecord passes on all of the state file but TableRecovery. fn may keep the records, and runs outside read transactions.
func (s *state) eachCopyRecord(fn func(copyRecord) error) error {
	err := eachSharedEntry(s.rangeTable, func(table Table, key, value []byte) error {
		return fn(copyRecord{kind: copyEntry, table: table, a: key, b: value})
	})
	if err != nil {
		return err
	}
	queues, err := s.queues()
	if err != nil {
		return err
	}
	sharers, err := s.sharers(queues)
	for i := 0; i < len(queues) && err == nil; i++ {
		err = s.eachMessage(queues[i], func(m messageKey) error {
			all, shared := sharers[m]
			if !shared {
				all = []messageKey{m}
			}
			return s.passMessages(all, fn)
		})
	}
	return err
}

// passMessages passes on messages that have the same body.
func (s *state) passMessages(all []messageKey, fn func(copyRecord) error) error {
	for i, m := range all {
		rec, err := s.read(m.q, m.s, nil)
		if err != nil {
			return err
		}
		c := copyRecord{kind: copySharer, messageKey: m, a: rec.Head}
		if i == 0 {
			c.kind, c.b = copyMessage, rec.Body
		}
		if err := fn(c); err != nil {
			return err
		}
	}
	return nil
}

func (s *state) eachMessage(q QID, fn func(messageKey) error) error {
	for from := Seq(0); ; from++ {
		heads, err := s.heads(q, from)
		if err != nil || len(heads) == 0 {
			return err
		}
		for _, h := range heads {
			if err := fn(messageKey{q, h.s}); err != nil {
				return err
			}
		}
		if from = heads[len(heads)-1].s; from == math.MaxUint64 {
			return nil
		}
	}
}

// rangeTable is Store.Range for the state file alone.
func (s *state) rangeTable(table Table, from, to []byte, fn func(key, value []byte) error) error {
	for {
		part, err := s.entries(table, from, to)
		if err != nil || len(part) == 0 {
			return err
		}
		from = append(bytes.Clone(part[len(part)-1].k), 0)
		for _, e := range part {
			if err := fn(e.k, e.v); err != nil {
				return err
			}
		}
	}
}

// sharers has a key for each message whose body is shared. One message of each body lists them all, and the others list none.
func (s *state) sharers(queues []QID) (map[messageKey][]messageKey, error) {
	byBody := map[ref][]messageKey{}
	err := s.view(func(tx *bolt.Tx) error {
		for _, q := range queues {
			eachBodyRef(tx, q, allSeqs, func(b pinnedBody) {
				if !s.pins.hasOneReference(b.body[0]) {
					byBody[b.body[0]] = append(byBody[b.body[0]], messageKey{b.q, b.s})
				}
			})
		}
		return nil
	})
	maps.DeleteFunc(byBody, func(_ ref, all []messageKey) bool { return len(all) == 1 })
	sharers := map[messageKey][]messageKey{}
	for _, all := range byBody {
		for _, key := range all {
			sharers[key] = nil
		}
		sharers[all[0]] = all
	}
	return sharers, err
}

// Records is the data at a checkpoint, during a call of ExportRecords.
type Records struct {
	At   Applied
	Size int64 // what the data takes on this disk

	log   *ReplicaLog
	valid context.Context
}

// ExportRecords is Export for a receiver that uses LoadRecords.
func (r *ReplicaLog) ExportRecords(send func(*Records) error) error {
	return r.export(func(at Applied, _ int64, valid context.Context) error {
		used, _ := r.s.state.usage()
		return send(&Records{At: at, Size: used + r.s.state.pins.bytes(), log: r, valid: valid})
	})
}

// checked returns the error of a read, or another if the result is no longer valid. Call it after each read, because a checkpoint may have
// overlapped it.
func (e *Records) checked(err error) error {
	if e.log.interrupted() {
		return errInterrupted
	}
	return cmp.Or(context.Cause(e.valid), err)
}

// Get is Store.Get.
func (e *Records) Get(table Table, key []byte) ([]byte, error) {
	value, err := e.log.s.state.get(table, key)
	return value, e.checked(err)
}

// Range is Store.Range.
func (e *Records) Range(table Table, from, to []byte, fn func(key, value []byte) error) error {
	return e.checked(e.log.s.state.rangeTable(table, from, to, fn))
}

// Verify checks what the receiver of an Export would check. Damage could hide a record from Encode.
func (e *Records) Verify() error {
	s := e.log.s.state
	err := e.checked(verifyPages(s.nat, s.path, everyPage, nil))
	for c := (recordCheck{s: s}); err == nil && !c.finished; {
		_, err = c.next()
		if err == nil && len(c.damaged) > 0 {
			err = c.damaged[0].cause
		}
		err = e.checked(err)
	}
	return err
}

// Encode writes all records.
func (e *Records) Encode(w io.Writer) error {
	write := func(c copyRecord) error {
		if err := e.checked(nil); err != nil {
			return err
		}
		return c.writeTo(w)
	}
	if err := e.log.s.state.eachCopyRecord(write); err != nil {
		return e.checked(err)
	}
	return write(copyRecord{kind: copyEnd})
}

// LoadRecords is Load from what Records.Encode writes.
func (r *ReplicaLog) LoadRecords(ctx context.Context, in io.Reader) error {
	return r.replaceContents(ctx, func(fn func(copyRecord) error) error { return readCopyRecords(in, fn) })
}
