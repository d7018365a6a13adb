package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/adminsock"
	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// The programs that start, end and show the command server: strmqcsv, endmqcsv, dspmqcsv. On this platform MQSC has no
// command for it.

var csvCodes = map[error]int{qmdir.ErrNotRunning: exitNothing, qmdir.ErrNoSuch: exitNothing, qmdir.ErrBadName: exitNothing}

func (e *env) strmqcsv(args []string) error {
	p, err := e.parseMQ("strmqcsv", []mqFlag{{name: "-a", inert: true}}, args)
	if err != nil {
		return withCode(exitNothing, err)
	}
	return e.controlCommandServer(p, (*api.Client).StartCommandServer, "started", "is already running")
}

func (e *env) endmqcsv(args []string) error {
	p, err := e.parseMQ("endmqcsv", []mqFlag{{name: "-c", inert: true}, {name: "-i", inert: true}}, args)
	if err != nil {
		return withCode(exitNothing, err)
	}
	return e.controlCommandServer(p, (*api.Client).StopCommandServer, "ended", "is not running")
}

// controlCommandServer says what was done; that nothing was to be done ends with 10, as the vendor's programs do.
func (e *env) controlCommandServer(p *parsed, action commandServerCall, did, already string) error {
	st, err := e.commandServer(p, action)
	if err != nil {
		return err
	}
	if !st.Changed {
		return withCode(exitRefused, fmt.Errorf("the command server of %s %s", st.Name, already))
	}
	_, err = fmt.Fprintf(e.stdout, "the command server of %s %s\n", st.Name, did)
	return err
}

func (e *env) dspmqcsv(args []string) error {
	p, err := e.parseMQ("dspmqcsv", nil, args)
	if err != nil {
		return withCode(exitNothing, err)
	}
	st, err := e.commandServer(p, (*api.Client).CommandServer)
	if err != nil {
		return err
	}
	word := map[string]string{"RUNNING": "Running", "STOPPED": "Stopped"}[st.Status]
	_, err = fmt.Fprintln(e.stdout, "AMQ8219I: "+attr.MessageText("AMQ8219I", word))
	return err
}

type commandServerCall func(*api.Client, context.Context) (api.CommandServerState, error)

func (e *env) commandServer(p *parsed, call commandServerCall) (*api.CommandServerState, error) {
	dir, qm, err := mqmName(p)
	if err != nil {
		return nil, coded(err, csvCodes)
	}
	cl, err := connect(dir, qm)
	if err != nil {
		return nil, coded(err, csvCodes)
	}
	st, err := call(cl, e.ctx)
	var refused *adminsock.Refusal
	switch {
	case errors.As(err, &refused):
		return nil, withCode(exitNothing, err)
	case err != nil:
		return nil, coded(err, csvCodes)
	}
	return &st, nil
}
