package owed

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/store"
)

// docs/format/values.md describes the entries of a record in store.TableMeta.
const (
	keyPrefix  = "sub-owed/"
	doneSuffix = "/done"
	version    = 1
	headerSize = 1 + 8 + 8 + 8 // the version, id, upTo and youngest
)

var errDamaged = errors.New("the entry is damaged")

func (r *Record) key() []byte     { return fmt.Appendf(nil, "%s%016X", keyPrefix, r.id) }
func (r *Record) doneKey() []byte { return append(r.key(), doneSuffix...) }

// Describe prepares the stored form, so that Store has little to do. Call it after the last AddPredecessor and AddSuccessor.
func (r *Record) Describe() {
	b := make([]byte, headerSize)
	b = binary.AppendUvarint(b, uint64(len(r.blocks)))
	for _, topic := range slices.Sorted(maps.Keys(r.blocks)) {
		b = appendText(b, topic)
	}
	b = binary.AppendUvarint(b, uint64(len(r.predecessors)))
	for _, old := range r.predecessors {
		text := ""
		if old.Selector != nil {
			text = old.Selector.String()
		}
		b = appendText(appendText(appendRecipient(b, old.To), old.Topic), text)
		b = appendFlag(append(b, byte(old.Scheme)), old.LocalOnly)
		b = binary.AppendUvarint(b, old.earlierID)
		if old.earlierID != 0 {
			b = appendRecipient(b, old.earlierTo)
		}
	}
	b = binary.AppendUvarint(b, uint64(len(r.debts)))
	for _, d := range r.debts {
		b = appendRecipient(append(b, d.subID[:]...), d.to)
	}
	r.encoded = b
}

// Store adds the record to the transaction of its switch. upTo is the number of the last retained publication, and youngest the place
// of the switch's last subscription in the order of creation.
func (r *Record) Store(tx *store.Tx, upTo, youngest uint64) {
	r.upTo, r.youngest = upTo, youngest
	tx.Set(store.TableMeta, r.key(), r.withHeader())
	r.encoded = nil
}

func (r *Record) withHeader() []byte {
	r.encoded[0] = version
	for i, n := range []uint64{r.id, r.upTo, r.youngest} {
		binary.BigEndian.PutUint64(r.encoded[1+8*i:], n)
	}
	return r.encoded
}

// doneBits returns a bit for each debt, which is set if the debt has ended.
func (r *Record) doneBits() []byte {
	bits := make([]byte, (len(r.debts)+7)/8)
	for i, d := range r.debts {
		if d.hasEnded() {
			bits[i/8] |= 1 << (i % 8)
		}
	}
	return bits
}

func isSet(bits []byte, i int) bool { return i/8 < len(bits) && bits[i/8]&(1<<(i%8)) != 0 }

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func appendFlag(b []byte, set bool) []byte {
	if set {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendRecipient(b []byte, to Recipient) []byte {
	return appendFlag(append(appendText(appendText(b, to.Queue), to.QMgr), to.Correl[:]...), to.Generated)
}

// reader decodes a record. After its first error, it returns zero values.
type reader struct {
	rest []byte
	err  error
}

func (in *reader) fill(field []byte) {
	if len(in.rest) < len(field) {
		in.rest, in.err = nil, errDamaged
		return
	}
	in.rest = in.rest[copy(field, in.rest):]
}

func (in *reader) number() uint64 {
	n, size := binary.Uvarint(in.rest)
	if size <= 0 {
		in.rest, in.err = nil, errDamaged
		return 0
	}
	in.rest = in.rest[size:]
	return n
}

// count reads the length of a text or a list, which cannot exceed the bytes that are left.
func (in *reader) count() int {
	n := in.number()
	if n > uint64(len(in.rest)) {
		in.rest, in.err = nil, errDamaged
		return 0
	}
	return int(n)
}

func (in *reader) text() string {
	field := make([]byte, in.count())
	in.fill(field)
	return string(field)
}

func (in *reader) recipient() Recipient {
	to := Recipient{Queue: in.text(), QMgr: in.text()}
	in.fill(to.Correl[:])
	to.Generated = in.number() != 0
	return to
}

// decode returns a record whose debts have no subscriptions yet, and whose predecessors are not linked to earlier records.
func decode(value []byte) (*Record, error) {
	if len(value) < headerSize {
		return nil, errDamaged
	}
	if value[0] != version {
		return nil, fmt.Errorf("its version is %d, and this release reads only %d", value[0], version)
	}
	r, in := NewRecord(binary.BigEndian.Uint64(value[1:]), nil), &reader{rest: value[headerSize:]}
	r.upTo, r.youngest = binary.BigEndian.Uint64(value[9:]), binary.BigEndian.Uint64(value[17:])
	for range in.count() {
		r.blocks[in.text()] = true
	}
	for n := in.count(); n > 0 && in.err == nil; n-- {
		err := r.decodePredecessor(in)
		if err != nil {
			return nil, err
		}
	}
	for n := in.count(); n > 0 && in.err == nil; n-- {
		d := r.newDebt()
		in.fill(d.subID[:])
		d.to = in.recipient()
	}
	return r, in.err
}

func (r *Record) decodePredecessor(in *reader) error {
	old := &Predecessor{To: in.recipient(), Topic: in.text()}
	text := in.text()
	old.Scheme, old.LocalOnly, old.earlierID = pubsub.Scheme(in.number()&1), in.number() != 0, in.number()
	if old.earlierID != 0 {
		old.earlierTo = in.recipient()
	}
	filter, err := pubsub.ParseFilter(old.Topic, old.Scheme)
	if err == nil && text != "" {
		old.Selector, err = selector.ParseStored(text)
	}
	if err == nil {
		r.AddPredecessor(old, filter, nil)
	}
	return err
}

// Stored has what Load has found.
type Stored struct {
	records []*Record // oldest first
	done    map[string][]byte
	sent    map[string]sent
}

// Load reads the records for Restore.
func (l *Ledger) Load() (Stored, error) {
	stored := Stored{done: map[string][]byte{}, sent: map[string]sent{}}
	err := l.opt.Range(store.TableMeta, []byte(keyPrefix), func(key, value []byte) error {
		err := stored.add(string(key), value)
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		return nil
	})
	slices.SortFunc(stored.records, func(a, b *Record) int { return bytes.Compare(a.key(), b.key()) })
	return stored, err
}

func (s *Stored) add(key string, value []byte) error {
	switch {
	case strings.HasSuffix(key, doneSuffix):
		s.done[key] = slices.Clone(value)
		return nil
	case strings.Contains(key, sentInfix):
		return loadSent(s.sent, key, value)
	}
	r, err := decode(value)
	if err == nil {
		s.records = append(s.records, r)
	}
	return err
}

// Restore takes up the debts of the last run. find returns the subscription with a SUBID, or nil. Load the subscriptions and all retained
// publications first.
func (l *Ledger) Restore(stored Stored, find func(subID [24]byte) *pubsub.Sub, restored func(*Debt)) {
	last, byID := l.opt.Retained.Last(), map[uint64]*Record{}
	for _, r := range stored.records {
		r.upTo, r.restoredUpTo = min(r.upTo, last), last // the numbers of nonpersistent publications can be used again
		for _, old := range r.predecessors {
			if old.earlier = byID[old.earlierID]; old.earlier != nil {
				r.chain = max(r.chain, old.earlier.chain+1)
			}
		}
		done := stored.done[string(r.doneKey())]
		for i, d := range r.debts {
			d.sent = stored.sent[d.sentPrefix()]
			s := find(d.subID)
			if isSet(done, i) || s == nil || ownerOf(s).Born() > r.youngest { // a later switch has reused the SUBID
				d.End()
				continue
			}
			d.attach(s)
			restored(d)
		}
		byID[r.id] = r
		l.Add(r)
	}
}
