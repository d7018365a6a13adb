package cli

import (
	"context"
	"io"
	"os"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// Env is what a command may use of its process.
type Env struct {
	Ctx    context.Context
	Stdin  io.Reader
	Stdout io.Writer
	Stderr io.Writer

	Programs []*Program // all MQ programs, for the links that are named after them

	owner    string // the user that root has become; see ActAsOwner
	terminal *bool  // whether Stdout is one; see PrintsToTerminal
	reader   *error // the result of AwaitReader
}

// ActAsOwner is called by every command before it writes to a queue manager's directory. qm is empty for one that does not exist yet.
func (e *Env) ActAsOwner(dataDir, qm string) error {
	name, err := qmdir.BecomeOwner(dataDir, qm)
	if name != "" {
		e.owner = name
	}
	return err
}

// Actor describes this process for the change log.
func (e *Env) Actor(command string) changelog.Actor {
	by := changelog.Actor{User: "root", Origin: command, PID: os.Getpid()}
	if e.owner == "" {
		by.User, _ = qmdir.Account()
	}
	return by
}
