package qmgr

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
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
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

// clearEntry deletes the entry of a topic if last has no header.
func clearEntry(topic string, last missed.Clear) StateEntry {
	sum := sha256.Sum256([]byte(topic))
	e := StateEntry{Table: store.TableMeta, Key: append([]byte(clearPrefix), sum[:]...)}
	if last.Head != nil {
		e.Value = binary.BigEndian.AppendUint64([]byte{clearVersion}, last.Number)
		e.Value = binary.BigEndian.AppendUint32(e.Value, uint32(len(topic)))
		e.Value = append(append(e.Value, topic...), last.Head...)
	}
	return e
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

// loadClears reads the stored clears, and whether a value has ever been dead-lettered. Call it before restoreBehind.
func (subs *Subscriptions) loadClears() error {
	c := &subs.catchUp
	var stored []missed.Clear
	err := subs.m.RangeState(store.TableMeta, []byte(clearPrefix), func(_, value []byte) error {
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
		c.clears.Set(last)
	}
	c.clears.TakeChanges()
	subs.deleteForgottenClears(stored)
	recorded := false
	err = subs.m.RangeState(store.TableMeta, []byte(deadLetteredKey), func(_, _ []byte) error {
		recorded = true
		return nil
	})
	switch {
	case recorded:
		c.deadLettered.Store(true)
	case c.deadLettered.Load():
		subs.m.SubmitState(deadLetteredEntry())
	}
	return err
}

// detectDeadLetteredValue looks for a dead-lettered value, which data of 0.9.0 can hold without deadLetteredKey. It sees each message at a
// start, before loadClears. A start decodes no texts, so the format is sought in the encoded header. A false match only keeps clears.
func (subs *Subscriptions) detectDeadLetteredValue(md *mqi.MD, head []byte) {
	if md.PutApplType == mqi.MQAT_QMGR_PUBLISH && bytes.Contains(head, []byte(mqi.MQFMT_DEAD_LETTER_HEADER)) {
		subs.catchUp.deadLettered.Store(true)
	}
}

func deadLetteredEntry() StateEntry {
	return StateEntry{store.TableMeta, []byte(deadLetteredKey), []byte{clearVersion}}
}

// deleteForgottenClears removes the entries beyond the bound, whose deletion a full disk or a stop has prevented.
func (subs *Subscriptions) deleteForgottenClears(stored []missed.Clear) {
	var entries []StateEntry
	for _, last := range stored {
		if _, kept := subs.catchUp.clears.Of(last.Topic); !kept {
			entries = append(entries, clearEntry(last.Topic, missed.Clear{}))
		}
	}
	if len(entries) > 0 {
		subs.m.SubmitState(entries...)
	}
}

// renumberClears lowers the numbers of the clears, because those of nonpersistent publications are used again after a start. A clear below
// all stored markers gets 0, so that no later marker covers it. It is removed if no dead letter can need it either. Lower the markers
// first.
func (subs *Subscriptions) renumberClears(markers map[string]uint64) {
	c, next := &subs.catchUp, subs.retain.Last()+1
	lowest := ^uint64(0)
	for _, first := range markers {
		lowest = min(lowest, first)
	}
	for _, topic := range c.clears.Since(0) {
		last, _ := c.clears.Of(topic)
		_, replaced := subs.tree.RetainedRefOf(topic)
		if last.Number < lowest && (replaced || !c.deadLettered.Load()) {
			c.clears.Forget(topic)
			continue
		}
		if last.Number < lowest {
			last.Number = 0
		}
		last.Number = min(last.Number, next)
		c.clears.Set(last)
	}
	subs.saveClears()
}

// saveClears does not wait for the disk.
func (subs *Subscriptions) saveClears() {
	c := &subs.catchUp
	c.saving.Lock()
	defer c.saving.Unlock()
	var entries []StateEntry
	for _, topic := range c.clears.TakeChanges() {
		last, _ := c.clears.Of(topic)
		entries = append(entries, clearEntry(topic, last))
	}
	if len(entries) > 0 {
		subs.m.SubmitState(entries...)
	}
}

// keepLaterClears makes the queue manager keep all later clears. A dead letter can be put aside anywhere, so that never ends.
func (c *copier) keepLaterClears() {
	state := &c.m.subs.catchUp
	if state.deadLettered.Load() {
		return
	}
	entry := deadLetteredEntry()
	if c.writing { // see addMarkerToUnit
		entry.addTo(&c.u.tx)
	} else {
		c.m.SubmitState(entry)
	}
	state.deadLettered.Store(true)
}

// keepClear returns the header of the clear.
func (c *copier) keepClear(p *publication) []byte {
	subs, head := &c.m.subs, *p.head
	if p.arrival != nil {
		head.Deliver |= retain.FromPeer
	}
	last := missed.Clear{Topic: p.topic, Number: subs.retain.Last() + 1, Head: msghead.Encode(&head)}
	subs.catchUp.clears.Set(last)
	p.clearKept = true
	if c.writing {
		clearEntry(p.topic, last).addTo(&c.u.tx)
	} else {
		subs.saveClears()
	}
	return last.Head
}

// renewClear gives a topic's clear a new number and returns it, if the clear has to be sent again after a retried copy. Call it before the
// retry of a copy on a topic without a value.
func (subs *Subscriptions) renewClear(topic string, retried missed.Stamp) (number uint64, follows bool) {
	last, found := subs.catchUp.clears.Of(topic)
	if !found || retried.Put > missed.StampOf(subs.emptyPublication(topic, last.Head).head.MD, nil).Put {
		return 0, false
	}
	last.Number = subs.retain.Last() + 1
	subs.catchUp.clears.Set(last)
	subs.saveClears()
	return last.Number, true
}

// forgetReplacedClears drops the clears that a value has replaced. Call it before CLEAR TOPICSTR, so that they do not count again when the
// command removes that value.
func (subs *Subscriptions) forgetReplacedClears(f *pubsub.Filter) {
	clears := &subs.catchUp.clears
	for _, topic := range subs.clearedTopics(f, 0) {
		if _, replaced := subs.tree.RetainedRefOf(topic); replaced && subs.tree.Selects(f, topic) {
			clears.Forget(topic)
		}
	}
	subs.saveClears()
}

// clearedTopics returns the topics of a filter whose clears have at least a number.
func (subs *Subscriptions) clearedTopics(f *pubsub.Filter, from uint64) []string {
	return slices.DeleteFunc(subs.catchUp.clears.Since(from), func(topic string) bool { return !f.Match(topic) })
}

// emptyPublication takes a header that keepClear has encoded.
func (subs *Subscriptions) emptyPublication(topic string, encoded []byte) *publication {
	head, _ := msghead.Decode(encoded)
	p := newPublication(subs.m, topic, head, nil)
	p.clears = true
	return p
}
