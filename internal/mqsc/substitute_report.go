package mqsc

import (
	"bytes"
	"encoding/json"
	"io"
	"regexp"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Substitution replaces the variables of a script that runs as it is read, and keeps their values out of its report.
// The queue manager writes the report from the text that it has received, so Report puts the written text back.
type Substitution struct {
	Values map[string]string // as for Substitute
	Echo   bool              // the report repeats the script
	// Refused is told why the queue manager is going to reject a command.
	Refused func(error)

	mu        invariants.Mutex
	lines     []rewritten       // that have not been echoed yet
	passwords map[string]string // a keyword with its password as it was sent, and as it was written
}

// rewritten is a line that was sent, with the lines of the script that are echoed in its place.
type rewritten struct {
	sent    string
	written []string
}

// Script is Substitute, except that a command with an empty variable fails like any other, and the script goes on.
func (s *Substitution) Script(script io.Reader) io.Reader {
	if len(s.Values) == 0 {
		return script
	}
	return &substituter{passages: NewPassages(script), values: s.Values, run: s}
}

func (s *Substitution) notePassage(sent, written string) {
	if s == nil || !s.Echo {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	first := len(s.lines) // a command is sent on its first line, so its other lines are echoed with that one, before the reply
	for line := range strings.Lines(sent) {
		if line != "\n" {
			first = len(s.lines)
		}
		s.lines = append(s.lines, rewritten{sent: echoed(strings.TrimSuffix(line, "\n"))})
		if written != "" {
			var original string
			original, written, _ = strings.Cut(written, "\n")
			s.lines[first].written = append(s.lines[first].written, echoed(strings.TrimSuffix(original, "\r")))
		}
	}
}

// notePassword records a password, which syntax errors and JSON replies repeat even without an echo.
func (s *Substitution) notePassword(sent, written string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.passwords == nil {
		s.passwords = map[string]string{}
	}
	s.passwords[inJSON(sent)], s.passwords[sent] = inJSON(written), written
}

func inJSON(text string) string {
	quoted, _ := json.Marshal(text) // a string always encodes
	return string(quoted[1 : len(quoted)-1])
}

// echoContinues begins the echo of a line on which no command starts.
const echoContinues = "       : "

var echoPrefix = regexp.MustCompile(`^ *\d* : `)

// restore returns a line of the report with the script's text as it was written.
func (s *Substitution) restore(line string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if prefix := echoPrefix.FindString(line); prefix != "" && len(s.lines) > 0 && line[len(prefix):] == s.lines[0].sent+"\n" {
		var echo strings.Builder
		for _, written := range s.lines[0].written {
			echo.WriteString(prefix + written + "\n")
			prefix = echoContinues
		}
		s.lines = s.lines[1:]
		return echo.String()
	}
	for sent, written := range s.passwords {
		line = strings.ReplaceAll(line, sent, written)
	}
	return line
}

// Report calls run with a writer for the report, which passes it on to out. s may be nil.
func (s *Substitution) Report(out io.Writer, run func(report io.Writer) error) error {
	if s == nil || len(s.Values) == 0 {
		return run(out)
	}
	w := &restoringWriter{Substitution: s, out: out}
	err := run(w)
	if flushErr := w.pass(len(w.held)); err == nil {
		err = flushErr
	}
	return err
}

// maxHeldLine bounds the incomplete line that a restoringWriter holds. Only the rows of a JSON reply are longer.
const maxHeldLine = 1 << 20

type restoringWriter struct {
	*Substitution
	out  io.Writer
	held []byte
}

func (w *restoringWriter) Write(p []byte) (int, error) {
	w.held = append(w.held, p...)
	switch end := bytes.LastIndexByte(p, '\n'); {
	case end >= 0:
		return len(p), w.pass(len(w.held) - len(p) + end + 1)
	case len(w.held) > maxHeldLine:
		return len(p), w.pass(len(w.held))
	}
	return len(p), nil
}

// pass writes the first n bytes that are held.
func (w *restoringWriter) pass(n int) error {
	if n == 0 {
		return nil
	}
	var restored strings.Builder
	for line := range strings.Lines(string(w.held[:n])) {
		restored.WriteString(w.restore(line))
	}
	w.held = append(w.held[:0], w.held[n:]...)
	_, err := io.WriteString(w.out, restored.String())
	return err
}
