package portchannel

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Commands returns the handlers for an executor.Registry.
func (s *Set) Commands() []executor.Command {
	onChannel := func(verb string, run func(*executor.Request, *objdef.Def) *attr.Reply) executor.Command {
		return executor.Command{Verb: verb, Object: "CHANNEL", Types: []string{s.Type()}, Run: func(r *executor.Request) *attr.Reply {
			d := s.definition(r.Command().Name)
			if t := command.ParamOf(r.Command(), "CHLTYPE"); d == nil || t != "" && t != s.Type() {
				return r.Builtin()
			}
			return run(r, d)
		}}
	}
	return []executor.Command{onChannel("START", s.startCommand), onChannel("STOP", s.stopCommand), onChannel("PURGE", s.purgeCommand)}
}

// ServiceCommands returns the handlers for the services of all protocols.
func ServiceCommands(sets ...*Set) []executor.Command {
	onService := func(verb string, run func(*Set, *executor.Request) *attr.Reply) executor.Command {
		return executor.Command{Verb: verb, Object: "SERVICE", Run: func(r *executor.Request) *attr.Reply {
			for _, s := range sets {
				if r.Command().Name == s.protocol.Service {
					return run(s, r)
				}
			}
			return r.Builtin()
		}}
	}
	return []executor.Command{onService("START", (*Set).startService), onService("STOP", (*Set).stopService)}
}

// startService starts the channels that stopService has stopped, because scripts restart the service to apply a change.
func (s *Set) startService(r *executor.Request) *attr.Reply {
	if s.protocol.Hosted {
		reply := r.Builtin()
		if reply.Failed() || !s.serviceIsBuiltIn() {
			return reply
		}
	}
	s.control.Lock()
	defer s.control.Unlock()
	var err error
	for _, ch := range s.allChannels() {
		if ch.awaitsService && s.running && s.portOf(ch.Name) == nil && s.definition(ch.Name) != nil {
			err = errors.Join(err, s.qm.SetSmallState(s.startedRecord(ch.Name, true)))
			s.resume(ch.Name)
		}
		ch.awaitsService = false
	}
	return replyTo(r, err)
}

func (s *Set) serviceIsBuiltIn() bool {
	service := s.qm.Lookup(objdef.ClassService, s.protocol.Service)
	return service != nil && s.qm.Supervisor().IsBuiltIn(service.Hosted())
}

// stopService also stops the channels that START CHANNEL has started without the service. A user's own program leaves them alone.
func (s *Set) stopService(r *executor.Request) *attr.Reply {
	if s.protocol.Hosted {
		builtIn := s.serviceIsBuiltIn()
		reply := r.Builtin()
		if !builtIn || reply.Failed() && (reply.RC != mqi.MQRCCF_SERVICE_STOPPED || len(s.Listening()) == 0) {
			return reply
		}
	}
	return replyTo(r, s.stopAll())
}

// startWithService starts a new channel if the built-in service runs; a user's own program may need the port.
// It runs in a hook, so it must not wait.
func (s *Set) startWithService(d *objdef.Def) {
	service := s.qm.Lookup(objdef.ClassService, s.protocol.Service)
	if !s.protocol.Hosted || service == nil || strings.HasPrefix(d.Name, "SYSTEM.DEF.") {
		return
	}
	start := func() {
		defer s.control.Unlock()
		if status, _ := service.RunStatus(); status.BuiltIn && s.running && s.portOf(d.Name) == nil && s.definition(d.Name) != nil {
			s.qm.SubmitState(s.startedRecord(d.Name, true))
			s.resume(d.Name)
		}
	}
	if s.control.TryLock() {
		start()
		return
	}
	s.wg.Go(func() {
		s.control.Lock()
		start()
	})
}

// Check keeps a running channel from being deleted.
func (s *Set) Check() executor.Check {
	return executor.Check{Class: objdef.ClassChannel, SelfContained: true,
		Concerns: func(_, next *objdef.Def) bool { return next == nil },
		Validate: func(_ *executor.Request, old, _ *objdef.Def) *attr.Reply {
			if s.portOf(old.Name) != nil {
				return command.Failed(mqi.MQRCCF_CHANNEL_IN_USE, command.MsgChannelInUse, old.Name)
			}
			return nil
		}}
}

// Hook starts a new channel with its service, and forgets a deleted one.
func (s *Set) Hook() qmgr.ObjectHook {
	return qmgr.ObjectHook{Class: objdef.ClassChannel,
		Changed: func(old, next *objdef.Def) {
			if old == nil && next.Get("CHLTYPE") == s.Type() && s.qm != nil {
				s.startWithService(next)
			}
			if next == nil && old.Get("CHLTYPE") == s.Type() && s.qm != nil {
				s.qm.SubmitState(s.startedRecord(old.Name, false))
				s.locked(func() {
					if ch := s.channels[old.Name]; ch != nil && ch.port == nil && len(ch.clients) == 0 {
						delete(s.channels, old.Name)
					}
				})
			}
		}}
}

func replyTo(r *executor.Request, err error) *attr.Reply {
	name := r.Command().Name
	if err != nil {
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgUnexpected, fmt.Sprintf("%s: %v", name, err))
	}
	return r.Success(name)
}

// startCommand succeeds for a running channel too, because start-up scripts run again after each restart.
func (s *Set) startCommand(r *executor.Request, d *objdef.Def) *attr.Reply {
	s.control.Lock()
	defer s.control.Unlock()
	p := s.portOf(d.Name)
	switch {
	case !s.running:
		return replyTo(r, errors.New(string(Ending)))
	case r.Restarts():
		return s.restart(r, d)
	case p != nil && p.addr == listenAddress(d):
		return r.Success(d.Name)
	case p != nil:
		return command.Conflict(mqi.MQRCCF_CHANNEL_IN_USE, d.Name, "it is listening on "+p.addr+"; stop it before it can use its new address")
	}
	if err := s.unusable(d); err != nil {
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, d.Name, err.Error())
	}
	if err := s.listen(d); err != nil {
		return command.Failed(mqi.MQRCCF_BIND_FAILED, "AMQ9218E", fmt.Sprintf("Channel %s %v. Check PORT and LOCLADDR.", d.Name, err))
	}
	err := s.qm.SetSmallState(s.startedRecord(d.Name, true))
	if err != nil {
		s.closePort(s.channel(d.Name))
	}
	return replyTo(r, err)
}

// stopCommand closes the port, unless the command selects clients or says STATUS(INACTIVE). It then disconnects the clients.
func (s *Set) stopCommand(r *executor.Request, d *objdef.Def) *attr.Reply {
	c := r.Command()
	id, host, status := command.ParamOf(c, "CLIENTID"), strings.TrimSpace(command.ParamOf(c, "CONNAME")), command.ParamOf(c, "STATUS")
	selects := id != "" || host != ""
	switch {
	case !objdef.Blank(command.ParamOf(c, "QMNAME")):
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, d.Name, "QMNAME does not apply to an "+s.Type()+" channel")
	case selects && status == "STOPPED":
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, d.Name, "CLIENTID and CONNAME select clients, so STATUS can only be INACTIVE")
	}
	var active bool
	var err error
	if ch := s.channel(d.Name); selects || status == "INACTIVE" {
		active = s.disconnect(ch, id, host, Administrator) > 0
	} else {
		active, err = s.stop(ch, false)
	}
	if err == nil && !active && !command.Yes(c, "IGNSTATE") {
		return command.Failed(mqi.MQRCCF_CHANNEL_NOT_ACTIVE, command.MsgChannelIdle, d.Name)
	}
	if err == nil && command.ParamOf(c, "MODE") == "QUIESCE" {
		ignored := attr.Message{ID: attr.MsgOptionIgnored, Inserts: []string{"MODE(QUIESCE)", s.Type() + " clients are disconnected at once"}}
		return command.WithWarnings(r.Success(d.Name), []attr.Message{ignored})
	}
	return replyTo(r, err)
}

func (s *Set) stop(ch *Channel, withService bool) (wasRunning bool, err error) {
	s.control.Lock()
	defer s.control.Unlock()
	wasRunning = s.closePort(ch) || s.unboundReason(ch) != ""
	ch.awaitsService = withService && (wasRunning || ch.awaitsService)
	s.locked(func() { ch.unbound, ch.failure = "", nil })
	s.disconnect(ch, "", "", Stopped)
	return wasRunning, s.qm.SubmitState(s.startedRecord(ch.Name, false)).Wait(context.Background())
}

func (s *Set) stopAll() (err error) {
	for _, ch := range s.allChannels() {
		_, failure := s.stop(ch, true)
		err = errors.Join(err, failure)
	}
	return err
}

// purgeCommand disconnects clients and deletes their durable subscriptions.
func (s *Set) purgeCommand(r *executor.Request, d *objdef.Def) *attr.Reply {
	id := command.ParamOf(r.Command(), "CLIENTID")
	s.disconnect(s.channel(d.Name), id, "", Purged)
	return replyTo(r, s.protocol.Purge(r, d.Name, id))
}

// disconnect ends the matching connections, waits until they have gone, and returns their number.
func (s *Set) disconnect(ch *Channel, clientID, host string, why Cause) int {
	ending := s.clientsOf(ch)
	maps.DeleteFunc(ending, func(c *Socket, _ chan struct{}) bool { return !c.matches(clientID, host) })
	for c := range membudget.Waves(maps.Keys(ending)) {
		c.Disconnect(why)
	}
	for _, done := range ending {
		<-done
	}
	return len(ending)
}

// Matches compares a name with a pattern, which may be blank or end in an asterisk.
func Matches(pattern, name string) bool { return pattern == "" || objdef.Generic(pattern, name) }
