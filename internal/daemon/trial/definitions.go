package trial

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Tables is the store of an active instance, or of a replica.
type Tables interface {
	Range(table store.Table, from, to []byte, fn func(key, value []byte) error) error
}

// record is a definition as it is stored.
type record struct {
	Table store.Table `json:"table"`
	Key   []byte      `json:"key"`
	Value []byte      `json:"value"`
}

// ErrTooLarge means that a trial might not fit in the memory budget.
var ErrTooLarge = errors.New("the definitions or scripts exceed 1/64 of the memory budget")

func sizeLimit() int64 { return membudget.Limit() / 64 }

// RetryPause is the wait after a copy that was too large or could not be stored.
const RetryPause = time.Minute

// PauseAfter returns how long to wait before that many bytes are read again, so that a large configuration takes little CPU time.
func PauseAfter(bytes int) time.Duration { return time.Duration(bytes>>20) * time.Second }

// CopyDefinitions returns the stored definitions as lines of JSON. Equal definitions give equal bytes.
func CopyDefinitions(from Tables) ([]byte, error) {
	var lines []byte
	limit := sizeLimit()
	for _, table := range []store.Table{store.TableObjects, store.TableSubs, store.TableAuthority} {
		err := from.Range(table, nil, nil, func(key, value []byte) error {
			if _, isDefinition := catalog.ParseKey(key); !isDefinition {
				return nil
			}
			line, err := json.Marshal(record{table, key, value})
			lines = append(append(lines, line...), '\n')
			if int64(len(lines)) > limit {
				return ErrTooLarge
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return lines, nil
}

// loadDefinitions adds the result of CopyDefinitions to a store.
func loadDefinitions(ctx context.Context, to store.Store, lines []byte) error {
	tx := &store.Tx{}
	for line := range bytes.Lines(lines) {
		var r record
		if err := json.Unmarshal(line, &r); err != nil {
			return err
		}
		tx.Set(r.Table, r.Key, r.Value)
	}
	return to.Commit(ctx, tx)
}
