package store

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"os"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// A replicated store gets a damaged body from another instance. A read uses that copy at once, and RepairBodies stores it.

// CopySource offers each other instance's copy of a message, and returns the first that is accepted.
type CopySource func(q QID, s Seq, accept func(Rec) bool) (rec Rec, found bool)

// Repairer is a store that repairs damaged messages by itself.
type Repairer interface {
	// AwaitsRepair reports whether a message that could not be read is still damaged.
	AwaitsRepair(q QID, s Seq) bool
}

// AwaitsRepair implements Repairer.
func (a *activeStore) AwaitsRepair(q QID, s Seq) bool { return a.damage.has(messageKey{q, s}) }

// UseCopies must precede Activate and RepairBodies.
func (r *ReplicaLog) UseCopies(source CopySource) { r.copies = source }

// OwnCopy reads a persistent message for another instance. The result must not be changed.
func (r *ReplicaLog) OwnCopy(q QID, s Seq) (Rec, error) {
	rec, err := r.s.Peek(q, s, nil)
	if err == nil && !rec.Persistent {
		return Rec{}, ErrNotFound
	}
	return rec, err
}

// matches reports whether rec has the body of this message. Another instance may be in another term, where the number belongs to
// another message. Without the body's checksum the header decides, which has the MsgId and the put time.
func (m storedMessage) matches(rec Rec) bool {
	if len(rec.Body) != int(m.length) {
		return false
	}
	if m.place != nil {
		return crc32.Checksum(rec.Body, castagnoli) == m.place[len(m.place)-1].crc
	}
	rest := rec.Body
	for _, c := range m.chunks {
		n := min(c.length, len(rest))
		if sum := recordCRC(c.bucket, c.key, rest[:n]); sum != c.recorded && sum != c.computed {
			break
		}
		rest = rest[n:]
	}
	return len(rest) == 0 || bytes.Equal(rec.Head, m.head)
}

// orCopy completes a read. A body without a good copy stays ErrCorrupt; a damaged header fails the store.
func (a *activeStore) orCopy(m messageKey, rec Rec, err error) (Rec, error) {
	if !IsDamage(err) {
		return rec, a.checked(err)
	}
	if a.vol.messageSize(m.q, m.s) > 0 { // no other instance has a nonpersistent message
		return Rec{}, err
	}
	stored, headErr := a.storedMessage(m)
	if headErr != nil {
		return Rec{}, a.checked(headErr)
	}
	if good, found := a.rep.copies(m.q, m.s, stored.matches); found {
		return Rec{Head: stored.head, Body: good.Body, Persistent: true}, nil
	}
	if a.failure() != nil { // the end of the instance may have interrupted the request
		return Rec{}, ErrFailed
	}
	return Rec{}, err
}

// maxFailedRepairs ends a round. The next one tries the messages in another order.
const maxFailedRepairs = 16

// RepairBodies tries to repair the messages that are known to be damaged.
func (r *ReplicaLog) RepairBodies() {
	s, failures := r.s, 0
	for _, m := range s.damage.list() {
		if failures == maxFailedRepairs || s.failure() != nil {
			return
		}
		_, err := s.readOnce(m.q, m.s, nil)
		if IsDamage(err) { // otherwise it may share a body that has been repaired
			err = r.repair(m)
		}
		switch {
		case errors.Is(err, ErrNotFound):
			s.damage.set(m, false)
		case err == nil:
			s.damage.repairs.Add(1)
			if s.damage.set(m, false) {
				s.notice(RecordDamage, s.describeStored(m)+" has been repaired with the copy of another instance")
			}
		default:
			failures++
		}
	}
}

var errNoCopy = errors.New("no other instance has a good copy")

func (r *ReplicaLog) repair(m messageKey) error {
	s := r.s
	stored, err := s.storedMessage(m)
	if IsDamage(err) {
		r.noteDamage(err)
	}
	if err != nil {
		return err
	}
	good, found := r.copies(m.q, m.s, stored.matches)
	if !found {
		return errNoCopy
	}
	s.ck.run.Lock()
	defer s.ck.run.Unlock()
	if err := r.Err(); err != nil {
		return err
	}
	switch stored, err = s.storedMessage(m); { // a checkpoint may have moved it
	case err != nil:
		return err
	case !stored.matches(good):
		return errNoCopy
	case stored.place != nil:
		err = s.rewriteBody(stored.place, good.Body)
		if err != nil && !isFull(err) { // perhaps a bad sector
			if where, _, _ := s.delta.find(m.q, m.s); where == inState {
				err = s.replaceBody(m, good.Body)
			}
		}
	default:
		err = s.replaceBody(m, good.Body)
	}
	if err != nil && !isFull(err) {
		return s.fail(fmt.Errorf("repair a message: %w", err))
	}
	if err == nil {
		_, err = s.readOnce(m.q, m.s, nil)
	}
	return err
}

// rewriteBody writes a body to its own place, so that it stays shared. It creates a file that is missing.
func (s *logStore) rewriteBody(place extents, body []byte) error {
	for _, piece := range place {
		f, err := s.opt.FS.OpenFile(s.files.nameOf(piece.file()), os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		if _, err = f.WriteAt(body[:piece.n], piece.at()); err == nil {
			err = f.Sync()
		}
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
		body = body[piece.n:]
		if pinned := s.state.pins.file(piece.file()); pinned != nil {
			pinned.damaged = false
		}
	}
	return s.opt.FS.SyncDir(s.files.dir)
}

// replaceBody stores a body in the state file, in place of its damaged records or reference.
func (s *logStore) replaceBody(m messageKey, body []byte) error {
	cost := space.Cost{Checkpoint: inStateFile(1, int64(len(body)))}
	s.disk.refresh()
	if err := s.disk.admitAs(nil, space.Consumer, cost); err != nil {
		return err
	}
	defer s.disk.settle(cost)
	bucket, key := queueBucket(bucketBody, m.q), seqKey(m.s)
	return s.state.update(func(t *stateTx) error {
		err := t.removeBodyRef(m.q, key)
		for at, rest := key, body; len(rest) > 0 && err == nil; at = chunkKey(key, uint32(len(body)-len(rest))) {
			n := min(len(rest), int(chunkSize))
			err = t.putRecord(bucket, at, sealRecord(bucket, at, rest[:n]))
			rest = rest[n:]
		}
		return err
	})
}

// DamageCounts returns Stats.Damaged and Stats.Repairs.
func (r *ReplicaLog) DamageCounts() (damaged, repairs uint64) { return r.s.damageCounts() }

// HasStructuralDamage reports damage beyond that of message bodies, which Load cannot be relied on to repair.
func (r *ReplicaLog) HasStructuralDamage() bool { return r.s.damage.structure.Load() }
