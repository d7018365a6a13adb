package hosted

import (
	"errors"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

const (
	// serviceEndLimit is how long a restart waits for the old program of a service.
	serviceEndLimit = 30 * time.Second
	endPollInterval = 20 * time.Millisecond
)

// NoLongerRuns is the reply to the restart of an object that has been stopped since the restart was planned.
func NoLongerRuns(name string) *attr.Reply {
	return command.Conflict(mqi.MQRCCF_COMMAND_FAILED, name, "it has been stopped meanwhile, and is not started again")
}

// SamePort reports whether two definitions of listeners have the same port.
func SamePort(a, b *objdef.Def) bool {
	return NormalValue("PORT", a.Get("PORT")) == NormalValue("PORT", b.Get("PORT"))
}

// RestartListener gives a running listener its current definition. Its connections stay. If it cannot bind the new address,
// it keeps the old one.
func (s *Supervisor) RestartListener(_ *attr.Command, o Object) *attr.Reply {
	if !o.rename(running, starting) {
		return NoLongerRuns(o.Name)
	}
	old, _ := o.Status()
	move := s.movePort
	if SamePort(old.StartedWith, o.Def) {
		move = s.rebindPort
	}
	err := move(o, old.StartedWith)
	if err == nil {
		return nil
	}
	why := "cannot listen on " + listenAddr(o.Def) + ": " + err.Error()
	if now, active := o.Status(); active {
		why += "; it still listens on " + now.Address
	}
	return command.Conflict(mqi.MQRCCF_LISTENER_NOT_STARTED, o.Name, why)
}

// movePort binds the new port before it closes the old one.
func (s *Supervisor) movePort(o Object, _ *objdef.Def) error {
	bound, err := s.Listeners.Move(o.Name, listenAddr(o.Def), int(o.Int("BACKLOG")))
	if err != nil {
		o.rename(starting, running)
		return err
	}
	o.move(starting, s.listeningWith(o.Def, bound))
	return nil
}

// rebindPort closes the port first, because it cannot be bound twice. After a failure it binds the old address again.
func (s *Supervisor) rebindPort(o Object, old *objdef.Def) error {
	if err := s.Listeners.Stop(o.Name); err != nil {
		o.rename(starting, running)
		return err
	}
	bound, err := s.Listeners.Start(o.Name, listenAddr(o.Def), int(o.Int("BACKLOG")))
	if err != nil {
		return errors.Join(err, s.bind(Object{Def: old, State: o.State}))
	}
	o.move(starting, s.listeningWith(o.Def, bound))
	return nil
}

// RestartService stops a running server, waits until its program has ended, and starts it with its current definition.
// A STOP SERVICE during that wait leaves it stopped.
func (s *Supervisor) RestartService(c *attr.Command, o Object) *attr.Reply {
	if objdef.Blank(o.Get("STARTCMD")) {
		return command.Failed(mqi.MQRCCF_SERVICE_NAME_ERROR, command.MsgServiceFailed, o.Name, "STARTCMD is blank")
	}
	stops := o.stops.Load()
	if !o.rename(running, stopping) {
		return NoLongerRuns(o.Name)
	}
	if err := s.endService(o); err != nil {
		o.rename(stopping, running)
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgServiceFailed, o.Name, err.Error())
	}
	if !s.awaitEnd(o) {
		o.rename(stopping, running)
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgServiceFailed, o.Name,
			fmt.Sprintf("its program has not ended %v after it was told to; start the service when it has", serviceEndLimit))
	}
	if o.stops.Load() != stops {
		return NoLongerRuns(o.Name)
	}
	return s.StartService(c, o)
}

// awaitEnd reports whether the program of a stopping service has ended in time.
func (s *Supervisor) awaitEnd(o Object) bool {
	limit := s.Clock.Now().Add(serviceEndLimit)
	for s.Clock.Now().Before(limit) {
		if status, _ := o.Status(); status.State != stopping {
			return true
		}
		<-s.Clock.After(endPollInterval)
	}
	return false
}
