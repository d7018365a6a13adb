package main

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// amqsstop ends the connections of a local process. It is the usual STOPCMD of a trigger monitor service.
func (e *env) amqsstop(args []string) error {
	p, err := e.parseMQ("amqsstop", []mqFlag{{name: "-m="}, {name: "-p="}}, args)
	if err != nil {
		return usageError(err)
	}
	pid, err := strconv.Atoi(p.flags["-p"])
	if err != nil || pid < 1 {
		return usageError(errors.New("-p needs a process id"))
	}
	dir, qm, err := trnQM(p)
	if err != nil {
		return err
	}
	cl, err := connect(dir, qm)
	if err != nil {
		return err
	}
	rows, err := api.Display[struct{ Conn string }](e.ctx, cl,
		mqsc.JSONCommand{Qualifier: "conn", Name: "*", Parameters: map[string]any{"where": fmt.Sprint("pid eq ", pid)}})
	if errors.As(err, new(api.DisplayError)) {
		return fmt.Errorf("no connection of process %d: %w", pid, err)
	}
	if err != nil {
		return err
	}
	for _, row := range rows {
		conn := "CONN(" + row.Conn + ")"
		r, err := cl.Run(e.ctx, "STOP "+conn)
		if err != nil {
			return err
		}
		if r.Failed() && !r.HasReason(mqi.MQRC_HCONN_ERROR) { // it may have ended meanwhile
			return withCode(exitRefused, errors.New(r.Text()))
		}
		fmt.Fprintf(e.stdout, "%s of process %d stopped\n", conn, pid)
	}
	return nil
}
