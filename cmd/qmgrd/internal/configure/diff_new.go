package configure

import (
	"errors"
	"io"
	"os"
	"syscall"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/daemon/temporary"
)

// checkOnNew runs qmgrd diff --new. Differences are expected, so only a failure gives an exit code.
func checkOnNew(e *cli.Env, files *templates, names []string, show func(*cli.Env, *diff.Report) error) error {
	if len(names) == 0 {
		return errors.New("FILE... is missing; --new takes only files")
	}
	if err := files.read(e, names); err != nil {
		return err
	}
	report, err := predictOnNew(e, files)
	if err != nil {
		return cli.WithCode(cli.ExitNothing, err)
	}
	if err := show(e, report); err != nil || len(report.Failures) == 0 {
		return err
	}
	return cli.Exit(cli.ExitRefused)
}

// predictOnNew compares the scripts with a temporary queue manager.
func predictOnNew(e *cli.Env, files *templates) (_ *diff.Report, err error) {
	scripts, err := files.scriptsFor(e, "")
	if err != nil {
		return nil, err
	}
	ctx, stop := interrupt.NotifyContext(e.Ctx, os.Interrupt, syscall.SIGTERM) // so that its directory is removed
	defer stop()
	server, err := temporary.Start(ctx, temporary.Options{Bare: true, Log: io.Discard})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, server.Close()) }()
	cl, err := cli.Connect(server.Data, server.QueueManager)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	return cl.Diff(ctx, scripts)
}
