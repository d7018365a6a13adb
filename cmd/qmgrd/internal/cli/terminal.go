package cli

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// What a person at a terminal gets, and a script does not.

// ReadsTerminal reports whether standard input is a terminal.
func (e *Env) ReadsTerminal() bool {
	f, ok := e.Stdin.(*os.File)
	return ok && IsTerminal(f)
}

// Hint writes a sentence to standard error if that is a terminal.
func (e *Env) Hint(format string, args ...any) {
	if columns, _ := screenSize(e.Stderr); IsTerminal(e.Stderr) {
		fmt.Fprint(e.Stderr, textwrap.Text("", "  ", textfile.Escape(fmt.Sprintf(format, args...)), columns))
	}
}

// Page prints a text, through $PAGER or less if it is longer than the terminal.
func (e *Env) Page(text string) error {
	if _, rows := screenSize(e.Stdout); rows > 0 && strings.Count(text, "\n") >= rows && e.ReadsTerminal() {
		pager := exec.Command("less", "-FX")
		if command := os.Getenv("PAGER"); command != "" {
			pager = exec.Command("sh", "-c", command)
		}
		pager.Stdin, pager.Stdout, pager.Stderr = strings.NewReader(text), e.Stdout, e.Stderr
		interrupts := make(chan os.Signal, 1) // Ctrl-C is for the pager
		interrupt.Notify(interrupts, os.Interrupt)
		defer interrupt.Stop(interrupts)
		if pager.Run() == nil || len(interrupts) > 0 {
			return nil
		}
	}
	_, err := io.WriteString(e.Stdout, text)
	return err
}
