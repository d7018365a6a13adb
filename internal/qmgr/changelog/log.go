package changelog

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// The sizes at which a log rotates.
const (
	FileSize   = 16 << 20
	NoRotation = math.MaxInt64 // for a program that appends while the queue manager may have the file open
)

// Log appends entries. It is safe for concurrent use, and a nil Log records nothing.
type Log struct {
	dir                string
	main, applications *obs.Rotating
	now                func() time.Time
	report             func(error)
	lastLoss           atomic.Pointer[time.Time]
	started            atomic.Bool
	lost               atomic.Int64 // entries since the last successful write
	seq                atomic.Int64 // of the newest entry
}

// New returns the log in a directory. report is told when writes begin to fail, and how many entries were lost when they work again.
func New(dir string, fileSize int64, now func() time.Time, report func(error)) *Log {
	return &Log{dir: dir, main: obs.NewRotating(fileSize, fileNames(dir)...),
		applications: obs.NewRotating(fileSize, applicationFileNames(dir)...), now: now, report: report}
}

// Close closes the files.
func (l *Log) Close() error { return errors.Join(l.main.Close(), l.applications.Close()) }

// Record writes entries, without a sync.
func (l *Log) Record(by Actor, entries ...Entry) {
	if l == nil || len(entries) == 0 {
		return
	}
	var main, applications []byte
	lost := l.lost.Swap(0)
	if lost > 0 {
		main = l.appendLine([]byte{'\n'}, byQueueManager, mark(markLoss)) // the last line may be incomplete
	}
	for _, e := range entries {
		if e.Actor = by; e.ofApplication() {
			applications = l.appendLine(applications, by, e)
		} else {
			main = l.appendLine(main, by, e)
		}
	}
	err := errors.Join(write(l.main, main), write(l.applications, applications))
	switch {
	case err != nil:
		l.lastLoss.Store(new(l.now()))
		if n := int64(len(entries)); l.lost.Add(lost+n) == n {
			l.report(fmt.Errorf("the change log cannot be written, so changes are not recorded: %w", err))
		}
	case lost > 0:
		l.report(fmt.Errorf("the change log is written again; changes that it lacks: %d", lost))
	}
}

// appendLine completes an entry, and appends its line.
func (l *Log) appendLine(lines []byte, by Actor, e Entry) []byte {
	e.Version, e.Time, e.Actor = formatVersion, l.now().UTC().Truncate(time.Millisecond), by
	return append(append(lines, encode(&storedEntry{e, l.seq.Add(1)})...), '\n')
}

func write(file *obs.Rotating, lines []byte) error {
	if len(lines) == 0 {
		return nil
	}
	_, err := file.Write(lines)
	return err
}

// encode returns JSON without control characters. The value is a string or an entry, which cannot fail.
func encode(v any) []byte {
	text, _ := json.Marshal(v)
	if slices.ContainsFunc(text, func(c byte) bool { return c > '~' }) {
		return []byte(textfile.EscapeJSON(string(text)))
	}
	return text
}

// Definition records a change of a definition, unless OfDefinition leaves it out.
func (l *Log) Definition(by Actor, old, next *objdef.Def, discarded int) {
	if l == nil {
		return
	}
	if e, ok := OfDefinition(old, next); ok {
		e.Messages = discarded
		l.Record(by, e)
	}
}

// Discarding records that a command begins to discard messages of a queue. Call it before the first of several commits, so that a failure
// between them leaves an entry.
func (l *Log) Discarding(by Actor, queue string) {
	l.Record(by, Entry{Action: BeginDiscard, Type: "QLOCAL", Name: queue})
}

// Discarded records that a command has discarded messages, if it has.
func (l *Log) Discarded(by Actor, kind, name string, messages int) {
	if messages > 0 {
		l.Record(by, Entry{Action: Discard, Type: kind, Name: name, Messages: messages})
	}
}

// ClearedGlobally records a global clear even if it has discarded nothing here, because it may do so on other queue managers.
func (l *Log) ClearedGlobally(by Actor, topic string, messages int) {
	scope := []Attribute{{Name: "SCOPE", New: "GLOBAL"}}
	l.Record(by, Entry{Action: Discard, Type: "TOPICSTR", Name: topic, Attributes: scope, Messages: messages})
}
