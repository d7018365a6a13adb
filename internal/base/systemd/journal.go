package systemd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"syscall"
)

// IsJournal reports whether systemd has connected w to the journal.
func IsJournal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil {
		return false
	}
	stat := info.Sys().(*syscall.Stat_t)
	return os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}

// Journal formats log entries for the journal. Each Write is one entry, and becomes one line: its priority, as in "<3>", and JSON
// with the message first, because systemctl status cuts lines off. Text that is not a log entry is the report of a failed command.
type Journal struct{ W io.Writer }

// priorities are those of syslog, by zerolog's levels.
var priorities = map[string]int{"panic": 2, "fatal": 2, "error": 3, "warn": 4, "info": 6, "debug": 7, "trace": 7}

func (j Journal) Write(entry []byte) (int, error) {
	line := bytes.TrimSpace(entry)
	var fields struct {
		Level   string          `json:"level"`
		Message json.RawMessage `json:"message"`
	}
	if !bytes.HasPrefix(line, []byte("{")) || json.Unmarshal(line, &fields) != nil {
		fields.Level = "error"
		if bytes.HasPrefix(line, []byte("warning: ")) {
			fields.Level = "warn"
		}
		fields.Message, _ = json.Marshal(string(line)) // a string always encodes
		line = fmt.Appendf(nil, `{"level":%q,"message":%s}`, fields.Level, fields.Message)
	}
	if rest, ok := bytes.CutSuffix(line, fmt.Appendf(nil, `,"message":%s}`, fields.Message)); ok {
		line = fmt.Appendf(nil, `{"message":%s,%s}`, fields.Message, rest[1:])
	}
	priority, ok := priorities[fields.Level]
	if !ok {
		priority = priorities["info"]
	}
	if _, err := fmt.Fprintf(j.W, "<%d>%s\n", priority, line); err != nil {
		return 0, err
	}
	return len(entry), nil
}
