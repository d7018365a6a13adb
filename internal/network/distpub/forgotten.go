package distpub

import (
	"encoding/json"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A topic's record tells which subscriptions have had a publication that a repair restores. This file covers the removals that may have
// left no record: nonpersistent publications at a crash, and the clears that version 0.6.0 has stored.

const clearKey = "pubsub.1.cleared "

// loss is a moment at which retained publications were removed.
type loss struct {
	Pattern pubsub.Pattern `json:"pattern"`
	At      int64          `json:"at"`     // Unix nanoseconds
	Serial  uint64         `json:"serial"` // of the newest subscription

	filter *pubsub.Filter
}

// losses does not change after the start.
type losses struct {
	start  loss
	clears []loss
}

func (l *losses) load(m *qmgr.Manager) error {
	if !m.Subscriptions().Retained().LoadedAllRecords() {
		l.start = loss{At: m.Clock().Now().UnixNano(), Serial: m.Subscriptions().Serial()}
	}
	err := m.RangeState(store.TableMeta, []byte(clearKey), func(_, value []byte) (err error) {
		var cleared loss
		if json.Unmarshal(value, &cleared) == nil {
			cleared.filter, err = pubsub.ParseFilter(cleared.Pattern.Topic, cleared.Pattern.Scheme)
			l.clears = append(l.clears, cleared)
		}
		return err
	})
	return err
}

// deliveredUpTo returns the qmgr.Attempt field of that name for a repair.
func (l *losses) deliveredUpTo(p *qmgr.RemotePublication, persistent bool) (serial uint64) {
	if !persistent && p.PutNanos() < l.start.At {
		serial = l.start.Serial
	}
	for _, cleared := range l.clears {
		if p.PutNanos() < cleared.At && cleared.Serial > serial && cleared.filter.Match(p.Topic) {
			serial = cleared.Serial
		}
	}
	return serial
}
