package executor

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

// stopConnection runs STOP CONN.
func (x *Request) stopConnection() *attr.Reply {
	id := strings.ToUpper(x.c.Name)
	if err := x.m.Connections().Stop(command.ParamOf(x.c, "EXTCONN"), id); err != nil {
		return command.Refused(err, command.MsgNoConnection, x.c.Name)
	}
	return x.Success(id)
}

// builtins are the handlers of commands other than a plain DEFINE, ALTER or DELETE.
var builtins map[string]func(*Request) *attr.Reply

func init() {
	startListener := startOrRestart(objdef.ClassListener, (*hosted.Supervisor).StartListener, (*hosted.Supervisor).RestartListener)
	builtins = map[string]func(*Request) *attr.Reply{
		"ALTER QMGR":       (*Request).alterQmgr,
		"CLEAR QLOCAL":     (*Request).clearQueue,
		"CLEAR TOPICSTR":   (*Request).clearTopicStr,
		"MOVE QLOCAL":      (*Request).moveQueue,
		"PING QMGR":        (*Request).pingQmgr,
		"REFRESH SECURITY": (*Request).refreshSecurity,
		"REFRESH QMGR":     (*Request).refreshQmgr,
		"RESET QMGR":       (*Request).resetQmgr,
		"START LISTENER":   orListenOption(startListener),
		"STOP LISTENER":    orListenOption(hostedCommand(objdef.ClassListener, (*hosted.Supervisor).StopListener)),
		"START SERVICE":    startOrRestart(objdef.ClassService, (*hosted.Supervisor).StartService, (*hosted.Supervisor).RestartService),
		"STOP SERVICE":     hostedCommand(objdef.ClassService, (*hosted.Supervisor).StopService),
		"STOP CONN":        (*Request).stopConnection,

		"START CHANNEL":   (*Request).startChannel,
		"STOP CHANNEL":    (*Request).stopChannel,
		"PING CHANNEL":    (*Request).channelCommand,
		"RESET CHANNEL":   (*Request).channelCommand,
		"RESOLVE CHANNEL": (*Request).channelCommand,
		"PURGE CHANNEL":   (*Request).channelCommand,

		// Without the feature that supplies a handler, there is nothing to find.
		"DISPLAY APSTATUS": noneFound(mqi.MQRCCF_APPL_STATUS_NOT_FOUND, command.MsgNoApplStatus),
		"DISPLAY CLUSQMGR": noneFound(mqi.MQRCCF_NONE_FOUND, command.MsgNoClusQmgr),
		"DISPLAY TCLUSTER": noneFound(mqi.MQRC_UNKNOWN_OBJECT_NAME, command.MsgNotFound),
		"DISPLAY POLICY":   noneFound(mqi.MQRCCF_POLICY_NOT_FOUND, command.MsgNotFound),
		"DISPLAY CFSTATUS": (*Request).needsGroup,
		"RESET CFSTRUCT":   (*Request).needsGroup,
		"RECOVER CFSTRUCT": (*Request).needsGroup,
		"DISPLAY GROUP":    (*Request).needsGroup,
	}
}

// noneFound returns the handler of a DISPLAY that never has a row.
func noneFound(rc mqi.RC, id string) func(*Request) *attr.Reply {
	return func(x *Request) *attr.Reply { return command.Failed(rc, id, x.c.Name) }
}

func (x *Request) pingQmgr() *attr.Reply { return x.Success(x.m.Name()) }

// commandText returns the command's verb, object and name, for messages.
func (x *Request) commandText() string {
	s := x.c.Verb + " " + x.c.Object
	if x.c.Name != "" {
		s += "(" + x.c.Name + ")"
	}
	return s
}

// refuseForeign refuses the commands that only IBM MQ for z/OS has, and CMDSCOPE outside a queue-sharing group.
func (x *Request) refuseForeign() *attr.Reply {
	if s := x.c.Spec; s != nil && s.Priority == 3 {
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgOtherPlatform, x.commandText())
	}
	if v, ok := x.c.Get("CMDSCOPE"); ok && !objdef.Blank(v) && v != x.m.Name() && x.registry.Group == nil {
		return command.Failed(mqi.MQRCCF_Q_MGR_NOT_IN_QSG, command.MsgNeedsGroup, "CMDSCOPE("+v+")")
	}
	return nil
}

// refuseDisposition refuses a shared disposition outside a queue-sharing group.
func (x *Request) refuseDisposition() *attr.Reply {
	if x.registry.Group != nil {
		return nil
	}
	switch v, _ := x.c.Get("QSGDISP"); v {
	case "SHARED", "GROUP", "COPY":
		return command.Failed(mqi.MQRCCF_Q_MGR_NOT_IN_QSG, command.MsgNeedsGroup, "QSGDISP("+v+") of "+x.c.Name)
	}
	return nil
}

func (x *Request) needsGroup() *attr.Reply {
	return command.Failed(mqi.MQRCCF_Q_MGR_NOT_IN_QSG, command.MsgNeedsGroup, x.commandText())
}

func (x *Request) notImplemented() *attr.Reply {
	return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgNotBuilt, x.commandText())
}

// refreshQmgr runs REFRESH QMGR. Without distributed publish/subscribe there are no proxy subscriptions to refresh.
func (x *Request) refreshQmgr() *attr.Reply {
	switch typ, _ := x.c.Get("TYPE"); typ {
	case "PROXYSUB":
		return x.Success(x.m.Name())
	default:
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgOtherPlatform, "REFRESH QMGR TYPE("+typ+")")
	}
}

// resetQmgr runs RESET QMGR TYPE(STATISTICS).
func (x *Request) resetQmgr() *attr.Reply {
	if v, _ := x.c.Get("TYPE"); v != "STATISTICS" {
		return x.notImplemented()
	}
	x.m.Statistics().EndInterval()
	return x.Success(x.m.Name())
}

// hostedCommand returns the handler that starts or stops a listener or service.
func hostedCommand(class objdef.Class, run func(*hosted.Supervisor, *attr.Command, hosted.Object) *attr.Reply) func(*Request) *attr.Reply {
	return func(x *Request) *attr.Reply {
		if class == objdef.ClassListener && x.c.Name == "" {
			x.c.Name = hosted.DefaultListener
		}
		o, failure := x.Find(class, x.c.Name)
		if failure == nil {
			failure = run(x.m.Supervisor(), x.c, o.Hosted())
		}
		if failure != nil {
			return failure
		}
		return x.Success(o.Name)
	}
}
