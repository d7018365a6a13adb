package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/diff"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/textfile"
)

func (e *env) diffCmd() *cobra.Command {
	var asJSON, drift bool
	c := &cobra.Command{Use: "diff QM FILE...", Short: "show what MQSC scripts would change, without running them",
		Long: "Show the objects and records that MQSC scripts would create, change or delete, and the commands that would fail.\n" +
			"The queue manager must be running, and is not changed. A FILE of - is standard input.\n" +
			"Exit codes: 0 no differences, 2 differences, 10 a command would fail, 20 the comparison could not run.",
		Args: cobra.MinimumNArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			report, err := e.predict(dir, args[0], drift, args[1:])
			if err != nil {
				return withCode(exitNothing, err)
			}
			if asJSON {
				err = e.printJSON(report, "  ")
			} else {
				err = report.WriteText(e.stdout)
			}
			if code := report.ExitCode(); err == nil && code != exitDone {
				return &exitError{code: code}
			}
			return err
		}}
	c.Flags().BoolVar(&asJSON, "json", false, "print the report as JSON")
	c.Flags().BoolVar(&drift, "drift", false, "compare with a new queue manager that has run the files; this also finds what they do not mention")
	return c
}

// printJSON prints a value without the control characters that JSON allows in strings.
func (e *env) printJSON(v any, indent string) error {
	var b bytes.Buffer
	out := json.NewEncoder(&b)
	out.SetEscapeHTML(false)
	out.SetIndent("", indent)
	if err := out.Encode(v); err != nil {
		return err
	}
	_, err := io.WriteString(e.stdout, textfile.EscapeJSON(b.String()))
	return err
}

func (e *env) predict(dir, qm string, drift bool, files []string) (*diff.Report, error) {
	var scripts []diff.Script
	room := diff.MaxInput
	for _, name := range files {
		text, err := e.readDiffScript(name, room)
		if err != nil {
			return nil, err
		}
		scripts, room = append(scripts, diff.Script{Name: name, Text: text}), room-len(text)
	}
	cl, err := connect(dir, qm)
	if err != nil {
		return nil, err
	}
	if drift {
		return cl.Drift(e.ctx, scripts)
	}
	return cl.Diff(e.ctx, scripts)
}

// readDiffScript reads a script of at most room bytes, with the files that it names in SRCFILE.
func (e *env) readDiffScript(name string, room int) ([]byte, error) {
	in := e.stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	report := func(err error) { fmt.Fprintf(e.stderr, "%s: %s\n", name, textfile.Escape(err.Error())) }
	text, err := io.ReadAll(io.LimitReader(mqsc.AttachSources(in, paths.OpenBeside(name), report), int64(room)+1))
	if len(text) > room {
		err = errors.Join(err, fmt.Errorf("the scripts are larger than %d MiB", diff.MaxInput>>20))
	}
	if err == nil && len(bytes.TrimSpace(text)) == 0 { // such as a failed export, which must not pass a check for drift
		err = errors.New("the script is empty")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}
