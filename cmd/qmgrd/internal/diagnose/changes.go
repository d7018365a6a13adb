package diagnose

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// ChangesCommand returns qmgrd changes.
func ChangesCommand(e *cli.Env) *cobra.Command {
	var since, applyID string
	var asJSON, undo, run bool
	var restartFlags cli.RestartFlags
	var q changelog.Query
	c := &cobra.Command{Use: "changes QM [OBJECT]", Short: "show who changed definitions or discarded messages",
		Example: cli.Examples("qmgrd changes QM1 --since 1h", "qmgrd changes QM1 'ORDERS*' --json",
			"qmgrd changes QM1 --since 1h --undo", "qmgrd changes QM1 --since 1h --undo --run"),
		Long: "Show the change log, oldest entry first. The queue manager need not be running.\n" +
			"OBJECT is the name of an object or user, or the profile of a record. It may end in *.",
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			if q.Limit < 1 || q.Limit > changelog.MaxEntries {
				return fmt.Errorf("--limit %d: use 1 to %d", q.Limit, changelog.MaxEntries)
			}
			q.Object = cmp.Or(args[1:]...)
			if q.Since, err = cli.ParseTime("since", since); err != nil {
				return err
			}
			switch restart, restartFlag := restartFlags.Value(); {
			case undo:
				request := apply.UndoRequest{Since: q.Since, Apply: applyID, Object: q.Object, Run: run, Restart: restart}
				return undoChanges(e, dir, args[0], request, asJSON)
			case run:
				return errors.New("--run needs --undo")
			case restartFlag != "":
				return errors.New(strings.TrimSpace(restartFlag) + " needs --undo")
			case applyID != "":
				return errors.New("--apply needs --undo")
			}
			page, err := readChanges(e, dir, args[0], q)
			if err != nil {
				return err
			}
			return printChanges(e, page, asJSON, qmdir.IsReplicated(paths.Dir(paths.Locate(dir, args[0]), args[0])))
		}}
	c.Flags().StringVar(&since, "since", "", "only changes since this `time`: "+cli.TimeForms)
	c.Flags().IntVar(&q.Limit, "limit", 1000, "show the newest `N` changes")
	c.Flags().BoolVar(&asJSON, "json", false, "print one line of JSON for each change")
	c.Flags().BoolVar(&undo, "undo", false, "print the MQSC that reverses the changes; the queue manager must be running")
	c.Flags().BoolVar(&run, "run", false, "with --undo, run the commands as qmgrd apply does, so that no message is lost")
	c.Flags().StringVar(&applyID, "apply", "", "with --undo, only the changes of the apply that has printed this `id`")
	restartFlags.AddTo(c)
	c.MarkFlagsMutuallyExclusive("undo", "limit")
	return c
}

// undoChanges prints or runs an undo.
func undoChanges(e *cli.Env, dataDir, qm string, request apply.UndoRequest, asJSON bool) error {
	if request.Since.IsZero() && request.Apply == "" {
		return errors.New("--undo needs --since or --apply")
	}
	cl, err := cli.Reach(dataDir, qm)
	if err != nil {
		return err
	}
	request.ID = apply.NewID()
	report, err := cl.Undo(e.Ctx, request)
	switch {
	case request.Run && cli.Interrupted(err):
		return cli.WithCode(cli.ExitNothing, fmt.Errorf("%w; a part of the undo may have run; run the command again to finish it", err))
	case err != nil:
		return cli.WithCode(cli.ExitNothing, err)
	case asJSON:
		err = e.PrintJSON(report, "")
	case request.Run:
		_, err = io.WriteString(e.Stdout, report.Text())
	default:
		err = e.PrintScript(strings.NewReader(report.Script()))
	}
	if err == nil && report.Failed() && request.Run {
		return cli.WithCode(cli.ExitRefused, errors.New("a command of the undo was refused"))
	}
	if err == nil && report.Failed() {
		return cli.WithCode(cli.ExitRefused, errors.New("a command of the undo would fail, so all are comments"))
	}
	if err == nil && report.NotForRunmqsc {
		return cli.WithCode(cli.ExitRefused, errors.New("runmqsc cannot run this undo safely, so all commands are comments; add --run"))
	}
	if err == nil && report.MayBeIncomplete {
		return cli.WithCode(cli.ExitNothing, errors.New("the undo may be incomplete, because the change log has no clean stop before a "+
			"start in the period; check the result with qmgrd diff --drift"))
	}
	if left := len(report.NotRestored) + len(report.NotRun); left > 0 {
		fmt.Fprintf(e.Stderr, "warning: the undo is incomplete; the output names %s\n", cli.Counted(left, "item"))
	}
	return err
}

// readChanges reads the files. An administrator who may not open them, or is on another machine, asks the queue manager.
func readChanges(e *cli.Env, dataDir, qm string, q changelog.Query) (changelog.Page, error) {
	cl, err := cli.Reach(dataDir, qm)
	if err != nil {
		return changelog.Page{}, err
	}
	if cl.Remote() {
		return cl.Changes(e.Ctx, q)
	}
	page, err := changelog.Read(filepath.Join(paths.Dir(paths.Locate(dataDir, qm), qm), qmdir.ErrorsDir), q)
	if !errors.Is(err, fs.ErrPermission) {
		return page, err
	}
	return cl.Changes(e.Ctx, q)
}

func printChanges(e *cli.Env, page changelog.Page, asJSON, replicated bool) (err error) {
	for _, entry := range page.Entries {
		if asJSON {
			err = e.PrintJSON(entry, "")
		} else {
			_, err = io.WriteString(e.Stdout, entry.Text())
		}
		if err != nil {
			return err
		}
	}
	if len(page.Entries) == 0 && !asJSON {
		fmt.Fprintln(e.Stderr, "No recorded change matches.")
		if replicated {
			fmt.Fprintln(e.Stderr, "Each instance has its own log of the changes made while it was active; run this command on the other instances too.")
		}
	}
	if page.More {
		fmt.Fprintln(e.Stderr, "There are older changes; raise --limit to see them.")
	}
	if page.Damaged > 0 {
		fmt.Fprintf(e.Stderr, "warning: %s of the change log could not be read\n", cli.Counted(page.Damaged, "line"))
	}
	return nil
}
