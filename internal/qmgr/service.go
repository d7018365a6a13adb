package qmgr

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/objdef"
)

// inserts replaces what may stand between plus signs in the texts of a SERVICE.
func (m *Manager) inserts(pid int) *strings.Replacer {
	return strings.NewReplacer(
		"+QMNAME+", m.opt.Name,
		"+MQ_Q_MGR_NAME+", m.opt.Name,
		"+MQ_Q_MGR_DATA_PATH+", m.opt.Dir,
		"+MQ_Q_MGR_DATA_NAME+", m.opt.Name,
		"+MQ_USER_ID+", m.opt.User,
		"+MQ_SERVER_PID+", strconv.Itoa(pid),
	)
}

func (m *Manager) serviceSpec(o *Object, pid int) ServiceSpec {
	d, in := o.Def(), m.inserts(pid)
	stop := d.Get("STOPCMD")
	if strings.TrimSpace(stop) == "+MQ_SERVER_PID+" {
		stop = "" // the process itself: the host ends it
	}
	return ServiceSpec{
		Name: o.Name, StartCmd: in.Replace(d.Get("STARTCMD")), StartArg: in.Replace(d.Get("STARTARG")),
		StopCmd: in.Replace(stop), StopArg: in.Replace(d.Get("STOPARG")),
		Stdout: in.Replace(d.Get("STDOUT")), Stderr: in.Replace(d.Get("STDERR")),
		Server: d.Get("SERVTYPE") == "SERVER", Stays: d.Get("CONTROL") == "STARTONLY",
	}
}

var errServiceRuns = errors.New("it is already active")

// runService starts the program of a service. A server is watched; a command is forgotten once it runs.
func (m *Manager) runService(o *Object) error {
	spec, run := m.serviceSpec(o, 0), o.runOf()
	if !spec.Server {
		_, err := m.opt.Services.Start(spec)
		return err
	}
	if !run.move(runIdle, runStarting) {
		return errServiceRuns
	}
	spec.Ended = func(exit int) {
		run.set(runIdle, 0, "", time.Time{})
		m.opt.Log.Info().Str("service", o.Name).Int("exit", exit).Msg("service program ended")
	}
	pid, err := m.opt.Services.Start(spec)
	if err != nil {
		run.set(runIdle, 0, "", time.Time{})
		return err
	}
	now := m.opt.Clock.Now()
	run.mu.Lock()
	defer run.mu.Unlock()
	if run.state == runStarting { // it may have ended at once
		run.state, run.pid, run.started = runRunning, pid, now
	}
	return nil
}

// startService runs START SERVICE.
func (x *exec) startService() *attr.Reply {
	o, r := x.runnable(ClassService)
	if r != nil {
		return r
	}
	switch {
	case objdef.Blank(o.Def().Get("STARTCMD")):
		return command.Failed(mqi.MQRCCF_SERVICE_NAME_ERROR, command.MsgServiceFailed, o.Name, "STARTCMD is blank")
	case x.m.opt.Services == nil:
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgServiceFailed, o.Name, "this queue manager cannot start programs")
	}
	switch err := x.m.runService(o); {
	case errors.Is(err, errServiceRuns):
		if command.Yes(x.c, "IGNSTATE") {
			return x.success(o.Name)
		}
		return command.Failed(mqi.MQRCCF_SERVICE_RUNNING, command.MsgServiceActive, o.Name)
	case err != nil:
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgServiceFailed, o.Name, err.Error())
	}
	return x.success(o.Name)
}

// stopService runs STOP SERVICE: a server's program is ended by STOPCMD, or by the host when there is none.
func (x *exec) stopService() *attr.Reply {
	o, r := x.runnable(ClassService)
	if r != nil {
		return r
	}
	run := o.runOf()
	server := o.Def().Get("SERVTYPE") == "SERVER"
	if server && !run.move(runRunning, runStopping) {
		if command.Yes(x.c, "IGNSTATE") {
			return x.success(o.Name)
		}
		return command.Failed(mqi.MQRCCF_SERVICE_STOPPED, command.MsgServiceIdle, o.Name)
	}
	if x.m.opt.Services == nil {
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgServiceFailed, o.Name, "this queue manager cannot start programs")
	}
	if err := x.m.endService(o, run); err != nil {
		run.move(runStopping, runRunning)
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgServiceFailed, o.Name, err.Error())
	}
	return x.success(o.Name)
}

func (m *Manager) endService(o *Object, run *running) error {
	_, pid, _, _ := run.snapshot()
	return m.opt.Services.Stop(m.serviceSpec(o, pid))
}
