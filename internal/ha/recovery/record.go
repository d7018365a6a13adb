package recovery

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Keys in store.TableRecovery. The stamps and each era have their own entries, so that a change is small enough for a full disk.
const (
	stateKey   = "s"
	stampsKey  = "t"
	eraPrefix  = 'e' // + id
	listPrefix = 'l' // + number of the part

	recordVersion = 1
)

// record is what a group stores.
type record struct {
	history.State
	Version int    `json:"version"`
	Name    string `json:"name"`
	Owner   uint64 `json:"owner"`          // the Raft group; a restored backup has the record of another
	Time    int64  `json:"time,omitempty"` // a copy has the commits up to this Unix millisecond

	Unsaved bool `json:"unsaved,omitempty"` // as in Group
	Partial bool `json:"partial,omitempty"` // it is loading its first copy, and no instance has the whole of one

	// After a forced takeover.
	Listed bool `json:"listed,omitempty"` // the list of messages is complete
	Hold   bool `json:"hold,omitempty"`   // publications from other queue managers have still to be held
}

var be = binary.BigEndian

func numberedKey(prefix byte, n uint64) []byte { return be.AppendUint64([]byte{prefix}, n) }

// tables is the part of a store.Store that holds a record.
type tables interface {
	Get(table store.Table, key []byte) ([]byte, error)
	Range(table store.Table, from, to []byte, fn func(key, value []byte) error) error
}

func eachWithPrefix(s tables, prefix byte, fn func(key, value []byte) error) error {
	return s.Range(store.TableRecovery, []byte{prefix}, []byte{prefix + 1}, fn)
}

func encode(v any) []byte {
	b, _ := json.Marshal(v) // plain data cannot fail
	return b
}

// readRecord returns the zero record if there is none.
func readRecord(s tables) (r record, err error) {
	value, err := s.Get(store.TableRecovery, []byte(stateKey))
	if errors.Is(err, store.ErrNotFound) {
		return r, nil
	}
	if err = cmp.Or(err, json.Unmarshal(value, &r)); err != nil {
		return r, err
	}
	if r.Stamps, err = readStamps(s); err != nil {
		return r, err
	}
	err = eachWithPrefix(s, eraPrefix, func(_, value []byte) error {
		r.Eras = append(r.Eras, history.Era{})
		return json.Unmarshal(value, &r.Eras[len(r.Eras)-1])
	})
	slices.SortFunc(r.Eras, func(a, b history.Era) int { return cmp.Compare(a.Number, b.Number) })
	if err == nil && (r.Version != recordVersion || !r.Valid()) {
		err = fmt.Errorf("the group's history, of version %d, cannot be read: use the program that wrote it", r.Version)
	}
	return r, err
}

func readStamps(s tables) (stamps history.Stamps, err error) {
	value, err := s.Get(store.TableRecovery, []byte(stampsKey))
	if errors.Is(err, store.ErrNotFound) {
		return stamps, nil
	}
	if err != nil || len(value) == 0 || len(value)%8 != 0 {
		return stamps, cmp.Or(err, errors.New("the group's stamps cannot be read"))
	}
	stamps.Confirmed = be.Uint64(value)
	for id := range slices.Chunk(value[8:], 8) {
		stamps.IDs = append(stamps.IDs, be.Uint64(id))
	}
	return stamps, nil
}

// write adds the difference from the stored record to a unit of work. While the group may still serve, stamps must leave the
// reserve of a full disk to gets.
func (r record) write(tx *store.Tx, stored record, mayServe bool) {
	if r.Last() != stored.Last() || len(r.Eras) != len(stored.Eras) {
		for _, e := range stored.Eras {
			if !slices.Contains(r.Eras, e) {
				tx.Unset(store.TableRecovery, numberedKey(eraPrefix, e.ID))
			}
		}
		for _, e := range r.Eras {
			if !slices.Contains(stored.Eras, e) {
				tx.Shrink(store.TableRecovery, numberedKey(eraPrefix, e.ID), encode(e))
			}
		}
	}
	if !slices.Equal(r.Stamps.IDs, stored.Stamps.IDs) {
		set := tx.Shrink
		if mayServe {
			set = tx.Set
		}
		set(store.TableRecovery, []byte(stampsKey), appendNumbers(appendNumbers(nil, r.Stamps.Confirmed), r.Stamps.IDs...))
	}
	if value := r.stateValue(); tx.Len() == 0 || !bytes.Equal(value, stored.stateValue()) { // a commit is never empty
		tx.Shrink(store.TableRecovery, []byte(stateKey), value)
	}
}

func (r record) stateValue() []byte {
	r.Eras, r.Stamps = nil, history.Stamps{}
	return encode(r)
}

// advance moves a copy past a batch of the source, which made these changes to its own record.
func (r *record) advance(to history.Position, changes []store.Entry) error {
	source := record{State: history.State{Role: history.Live}}
	for _, c := range changes {
		switch {
		case len(c.Value) == 0:
		case string(c.Key) == stateKey:
			if err := json.Unmarshal(c.Value, &source); err != nil {
				return err
			}
		case bytes.HasPrefix(c.Key, []byte{eraPrefix}):
			var e history.Era
			if json.Unmarshal(c.Value, &e) != nil || e.From.Era != r.Position.Era || e.Number != r.Last().Number+1 {
				return errors.New("an era does not continue this group's history")
			}
			r.State = r.Enter(e)
		}
	}
	to.Era = r.Position.Era
	switch {
	case source.Role == history.Live && r.Position.Index != history.End:
		r.Position = to
	case source.Role == history.PendingRecovery && source.Position.Era == to.Era:
		r.Position = source.Position
	default:
		return errors.New("the other group is no longer live")
	}
	return nil
}

var errLoading = errors.New("the recovery group is loading a new copy, so its data is incomplete")

// RequireWhole returns an error if a store is in the middle of a rebase.
func RequireWhole(s store.Store) error {
	r, err := readRecord(s)
	if err == nil && r.Loading {
		return errLoading
	}
	return err
}

// Recorded reports whether a Raft group has ever been linked.
func Recorded(s store.Store, group uint64) (bool, error) {
	r, err := readRecord(s)
	return r.Owner == group, err
}
