package channel

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The records in store.TableChannels are described in docs/format/channels.md.
const (
	controlPrefix = "control\x00"
	syncPrefix    = "sync\x00"
	recordVersion = 1
)

// controlRecord holds what commands have decided about a channel.
type controlRecord struct {
	Stopped bool  `json:"stopped,omitempty"`
	Resume  bool  `json:"resume,omitempty"` // start with the queue manager
	Reset   int32 `json:"reset,omitempty"`  // pending RESET CHANNEL
	// The attributes of the transmission queue to switch on again.
	Queue          string `json:"queue,omitempty"`
	RestoreGet     bool   `json:"restoreGet,omitempty"`
	RestoreTrigger bool   `json:"restoreTrigger,omitempty"`
}

// batchMark identifies a batch and its last sequence number.
type batchMark struct {
	LUWID    frame.LUWID `json:"luwid"`
	Seq      int32       `json:"seq"`
	Messages int         `json:"messages,omitempty"`
	// Repeatable counts the messages that do no harm if they arrive twice.
	Repeatable int `json:"repeatable,omitempty"`
}

// syncRecord is the saved status of a channel with one partner.
type syncRecord struct {
	Type     chlType   `json:"type"`
	Partner  string    `json:"partner"`
	QMID     string    `json:"qmid"`
	ConnName string    `json:"conname"`
	XmitQ    string    `json:"xmitq,omitempty"`
	Last     batchMark `json:"last"`
	Doubt    batchMark `json:"doubt,omitzero"`
}

func (r syncRecord) inDoubt() bool { return r.Doubt.LUWID != 0 }

// resolved returns the record after its in-doubt batch is committed or backed out.
func (r syncRecord) resolved(commit bool) syncRecord {
	if commit {
		r.Last = r.Doubt
	}
	r.Doubt = batchMark{}
	return r
}

// entry encodes a record; nil deletes it.
func entry(key string, record any) qmgr.StateEntry {
	e := qmgr.StateEntry{Table: store.TableChannels, Key: []byte(key)}
	if record != nil {
		text, _ := json.Marshal(record) // plain data always encodes
		e.Value = append([]byte{recordVersion}, text...)
	}
	return e
}

func (ch *channel) syncKey(partner string) string { return syncPrefix + ch.name + "\x00" + partner }

func (ch *channel) syncEntry(r syncRecord) qmgr.StateEntry { return entry(ch.syncKey(r.Partner), r) }

func decodeRecord(key, value []byte, record any) error {
	if len(value) == 0 || value[0] != recordVersion || json.Unmarshal(value[1:], record) != nil {
		return fmt.Errorf("channel record %q is damaged or from a later version", key)
	}
	return nil
}

func loadRecords[T any](e *Engine, prefix string, keep func(*channel, T)) error {
	return e.qm.RangeState(store.TableChannels, []byte(prefix), func(k, v []byte) error {
		var record T
		if err := decodeRecord(k, v, &record); err != nil {
			return err
		}
		ch := e.channel(strings.Split(string(k), "\x00")[1])
		e.locked(func() { keep(ch, record) })
		return nil
	})
}

func (e *Engine) load() error {
	return errors.Join(
		loadRecords(e, controlPrefix, func(ch *channel, r controlRecord) { ch.control = r }),
		loadRecords(e, syncPrefix, func(ch *channel, r syncRecord) { ch.saved[r.Partner] = r }))
}

// reload reads a receiver's sync record from the store. A batch for shared queues can be committed by the queue-sharing
// group after its session has ended.
func (e *Engine) reload(ch *channel, partner string) error {
	key := ch.syncKey(partner)
	if e.qm.StateInDoubt(store.TableChannels, []byte(key)) {
		return endedAbnormally.because("its last batch awaits the decision of the queue-sharing group")
	}
	return loadRecords(e, key, func(ch *channel, r syncRecord) {
		if r.Partner == partner {
			ch.saved[partner] = r
		}
	})
}

func (e *Engine) controlOf(ch *channel) (c controlRecord) {
	e.locked(func() { c = ch.control })
	return c
}

// updateControl changes the control record durably. The caller holds ch.command.
func (e *Engine) updateControl(ch *channel, change func(*controlRecord)) error {
	old := e.controlOf(ch)
	next := old
	if change(&next); next == old {
		return nil
	}
	if err := e.qm.SetSmallState(entry(controlPrefix+ch.name, next)); err != nil {
		return err
	}
	e.locked(func() { ch.control = next })
	return nil
}

// savedOf returns the sync records in partner order.
func (e *Engine) savedOf(ch *channel) (list []syncRecord) {
	e.locked(func() { list = slices.Collect(maps.Values(ch.saved)) })
	slices.SortFunc(list, func(a, b syncRecord) int { return cmp.Compare(a.Partner, b.Partner) })
	return list
}

// remember publishes a sync record that has become durable.
func (e *Engine) remember(ch *channel, r syncRecord) { e.locked(func() { ch.saved[r.Partner] = r }) }

// inDoubt returns the record of the channel's in-doubt batch. There is at most one.
func (e *Engine) inDoubt(ch *channel) (syncRecord, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range ch.saved {
		if r.inDoubt() {
			return r, true
		}
	}
	return syncRecord{}, false
}

// resolve commits or backs out the in-doubt batch of r. The caller holds ch.batch.
func (e *Engine) resolve(ch *channel, r *syncRecord, commit bool) error {
	next := r.resolved(commit)
	if err := e.qm.ResolveHeld(ch.name, commit, ch.syncEntry(next)); err != nil {
		return err
	}
	*r = next
	e.remember(ch, next)
	return nil
}

// forget drops the state of a channel name without waiting for the store.
func (e *Engine) forget(name string) {
	var deletions []qmgr.StateEntry
	e.locked(func() {
		if ch := e.channels[name]; ch != nil {
			delete(e.channels, name)
			deletions = append(deletions, entry(controlPrefix+name, nil))
			for partner := range ch.saved {
				deletions = append(deletions, entry(ch.syncKey(partner), nil))
			}
		}
	})
	if deletions != nil {
		e.qm.SubmitState(deletions...)
	}
}
