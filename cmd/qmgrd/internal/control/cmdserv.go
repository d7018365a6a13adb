package control

import (
	"context"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// The programs that start, end and show the command server: strmqcsv, endmqcsv, dspmqcsv. On this platform MQSC has no
// command for it.

// Strmqcsv is the MQ program strmqcsv.
var Strmqcsv = &cli.Program{
	Name:        "strmqcsv",
	Usage:       "strmqcsv [QM]",
	Flags:       []cli.Flag{{Name: "-a", Ignored: true}},
	BadFlagCode: cli.ExitNothing,
	Run:         strmqcsv,
	Help: `Start the command server.

It runs the PCF commands on SYSTEM.ADMIN.COMMAND.QUEUE, and starts with the queue
manager unless SCMDSERV is MANUAL.

Exit codes:
  10  the command server is already running
  20  the command could not run

Examples:
  strmqcsv QM1`,
}

func strmqcsv(e *cli.Env, p *cli.Parsed) error {
	return controlCommandServer(e, p, (*api.Client).StartCommandServer, "started", "is already running")
}

// Endmqcsv is the MQ program endmqcsv.
var Endmqcsv = &cli.Program{
	Name:        "endmqcsv",
	Usage:       "endmqcsv [-c | -i] [QM]",
	Flags:       []cli.Flag{{Name: "-c", Ignored: true}, {Name: "-i", Ignored: true}},
	BadFlagCode: cli.ExitNothing,
	Run:         endmqcsv,
	Help: `Stop the command server.

It stops after the current command, with or without -c and -i. Later commands wait on
SYSTEM.ADMIN.COMMAND.QUEUE.

Exit codes:
  10  the command server is not running
  20  the command could not run

Examples:
  endmqcsv QM1`,
}

func endmqcsv(e *cli.Env, p *cli.Parsed) error {
	return controlCommandServer(e, p, (*api.Client).StopCommandServer, "ended", "is not running")
}

// controlCommandServer says what was done; that nothing was to be done ends with 10, as the vendor's programs do.
func controlCommandServer(e *cli.Env, p *cli.Parsed, action commandServerCall, did, already string) error {
	st, err := commandServer(e, p, action)
	if err != nil {
		return err
	}
	if !st.Changed {
		return cli.WithCode(cli.ExitRefused, fmt.Errorf("the command server of %s %s", st.Name, already))
	}
	_, err = fmt.Fprintf(e.Stdout, "the command server of %s %s\n", st.Name, did)
	return err
}

// Dspmqcsv is the MQ program dspmqcsv.
var Dspmqcsv = &cli.Program{
	Name:        "dspmqcsv",
	Usage:       "dspmqcsv [QM]",
	BadFlagCode: cli.ExitNothing,
	Run:         dspmqcsv,
	Help: `Show whether the command server is running.

It exits with 20 if the queue manager does not exist or is not running.

Examples:
  dspmqcsv QM1`,
}

func dspmqcsv(e *cli.Env, p *cli.Parsed) error {
	st, err := commandServer(e, p, (*api.Client).CommandServer)
	if err != nil {
		return err
	}
	word := map[string]string{"RUNNING": "Running", "STOPPED": "Stopped"}[st.Status]
	_, err = fmt.Fprintln(e.Stdout, "AMQ8219I: "+attr.MessageText("AMQ8219I", word))
	return err
}

type commandServerCall func(*api.Client, context.Context) (api.CommandServerState, error)

func commandServer(e *cli.Env, p *cli.Parsed, call commandServerCall) (*api.CommandServerState, error) {
	dir, qm, err := cli.ManagerOfArgs(p)
	if err != nil {
		return nil, cli.Coded(err, cli.UnreachableCodes)
	}
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return nil, cli.Coded(err, cli.UnreachableCodes)
	}
	st, err := call(cl, e.Ctx)
	var refused *adminsock.Refusal
	switch {
	case errors.As(err, &refused):
		return nil, cli.WithCode(cli.ExitNothing, err)
	case err != nil:
		return nil, cli.Coded(err, cli.UnreachableCodes)
	}
	return &st, nil
}
