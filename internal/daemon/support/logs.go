package support

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// entry is an entry of either log, by the names of the JSON log's fields.
type entry map[string]any

var (
	// flowFields are all that remains of a flow's entry. ESQL can compute even the number and the severity from a message.
	flowFields = setOf("time level qmgr amq process flow node")
	// safeFields hold names, numbers and the queue manager's own sentences.
	safeFields = setOf(`time level qmgr amq process message error queue user address channel service listener sub rc pid file line appl
		application why commands failed verb reason object objtype by clientid transaction peer missing loop left_out exit directory
		authinfo version units topics tls term target streamq since messages member instance index bytes conn`)

	// flowStartOrStop has the identifiers of a flow's entries that have no inserts.
	flowStartOrStop = setOf("AMQ8978I AMQ8979I")
	scriptPlace     = lazy.Regexp(`^.*?:\d+(: | will run again)`)
	messageID       = lazy.Regexp(`\bAMQ\d{4}[IWEST]\b`)
)

// auditID marks the entries that repeat a user's command or URL.
const auditID = "AMQ8997I"

// safeEntry returns what may be shown of an entry.
func (f *filter) safeEntry(e entry) entry {
	id, _ := e[obs.FieldAMQ].(string)
	message, _ := e["message"].(string)
	stack, panicked := e["stack"].(string)
	_, inScript := e["line"]
	fields := safeFields
	switch place := scriptPlace().FindString(message); {
	case e["flow"] != nil && !flowStartOrStop[id], e["node"] != nil, panicked, e["level"] == "debug", e["level"] == "trace":
		fields, message = flowFields, withheld
	case inScript || id == "AMQ5776E" || strings.HasSuffix(place, "again"): // the reply to a start-up command can repeat any of it
		message = place + withheld + " " + strings.Join(messageID().FindAllString(message, 3), " ")
	case id == auditID && strings.ContainsAny(message, "(?"):
		message = message[:strings.IndexAny(message, "(?")] + " " + withheld
	}
	safe := entry{}
	for key, value := range e {
		if fields[key] {
			safe[key] = f.value(value)
		}
	}
	safe["message"] = f.text(message)
	if panicked {
		safe["stack"] = stackPlace().FindAllString(stack, -1)
	}
	return safe
}

// writeEach writes a JSON line for each record that convert accepts, and reports the number of the others.
func writeEach(w io.Writer, text []byte, separator string, convert func([]byte) (any, bool)) error {
	out, unreadable := newEncoder(w), 0
	for record := range bytes.SplitAfterSeq(text, []byte(separator)) {
		if len(bytes.TrimSpace(record)) == 0 {
			continue
		}
		safe, ok := convert(record)
		if !ok {
			unreadable++
			continue
		}
		if err := out.Encode(safe); err != nil {
			return err
		}
	}
	if unreadable > 0 {
		return out.Encode(entry{"message": fmt.Sprintf("%d incomplete or unrecognized entries were omitted", unreadable)})
	}
	return nil
}

func (f *filter) writeLog(w io.Writer, text []byte) error {
	return writeEach(w, text, "\n", func(line []byte) (any, bool) {
		var e entry
		err := decode(line, &e)
		return f.safeEntry(e), err == nil && e["qmgr"] != nil && e["time"] != nil
	})
}

// entryStart matches the beginning of an error log entry, and its process ID. No logged text can imitate it, because it spans two lines.
var entryStart = lazy.Regexp(`^[\d/]+ [\d:]+ [AP]M - Process\((\d+)\).*\n +Host\(`)

func (f *filter) writeErrorLog(w io.Writer, text []byte) error {
	return writeEach(w, text, obs.ErrorLogSeparator, func(record []byte) (any, bool) {
		text := strings.TrimLeft(string(record), "\n")
		start := entryStart().FindStringSubmatch(text)
		logged, ok := obs.ParseErrorLogEntry(text)
		// A field has a line break only if its entry was written in part, and the next one follows it.
		torn := strings.Contains(logged.Time+logged.Inserts+logged.ID+logged.Text, "\n")
		if start == nil || !ok || torn || !messageID().MatchString(logged.ID) {
			return nil, false
		}
		e, complete := parseInserts(logged.Inserts)
		e["process"], e["time"], e[obs.FieldAMQ], e["message"] = start[1], logged.Time, logged.ID, logged.Text
		if !complete && e["flow"] == nil { // the inserts that would show it to be unsafe may be among the rest
			e["message"] = withheld
		}
		return f.safeEntry(e), true
	})
}

// parseInserts reads KEY(VALUE) KEY(VALUE). Values are not escaped, so it relies on balanced parentheses and on sorted keys.
func parseInserts(text string) (e entry, complete bool) {
	e = entry{}
	for previous := ""; text != ""; {
		key, rest, _ := strings.Cut(text, "(")
		end := closingParenthesis(rest)
		if end < 0 || key <= previous {
			return e, false
		}
		e[key], previous, text = rest[:end], key, strings.TrimPrefix(rest[end+1:], " ")
	}
	return e, true
}

// closingParenthesis returns the index of the first ) that has no ( in text, or -1.
func closingParenthesis(text string) int {
	depth := 0
	for i, c := range []byte(text) {
		switch {
		case c == '(':
			depth++
		case c == ')' && depth == 0:
			return i
		case c == ')':
			depth--
		}
	}
	return -1
}

func writeChanges(w io.Writer, text []byte) error {
	return writeEach(w, text, "\n", func(line []byte) (any, bool) {
		var e changelog.Entry
		err := json.Unmarshal(line, &e)
		for i := range e.Attributes {
			e.Attributes[i].Old, e.Attributes[i].New = withheld, withheld
		}
		return e, err == nil
	})
}
