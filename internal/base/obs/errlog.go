package obs

import (
	"bytes"
	"fmt"
	"os"
	"os/user"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// MaxErrorLog is the size at which AMQERR01.LOG becomes AMQERR02.LOG when qm.ini names no other.
const MaxErrorLog = 32 << 20

// ErrorLog writes errors/AMQERR01.LOG. A failing write is dropped: the JSON log has the event too, and a full disk
// must not end a manager by way of its log.
type ErrorLog struct {
	file    *Rotating
	qmgr    string
	version string
	user    string
	now     func() time.Time
}

// OpenErrorLog appends to dir/AMQERR01.LOG; 02 and 03 are older. max 0 is MaxErrorLog.
func OpenErrorLog(dir, qmgr, version string, max int64, now func() time.Time) (*ErrorLog, error) {
	if max <= 0 {
		max = MaxErrorLog
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	f, err := OpenRotating(max, errorLogFiles(dir)...)
	if err != nil {
		return nil, err
	}
	name := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	return &ErrorLog{file: f, qmgr: qmgr, version: version, user: name, now: now}, nil
}

// Write adds one entry. fields are the event's: those that are not shown elsewhere are listed as inserts.
func (l *ErrorLog) Write(id, text string, fields map[string]any) {
	_, _ = l.file.Write(l.entry(id, text, fields))
}

// Close ends the file.
func (l *ErrorLog) Close() error { return l.file.Close() }

// entry has the fields and sections that log collectors expect of IBM MQ, in their order.
func (l *ErrorLog) entry(id, text string, fields map[string]any) []byte {
	var b bytes.Buffer
	now := l.now()
	host, _ := os.Hostname()
	fmt.Fprintf(&b, "%s - Process(%d) User(%s) Program(qmgrd)\n", now.Format("01/02/2006 03:04:05 PM"), os.Getpid(), l.user)
	fmt.Fprintf(&b, "%20sHost(%s) Installation(qmgrd) VRMF(%s) QMgr(%s)\n", "", host, l.version, l.qmgr)
	fmt.Fprintf(&b, "%20sTime(%s)\n", "", now.UTC().Format("2006-01-02T15:04:05.000Z"))
	if ins := inserts(fields); ins != "" {
		fmt.Fprintf(&b, "%20sCommentInsert1(%s)\n", "", ins)
	}
	fmt.Fprintf(&b, "\n%s: %s\n", id, detachColons(clean(text)))
	n, _ := Explain(id)
	fmt.Fprintf(&b, "\nEXPLANATION:\n%s\nACTION:\n%s\n", detachColons(n.Explanation), n.Action)
	fmt.Fprintf(&b, "%s\n", strings.Repeat("-", 79))
	return b.Bytes()
}

// detachColons puts a space before each colon that ends a word, because collectors take such a word for the next section's heading.
// They never do that with the first word.
func detachColons(text string) string { return replaceAfterFirstWord(text, ": ", " : ") }

// attachColons undoes detachColons.
func attachColons(text string) string { return replaceAfterFirstWord(text, " : ", ": ") }

// replaceAfterFirstWord treats the end of the text as a space.
func replaceAfterFirstWord(text, from, to string) string {
	first, rest, found := strings.Cut(text, " ")
	if !found {
		return text
	}
	return first + " " + strings.TrimSuffix(strings.ReplaceAll(rest+" ", from, to), " ")
}

func inserts(fields map[string]any) string {
	var keys []string
	for k := range fields {
		switch k {
		case FieldAMQ, "message", "error", "level", "time", "qmgr":
		default:
			keys = append(keys, k)
		}
	}
	sort.Strings(keys)
	for i, k := range keys {
		keys[i] = fmt.Sprintf("%s(%s)", k, clean(fmt.Sprint(fields[k])))
	}
	return strings.Join(keys, " ")
}

// clean keeps an entry in shape: text that came from outside cannot begin a line of its own, move the cursor or change
// the direction of the text.
func clean(s string) string {
	return textfile.Escape(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, s))
}
