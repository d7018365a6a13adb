package catchup

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/store"
)

// An MQTT client's clear leaves no retained publication from which a subscription could catch up. So its empty publication is stored if a
// queue has refused it, or if an older value may return from the dead-letter queue. Like a marker, it is submitted before its unit of
// work. If that is backed out, the topic still has its value, which takes precedence.

// Keys in store.TableMeta. docs/format/values.md describes the values.
const (
	clearPrefix     = "sub-clear/"
	deadLetteredKey = "sub-dead-lettered"
)

const clearVersion = 1

func clearKey(topic string) []byte {
	sum := sha256.Sum256([]byte(topic))
	return append([]byte(clearPrefix), sum[:]...)
}

func encodeClear(last missed.Clear) []byte {
	value := binary.BigEndian.AppendUint64([]byte{clearVersion}, last.Number)
	value = binary.BigEndian.AppendUint32(value, uint32(len(last.Topic)))
	return append(append(value, last.Topic...), last.Head...)
}

func decodeClear(value []byte) (last missed.Clear, valid bool) {
	const fixed = 1 + 8 + 4
	if len(value) < fixed || value[0] != clearVersion {
		return last, false
	}
	length, rest := binary.BigEndian.Uint32(value[9:]), value[fixed:]
	if uint64(length) > uint64(len(rest)) {
		return last, false
	}
	last = missed.Clear{Topic: string(rest[:length]), Number: binary.BigEndian.Uint64(value[1:]), Head: slices.Clone(rest[length:])}
	_, err := msghead.Decode(last.Head)
	return last, err == nil
}

// loadClears reads the stored clears, and whether a value has ever been dead-lettered.
func (t *Tracker) loadClears() error {
	var stored []missed.Clear
	err := t.opt.Range(store.TableMeta, []byte(clearPrefix), func(_, value []byte) error {
		if last, valid := decodeClear(value); valid {
			stored = append(stored, last)
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.SortStableFunc(stored, func(a, b missed.Clear) int { return cmp.Compare(a.Number, b.Number) })
	for _, last := range stored {
		t.clears.Set(last)
	}
	t.clears.TakeChanges()
	t.deleteForgottenClears(stored)
	recorded := false
	err = t.opt.Range(store.TableMeta, []byte(deadLetteredKey), func(_, _ []byte) error {
		recorded = true
		return nil
	})
	switch {
	case recorded:
		t.deadLettered.Store(true)
	case t.deadLettered.Load():
		t.saveDeadLettered(nil)
	}
	return err
}

// NoticeMessage looks for a dead-lettered value, which data of 0.9.0 can hold without deadLetteredKey. Call it for each message at a
// start, before Load. A start decodes no texts, so the format is sought in the encoded header. A false match only keeps clears.
func (t *Tracker) NoticeMessage(md *mqi.MD, head []byte) {
	if md.PutApplType == mqi.MQAT_QMGR_PUBLISH && bytes.Contains(head, []byte(mqi.MQFMT_DEAD_LETTER_HEADER)) {
		t.deadLettered.Store(true)
	}
}

// deleteForgottenClears removes the entries beyond the bound, whose deletion a full disk or a stop has prevented.
func (t *Tracker) deleteForgottenClears(stored []missed.Clear) {
	var tx store.Tx
	for _, last := range stored {
		if _, kept := t.clears.Of(last.Topic); !kept {
			tx.Unset(store.TableMeta, clearKey(last.Topic))
		}
	}
	t.submit(&tx)
}

// renumberClears lowers the numbers of the clears, because those of nonpersistent publications are used again after a start. A clear below
// all stored markers gets 0, so that no later marker covers it. It is removed if no dead letter can need it either. Lower the markers
// first.
func (t *Tracker) renumberClears(markers Stored) {
	next := t.opt.Retained.Last() + 1
	lowest := ^uint64(0)
	for _, first := range markers {
		lowest = min(lowest, first)
	}
	for _, topic := range t.clears.Since(0) {
		last, _ := t.clears.Of(topic)
		_, replaced := t.opt.Tree.RetainedRefOf(topic)
		if last.Number < lowest && (replaced || !t.deadLettered.Load()) {
			t.clears.Forget(topic)
			continue
		}
		if last.Number < lowest {
			last.Number = 0
		}
		last.Number = min(last.Number, next)
		t.clears.Set(last)
	}
	t.saveClears()
}

// saveClears submits the clears that have changed. It does not wait for the disk.
func (t *Tracker) saveClears() {
	t.saving.Lock()
	defer t.saving.Unlock()
	var tx store.Tx
	for _, topic := range t.clears.TakeChanges() {
		if last, kept := t.clears.Of(topic); kept {
			tx.Set(store.TableMeta, clearKey(topic), encodeClear(last))
		} else {
			tx.Unset(store.TableMeta, clearKey(topic))
		}
	}
	t.submit(&tx)
}

// KeepsAllClears reports whether a value has ever been dead-lettered, so that every clear needs KeepClear.
func (t *Tracker) KeepsAllClears() bool { return t.deadLettered.Load() }

// KeepLaterClears makes KeepsAllClears true. A dead letter can be put aside anywhere, so that never ends. writing is the transaction of
// the unit of work if that is being written, as for AddMarker, and otherwise nil.
func (t *Tracker) KeepLaterClears(writing *store.Tx) {
	if !t.deadLettered.Load() {
		t.saveDeadLettered(writing)
		t.deadLettered.Store(true)
	}
}

func (t *Tracker) saveDeadLettered(writing *store.Tx) {
	tx := cmp.Or(writing, &store.Tx{})
	tx.Set(store.TableMeta, []byte(deadLetteredKey), []byte{clearVersion})
	if writing == nil {
		t.submit(tx)
	}
}

// KeepClear stores the clear of a topic, with the encoded header of its empty publication. writing is as for KeepLaterClears.
func (t *Tracker) KeepClear(topic string, head []byte, writing *store.Tx) {
	last := missed.Clear{Topic: topic, Number: t.opt.Retained.Last() + 1, Head: head}
	t.clears.Set(last)
	if writing != nil {
		writing.Set(store.TableMeta, clearKey(topic), encodeClear(last))
	} else {
		t.saveClears()
	}
}

// HasClears reports whether any clear is kept.
func (t *Tracker) HasClears() bool { return !t.clears.Empty() }

// ClearOf returns the header that KeepClear was given for a topic.
func (t *Tracker) ClearOf(topic string) (head []byte, found bool) {
	last, found := t.clears.Of(topic)
	return last.Head, found
}

// RenewClear gives a topic's clear a new number and returns it, if the clear has to be sent again after a retried copy. Call it before the
// retry of a copy on a topic without a value.
func (t *Tracker) RenewClear(topic string, retried missed.Stamp) (number uint64, follows bool) {
	last, found := t.clears.Of(topic)
	if !found {
		return 0, false
	}
	head, _ := msghead.Decode(last.Head) // the core has encoded it, or decodeClear has checked it
	if retried.Put > missed.StampOf(head.MD, nil).Put {
		return 0, false
	}
	last.Number = t.opt.Retained.Last() + 1
	t.clears.Set(last)
	t.saveClears()
	return last.Number, true
}

// ForgetReplacedClears drops the clears that a value has replaced. Call it before CLEAR TOPICSTR, so that they do not count again when the
// command removes that value.
func (t *Tracker) ForgetReplacedClears(f *pubsub.Filter) {
	for _, topic := range t.clearedTopics(f, 0) {
		if _, replaced := t.opt.Tree.RetainedRefOf(topic); replaced && t.opt.Tree.Selects(f, topic) {
			t.clears.Forget(topic)
		}
	}
	t.saveClears()
}

// clearedTopics returns the topics of a filter whose clears have at least a number.
func (t *Tracker) clearedTopics(f *pubsub.Filter, from uint64) []string {
	return slices.DeleteFunc(t.clears.Since(from), func(topic string) bool { return !f.Match(topic) })
}
