package catchup

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The store has a marker for each durable subscription that is behind, so that it catches up after a restart too. The marker is submitted
// before the unit of work that makes it necessary, and so is durable first. A marker that is needless, or too low, only repeats values.

// markerPrefix and a SUBID are a marker's key in store.TableMeta.
const markerPrefix = "sub-behind/"

// inUnitSuffix is appended to that key for a second marker; see AddMarker.
const inUnitSuffix = "/all"

// marker is what has been submitted for a subscription.
type marker struct {
	first   uint64 // the lowest number of a retained publication that it may have missed
	durable bool   // known to be
}

func markerKey(s *pubsub.Sub) string { return fmt.Sprintf("%s%X", markerPrefix, s.ID[:]) }

func setMarker(tx *store.Tx, key string, first uint64) {
	tx.Set(store.TableMeta, []byte(key), binary.BigEndian.AppendUint64(nil, first))
}

func unsetMarker(tx *store.Tx, key string) { tx.Unset(store.TableMeta, []byte(key)) }

// Stored has the markers that Load has found, by their keys.
type Stored map[string]uint64

// Load reads the clears, and returns the markers for Restore. Call NoticeMessage for all queued messages first.
func (t *Tracker) Load() (Stored, error) {
	stored := Stored{}
	err := t.opt.Range(store.TableMeta, []byte(markerPrefix), func(key, value []byte) error {
		stored[string(key)] = 0
		if len(value) == 8 {
			stored[string(key)] = binary.BigEndian.Uint64(value)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return stored, t.loadClears()
}

// Restore puts the subscriptions with stored markers behind again, and deletes the markers of those for which find returns nil. It tells
// restored of each, with the number from which it may lack values. Load the subscriptions and all retained publications first.
func (t *Tracker) Restore(stored Stored, find func(subID string) *pubsub.Sub, restored func(b *Behind, first uint64)) {
	var stale store.Tx
	for _, key := range slices.Sorted(maps.Keys(stored)) {
		ordinaryKey, inUnit := strings.CutSuffix(key, inUnitSuffix)
		if _, both := stored[key+inUnitSuffix]; both && !inUnit {
			continue
		}
		s := find(ordinaryKey[len(markerPrefix):])
		if s == nil {
			unsetMarker(&stale, key)
			unsetMarker(&stale, ordinaryKey)
			continue
		}
		first := min(stored[key], t.opt.Retained.Last()+1) // the numbers of nonpersistent publications can be used again
		b := t.add(s, missed.Restored(&t.budget, first))
		b.hasUnitMarker.Store(inUnit)
		t.markers[b.key] = marker{first: first, durable: first == stored[b.key]}
		restored(b, first)
	}
	if ticket := t.submit(&stale); ticket != nil {
		_ = ticket.Wait(context.Background()) // the next start tries again
	}
	t.ConfirmMarkers() // before a lower number is used again
	t.renumberClears(stored)
}

// SaveMarker submits a durable subscription's marker, unless it already covers the retained publication with that number. Call it before
// the commit after which the subscription lacks that publication. It does not wait for the disk.
func (t *Tracker) SaveMarker(b *Behind, number uint64) {
	if b.key == "" {
		return
	}
	t.saving.Lock()
	defer t.saving.Unlock()
	if saved, found := t.markers[b.key]; !found || number < saved.first {
		t.markers[b.key] = marker{first: number}
		var tx store.Tx
		setMarker(&tx, b.key, number)
		t.submit(&tx) // saveMarkers confirms it
	}
}

// AddMarker is SaveMarker for the transaction of a unit of work that is being written, when nothing else may wait for room in the store.
// It cannot take the turn that orders the writes of a marker, so it writes a second one, which covers all numbers.
func (b *Behind) AddMarker(tx *store.Tx) {
	if b.key != "" {
		b.hasUnitMarker.Store(true)
		setMarker(tx, b.key+inUnitSuffix, 1)
	}
}

// ConfirmMarkers writes the markers that are not known to be durable, and waits for the disk.
func (t *Tracker) ConfirmMarkers() { t.saveMarkers(t.all(), nil) }

// saveMarkers confirms the markers of the subscriptions that are behind, and deletes those of the ones that are done. The next call
// repeats a confirmation that has failed. A marker that could not be deleted stays until the next start.
func (t *Tracker) saveMarkers(list, done []*Behind) {
	ticket, written := t.submitMarkers(list, done)
	if ticket == nil {
		return
	}
	err := ticket.Wait(context.Background()) // without the turn, which publishers take
	if err != nil {
		return
	}
	t.saving.Lock()
	defer t.saving.Unlock()
	for key, first := range written {
		if t.markers[key].first == first {
			t.markers[key] = marker{first: first, durable: true}
		}
	}
}

// submitMarkers returns no ticket if nothing has changed.
func (t *Tracker) submitMarkers(list, done []*Behind) (_ store.Ticket, written map[string]uint64) {
	var tx store.Tx
	written = map[string]uint64{}
	t.saving.Lock()
	defer t.saving.Unlock()
	for _, b := range done {
		if b.hasUnitMarker.Load() {
			unsetMarker(&tx, b.key+inUnitSuffix)
		}
		_, missedAny := b.First()
		_, marked := t.markers[b.key]
		if b.key != "" && (missedAny || marked) && ownerOf(b.Sub).Behind().Load() == nil { // otherwise it is behind again
			unsetMarker(&tx, b.key)
			delete(t.markers, b.key)
		}
	}
	for _, b := range list {
		first, missedAny := b.First()
		saved, marked := t.markers[b.key]
		if marked {
			first = min(first, saved.first)
		}
		if b.key != "" && (missedAny || marked) && saved != (marker{first: first, durable: true}) {
			setMarker(&tx, b.key, first)
			t.markers[b.key], written[b.key] = marker{first: first}, first
		}
	}
	return t.submit(&tx), written
}
