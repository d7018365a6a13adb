package qmgr

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The store has a marker for each durable subscription that is behind, so that it catches up after a restart too. The marker is submitted
// before the unit of work that makes it necessary, and so is durable first. A marker that is needless, or too low, only repeats values.

// behindPrefix and a SUBID are a marker's key in store.TableMeta.
const behindPrefix = "sub-behind/"

// inUnitSuffix is appended to that key for a second marker; see addMarkerToUnit.
const inUnitSuffix = "/all"

// behindMarker is what has been submitted for a subscription.
type behindMarker struct {
	first   uint64 // the lowest number of a retained publication that it may have missed
	durable bool   // known to be
}

func markerEntry(key string, first uint64) StateEntry {
	return StateEntry{store.TableMeta, []byte(key), binary.BigEndian.AppendUint64(nil, first)}
}

// readMarkers returns the stored markers by their keys.
func (subs *Subscriptions) readMarkers() (map[string]uint64, error) {
	stored := map[string]uint64{}
	err := subs.m.RangeState(store.TableMeta, []byte(behindPrefix), func(key, value []byte) error {
		stored[string(key)] = 0
		if len(value) == 8 {
			stored[string(key)] = binary.BigEndian.Uint64(value)
		}
		return nil
	})
	return stored, err
}

// restoreBehind puts the subscriptions with stored markers behind again, and deletes the markers of those that are gone. Load the
// subscriptions, the prepared units of work and all retained publications first.
func (subs *Subscriptions) restoreBehind(stored map[string]uint64) {
	c := &subs.catchUp
	var stale []StateEntry
	for _, key := range slices.Sorted(maps.Keys(stored)) {
		ordinaryKey, inUnit := strings.CutSuffix(key, inUnitSuffix)
		if _, both := stored[key+inUnitSuffix]; both && !inUnit {
			continue
		}
		o := subs.m.catalog.BySubID(ordinaryKey[len(behindPrefix):])
		if o == nil || o.sub.Load() == nil {
			stale = append(stale, StateEntry{Table: store.TableMeta, Key: []byte(key)})
			stale = append(stale, StateEntry{Table: store.TableMeta, Key: []byte(ordinaryKey)})
			continue
		}
		first := min(stored[key], subs.retain.Last()+1) // the numbers of nonpersistent publications can be used again
		b := c.add(o.sub.Load(), missed.Restored(&c.budget, first))
		b.hasUnitMarker.Store(inUnit)
		c.markers[b.key] = behindMarker{first: first, durable: first == stored[b.key]}
		subs.trackPrepared(b, first)
	}
	if len(stale) > 0 {
		_ = subs.m.SubmitState(stale...).Wait(context.Background()) // the next start tries again
	}
	subs.saveBehind(c.all(), nil) // before a lower number is used again
	subs.renumberClears(stored)
}

// trackPrepared assumes that the subscription's queue has refused the retained publications that an earlier run has prepared.
func (subs *Subscriptions) trackPrepared(b *behindSub, first uint64) {
	for _, branch := range subs.m.xa.branches {
		if branch.prepared == nil {
			continue
		}
		for _, change := range branch.prepared.retained {
			if change.Head != nil && b.sub.Filter().Match(change.Topic) {
				tracked := b.Begin(change.Topic)
				tracked.Refused(first)
				branch.prepared.tracked = append(branch.prepared.tracked, tracked)
			}
		}
	}
}

// saveMarker submits a durable subscription's marker, unless it already covers the retained publication with that number. Call it before
// the commit after which the subscription lacks that publication. It does not wait for the disk.
func (subs *Subscriptions) saveMarker(b *behindSub, number uint64) {
	if b.key == "" {
		return
	}
	c := &subs.catchUp
	c.saving.Lock()
	defer c.saving.Unlock()
	if marker, found := c.markers[b.key]; !found || number < marker.first {
		c.markers[b.key] = behindMarker{first: number}
		subs.m.SubmitState(markerEntry(b.key, number)) // saveBehind confirms it
	}
}

// addMarkerToUnit is saveMarker for a unit of work that is being written, when nothing else may wait for room in the store.
// It cannot take the turn that orders the writes of a marker, so it writes a second one, which covers all numbers.
func (b *behindSub) addMarkerToUnit(u *uow) {
	if b.key != "" {
		b.hasUnitMarker.Store(true)
		markerEntry(b.key+inUnitSuffix, 1).addTo(&u.tx)
	}
}

// saveBehind confirms the markers of the subscriptions that are behind, and deletes those of the ones that are done. The next call
// repeats a confirmation that has failed. A marker that could not be deleted stays until the next start.
func (subs *Subscriptions) saveBehind(list, done []*behindSub) {
	ticket, written := subs.submitMarkers(list, done)
	if ticket == nil {
		return
	}
	err := ticket.Wait(context.Background()) // without the turn, which publishers take
	if err != nil {
		return
	}
	c := &subs.catchUp
	c.saving.Lock()
	defer c.saving.Unlock()
	for key, first := range written {
		if c.markers[key].first == first {
			c.markers[key] = behindMarker{first: first, durable: true}
		}
	}
}

// submitMarkers returns no ticket if nothing has changed.
func (subs *Subscriptions) submitMarkers(list, done []*behindSub) (_ store.Ticket, written map[string]uint64) {
	c := &subs.catchUp
	var entries []StateEntry
	written = map[string]uint64{}
	c.saving.Lock()
	defer c.saving.Unlock()
	for _, b := range done {
		if b.hasUnitMarker.Load() {
			entries = append(entries, StateEntry{Table: store.TableMeta, Key: []byte(b.key + inUnitSuffix)})
		}
		_, missedAny := b.First()
		_, marked := c.markers[b.key]
		if b.key != "" && (missedAny || marked) && b.sub.Owner.(*subState).behind.Load() == nil { // otherwise it is behind again
			entries = append(entries, StateEntry{Table: store.TableMeta, Key: []byte(b.key)})
			delete(c.markers, b.key)
		}
	}
	for _, b := range list {
		first, missedAny := b.First()
		marker, marked := c.markers[b.key]
		if marked {
			first = min(first, marker.first)
		}
		if b.key != "" && (missedAny || marked) && marker != (behindMarker{first: first, durable: true}) {
			entries = append(entries, markerEntry(b.key, first))
			c.markers[b.key], written[b.key] = behindMarker{first: first}, first
		}
	}
	if len(entries) == 0 {
		return nil, nil
	}
	return subs.m.SubmitState(entries...), written
}
