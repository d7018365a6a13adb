package main

// @NAME: a queue manager that is reached through its HTTPS port.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// openContext uses the context's user, unless -u names another.
func (s *session) openContext(ctx context.Context) error {
	c, err := contexts.Load(s.f.qmgr)
	if err != nil {
		return err
	}
	client, err := c.Client()
	if err == nil && s.f.user == "" {
		err = c.LogIn(ctx, client)
	} else if err == nil && isTerminal(s.in) { // nobody should type a password for a server that is not verified
		_, err = client.Greet(ctx)
	}
	if err != nil {
		return err
	}
	s.door, s.qmgr = &door{qmgr: c.QMgr, context: s.f.qmgr, vars: c.Vars, client: client}, c.QMgr
	return nil
}

// context returns @NAME, or "" if the session has no context.
func (s *session) context() string {
	if d, ok := s.door.(*door); ok {
		return d.context
	}
	return ""
}

// direct returns the door for a shell command that needs more than MQSC, which a channel or a gateway cannot carry.
func (s *session) direct(command string) (*door, error) {
	if d, ok := s.door.(*door); ok && d.target == "" {
		return d, nil
	}
	return nil, fmt.Errorf(`\%s needs a local queue manager, or a context: runmqsc @NAME (see qmgrd context --help)`, command)
}

// probeLogin checks the server and the credentials.
func (d *door) probeLogin(ctx context.Context) error {
	err := refusedLogin(d.fetch(ctx, adminsock.Request{Method: http.MethodGet, Path: adminsock.LoginPath}, new(any)))
	if errors.As(err, new(*adminsock.LinkError)) {
		return &refusedError{text: err.Error()}
	}
	return err
}

// refusedLogin gives a wrong password its message identifier.
func refusedLogin(err error) error {
	if errors.As(err, new(*adminsock.Refusal)) {
		return &refusedError{id: "AMQ8135E", text: err.Error()}
	}
	return err
}

// maxWholeScript is the length of the longest script that the queue manager reads before it replies.
const maxWholeScript = 64 << 10

// sendWhole gives a request a body of known length, after which the server keeps the connection open.
func sendWhole(request *adminsock.Request) error {
	text, err := io.ReadAll(request.Body) // through the guard of -w
	request.Body, request.Close = strings.NewReader(string(text)), len(text) > maxWholeScript
	if onlyDisplays(string(text)) {
		request.IfBroken = adminsock.Unchanged
	}
	return err
}

func onlyDisplays(script string) bool {
	var join mqsc.Joiner
	for line := range strings.Lines(script) {
		for _, command := range join.Add(strings.TrimSuffix(line, "\n")).Commands {
			if !isDisplay(command.Text) {
				return false
			}
		}
	}
	return !join.Pending()
}
