package hosted

import (
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

var errServiceRuns = errors.New("it is already active")

// MQTTService is the service that runs MQTT channels in IBM MQ.
const MQTTService = "SYSTEM.MQXR.SERVICE"

const noPrograms = "this queue manager cannot start programs"

// mqttScript matches the STARTCMD of IBM's MQTTService, after any directory or insert.
var mqttScript = regexp.MustCompile(`(?i)(^|[/\\+])runMQXRService\.(sh|bat)\s*$`)

// IsBuiltIn reports whether a service stands for the queue manager's own MQTT channels, and so runs neither of its commands.
// An active service stays what it was at its start, even if it is altered.
func (s *Supervisor) IsBuiltIn(o Object) bool {
	if o.Def == nil || o.Name != MQTTService {
		return false
	}
	if status, active := o.Status(); active {
		return status.BuiltIn
	}
	program := o.Get("STARTCMD")
	return objdef.Blank(program) || mqttScript.MatchString(program) && (s.Services == nil || s.Services.Lacks(s.spec(o, 0)))
}

// StartService runs START SERVICE.
func (s *Supervisor) StartService(c *attr.Command, o Object) *attr.Reply {
	run := s.runService
	switch {
	case s.IsBuiltIn(o):
		run = s.runBuiltIn
	case objdef.Blank(o.Get("STARTCMD")):
		return command.Failed(mqi.MQRCCF_SERVICE_NAME_ERROR, command.MsgServiceFailed, o.Name, "STARTCMD is blank")
	case s.Services == nil:
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgServiceFailed, o.Name, noPrograms)
	}
	switch err := run(o); {
	case errors.Is(err, errServiceRuns):
		return alreadyActive(c, o, mqi.MQRCCF_SERVICE_RUNNING, command.MsgServiceActive)
	case err != nil:
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgServiceFailed, o.Name, err.Error())
	}
	return nil
}

// StopService runs STOP SERVICE. The host ends a server that has no STOPCMD.
func (s *Supervisor) StopService(c *attr.Command, o Object) *attr.Reply {
	if s.IsBuiltIn(o) {
		return stopBuiltIn(c, o)
	}
	o.used.Store(true)
	o.stops.Add(1)
	switch {
	case o.Get("SERVTYPE") == "SERVER" && !o.rename(running, stopping):
		return alreadyThere(c, o, mqi.MQRCCF_SERVICE_STOPPED, command.MsgServiceIdle)
	case s.Services == nil:
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgServiceFailed, o.Name, noPrograms)
	}
	if err := s.endService(o); err != nil {
		o.rename(stopping, running)
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgServiceFailed, o.Name, err.Error())
	}
	return nil
}

// AutostartService starts a service if its CONTROL says so. A failure is logged.
func (s *Supervisor) AutostartService(o Object) {
	if s.Services == nil || !o.startsWithQMgr() {
		return
	}
	var err error
	switch {
	case s.IsBuiltIn(o):
		err = s.runBuiltIn(o)
	case !objdef.Blank(o.Get("STARTCMD")):
		err = s.runService(o)
	}
	if err != nil {
		s.Log.Error().Err(err).Str("service", o.Name).Msg("service not started")
	}
}

// ShutDownService stops a service with CONTROL(QMGR): a running server, or a command that was started and has a STOPCMD.
func (s *Supervisor) ShutDownService(o Object) {
	if s.Services == nil || !o.used.Load() || o.Get("CONTROL") != "QMGR" || s.IsBuiltIn(o) {
		return
	}
	if _, active := o.Status(); active || o.Get("SERVTYPE") == "COMMAND" && !objdef.Blank(o.Get("STOPCMD")) {
		if err := s.endService(o); err != nil {
			s.Log.Error().Err(err).Str("service", o.Name).Msg("service not stopped")
		}
	}
}

func (s *Supervisor) runBuiltIn(o Object) error {
	wasStopped := o.move(stopped, Status{State: running, Started: s.Clock.Now(), BuiltIn: true})
	if !wasStopped {
		return errServiceRuns
	}
	return nil
}

func stopBuiltIn(c *attr.Command, o Object) *attr.Reply {
	wasRunning := o.move(running, Status{})
	if !wasRunning {
		return alreadyThere(c, o, mqi.MQRCCF_SERVICE_STOPPED, command.MsgServiceIdle)
	}
	return nil
}

// runService starts the program. A server is watched; a command is forgotten once it runs.
func (s *Supervisor) runService(o Object) error {
	o.used.Store(true)
	spec := s.spec(o, 0)
	if !spec.Server {
		_, err := s.Services.Start(spec)
		return err
	}
	if !o.rename(stopped, starting) {
		return errServiceRuns
	}
	spec.Ended = func(exit int) {
		o.reset()
		s.Log.Info().Str("service", o.Name).Int("exit", exit).Msg("service program ended")
	}
	pid, err := s.Services.Start(spec)
	if err != nil {
		o.reset()
		return err
	}
	o.move(starting, Status{State: running, PID: pid, Started: s.Clock.Now(), StartedWith: o.Def}) // unless it has ended already
	return nil
}

func (s *Supervisor) endService(o Object) error {
	status, _ := o.Status()
	return s.Services.Stop(s.spec(o, status.PID))
}

func (s *Supervisor) spec(o Object, pid int) ServiceSpec {
	inserts := strings.NewReplacer("+QMNAME+", s.QMgr, "+MQ_Q_MGR_NAME+", s.QMgr, "+MQ_Q_MGR_DATA_NAME+", s.QMgr,
		"+MQ_Q_MGR_DATA_PATH+", s.Dir, "+MQ_USER_ID+", s.User, "+MQ_SERVER_PID+", strconv.Itoa(pid))
	text := func(attribute string) string { return inserts.Replace(o.Get(attribute)) }
	spec := ServiceSpec{Name: o.Name, StartCmd: text("STARTCMD"), StartArg: text("STARTARG"), StopCmd: text("STOPCMD"),
		StopArg: text("STOPARG"), Stdout: text("STDOUT"), Stderr: text("STDERR"),
		Server: o.Get("SERVTYPE") == "SERVER", Stays: o.Get("CONTROL") == "STARTONLY"}
	if strings.TrimSpace(o.Get("STOPCMD")) == "+MQ_SERVER_PID+" {
		spec.StopCmd = "" // it names the process itself, which the host ends
	}
	return spec
}
