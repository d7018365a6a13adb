package obs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/rs/zerolog"
)

// FieldAMQ is the log field that carries a message identifier ("AMQ5051I"). An event that has it is written to the
// error log too, with the explanation the table of this package holds.
const FieldAMQ = "amq"

// NewLogger returns the manager's logger: JSON lines to w, and every event that has an AMQ identifier or is an error
// to errlog as well. errlog may be nil. A level above info limits only the JSON lines.
func NewLogger(w io.Writer, level zerolog.Level, qmgr string, errlog *ErrorLog) *zerolog.Logger {
	var out io.Writer = zerolog.SyncWriter(w)
	if errlog != nil {
		out = &tee{json: out, level: level, errlog: errlog}
		level = min(level, zerolog.InfoLevel)
	}
	l := zerolog.New(out).Level(level).With().Str("qmgr", qmgr).Logger().Hook(zerolog.HookFunc(addTime))
	return &l
}

// WarnAlways starts a warning that is written at every log level.
func WarnAlways(log *zerolog.Logger) *zerolog.Event {
	return log.Log().Str(zerolog.LevelFieldName, zerolog.LevelWarnValue)
}

// TimeFormat is the layout of times in the JSON log.
const TimeFormat = "2006-01-02T15:04:05.000Z07:00"

// addTime replaces zerolog's Timestamp, whose format is a global that belongs to the embedding program.
func addTime(e *zerolog.Event, _ zerolog.Level, _ string) {
	e.Str(zerolog.TimestampFieldName, zerolog.TimestampFunc().Format(TimeFormat))
}

// tee copies events to the error log. It looks at the encoded line, so that packages need only a *zerolog.Logger.
type tee struct {
	json   io.Writer
	level  zerolog.Level // the lowest for json
	errlog *ErrorLog
}

func (t *tee) Write(p []byte) (int, error) { return t.WriteLevel(zerolog.NoLevel, p) }

func (t *tee) WriteLevel(level zerolog.Level, p []byte) (n int, err error) {
	n = len(p)
	if level >= t.level {
		n, err = t.json.Write(p)
	}
	hasID := bytes.Contains(p, []byte(`"`+FieldAMQ+`":`))
	if !hasID && (level < zerolog.ErrorLevel || level == zerolog.NoLevel) {
		return n, err
	}
	fields := map[string]any{}
	if json.Unmarshal(p, &fields) != nil {
		return n, err
	}
	id, _ := fields[FieldAMQ].(string)
	if id == "" {
		id = "AMQ6109E"
	}
	text, _ := fields["message"].(string)
	if cause, ok := fields["error"]; ok {
		text += fmt.Sprintf(": %v", cause)
	}
	t.errlog.Write(id, strings.TrimPrefix(text, id+": "), fields)
	return n, err
}
