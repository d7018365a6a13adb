package nativeha

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// newQueuedLog returns a logger that never waits for to. The logs may be on the disk that hangs, and replication must go on to notice that.
func newQueuedLog(to *zerolog.Logger) (*zerolog.Logger, *obs.LossyWriter) {
	queue := obs.NewLossyWriter(relay{to})
	return new(zerolog.New(queue).Level(to.GetLevel())), queue
}

// relay logs each JSON line again.
type relay struct{ to *zerolog.Logger }

func (r relay) Write(line []byte) (int, error) {
	var fields map[string]json.RawMessage
	var known struct {
		Level   zerolog.Level
		Message string
	}
	if err := json.Unmarshal(line, &fields); err != nil {
		return 0, err
	}
	if err := json.Unmarshal(line, &known); err != nil {
		return 0, err
	}
	event := r.to.WithLevel(known.Level)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if name != zerolog.LevelFieldName && name != zerolog.MessageFieldName {
			event = event.RawJSON(name, fields[name])
		}
	}
	event.Msg(known.Message)
	return len(line), nil
}
