package store

import (
	"bytes"
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"
)

// Options.AcceptLoss removes damaged application data from the state file. Other tables need a backup: without one of its records,
// a queue manager might admit anybody, or deliver a message twice.

func (t Table) salvageable() bool { return t == TableRetained || t == tableSaved }

// salvageable reports whether a record with a wrong checksum may be removed.
func salvageable(bucket, key, rec []byte) bool {
	switch {
	case holdsMessages(bucket[0]), string(bucket) == bucketShared:
		return true
	case string(bucket) == bucketLog:
		return string(key) == keptKey || string(key) == spareKey || string(key) == completeKey
	}
	for other := range tableNames { // the damage may be in the bucket's name
		if _, err := openRecord("", tableBucket(other), key, rec); err == nil {
			return false
		}
	}
	return Table(bucket[1]).salvageable()
}

type unsalvageable struct{ error }

func (u unsalvageable) Unwrap() error { return u.error }

// NeedsBackup reports whether Open has found damage that AcceptLoss cannot remove.
func NeedsBackup(err error) bool {
	_, found := errors.AsType[unsalvageable](err)
	return found
}

// damagedRecord is a record of the state file, or a message with all its records.
type damagedRecord struct {
	bucket, key []byte
	head        []byte // of a message; not verified
	cause       error
}

func (d damagedRecord) message() (m messageKey, ok bool) {
	if !holdsMessages(d.bucket[0]) || len(d.key) != 8 && len(d.key) != chunkKeyLen {
		return m, false
	}
	return messageKey{QID(be.Uint32(d.bucket[1:])), Seq(be.Uint64(d.key))}, true
}

func (s *state) newDamagedRecord(tx *bolt.Tx, bucket, key []byte, cause error) damagedRecord {
	d := damagedRecord{bucket: bytes.Clone(bucket), key: bytes.Clone(key), cause: cause}
	if m, ok := d.message(); ok {
		rec := headRecord(tx, m)
		d.head = bytes.Clone(rec[min(len(rec), recordHeader+bodyLenSize):])
		if isPatched(rec) {
			stored, _ := s.messageIn(tx, m) // without a header it is named by its number
			d.head = stored.head
		}
	}
	return d
}

func headRecord(tx *bolt.Tx, m messageKey) []byte {
	return storedRecord(tx, queueBucket(bucketHead, m.q), seqKey(m.s))
}

func (s *state) describeRecord(d damagedRecord) string {
	if m, ok := d.message(); ok {
		return s.describe(m, d.head)
	}
	if d.bucket[0] == bucketTable && len(d.key) > 0 {
		return s.describeEntry(Table(d.bucket[1]), d.key[1:])
	}
	if string(d.bucket) == bucketShared {
		return "the header that the copies of one publication share"
	}
	return "a record that holds no message"
}

// findDamage checks every record, until next returns an error. first is false for further damage to the same message.
// visit runs within a transaction.
func (s *state) findDamage(next func() error, visit func(d damagedRecord, first bool)) error {
	bodies := checkedBodies{files: newHeldFiles(s)}
	defer bodies.files.close()
	seen := map[messageKey]bool{}
	return s.view(func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, bucket *bolt.Bucket) error {
			return bucket.ForEach(func(key, rec []byte) error {
				err := s.checkRecord(tx, name, key, rec, &bodies)
				if errors.Is(err, ErrCorrupt) {
					d := s.newDamagedRecord(tx, name, key, err)
					m, isMessage := d.message()
					visit(d, !isMessage || !seen[m])
					seen[m] = true
				} else if err != nil { // a pinned file that cannot be opened now is not damaged
					return err
				}
				return next()
			})
		})
	})
}

// dropDamagedRecords reports each loss before it removes anything.
func (s *logStore) dropDamagedRecords(log *delta) error {
	if err := verifyPages(s.state.nat, s.state.path, salvaging, nil); err != nil { // intact messages can still be served
		s.notice(WideDamage, fmt.Sprintf("damaged messages cannot be discarded: %v", err))
		return nil
	}
	var all, losses []damagedRecord
	err := s.state.findDamage(func() error { return nil }, func(d damagedRecord, first bool) {
		all = append(all, d)
		if first && !d.supersededBy(log) {
			losses = append(losses, d)
		}
	})
	if err != nil {
		return err
	}
	for _, d := range losses {
		s.notice(RecordDamage, fmt.Sprintf("%v: %s is discarded", d.cause, s.state.describeRecord(d)))
	}
	for _, d := range all {
		if err := s.state.update(d.remove); err != nil {
			return err
		}
	}
	return nil
}

// supersededBy reports whether the log removes or replaces the record, so that nothing is lost with it.
func (d damagedRecord) supersededBy(log *delta) (superseded bool) {
	if m, ok := d.message(); ok {
		where, _, _ := log.find(m.q, m.s)
		return where != inState
	}
	if d.bucket[0] == bucketTable && len(d.key) > 0 {
		_, superseded = log.table(Table(d.bucket[1]), d.key[1:])
	}
	return superseded
}

func (d damagedRecord) remove(t *stateTx) error {
	if m, ok := d.message(); ok {
		if err := t.remove(m.q, m.s); err != nil {
			return err
		}
	}
	return t.tx.Bucket(d.bucket).Delete(d.key)
}

// Salvage opens and closes a store with AcceptLoss. A replicated store becomes an ordinary one. It consumes and rewrites the saved
// messages to drop the damaged ones, so it is only for a copy that is discarded after an interruption.
func Salvage(o Options) error {
	o.AcceptLoss = true
	if err := Unreplicate(o); err != nil {
		return err
	}
	s, err := Start(o)
	if err != nil {
		return err
	}
	return s.Close(Immediate, everyQueue)
}
