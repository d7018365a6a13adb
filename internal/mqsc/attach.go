package mqsc

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// The queue manager never opens a SRCFILE. The program that reads the script sends the file in attachment lines, before
// the line on which the DEFINE ESQL ends. The Joiner adds them to that command, and neither echoes nor numbers them.
const (
	attachmentLine = "*<attachment>"
	attachmentEnd  = "*</attachment>"
)

// attachments is the Joiner's state for attachment lines.
type attachments struct {
	text []byte // each finished attachment ends with a line feed
}

// add reports whether a line belongs to an attachment.
func (a *attachments) add(line string) bool {
	piece, ok := strings.CutPrefix(line, attachmentLine)
	if line == attachmentEnd {
		piece, ok = "\n", true
	}
	if ok && len(a.text) < maxSourceCommand {
		a.text = append(a.text, strings.TrimSuffix(piece, "|")...)
	}
	return ok
}

// takeFor returns the next attachment if the command is a DEFINE ESQL.
func (a *attachments) takeFor(command string) string {
	if len(a.text) == 0 || !defineESQL.MatchString(command) {
		return ""
	}
	next, rest, _ := bytes.Cut(a.text, []byte("\n"))
	a.text = rest
	return string(next)
}

// room returns how many more bytes the pending command may have. next is the text about to be added.
func (j *Joiner) room(next string) int {
	if len(j.buf)+len(next) > MaxCommand && (defineESQL.Match(j.buf) || len(j.buf) == 0 && defineESQL.MatchString(next)) {
		return maxSourceCommand - len(j.buf)
	}
	return max(0, MaxCommand-len(j.buf))
}

// AttachSources passes a script through and attaches the files that it names in SRCFILE. open finds a file. If that
// fails, report is told, and the queue manager rejects the command.
func AttachSources(script io.Reader, open func(name string) (io.ReadCloser, error), report func(error)) io.Reader {
	return &attacher{in: bufio.NewReaderSize(textfile.NewReader(script), maxLine), open: open, report: report}
}

type attacher struct {
	in      *bufio.Reader
	open    func(string) (io.ReadCloser, error)
	report  func(error)
	join    Joiner
	out     bytes.Buffer
	midLine bool // inside a line that is too long to be valid
	err     error
}

func (a *attacher) Read(p []byte) (int, error) {
	for a.err == nil && (a.out.Len() == 0 || a.out.Len() < len(p) && a.lineBuffered()) {
		a.copyLine()
	}
	if a.out.Len() == 0 {
		return 0, a.err
	}
	return a.out.Read(p)
}

func (a *attacher) lineBuffered() bool {
	buffered, _ := a.in.Peek(a.in.Buffered())
	return bytes.IndexByte(buffered, '\n') >= 0
}

func (a *attacher) copyLine() {
	line, err := a.in.ReadSlice('\n')
	tooLong := errors.Is(err, bufio.ErrBufferFull)
	if tooLong || a.midLine {
		a.join = Joiner{}
	} else {
		for _, command := range a.join.Add(strings.TrimSuffix(string(line), "\n")).Commands {
			a.attach(command)
		}
	}
	if a.midLine = tooLong; !tooLong {
		a.err = err
	}
	a.out.Write(line)
}

func (a *attacher) attach(s *Source) {
	if !defineESQL.MatchString(s.Text) {
		return
	}
	defer fmt.Fprintln(&a.out, attachmentEnd)
	command, syntaxErr := ParseSource(s)
	if syntaxErr != nil || command.Has("SOURCE") {
		return
	}
	name, _ := command.Get("SRCFILE")
	text, err := a.read(name)
	if err != nil {
		a.report(fmt.Errorf("SRCFILE of ESQL(%s): %w", command.Name, err))
		return
	}
	if len(text) == 0 {
		text = []byte(" ") // MQSC has no empty string
	}
	for _, piece := range slices.Concat([]string{" SOURCE('"}, SourceLines(text), []string{"')"}) {
		fmt.Fprintf(&a.out, "%s%s|\n", attachmentLine, piece)
	}
}

func (a *attacher) read(name string) ([]byte, error) {
	f, err := a.open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, MaxSource+1))
	if len(text) > MaxSource {
		return nil, fmt.Errorf("%s is larger than %d bytes", name, MaxSource)
	}
	return text, err
}
