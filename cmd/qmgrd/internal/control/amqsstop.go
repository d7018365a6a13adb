package control

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Amqsstop is the MQ program amqsstop.
var Amqsstop = &cli.Program{
	Name:  "amqsstop",
	Usage: "amqsstop [-m QM] -p PID",
	Flags: []cli.Flag{{Name: "-m", HasValue: true}, {Name: "-p", HasValue: true}},
	Run:   amqsstop,
	Help: `End the connections of a local process.

This is the usual STOPCMD of a trigger monitor service.

Options:
  -m QM   the queue manager
  -p PID  the process

Exit codes:
  10  the process has no connection
  36  the arguments are invalid

Examples:
  amqsstop -m QM1 -p 4321`,
}

// amqsstop ends the connections of a local process. It is the usual STOPCMD of a trigger monitor service.
func amqsstop(e *cli.Env, p *cli.Parsed) error {
	pid, err := strconv.Atoi(p.Flags["-p"])
	if err != nil || pid < 1 {
		return cli.UsageError(errors.New("-p needs a process id"))
	}
	dir, qm, err := cli.ManagerOfFlag(p)
	if err != nil {
		return err
	}
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return err
	}
	rows, err := api.Display[struct{ Conn string }](e.Ctx, cl,
		mqsc.JSONCommand{Qualifier: "conn", Name: "*", Parameters: map[string]any{"where": fmt.Sprint("pid eq ", pid)}})
	if errors.As(err, new(api.DisplayError)) {
		return fmt.Errorf("no connection of process %d: %w", pid, err)
	}
	if err != nil {
		return err
	}
	for _, row := range rows {
		conn := "CONN(" + row.Conn + ")"
		r, err := cl.Run(e.Ctx, "STOP "+conn)
		if err != nil {
			return err
		}
		if r.Failed() && !r.HasReason(mqi.MQRC_HCONN_ERROR) { // it may have ended meanwhile
			return cli.WithCode(cli.ExitRefused, errors.New(r.Text()))
		}
		fmt.Fprintf(e.Stdout, "%s of process %d stopped\n", conn, pid)
	}
	return nil
}
