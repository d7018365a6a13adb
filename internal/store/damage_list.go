package store

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// damageList has what a running store knows to be damaged. Reads, checkpoints and checks add to it. A message leaves it when it is
// repaired or removed.
type damageList struct {
	mu       invariants.Ranked[invariants.Leaf]
	messages map[messageKey]bool

	structure atomic.Bool // the last check has found other damage than that of a body
	repairs   atomic.Uint64
}

// maxDamageNotices keeps a lost file from flooding the log. Check lists more.
const maxDamageNotices = 100

// set reports whether this is a change that the operator should be told of.
func (d *damageList) set(m messageKey, damaged bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	changed := d.messages[m] != damaged
	if d.messages == nil {
		d.messages = map[messageKey]bool{}
	}
	delete(d.messages, m)
	if damaged {
		d.messages[m] = true
	}
	return changed && len(d.messages) <= maxDamageNotices
}

func (d *damageList) has(m messageKey) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.messages[m]
}

func (d *damageList) list() []messageKey {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.messages))
}

func (d *damageList) count() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.structure.Load() {
		return uint64(len(d.messages)) + 1
	}
	return uint64(len(d.messages))
}

// storedMessage is what is known of a persistent message without its body.
type storedMessage struct {
	head   []byte
	length uint32
	place  extents       // nil unless the body is in the log or has an intact reference
	chunks []storedChunk // of a body in the state file
}

// storedChunk has two checksums of a record. One of them is right, unless both its checksum and its data are damaged.
type storedChunk struct {
	bucket, key        []byte
	length             int
	recorded, computed uint32
}

func chunksOf(tx *bolt.Tx, m messageKey) (chunks []storedChunk) {
	name, offset := queueBucket(bucketBody, m.q), 0
	for b, key := tx.Bucket(name), seqKey(m.s); b != nil; key = chunkKey(seqKey(m.s), uint32(offset)) {
		rec := b.Get(key)
		if len(rec) <= recordHeader {
			break
		}
		data := rec[recordHeader:]
		chunks = append(chunks, storedChunk{name, key, len(data), le.Uint32(rec), recordCRC(name, key, data)})
		offset += len(data)
	}
	return chunks
}

func (s *state) messageIn(tx *bolt.Tx, m messageKey) (storedMessage, error) {
	name, key, rec := queueBucket(bucketHead, m.q), seqKey(m.s), headRecord(tx, m)
	if rec == nil {
		return storedMessage{}, ErrNotFound
	}
	h, err := s.fullHead(tx, name, key, rec)
	if err != nil {
		return storedMessage{}, err
	}
	stored := storedMessage{head: bytes.Clone(h.head), length: h.bodyLen, chunks: chunksOf(tx, m)}
	if place, _, damage := s.bodyRef(tx, m.q, key, h.bodyLen); damage == nil {
		stored.place = place
	}
	return stored, nil
}

func (s *logStore) storedMessage(m messageKey) (stored storedMessage, err error) {
	err = errMoved
	for tries := 0; tries < 3 && errors.Is(err, errMoved); tries++ {
		switch where, e, newHead := s.delta.find(m.q, m.s); where {
		case gone:
			err = ErrNotFound
		case inLog:
			stored.length = e.body.n
			if stored.head, err = s.files.read(e.head); err == nil {
				stored.place, err = s.files.extentsOf(e.body)
			}
		default:
			err = s.state.view(func(tx *bolt.Tx) (err error) { stored, err = s.state.messageIn(tx, m); return err })
			if err == nil && newHead != nil {
				stored.head, err = s.files.read(*newHead)
			}
		}
	}
	return stored, err
}

func (s *logStore) describeStored(m messageKey) string {
	stored, _ := s.storedMessage(m) // without a header it is named by its number
	return s.state.describe(m, stored.head)
}

func (s *logStore) noteDamaged(m messageKey, cause error) {
	if !s.damage.set(m, true) {
		return
	}
	outcome := "gets will skip it"
	if s.rep != nil {
		outcome = "it will be copied from another instance"
	}
	s.notice(RecordDamage, fmt.Sprintf("%s is damaged, and %s: %v", s.describeStored(m), outcome, cause))
}

// examine reads a message from the disk, and returns and notes any damage. A checkpoint that frees a body can look like damage to others.
func (s *logStore) examine(m messageKey) error {
	s.state.closeAllPinned()
	_, err := s.readOnce(m.q, m.s, nil)
	if !IsDamage(err) {
		return nil
	}
	s.noteDamaged(m, err)
	return err
}

// examineFile examines the messages that pin a file. The caller holds ck.run.
func (s *logStore) examineFile(id fileID) {
	bodies, _ := s.state.bodiesIn(id) // a check finds those with a damaged reference
	for _, b := range bodies {
		if m := (messageKey{b.q, b.s}); !s.damage.has(m) {
			_ = s.examine(m)
		}
	}
}

// reviewDamage notices that an operator has deleted a pinned file, and forgets the messages that are gone. The caller holds ck.run.
func (s *logStore) reviewDamage() {
	for _, id := range s.pinnedBeforeLog() {
		if there, err := exists(s.opt.FS, s.files.nameOf(id)); err == nil && !there {
			s.examineFile(id)
		}
	}
	for _, m := range s.damage.list() {
		if _, err := s.storedMessage(m); errors.Is(err, ErrNotFound) {
			s.damage.set(m, false)
		}
	}
}

func (s *logStore) damageCounts() (damaged, repairs uint64) {
	return s.damage.count(), s.damage.repairs.Load() + s.state.meta.repairs.Load()
}
