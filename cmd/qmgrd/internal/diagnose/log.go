package diagnose

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/many"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// LogCommand returns qmgrd log.
func LogCommand(e *cli.Env) *cobra.Command {
	var since string
	var asJSON bool
	var reader obs.ErrorLogReader
	c := &cobra.Command{Use: "log QM", Short: "print the error log",
		Example: cli.Examples("qmgrd log QM1 --since 1h", "qmgrd log @prod --since 10m --follow"),
		Long: "Print the error log, oldest entry first, with one line for each. A local queue manager need not be running.\n" +
			"Through a context, only an administrator can read it.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			if reader.Since, err = cli.ParseTime("since", since); err != nil {
				return err
			}
			return e.Each(args[0], many.Output{JSON: asJSON, Endless: reader.Follow}, func(e *cli.Env, qm string) error {
				return printLog(e, dir, qm, reader, asJSON)
			})
		}}
	c.Flags().StringVar(&since, "since", "", "only entries since this `time`: "+cli.TimeForms)
	c.Flags().BoolVarP(&reader.Follow, "follow", "f", false, "wait for further entries, until interrupted")
	c.Flags().BoolVar(&asJSON, "json", false, "print one line of JSON for each entry, with its inserts and explanation")
	return c
}

func printLog(e *cli.Env, dir, qm string, reader obs.ErrorLogReader, asJSON bool) error {
	out := bufio.NewWriter(e.Stdout)
	reader.Flush, reader.Visit = out.Flush, func(entry obs.ErrorLogEntry) error {
		if asJSON {
			return cli.WriteJSON(out, entry, "")
		}
		at, _ := time.Parse(time.RFC3339, entry.Time) // the reader has checked it
		_, err := fmt.Fprintln(out, cli.Timestamp(at.Local()), textfile.Escape(entry.ID+": "+entry.Text))
		return err
	}
	return readLog(e, dir, qm, &reader)
}

// readLog reads the files. An administrator who may not open them, or is on another machine, asks the queue manager.
func readLog(e *cli.Env, dataDir, qm string, reader *obs.ErrorLogReader) error {
	cl, err := cli.Reach(dataDir, qm)
	if err != nil {
		return err
	}
	if !cl.Remote() {
		err := reader.Read(e.Ctx, filepath.Join(paths.Dir(paths.Locate(dataDir, qm), qm), qmdir.ErrorsDir), clock.Real())
		if !errors.Is(err, fs.ErrPermission) {
			return err
		}
	}
	if err = cl.ErrorLog(e.Ctx, reader); reader.Follow {
		return endOfFollow(err)
	}
	return err
}

// endOfFollow explains a lost link or a stop, which a --follow of the files would outlast.
func endOfFollow(err error) error {
	const advice = "--follow does not reconnect, so run it again with --since"
	if link, ok := errors.AsType[*adminsock.LinkError](err); ok && link.Outcome != "" {
		link.Outcome = "the queue manager may have stopped; " + advice
	} else if failure, ok := errors.AsType[*api.Failure](err); ok && failure.ID == "MQWB9111E: " {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}
