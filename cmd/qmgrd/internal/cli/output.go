package cli

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"regexp"
	"syscall"
	"unicode"

	"github.com/chzyer/readline"
	"golang.org/x/text/runes"
	"golang.org/x/text/transform"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// OutliveReaders keeps a queue manager running when its terminal or the reader of its log closes or stalls. The signals
// are caught, not ignored, because service programs would inherit an ignored signal.
func (e *Env) OutliveReaders() {
	interrupt.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGHUP)
	e.Stdout, e.Stderr = obs.NewLossyWriter(e.Stdout), obs.NewLossyWriter(e.Stderr)
}

// Flush gives queued output a moment to be written.
func (e *Env) Flush() {
	for _, w := range []io.Writer{e.Stderr, e.Stdout} {
		if lossy, ok := w.(*obs.LossyWriter); ok {
			lossy.Flush()
		}
	}
}

// PrintScript copies exported MQSC to standard output, masking control characters if that is a terminal.
func (e *Env) PrintScript(script io.Reader) error {
	if f, ok := e.Stdout.(*os.File); ok && readline.IsTerminal(int(f.Fd())) {
		script = maskControls(script)
	}
	_, err := io.Copy(e.Stdout, script)
	return err
}

func maskControls(r io.Reader) io.Reader {
	return transform.NewReader(r, runes.Map(func(c rune) rune {
		if unicode.IsControl(c) && c != '\n' {
			return '.'
		}
		return c
	}))
}

// MessageOutput is standard output for what a sender has written.
func (e *Env) MessageOutput(isJSON bool) io.Writer { return e.EscapeOnTerminal(e.Stdout, isJSON) }

// EscapeOnTerminal wraps a writer to standard output, so that a message cannot control a terminal. A pipe or a file gets the bytes unchanged.
func (e *Env) EscapeOnTerminal(out io.Writer, isJSON bool) io.Writer {
	if !e.PrintsToTerminal() {
		return out
	}
	return escapingWriter{out, isJSON}
}

// PrintsToTerminal reports whether standard output is a terminal.
func (e *Env) PrintsToTerminal() bool {
	if e.terminal == nil {
		f, ok := e.Stdout.(*os.File)
		e.terminal = new(ok && readline.IsTerminal(int(f.Fd())))
	}
	return *e.terminal
}

// Columns returns the width of the terminal that is standard output, or 0.
func (e *Env) Columns() int {
	columns, _ := screenSize(e.Stdout)
	return columns
}

func screenSize(w io.Writer) (columns, rows int) {
	if f, ok := w.(*os.File); ok {
		columns, rows, _ = readline.GetSize(int(f.Fd())) // not positive unless it is a terminal with a size
	}
	return max(columns, 0), max(rows, 0)
}

// escapingWriter escapes control characters other than line feeds and tabs.
type escapingWriter struct {
	out    io.Writer
	isJSON bool
}

var betweenLayout = regexp.MustCompile(`[^\n\t]+`)

func (w escapingWriter) Write(p []byte) (int, error) {
	escape := textfile.Escape
	if w.isJSON {
		escape = textfile.EscapeJSON
	}
	if _, err := io.WriteString(w.out, betweenLayout.ReplaceAllStringFunc(string(p), escape)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// PrintJSON prints a value without the control characters that JSON allows in strings.
func (e *Env) PrintJSON(v any, indent string) error { return WriteJSON(e.Stdout, v, indent) }

// WriteJSON is PrintJSON for any writer.
func WriteJSON(w io.Writer, v any, indent string) error {
	var b bytes.Buffer
	out := json.NewEncoder(&b)
	out.SetEscapeHTML(false)
	out.SetIndent("", indent)
	if err := out.Encode(v); err != nil {
		return err
	}
	_, err := io.WriteString(w, textfile.EscapeJSON(b.String()))
	return err
}

// IsTerminal reports whether a stream is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && readline.IsTerminal(int(f.Fd()))
}

// Counted says a number of things in words.
func Counted(n int, what string) string { return textwrap.Counted(n, what) }
