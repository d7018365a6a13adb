package qmgr

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqi/surrogates"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The record of a prepared branch in store.TableIndoubt (docs/format/state.md). The key is the XID: format (big-endian),
// length of the global part, global part, branch part. The value is version, state, transaction number, when it was begun
// and prepared, who worked on it, and what: puts, gets, retained publications.

const xaRecordVersion = 1

var errXARecord = errors.New("record of a prepared unit of work is not readable")

func (x XID) key() []byte {
	k := binary.BigEndian.AppendUint32(nil, uint32(x.Format))
	k = append(k, byte(len(x.Global)))
	k = append(k, x.Global...)
	return append(k, x.Branch...)
}

func xidOf(k []byte) (x XID, err error) {
	if len(k) < 5 || len(k)-5 < int(k[4]) {
		return x, errXARecord
	}
	n := 5 + int(k[4])
	x = XID{Format: int32(binary.BigEndian.Uint32(k)), Global: string(k[5:n]), Branch: string(k[n:])}
	if !x.valid() {
		return x, errXARecord
	}
	return x, nil
}

func (b *branch) encode(state branchState) []byte {
	v := []byte{xaRecordVersion, byte(state)}
	v = binary.AppendUvarint(v, b.num)
	v = binary.AppendVarint(v, b.born.UnixNano())
	v = binary.AppendVarint(v, b.since.UnixNano())
	v = append(v, b.connID[:]...)
	v = appendBytes(appendBytes(v, b.user), b.appl)
	w := b.prepared
	if state != branchPrepared || w == nil {
		return append(v, 0, 0, 0)
	}
	v = binary.AppendUvarint(v, uint64(len(w.puts)))
	for _, p := range w.puts {
		v = appendRef(v, p.q.qid, p.q.seqAt(p.slot))
	}
	v = binary.AppendUvarint(v, uint64(len(w.gets)))
	for i := range w.gets {
		v = appendRef(v, w.gets[i].q.qid, w.gets[i].seq)
	}
	v = binary.AppendUvarint(v, uint64(len(w.retained)))
	for _, op := range w.retained {
		kind := byte(0)
		if op.Head != nil {
			kind |= 1
		}
		if op.Persistent {
			kind |= 2
		}
		p := publicationOf(op)
		if p != nil {
			kind |= 4
			if p.useDLQ {
				kind |= 8
			}
		}
		v = appendBytes(append(v, kind), op.Topic)
		if p != nil { // for subscriptions that are made before it is committed
			v = binary.AppendUvarint(v, op.Seen)
			v = binary.AppendUvarint(append(v, p.level), uint64(uint32(p.opts)))
		}
		v = binary.AppendVarint(v, op.Expires)
		v = appendBytes(appendBytes(v, string(op.Head)), string(op.Body))
	}
	return appendEntries(v, b.entries)
}

func appendBytes(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendRef(b []byte, q store.QID, s store.Seq) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(q)), uint64(s))
}

// msgRef names a message in the store.
type msgRef struct {
	q store.QID
	s store.Seq
}

// xaReader reads a record; after the first fault everything is zero.
type xaReader struct {
	b   []byte
	bad bool
}

func (r *xaReader) uvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	return v * r.skip(n)
}

func (r *xaReader) varint() int64 {
	v, n := binary.Varint(r.b)
	return v * int64(r.skip(n))
}

// skip goes n bytes on and is 1, or 0 when there was no number.
func (r *xaReader) skip(n int) uint64 {
	if n <= 0 {
		r.bad, r.b = true, nil
		return 0
	}
	r.b = r.b[n:]
	return 1
}

func (r *xaReader) take(n uint64) []byte {
	if n > uint64(len(r.b)) {
		r.bad, r.b = true, nil
		return nil
	}
	out := r.b[:n]
	r.b = r.b[n:]
	return out
}

func (r *xaReader) text() string { return string(r.take(r.uvarint())) }

func (r *xaReader) refs() (out []msgRef) {
	for n := r.uvarint(); n > 0 && !r.bad; n-- {
		out = append(out, msgRef{store.QID(r.uvarint()), store.Seq(r.uvarint())})
	}
	return out
}

func (r *xaReader) retained() (out []*retain.Change) {
	for n := r.uvarint(); n > 0 && !r.bad; n-- {
		var kind byte
		if k := r.take(1); len(k) == 1 {
			kind = k[0]
		}
		op := &retain.Change{Persistent: kind&2 != 0, Topic: surrogates.Join(r.text())}
		if kind&4 != 0 {
			p := &publication{topic: op.Topic, useDLQ: kind&8 != 0}
			op.Seen, op.Recovered, op.Publication = r.uvarint(), true, p
			if level := r.take(1); len(level) == 1 {
				p.level = level[0]
			}
			p.opts = int32(uint32(r.uvarint()))
		}
		op.Expires = r.varint()
		head, body := r.text(), r.text()
		if kind&1 != 0 {
			op.Head, op.Body = []byte(head), []byte(body)
		}
		out = append(out, op)
	}
	return out
}

// decodeBranch reads a record; the messages that it names have to be found yet.
func decodeBranch(k, v []byte) (b *branch, puts, gets []msgRef, err error) {
	b = &branch{}
	if b.xid, err = xidOf(k); err != nil {
		return nil, nil, nil, err
	}
	r := &xaReader{b: v}
	h := r.take(2)
	if len(h) < 2 || h[0] != xaRecordVersion || branchState(h[1]) < branchPrepared || branchState(h[1]) > branchRolledBack {
		return nil, nil, nil, errXARecord
	}
	b.state, b.num = branchState(h[1]), r.uvarint()
	b.born, b.since = time.Unix(0, r.varint()), time.Unix(0, r.varint())
	copy(b.connID[:], r.take(uint64(len(b.connID))))
	b.user, b.appl = r.text(), r.text()
	puts, gets = r.refs(), r.refs()
	retained := r.retained()
	if b.xid.Format == sharedXIDFormat {
		b.entries = r.entries()
	}
	if b.state == branchPrepared {
		b.prepared, b.recovered = &effects{retained: retained}, true
	} else if len(puts)+len(gets) > 0 {
		return nil, nil, nil, errXARecord
	}
	if r.bad || len(r.b) > 0 {
		return nil, nil, nil, errXARecord
	}
	return b, puts, gets, nil
}

// revive completes the retained publications of a branch that was prepared when the queue manager ended: subscriptions
// that are made before they are committed get copies of them.
func (s *xaState) revive(b *branch) error {
	if b.prepared == nil {
		return nil
	}
	for _, op := range b.prepared.retained {
		p := publicationOf(op)
		if p == nil {
			continue
		}
		if op.Head == nil { // a global clear has no copies. Its version is not stored, so it clears only here
			op.Publication = nil
			continue
		}
		head, err := msghead.Decode(op.Head)
		if err != nil {
			return fmt.Errorf("%w: retained publication on %q: %w", errXARecord, mqi.Cut(op.Topic, 100), err)
		}
		p.m, p.head, p.body = s.m, head, op.Body
		if v := record.VersionIn(op.Head); v != nil {
			op.Record = s.m.subs.retain.RecordOf(head, v)
		}
		if s.m.subs.serial.Load() < op.Seen { // the newest ones may have gone
			s.m.subs.serial.Store(op.Seen)
		}
	}
	return nil
}

// awaited is a message that a prepared branch has put or got, and that loading the queues will find.
type awaited struct {
	b   *branch
	got bool
}

// loadIndoubt reads the branches that were prepared when the queue manager ended.
func (s *xaState) loadIndoubt() (map[msgRef]awaited, error) {
	s.branches, s.byUser = map[XID]*branch{}, map[string]int{}
	wanted := map[msgRef]awaited{}
	if err := s.m.loadHeld(wanted); err != nil {
		return nil, err
	}
	err := s.m.opt.Store.Range(store.TableIndoubt, nil, nil, func(k, v []byte) error {
		b, puts, gets, err := decodeBranch(k, v)
		if err != nil {
			return fmt.Errorf("%w: %x", err, k)
		}
		if err := s.revive(b); err != nil {
			return fmt.Errorf("%w: %x", err, k)
		}
		s.keep(b)
		s.last = max(s.last, b.num)
		s.m.awaitMessages(wanted, b, puts, gets)
		return nil
	})
	return wanted, err
}

// hide gives a message that was loaded back to the prepared branch that has put or got it.
func (a awaited) hide(q *Queue, slot uint32, l *store.Live, backout int32) {
	q.mu.Lock()
	defer q.mu.Unlock()
	w := a.b.prepared
	if a.b.xid.Format == sharedXIDFormat { // no queue has its observer yet
		a.b.watch.add(q.msgs.At(slot))
		a.b.watch.late = true
	}
	if !a.got {
		q.msgs.Uncommit(slot)
		w.puts = append(w.puts, putRef{q: q, slot: slot, recovered: true})
		return
	}
	q.msgs.Take(slot, 0)
	w.gets = append(w.gets, getRef{q: q, slot: slot, seq: l.S, pers: l.Persistent, head: append([]byte(nil), l.Head...),
		back: backout})
}

// tellIndoubt writes to the log what waits for its coordinator.
func (s *xaState) tellIndoubt() {
	n := 0
	for _, b := range s.waiting() {
		if b.state == branchPrepared && b.xid.Format != sharedXIDFormat {
			n++
		}
	}
	if n > 0 {
		s.m.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ7487W").Int("units", n).
			Msgf("%d units of work are prepared and waiting for their transaction manager, which commits or rolls them back when it "+
				"connects. 'qmgrd trn list %s' shows them, 'qmgrd trn resolve' resolves one manually", n, s.m.opt.Name)
	}
}

// EachPreparedPut calls fn for the stored messages that a prepared branch has put. It needs no running queue manager.
func EachPreparedPut(s store.Store, fn func(store.QID, store.Seq)) error {
	return s.Range(store.TableIndoubt, nil, nil, func(key, value []byte) error {
		_, puts, _, err := decodeBranch(key, value)
		for _, put := range puts {
			fn(put.q, put.s)
		}
		return err
	})
}
