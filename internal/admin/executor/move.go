package executor

import (
	"fmt"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/admin/move"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
)

// moveQueue runs MOVE QLOCAL.
func (x *Request) moveQueue() *attr.Reply {
	targetName := command.ParamOf(x.c, "TOQLOCAL")
	if r := x.Require("QUEUE", targetName, auth.Put|auth.PassAll); r != nil {
		return r
	}
	source, r := x.idleLocalQueue(x.c.Name)
	if r != nil {
		return r
	}
	target, r := x.idleLocalQueue(targetName)
	if r != nil {
		return r
	}
	if r := x.refuseMove(source, target); r != nil {
		return r
	}
	if s := x.Scratch(); s != nil {
		if x.holdsMessages(source) {
			s.Doubt("later commands are checked as if " + target.Name + " had not received the messages")
		}
		s.cleared[source.Name] = true
		return command.Done("")
	}
	conn, err := x.m.Connect(x.ctx, x.id, qmgr.ConnectOptions{ApplName: "MOVE QLOCAL", PID: x.id.PID, Caller: qmgr.CallerRequest})
	moved := 0
	if err == nil {
		defer conn.Break()
		conn.ActAsOperator(history.Move)
		moved, err = move.All(x.ctx, x.m, conn, source.Name, target.Name, source.Queue.Use().Depth)
	}
	if err != nil {
		return command.Refused(err, command.MsgMoveStopped, source.Name, strconv.Itoa(moved), err.Error())
	}
	_ = conn.Disconnect(x.ctx) // everything is committed
	return x.Success(source.Name, target.Name, strconv.Itoa(moved))
}

// idleLocalQueue returns a local queue that is not open and has no uncommitted messages, or a refusal.
func (x *Request) idleLocalQueue(name string) (*qmgr.Object, *attr.Reply) {
	o, r := x.Find(objdef.ClassQueue, name)
	switch {
	case r != nil:
		return nil, r
	case o.Queue == nil:
		return nil, command.Failed(mqi.MQRCCF_Q_WRONG_TYPE, command.MsgWrongType, name, string(o.Def().Kind), "QLOCAL")
	}
	if err := o.Queue.Sync(); err != nil {
		return nil, command.Refused(err, command.MsgUnexpected, err.Error())
	}
	if use := x.useOf(o); use.Open || use.Uncommitted {
		return nil, queueInUse(mqi.MQRC_OBJECT_IN_USE, name, true)
	}
	return o, nil
}

func (x *Request) refuseMove(source, target *qmgr.Object) *attr.Reply {
	if r := x.refuseDisposition(); r != nil {
		return r
	}
	from, to := source.Def(), target.Def()
	disposition, adds := command.ParamOf(x.c, "QSGDISP"), command.ParamOf(x.c, "TYPE") == "ADD"
	depth := x.depthOnceRun(source)
	maxDepth, _ := strconv.Atoi(to.Get("MAXDEPTH")) // the definition has been checked
	switch {
	case disposition != "" && (disposition == "SHARED") != qmgr.IsShared(from):
		return command.Conflict(mqi.MQRC_UNKNOWN_OBJECT_NAME, source.Name, "the queue is not QSGDISP("+disposition+")")
	case source == target:
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, source.Name, "TOQLOCAL must name another queue")
	case from.Get("USAGE") != to.Get("USAGE"):
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, target.Name, "its USAGE must be that of "+source.Name)
	case !adds && x.holdsMessages(target):
		return command.Conflict(mqi.MQRC_Q_NOT_EMPTY, target.Name, "it is not empty; use TYPE(ADD) to add to its messages")
	case depth > 0 && depth+x.depthOnceRun(target) > maxDepth:
		return command.Conflict(mqi.MQRC_Q_FULL, target.Name, fmt.Sprintf("MAXDEPTH(%d) has no room for %d more messages", maxDepth, depth))
	}
	return nil
}

// depthOnceRun returns the depth of a queue. On a Scratch, it is the one that the earlier commands would leave.
func (x *Request) depthOnceRun(o *qmgr.Object) int {
	if !x.holdsMessages(o) {
		return 0
	}
	return x.useOf(o).Depth
}
