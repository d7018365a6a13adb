package amqp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// serviceName is the service that scripts for IBM MQ start before an AMQP channel. Here it runs no program.
const serviceName = "SYSTEM.AMQP.SERVICE"

// Commands returns the handlers for an executor.Registry.
func (e *Engine) Commands() []executor.Command {
	onChannel := func(verb string, run func(*executor.Request, *objdef.Def) *attr.Reply) executor.Command {
		return executor.Command{Verb: verb, Object: "CHANNEL", Types: []string{channelType}, Run: func(r *executor.Request) *attr.Reply {
			d := e.definition(r.Command().Name)
			if t := command.ParamOf(r.Command(), "CHLTYPE"); d == nil || t != "" && t != channelType {
				return r.Builtin()
			}
			return run(r, d)
		}}
	}
	onService := func(verb string, run func() error) executor.Command {
		return executor.Command{Verb: verb, Object: "SERVICE", Run: func(r *executor.Request) *attr.Reply {
			if r.Command().Name != serviceName {
				return r.Builtin()
			}
			return replyTo(r, run())
		}}
	}
	return []executor.Command{onChannel("START", e.startCommand), onChannel("STOP", e.stopCommand), onChannel("PURGE", e.purgeCommand),
		onService("START", func() error { return nil }), onService("STOP", e.stopAll)}
}

// Check keeps a running channel from being deleted.
func (e *Engine) Check() executor.Check {
	return executor.Check{Class: objdef.ClassChannel,
		Concerns: func(_, next *objdef.Def) bool { return next == nil },
		Validate: func(_ *executor.Request, old, _ *objdef.Def) *attr.Reply {
			if e.portOf(old.Name) != nil {
				return command.Failed(mqi.MQRCCF_CHANNEL_IN_USE, command.MsgChannelInUse, old.Name)
			}
			return nil
		}}
}

// Hook forgets a deleted channel.
func (e *Engine) Hook() qmgr.ObjectHook {
	return qmgr.ObjectHook{Class: objdef.ClassChannel,
		Changed: func(old, next *objdef.Def) {
			if next == nil && old.Get("CHLTYPE") == channelType && e.qm != nil {
				e.qm.SubmitState(startedRecord(old.Name, false))
				e.locked(func() {
					if ch := e.channels[old.Name]; ch != nil && ch.port == nil && len(ch.conns) == 0 {
						delete(e.channels, old.Name)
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
func (e *Engine) startCommand(r *executor.Request, d *objdef.Def) *attr.Reply {
	e.control.Lock()
	defer e.control.Unlock()
	p := e.portOf(d.Name)
	switch {
	case !e.running:
		return replyTo(r, errors.New("the queue manager is ending"))
	case p != nil && p.addr == listenAddress(d):
		return r.Success(d.Name)
	case p != nil:
		return command.Conflict(mqi.MQRCCF_CHANNEL_IN_USE, d.Name, "it is listening on "+p.addr+"; stop it before it can use its new address")
	}
	if err := e.listen(d); err != nil {
		return command.Failed(mqi.MQRCCF_BIND_FAILED, "AMQ9218E", fmt.Sprintf("Channel %s %v. Check PORT and LOCLADDR.", d.Name, err))
	}
	err := e.qm.SetSmallState(startedRecord(d.Name, true))
	if err != nil {
		e.closePort(e.channel(d.Name))
	}
	return replyTo(r, err)
}

// stopCommand closes the port, unless the command selects clients or says STATUS(INACTIVE). It then disconnects the clients.
func (e *Engine) stopCommand(r *executor.Request, d *objdef.Def) *attr.Reply {
	c := r.Command()
	id, host, status := command.ParamOf(c, "CLIENTID"), strings.TrimSpace(command.ParamOf(c, "CONNAME")), command.ParamOf(c, "STATUS")
	selects := id != "" || host != ""
	switch {
	case !objdef.Blank(command.ParamOf(c, "QMNAME")):
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, d.Name, "QMNAME does not apply to an AMQP channel")
	case selects && status == "STOPPED":
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, d.Name, "CLIENTID and CONNAME select clients, so STATUS can only be INACTIVE")
	}
	var active bool
	var err error
	if ch := e.channel(d.Name); selects || status == "INACTIVE" {
		active = e.disconnect(ch, id, host, "an administrator has ended the connection") > 0
	} else {
		active, err = e.stop(ch)
	}
	if err == nil && !active && !command.Yes(c, "IGNSTATE") {
		return command.Failed(mqi.MQRCCF_CHANNEL_NOT_ACTIVE, command.MsgChannelIdle, d.Name)
	}
	if err == nil && command.ParamOf(c, "MODE") == "QUIESCE" {
		ignored := attr.Message{ID: attr.MsgOptionIgnored, Inserts: []string{"MODE(QUIESCE)", "AMQP clients are disconnected at once"}}
		return command.WithWarnings(r.Success(d.Name), []attr.Message{ignored})
	}
	return replyTo(r, err)
}

func (e *Engine) stop(ch *channel) (wasRunning bool, err error) {
	e.control.Lock()
	defer e.control.Unlock()
	wasRunning = e.closePort(ch) || e.unboundReason(ch) != ""
	e.locked(func() { ch.unbound = "" })
	e.disconnect(ch, "", "", "the channel was stopped")
	return wasRunning, e.qm.SubmitState(startedRecord(ch.name, false)).Wait(context.Background())
}

func (e *Engine) stopAll() (err error) {
	for _, ch := range e.allChannels() {
		_, failure := e.stop(ch)
		err = errors.Join(err, failure)
	}
	return err
}

// purgeCommand disconnects clients and deletes their durable subscriptions.
func (e *Engine) purgeCommand(r *executor.Request, d *objdef.Def) *attr.Reply {
	id := command.ParamOf(r.Command(), "CLIENTID")
	e.disconnect(e.channel(d.Name), id, "", "an administrator has purged the client")
	var err error
	for _, sub := range e.qm.Definitions("*", objdef.ClassSub) {
		if owner, ok := ownerOf(sub); ok && owner.channel == d.Name && matches(id, owner.clientID) {
			err = errors.Join(err, e.changeSubscription(r.Actor(), "DELETE", sub.Name, ""))
		}
	}
	return replyTo(r, err)
}

// disconnect ends the matching connections, waits until they have gone, and returns their number.
func (e *Engine) disconnect(ch *channel, clientID, host, why string) int {
	ending := slices.DeleteFunc(e.connsOf(ch), func(c *conn) bool { return !c.matches(clientID, host) })
	for _, c := range ending {
		c.force(why)
	}
	for _, c := range ending {
		<-c.done
	}
	return len(ending)
}

// matches compares a name with a pattern, which may be blank or end in an asterisk.
func matches(pattern, name string) bool { return pattern == "" || objdef.Generic(pattern, name) }
