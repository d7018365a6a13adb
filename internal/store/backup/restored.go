package backup

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// restoredFile is in the directory of a queue manager from its restore until its first start.
const restoredFile = "restored-from-backup"

// MaxMoveAge is the age up to which the backup of a stopped queue manager counts as a move.
const MaxMoveAge = time.Hour

// Mode says whether a restored queue manager may have forgotten publish/subscribe neighbors.
type Mode string

const (
	// Hold makes it hold publications until every neighbor and partner has answered.
	Hold Mode = ""
	// Move relies on the neighbors that its data records, unless the backup was itself taken during a hold.
	Move Mode = "move"
	// NoHold relies on them in any case, because an operator has said that none has joined or moved.
	NoHold Mode = "no-hold"
)

// DefaultMode returns the safe mode for a restore at a given time. The clocks of the two hosts may differ in either direction.
func (m Manifest) DefaultMode(now time.Time) Mode {
	if m.Stopped && now.Sub(m.Created).Abs() < MaxMoveAge {
		return Move
	}
	return Hold
}

// Mark records that a queue manager's neighbors may know more than its data does.
type Mark struct {
	Mode Mode `json:"mode,omitempty"`
	// Time is set for the instances of a replicated queue manager. Each has a mark, but only the first to become active acts on it.
	Time time.Time `json:"time,omitzero"`
}

// MarkRestored stores a mark for the next start.
func MarkRestored(dir string, mark Mark) error {
	data, err := json.Marshal(mark)
	if err != nil {
		return err
	}
	return vfs.ReplaceBytes(filepath.Join(dir, restoredFile), 0o640, append(data, '\n'))
}

// ReadMark returns what MarkRestored has stored. dir is blank for a queue manager in memory.
// A mark that cannot be decoded, such as the empty file of 0.7.0, means Hold.
func ReadMark(dir string) (mark Mark, found bool) {
	if dir == "" {
		return Mark{}, false
	}
	data, err := os.ReadFile(filepath.Join(dir, restoredFile))
	if errors.Is(err, fs.ErrNotExist) {
		return Mark{}, false
	}
	err = json.Unmarshal(data, &mark)
	if err != nil {
		return Mark{}, true
	}
	return mark, true
}

// UnmarkRestored undoes MarkRestored.
func UnmarkRestored(dir string) error { return os.Remove(filepath.Join(dir, restoredFile)) }
