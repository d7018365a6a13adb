package main

// Completion of keywords and of the names of objects.

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

const (
	namesWait = 2 * time.Second // for the queue manager's reply
	maxListed = 200
)

// completer completes keywords through readline, which can only append. It completes a name by rewriting the line,
// because the name may need a quote in front of it, or another case.
type completer struct {
	names func(object, prefix string) []string
	list  func(names []string)

	rewritten []rune // the line that OnChange is to show
	cursor    int
}

// complete has the results of readline.AutoCompleter's Do. earlier is the command's text before this line.
func (c *completer) complete(earlier string, line []rune, pos int) ([][]rune, int) {
	before, after := string(line[:pos]), string(line[pos:])
	got := completion(earlier + before)
	if got.Names != "" {
		c.completeName(got, before, after)
		return nil, 0
	}
	var tails [][]rune
	for _, word := range got.Words {
		if got.Prefix != "" && got.Prefix == strings.ToLower(got.Prefix) { // keywords continue in the case that was typed
			word = strings.ToLower(word)
		}
		if !strings.HasSuffix(word, "(") && !strings.HasSuffix(word, " ") {
			word += " "
		}
		tails = append(tails, []rune(word)[utf8.RuneCountInString(got.Prefix):])
	}
	return tails, utf8.RuneCountInString(got.Prefix)
}

// namedBy maps attributes to the kind of object that their value names.
var namedBy = map[string]string{
	"DEADQ": "QUEUE", "BOQNAME": "QUEUE", "STREAMQ": "QUEUE", "TARGET": "QUEUE", "TARGQ": "QUEUE", "DEST": "QUEUE",
	"INITQ": "QLOCAL", "XMITQ": "QLOCAL", "DEFXMITQ": "QLOCAL", "MDURMDL": "QMODEL", "MNDURMDL": "QMODEL", "PROCESS": "PROCESS",
	"CLUSNL": "NAMELIST", "REPOSNL": "NAMELIST", "SSLCRLNL": "NAMELIST", "CONNAUTH": "AUTHINFO", "TOPICOBJ": "TOPIC",
	"TOPICSTR": "TPSTATUS", "CONN": "CONN",
}

var openValue = regexp.MustCompile(`(\w+)\s*\(\s*(?:'[^']*|[^'()\s]*)$`)

// completion is mqsc.Complete, with names also for the values that name objects.
func completion(text string) mqsc.Completion {
	got := mqsc.Complete(text)
	if m := openValue.FindStringSubmatchIndex(text); m != nil && got.Names == "" && strings.Count(text[:m[0]], "'")%2 == 0 {
		got.Names = namedBy[strings.ToUpper(text[m[2]:m[3]])]
	}
	return got
}

// OnChange implements readline.Listener, which is called after each key.
func (c *completer) OnChange(_ []rune, _ int, key rune) (line []rune, cursor int, changed bool) {
	if key == 0 { // the start of a line, which another goroutine reports
		return nil, 0, false
	}
	line, c.rewritten = c.rewritten, nil
	return line, c.cursor, line != nil
}

func (c *completer) completeName(got mqsc.Completion, before, after string) {
	head, onThisLine := strings.CutSuffix(before, got.Prefix)
	head, quoted := strings.CutSuffix(head, "'")
	if quoted {
		after = strings.TrimPrefix(after, "'")
	}
	if rest := strings.TrimLeft(after, " \t"); !onThisLine || rest != "" && rest[0] != ')' { // the cursor is inside a name
		return
	}
	prefix := strings.ReplaceAll(got.Prefix, "''", "'")
	names := c.names(got.Names, prefix)
	if upper := strings.ToUpper(prefix); upper != prefix && (!quoted || len(names) == 0) {
		names = append(c.names(got.Names, upper), names...)
	}
	if len(names) == 0 {
		return
	}
	quoted = quoted || slices.ContainsFunc(names, needsQuotes)
	common := commonPrefix(names)
	switch {
	case len(names) == 1 && after == "":
		head += spell(common, quoted) + ")"
	case len(names) == 1:
		head += spell(common, quoted)
	case len(common) <= len(prefix):
		c.list(names)
		return
	case quoted && after == "":
		head += strings.TrimSuffix(spell(common, true), "'")
	case quoted:
		head, after = head+strings.TrimSuffix(spell(common, true), "'"), "'"+after
	default:
		head += common
	}
	c.rewritten, c.cursor = []rune(head+after), utf8.RuneCountInString(head)
}

var plainName = regexp.MustCompile(`^[A-Z0-9._/%]+$`)

// needsQuotes reports whether MQSC would fold or split a name that is written without quotes.
func needsQuotes(name string) bool { return !plainName.MatchString(name) }

func spell(name string, quoted bool) string {
	if quoted {
		return "'" + strings.ReplaceAll(name, "'", "''") + "'"
	}
	return name
}

func commonPrefix(names []string) string {
	common := names[0]
	for _, name := range names[1:] {
		for !strings.HasPrefix(name, common) {
			_, size := utf8.DecodeLastRuneInString(common)
			common = common[:len(common)-size]
		}
	}
	return common
}

// columns lays out names as they must be typed, in rows no wider than width.
func columns(names []string, width int) string {
	var cells []string
	cell := 0
	for _, name := range names[:min(len(names), maxListed)] {
		text := spell(name, needsQuotes(name))
		cells, cell = append(cells, text), max(cell, utf8.RuneCountInString(text)+2)
	}
	var out strings.Builder
	for row := range slices.Chunk(cells, max(width/cell, 1)) {
		for _, text := range row[:len(row)-1] {
			fmt.Fprintf(&out, "%-*s", cell, text)
		}
		fmt.Fprintln(&out, row[len(row)-1])
	}
	if more := len(names) - len(cells); more > 0 {
		fmt.Fprintf(&out, "and %d more\n", more)
	}
	return out.String()
}

// listedBy maps each kind of object whose names are completed to the DISPLAY command that lists them.
var listedBy = map[string]string{
	"QLOCAL": "QLOCAL", "QALIAS": "QALIAS", "QREMOTE": "QREMOTE", "QMODEL": "QMODEL", "QUEUE": "QUEUE", "QSTATUS": "QLOCAL",
	"CHANNEL": "CHANNEL", "CHSTATUS": "CHANNEL", "TOPIC": "TOPIC", "SUB": "SUB", "SBSTATUS": "SUB", "PROCESS": "PROCESS",
	"NAMELIST": "NAMELIST", "LISTENER": "LISTENER", "LSSTATUS": "LISTENER", "SERVICE": "SERVICE", "SVSTATUS": "SERVICE",
	"AUTHINFO": "AUTHINFO", "COMMINFO": "COMMINFO", "TPSTATUS": "TPSTATUS", "CONN": "CONN",
}

// names asks the queue manager for the names that begin with a prefix. It leaves out those that a terminal cannot show.
func (s *session) names(object, prefix string) (names []string) {
	if object = listedBy[object]; object == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), namesWait)
	defer cancel()
	var out bytes.Buffer
	pattern, key := spell(prefix+"*", true), strings.ToLower(object)
	switch {
	case object == "TPSTATUS": // the branch that holds the prefix
		pattern, key = spell(prefix[:strings.LastIndexByte(prefix, '/')+1]+"#", true), "topicstr"
	case object == "CONN":
		pattern = "*"
	case key[0] == 'q':
		key = "queue"
	}
	command := fmt.Sprintf("DISPLAY %s(%s)\n", object, pattern)
	if _, err := s.door.script(ctx, strings.NewReader(command), &out, mqsc.RunOptions{JSON: true}, 0); err != nil {
		return nil
	}
	var reply struct{ Objects []map[string]any }
	if json.Unmarshal(out.Bytes(), &reply) != nil {
		return nil
	}
	for _, o := range reply.Objects {
		if name, _ := o[key].(string); name != "" && strings.HasPrefix(name, prefix) && !strings.ContainsFunc(name, unicode.IsControl) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
