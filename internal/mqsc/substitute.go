package mqsc

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// maxPassage limits the lines that a Passages reader holds for one command.
const maxPassage = 2 * maxSourceCommand

// Passage is a run of whole lines in which every command that begins also ends.
type Passage struct {
	Text     string // as written, with its line ends
	Line     int    // of its beginning
	Commands []*Source
}

// Passages divides a script into the shortest passages.
type Passages struct {
	in    *bufio.Reader
	join  Joiner
	lines int
}

// NewPassages begins to read a script.
func NewPassages(script io.Reader) *Passages {
	return &Passages{in: bufio.NewReaderSize(textfile.NewReader(script), maxLine)}
}

// Next returns the next passage, or io.EOF. After any other error, no command of the passage may run.
func (r *Passages) Next() (Passage, error) {
	p := Passage{Line: r.lines + 1}
	var text strings.Builder
	for {
		line, err := r.in.ReadSlice('\n')
		switch text.Write(line); {
		case errors.Is(err, bufio.ErrBufferFull), text.Len() > maxPassage:
			return p, errors.New("a line or a command is too long")
		case err != nil && (err != io.EOF || text.Len() == 0):
			return p, err
		}
		p.Commands = append(p.Commands, r.join.Add(strings.TrimSuffix(string(line), "\n")).Commands...)
		if err != nil && r.join.Pending() {
			if last := r.join.Finish(); last != nil {
				p.Commands = append(p.Commands, last)
			}
		}
		if r.lines = r.join.num; err != nil || !r.join.Pending() {
			p.Text = text.String()
			return p, nil
		}
	}
}

// Intact reports whether the texts of the commands can stand for the passage. They cannot if one is cut off or badly encoded.
func (p *Passage) Intact() bool {
	for _, s := range p.Commands {
		if s.Over || s.CheckForm() != nil {
			return false
		}
	}
	return true
}

// OneCommand returns the text of a command so that it can be read again, without a line end.
func OneCommand(text string) string {
	if len(text) > maxLine/2 {
		text = breakLong(text)
	}
	if strings.HasSuffix(text, "+") || strings.HasSuffix(text, "-") { // it must not continue
		text += ";"
	}
	return text
}

// Substitute passes a script through, and replaces +NAME+ in its names and values, except in the SOURCE of ESQL. values has the
// names in upper case, and no control characters. Each command begins on the line where it began. Reading fails at a command in which
// an empty variable would leave a whole value, or one of its ValueParts, blank.
func Substitute(script io.Reader, values map[string]string) io.Reader {
	if len(values) == 0 {
		return script
	}
	return &substituter{passages: NewPassages(script), values: values}
}

// Variables returns the names, in upper case, that Substitute would look for in a script.
func Variables(script io.Reader) (map[string]bool, error) {
	s := &substituter{passages: NewPassages(script), seen: map[string]bool{}}
	_, err := io.Copy(io.Discard, s)
	return s.seen, err
}

type substituter struct {
	seen     map[string]bool // nil unless it is for Variables
	run      *Substitution   // nil unless the script is run as it is read
	passages *Passages
	values   map[string]string
	out      bytes.Buffer
	err      error
}

func (s *substituter) Read(p []byte) (int, error) {
	for s.err == nil && (s.out.Len() == 0 || s.out.Len() < len(p) && s.passages.in.Buffered() > maxWritten) { // each read costs a sync
		var passage Passage
		if passage, s.err = s.passages.Next(); s.err == nil {
			var text string
			text, s.err = s.rewrite(&passage)
			s.out.WriteString(text)
		}
	}
	if s.out.Len() == 0 {
		return 0, s.err
	}
	return s.out.Read(p)
}

// refusedMark is no keyword, so the queue manager rejects a command that ends with it.
const refusedMark = " EMPTY_VARIABLE"

func (s *substituter) rewrite(p *Passage) (string, error) {
	lines, changed := make([]string, strings.Count(strings.TrimSuffix(p.Text, "\n"), "\n")+1), false
	for _, source := range p.Commands {
		first, _ := source.Place(0)
		text, err := s.command(source.Text)
		if err != nil {
			err = fmt.Errorf("line %d: %w", first, err)
			if s.run == nil {
				return "", err
			}
			s.run.Refused(err)
			text = source.Text + refusedMark
		}
		changed = changed || text != source.Text
		line := &lines[min(first-p.Line, len(lines)-1)]
		if *line != "" {
			*line += "; "
		}
		*line += OneCommand(text)
	}
	if !changed || !p.Intact() {
		return p.Text, nil
	}
	text := strings.Join(lines, "\n") + "\n"
	s.run.notePassage(text, p.Text)
	return text, nil
}

func (s *substituter) command(text string) (string, error) {
	raw, err := scanCommand(text)
	if err != nil { // the queue manager reports it
		attr.ReplaceInserts(text, s.value) // so that a syntax error does not make its variables look unused
		return text, nil
	}
	var b strings.Builder
	at := 0
	for i, p := range append([]rawParam{raw.object}, raw.params...) {
		for _, it := range p.items {
			if upper(p.key) == "SOURCE" {
				continue
			}
			value := attr.ReplaceInserts(it.text, s.value)
			if value == it.text {
				continue
			}
			if err := s.checkEmpty(upper(p.key), it.text, value); err != nil {
				return "", err
			}
			if it.quoted || strings.ContainsFunc(value, needsQuotes) {
				value = quoteText(value)
			}
			if s.run != nil && (MentionsPassword(p.key) || i > 0 && !attributeKeywords()[upper(p.key)]) { // it may be misspelled
				s.run.notePassword(text[p.pos:it.pos]+value, text[p.pos:it.end])
			}
			b.WriteString(text[at:it.pos] + value)
			at = it.end
		}
	}
	return b.String() + text[at:], nil
}

// checkEmpty refuses a value from which an empty variable has taken something that stands on its own, as an unset shell variable would.
func (s *substituter) checkEmpty(keyword, text, value string) error {
	name := s.emptyVariable(text)
	switch {
	case name == "":
		return nil
	case strings.TrimSpace(value) == "":
		return fmt.Errorf("the variable %s is empty, which would leave %s blank; if that is meant, give it as --var '%[1]s= '", name, keyword)
	case strings.Contains(value, "*") && strings.Trim(value, "*. ") == "":
		return fmt.Errorf("the variable %s is empty, so %s would match everything; if that is meant, leave the variable out", name, keyword)
	}
	for _, part := range ValueParts(keyword, text) {
		if name := s.emptyVariable(part); name != "" && strings.TrimSpace(attr.ReplaceInserts(part, s.value)) == "" {
			return fmt.Errorf("the variable %s is empty, which would leave a part of %s empty; if that is meant, leave the variable out",
				name, keyword)
		}
	}
	return nil
}

// ValueParts divides a value into the parts that stand on their own: the levels of a topic, the strings of a selector, the hosts and
// ports of an address, and otherwise the items of a list.
func ValueParts(keyword, value string) []string {
	switch keyword {
	case "TOPICSTR", "TOPIC", "TPROOT":
		return strings.Split(value, "/")
	case "SELECTOR":
		return strings.Split(value, "'")
	case "CONNAME", "LOCLADDR":
		return strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune("(),", r) })
	}
	return strings.Split(value, attr.ListSep)
}

// attributeKeywords returns the keywords of the attributes of all objects.
var attributeKeywords = sync.OnceValue(func() map[string]bool {
	keywords := map[string]bool{}
	for _, kind := range attr.Kinds() {
		schema, _ := attr.SchemaOf(kind) // each kind has one
		for i := range schema.Attrs {
			keywords[schema.Attrs[i].Name] = true
		}
	}
	return keywords
})

// emptyVariable returns the first variable of a text whose value is empty, or "".
func (s *substituter) emptyVariable(text string) string {
	for _, name := range attr.Inserts(text) {
		if value, defined := s.values[upper(name)]; defined && value == "" {
			return name
		}
	}
	return ""
}

func (s *substituter) value(name string) (string, bool) {
	if s.seen != nil {
		s.seen[upper(name)] = true
	}
	value, ok := s.values[upper(name)]
	return value, ok
}

func needsQuotes(r rune) bool {
	return !(r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || strings.ContainsRune("._/%*+-", r))
}
