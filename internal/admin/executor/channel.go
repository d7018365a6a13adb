package executor

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// The executor starts and stops server-connection channels. Features supply the handlers for the other types.

// findChannel returns the channel of the command, which must be of the type that CHLTYPE names.
func (x *Request) findChannel() (*qmgr.Object, *attr.Reply) {
	o, r := x.Find(objdef.ClassChannel, x.c.Name)
	if r != nil {
		return nil, r
	}
	if r := x.checkChannelType(o); r != nil {
		return nil, r
	}
	return o, nil
}

func (x *Request) checkChannelType(o *qmgr.Object) *attr.Reply {
	if t := command.ParamOf(x.c, "CHLTYPE"); t != "" && t != objdef.ChlType(o.Def().Kind) {
		return command.WrongType(o.Name, o.Def().Kind, attr.Kind("CHANNEL("+t+")"))
	}
	return nil
}

// channelCommand answers a command for a type of channel that has no handler.
func (x *Request) channelCommand() *attr.Reply {
	o, r := x.findChannel()
	if r != nil {
		return r
	}
	if k := objdef.ChlType(o.Def().Kind); (k == "SVRCONN" || k == "CLNTCONN") && slices.Contains([]string{"PING", "RESET", "RESOLVE"}, x.c.Verb) {
		return command.Failed(mqi.MQRCCF_CHANNEL_TYPE_ERROR, command.MsgChannelKind, o.Name)
	}
	if x.c.Verb == "STOP" && command.Yes(x.c, "IGNSTATE") {
		x.c.MarkAllRead() // the channel is not running
		return x.Success(o.Name)
	}
	return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgNotBuilt, x.commandText()+" for this type of channel")
}

// latchServerConn latches the channel of START or STOP CHANNEL. For another type of channel it returns the reply.
func (x *Request) latchServerConn() (*qmgr.Object, *attr.Reply) {
	o, r := x.findChannel()
	if r != nil {
		return nil, r
	}
	if objdef.ChlType(o.Def().Kind) != "SVRCONN" {
		return nil, x.channelCommand()
	}
	if o, r = x.latchOne(objdef.ClassChannel, o.Name); r == nil && o.Def() == nil {
		r = command.NotFoundOf(objdef.ClassChannel, x.c.Name)
	}
	return o, r
}

// startChannel runs START CHANNEL, after which a stopped channel accepts clients again. It also succeeds if the channel
// was not stopped, because clients start its instances.
func (x *Request) startChannel() *attr.Reply {
	o, r := x.latchServerConn()
	if r != nil {
		return r
	}
	if o.SetStopped(x.change, false) {
		return x.Submit(x.Success(o.Name))
	}
	return x.Success(o.Name)
}

// stopChannel runs STOP CHANNEL. Without CONNAME and QMNAME it stops the whole channel, unless STATUS(INACTIVE) lets clients
// connect again.
func (x *Request) stopChannel() *attr.Reply {
	o, r := x.latchServerConn()
	if r != nil {
		return r
	}
	if r := command.RefuseClientID(x.c); r != nil {
		return r
	}
	status, mode := command.ParamOf(x.c, "STATUS"), command.ParamOf(x.c, "MODE")
	connName, qmName := command.ParamOf(x.c, "CONNAME"), command.ParamOf(x.c, "QMNAME")
	whole := objdef.Blank(connName) && objdef.Blank(qmName)
	if !whole && status == "STOPPED" {
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, o.Name, "CONNAME and QMNAME select individual instances, so STATUS can only be INACTIVE")
	}
	changed := whole && o.SetStopped(x.change, status != "INACTIVE")
	ended, host := 0, x.m.Connections().ClientHost()
	if host != nil {
		ended = host.EndInstances(mode == "FORCE" || mode == "TERMINATE", func(i *qmgr.ChannelInstance) bool {
			// A client is not a queue manager, so none matches a QMNAME.
			return i.Channel == o.Name && (objdef.Blank(connName) || SameHost(connName, i.ConnName)) && objdef.Blank(qmName)
		})
	}
	switch {
	case changed:
		r = x.Submit(x.Success(o.Name))
	case ended == 0 && !command.Yes(x.c, "IGNSTATE"):
		r = command.Failed(mqi.MQRCCF_CHANNEL_NOT_ACTIVE, command.MsgChannelIdle, o.Name)
	default:
		r = x.Success(o.Name)
	}
	// A command that arrived as a message may come from one of these clients, which must get the reply first.
	if ended > 0 && x.id.Origin != OriginCommandQueue {
		x.change.End() // the latch must not keep other commands, such as MODE(FORCE), waiting
		host.AwaitEnded(x.ctx, o.Name)
	}
	return r
}

// SameHost compares a CONNAME with the address of an instance. As in IBM MQ, a port in parentheses is ignored.
func SameHost(conn, addr string) bool {
	conn, _, _ = strings.Cut(strings.TrimSpace(conn), "(")
	return strings.EqualFold(conn, addr)
}
