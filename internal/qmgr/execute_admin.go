package qmgr

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/hosted"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/obs"
)

// stopConnection runs STOP CONN.
func (x *exec) stopConnection() *attr.Reply {
	id := strings.ToUpper(x.c.Name)
	if err := x.m.stopConn(command.ParamOf(x.c, "EXTCONN"), id); err != nil {
		return command.Refused(err, command.MsgNoConnection, x.c.Name)
	}
	return x.success(id)
}

// handlers are the commands that are more than DEFINE, ALTER and DELETE of an object.
var handlers map[string]func(*exec) *attr.Reply

func init() {
	handlers = map[string]func(*exec) *attr.Reply{
		"ALTER QMGR":       (*exec).alterQmgr,
		"CLEAR QLOCAL":     (*exec).clearQueue,
		"CLEAR TOPICSTR":   (*exec).clearTopicStr,
		"PING QMGR":        (*exec).accepted,
		"REFRESH SECURITY": (*exec).refreshSecurity,
		"REFRESH QMGR":     (*exec).refreshQmgr,
		"RESET QMGR":       (*exec).resetQmgr,
		"START LISTENER":   hostedCommand(ClassListener, (*hosted.Supervisor).StartListener),
		"STOP LISTENER":    hostedCommand(ClassListener, (*hosted.Supervisor).StopListener),
		"START SERVICE":    hostedCommand(ClassService, (*hosted.Supervisor).StartService),
		"STOP SERVICE":     hostedCommand(ClassService, (*hosted.Supervisor).StopService),
		"STOP CONN":        (*exec).stopConnection,

		"START CHANNEL":   (*exec).startChannel,
		"STOP CHANNEL":    (*exec).stopChannel,
		"PING CHANNEL":    (*exec).channelCommand,
		"RESET CHANNEL":   (*exec).channelCommand,
		"RESOLVE CHANNEL": (*exec).channelCommand,
		"PURGE CHANNEL":   (*exec).channelCommand,

		// Nothing of these is built, so there is nothing to find.
		"DISPLAY APSTATUS": nothing(mqi.MQRCCF_APPL_STATUS_NOT_FOUND, command.MsgNoApplStatus),
		"DISPLAY CLUSQMGR": nothing(mqi.MQRCCF_NONE_FOUND, command.MsgNoClusQmgr),
		"DISPLAY TCLUSTER": nothing(mqi.MQRC_UNKNOWN_OBJECT_NAME, command.MsgNotFound),
		"DISPLAY POLICY":   nothing(mqi.MQRCCF_POLICY_NOT_FOUND, command.MsgNotFound),
		"DISPLAY CFSTATUS": (*exec).needsGroup,
		"RESET CFSTRUCT":   (*exec).needsGroup,
		"RECOVER CFSTRUCT": (*exec).needsGroup,
		"DISPLAY GROUP":    (*exec).needsGroup,
	}
}

// nothing answers a DISPLAY of something that no queue manager of this release has.
func nothing(rc mqi.RC, id string) func(*exec) *attr.Reply {
	return func(x *exec) *attr.Reply { return command.Failed(rc, id, x.c.Name) }
}

// accepted answers a command whose success needs no work: that it was executed is what was asked.
func (x *exec) accepted() *attr.Reply { return x.success(x.m.opt.Name) }

// commandText is the command's words and name, for messages.
func (x *exec) commandText() string {
	s := x.c.Verb + " " + x.c.Object
	if x.c.Name != "" {
		s += "(" + x.c.Name + ")"
	}
	return s
}

// refuseForeign answers the commands that only the vendor's product on z/OS has, and CMDSCOPE, which sends a command
// to other members of a queue-sharing group.
func (x *exec) refuseForeign() *attr.Reply {
	if s := x.c.Spec; s != nil && s.Priority == 3 {
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgOtherPlatform, x.commandText())
	}
	if v, ok := x.c.Get("CMDSCOPE"); ok && !objdef.Blank(v) && v != x.m.opt.Name && x.group() == nil {
		return command.Failed(mqi.MQRCCF_Q_MGR_NOT_IN_QSG, command.MsgNeedsGroup, "CMDSCOPE("+v+")")
	}
	return nil
}

// refuseDisposition answers commands on shared objects.
func (x *exec) refuseDisposition() *attr.Reply {
	if x.group() != nil {
		return nil
	}
	switch v, _ := x.c.Get("QSGDISP"); v {
	case "SHARED", "GROUP", "COPY":
		return command.Failed(mqi.MQRCCF_Q_MGR_NOT_IN_QSG, command.MsgNeedsGroup, "QSGDISP("+v+") of "+x.c.Name)
	}
	return nil
}

func (x *exec) needsGroup() *attr.Reply {
	return command.Failed(mqi.MQRCCF_Q_MGR_NOT_IN_QSG, command.MsgNeedsGroup, x.commandText())
}

// notBuilt is the honest answer to what the language has and this release does not.
func (x *exec) notBuilt() *attr.Reply {
	return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgNotBuilt, x.commandText())
}

// channelCommand runs START, STOP, PING, RESET, RESOLVE and PURGE CHANNEL as far as it goes: the channel must exist
// and be of a type that the command can work on.
func (x *exec) channelCommand() *attr.Reply {
	o, r := x.find(ClassChannel, x.c.Name)
	if r != nil {
		return r
	}
	if t, ok := x.c.Get("CHLTYPE"); ok && t != "" && t != objdef.ChlType(o.Def().Kind) {
		return command.WrongType(o.Name, o.Def().Kind, attr.Kind("CHANNEL("+t+")"))
	}
	if k := objdef.ChlType(o.Def().Kind); (k == "SVRCONN" || k == "CLNTCONN") && slices.Contains([]string{"PING", "RESET", "RESOLVE"}, x.c.Verb) {
		return command.Failed(mqi.MQRCCF_CHANNEL_TYPE_ERROR, command.MsgChannelKind, o.Name)
	}
	if x.c.Verb == "STOP" && command.Yes(x.c, "IGNSTATE") {
		return x.success(o.Name) // it does not run
	}
	return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgNotBuilt, x.commandText()+" for this type of channel")
}

// alterQmgr runs ALTER QMGR.
func (x *exec) alterQmgr() *attr.Reply {
	m := x.m
	objs, err := m.latch(x.ctx, x.p, key{ClassQmgr, objdef.QmgrName})
	if err != nil {
		return command.Interrupted(err)
	}
	o := objs[0]
	old := o.Def()
	if old == nil {
		return command.Failed(mqi.MQRC_UNEXPECTED_ERROR, command.MsgUnexpected, "the queue manager has no definition")
	}
	d := old.Clone()
	x.apply(d, attrAlter)
	if r := x.check(d, old, o); r != nil {
		return r
	}
	d.StampAltered(m.opt.Clock.Now())
	u := x.p.newUnit(x.success(m.opt.Name))
	m.putObject(u, o, d)
	u.onSwap(func() { m.qmgrChanged(old, d) })
	return x.submit(u)
}

// qmgrChanged tells the parts that keep a copy of a queue manager attribute.
func (m *Manager) qmgrChanged(old, d *Def) {
	if old.Get("TREELIFE") != d.Get("TREELIFE") {
		m.setTreeLife(d)
	}
	name := d.Get("CONNAUTH")
	if name == old.Get("CONNAUTH") || objdef.Blank(name) {
		return
	}
	if _, err := m.access.ConnAuthObject(name); err != nil {
		m.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ5540W").Str("authinfo", name).
			Msg(err.Error() + ": the previous settings remain in effect, but after the next restart clients are refused")
	}
}

// refreshQmgr runs REFRESH QMGR. PROXYSUB is true at once: no proxy subscription exists that could be out of step.
func (x *exec) refreshQmgr() *attr.Reply {
	switch typ, _ := x.c.Get("TYPE"); typ {
	case "PROXYSUB":
		return x.success(x.m.opt.Name)
	default:
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgOtherPlatform, "REFRESH QMGR TYPE("+typ+")")
	}
}
