package configure

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// DiffCommand returns qmgrd diff.
func DiffCommand(e *cli.Env) *cobra.Command {
	var asJSON, drift bool
	c := &cobra.Command{Use: "diff QM FILE...", Short: "show what MQSC scripts would change, without running them",
		Example: cli.Examples("qmgrd diff QM1 change.mqsc", "qmgrd diff QM1 qm1.mqsc --drift"),
		Long: "Show the objects and records that MQSC scripts would create, change or delete, and the commands that would fail.\n" +
			"The queue manager must be running, and is not changed. A FILE of - is standard input.\n" +
			"Exit codes: 0 no differences, 2 differences, 10 a command would fail, 20 the comparison could not run.",
		Args: cobra.MinimumNArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			report, err := predict(e, dir, args[0], drift, args[1:])
			if err != nil {
				return cli.WithCode(cli.ExitNothing, err)
			}
			if asJSON {
				err = e.PrintJSON(report, "  ")
			} else {
				err = report.WriteText(e.Stdout)
			}
			if code := report.ExitCode(); err == nil && code != cli.ExitDone {
				return &cli.ExitError{Code: code}
			}
			return err
		}}
	c.Flags().BoolVar(&asJSON, "json", false, "print the report as JSON")
	c.Flags().BoolVar(&drift, "drift", false, "compare with a new queue manager that has run the files; this also finds what they do not mention")
	return c
}

// readScripts reads the files of one request.
func readScripts(e *cli.Env, files []string, read func(e *cli.Env, name string, room int) ([]byte, error)) ([]diff.Script, error) {
	var scripts []diff.Script
	room := diff.MaxInput
	for _, name := range files {
		text, err := read(e, name, room)
		if err != nil {
			return nil, err
		}
		scripts, room = append(scripts, diff.Script{Name: name, Text: text}), room-len(text)
	}
	return scripts, nil
}

func predict(e *cli.Env, dir, qm string, drift bool, files []string) (*diff.Report, error) {
	scripts, err := readScripts(e, files, readDiffScript)
	if err != nil {
		return nil, err
	}
	cl, err := cli.Reach(dir, qm)
	if err != nil {
		return nil, err
	}
	if drift {
		return cl.Drift(e.Ctx, scripts)
	}
	return cl.Diff(e.Ctx, scripts)
}

// readDiffScript reads a script of at most room bytes, with the files that it names in SRCFILE.
func readDiffScript(e *cli.Env, name string, room int) ([]byte, error) {
	in := e.Stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	report := func(err error) { fmt.Fprintf(e.Stderr, "%s: %s\n", name, textfile.Escape(err.Error())) }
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
