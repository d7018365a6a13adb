package main

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

var connPattern = regexp.MustCompile(`\bCONN\([0-9A-F]{16}\)`)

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
	found, err := cl.mqsc(e.ctx, fmt.Sprintf("DISPLAY CONN(*) WHERE(PID EQ %d)", pid))
	if err != nil {
		return err
	}
	conns := connPattern.FindAllString(found.text(), -1)
	if len(conns) == 0 {
		return withCode(exitRefused, fmt.Errorf("no connection of process %d: %s", pid, strings.TrimSpace(found.text())))
	}
	for _, conn := range conns {
		r, err := cl.mqsc(e.ctx, "STOP "+conn)
		if err != nil {
			return err
		}
		if r.CC != 0 && !strings.Contains(r.text(), "AMQ8277") { // it may have ended meanwhile
			return withCode(exitRefused, errors.New(strings.TrimSpace(r.text())))
		}
		fmt.Fprintf(e.stdout, "%s of process %d stopped\n", conn, pid)
	}
	return nil
}
