package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

const connectWait = 30 * time.Second

// connect switches the shell to another local queue manager, or to a context. If that fails, the shell stays where it is.
func (s *session) connect(ctx context.Context, name string) error {
	if d, ok := s.door.(*door); !ok || d.target != "" || s.f.user != "" { // a password is meant for one queue manager
		return errors.New(`\connect is not available with -c, -u, -v or a gateway; start runmqsc again`)
	}
	name = strings.Trim(name, "'")
	if name == "" {
		return errors.New(`\connect needs the name of a queue manager`)
	}
	next := &session{f: &flags{data: s.f.data, qmgr: name}}
	if err := next.attach(ctx); err != nil {
		return fmt.Errorf(`\connect %s: %w; still connected to %s`, cellText(name), err, s.qmgr+s.context())
	}
	s.door.close()
	s.door, s.dir, s.qmgr = next.door, next.dir, next.qmgr
	fmt.Fprintf(s.out, "Connected to queue manager %s.\n", s.qmgr+s.context())
	return nil
}

// attach opens a local queue manager, and sees with an empty script whether that admits the user.
func (s *session) attach(ctx context.Context) error {
	if err := s.open(ctx); err != nil {
		return err
	}
	_, err := s.door.script(ctx, strings.NewReader("\n"), io.Discard, mqsc.RunOptions{}, connectWait)
	if err == nil {
		return nil
	}
	s.door.close()
	switch _, refused := errors.AsType[*refusedError](err); {
	case refused, s.context() != "":
		return err
	case !s.exists():
		return errors.New("there is no such queue manager; names are case-sensitive")
	}
	return errors.New("it is not running, or does not answer you")
}
