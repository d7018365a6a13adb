package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync"

	"github.com/qmgrd/qmgrd/docs"
	"github.com/qmgrd/qmgrd/internal/admin/manual"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// Help for a person at a terminal. Scripts get none of it.

// Manual returns the manual that is part of the program.
var Manual = sync.OnceValue(func() *manual.Manual { return manual.New(docs.Files) })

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
		signal.Notify(interrupts, os.Interrupt)
		defer signal.Stop(interrupts)
		if pager.Run() == nil || len(interrupts) > 0 {
			return nil
		}
	}
	_, err := io.WriteString(e.Stdout, text)
	return err
}

// ReasonOf returns the MQI reason code of an error, or 0.
func ReasonOf(err error) mqi.RC {
	if refusal, ok := errors.AsType[*adminsock.Refusal](err); ok {
		return mqi.RC(refusal.RC)
	}
	if failure, ok := errors.AsType[*mq.Error](err); ok {
		return mqi.RC(failure.Reason)
	}
	return 0
}

// hintRemedy follows an error that has a reason code.
func (e *Env) hintRemedy(err error) {
	rc := ReasonOf(err)
	if rc == 0 || !IsTerminal(e.Stderr) {
		return
	}
	if code := Manual().Code(fmt.Sprint(int32(rc))); code != nil {
		for _, fact := range code.Facts {
			e.Hint("%s: %s.", fact.Label, fact.Text)
		}
		if rc == mqi.MQRC_NOT_AUTHORIZED {
			e.Hint("An administrator sees what is missing with qmgrd top, or qmgrd explain with --user.")
		}
		e.Hint("qmgrd help %d says more.", int32(rc))
	}
}
