package main

import (
	"io"
	"os"
	"os/signal"
	"regexp"
	"syscall"
	"unicode"

	"github.com/chzyer/readline"
	"golang.org/x/text/runes"
	"golang.org/x/text/transform"

	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/textfile"
)

// outliveReaders keeps a queue manager running when its terminal or the reader of its log closes or stalls. The signals
// are caught, not ignored, because service programs would inherit an ignored signal.
func (e *env) outliveReaders() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGHUP)
	e.stdout, e.stderr = obs.NewLossyWriter(e.stdout), obs.NewLossyWriter(e.stderr)
}

// flush gives queued output a moment to be written.
func (e *env) flush() {
	for _, w := range []io.Writer{e.stderr, e.stdout} {
		if lossy, ok := w.(*obs.LossyWriter); ok {
			lossy.Flush()
		}
	}
}

// printScript copies exported MQSC to standard output, masking control characters if that is a terminal.
func (e *env) printScript(script io.Reader) error {
	if f, ok := e.stdout.(*os.File); ok && readline.IsTerminal(int(f.Fd())) {
		script = maskControls(script)
	}
	_, err := io.Copy(e.stdout, script)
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

// messageOutput is standard output for what a sender has written.
func (e *env) messageOutput(isJSON bool) io.Writer { return e.escapeOnTerminal(e.stdout, isJSON) }

// escapeOnTerminal wraps a writer to standard output, so that a message cannot control a terminal. A pipe or a file gets the bytes unchanged.
func (e *env) escapeOnTerminal(out io.Writer, isJSON bool) io.Writer {
	if !e.printsToTerminal() {
		return out
	}
	return escapingWriter{out, isJSON}
}

func (e *env) printsToTerminal() bool {
	if e.terminal == nil {
		f, ok := e.stdout.(*os.File)
		e.terminal = new(ok && readline.IsTerminal(int(f.Fd())))
	}
	return *e.terminal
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
