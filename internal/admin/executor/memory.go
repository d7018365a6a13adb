package executor

import (
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// checkMemory refuses a command that adds something lasting while the memory alarm is raised.
func (x *Request) checkMemory() *attr.Reply {
	membudget.BrakeSometimes()
	a := x.m.Alarm
	if !a.Refuses(alarm.Definition) || x.fromGroup || x.Scratch() != nil || !x.addsDefinition() {
		return nil
	}
	return command.Failed(mqi.MQRC_STORAGE_NOT_AVAILABLE, command.MsgNoMemory, a.Refuse().Error())
}

// addsDefinition is false for DEFINE of an existing object, which replaces it or fails. Rules that close access are never refused.
func (x *Request) addsDefinition() bool {
	switch c := x.c; c.Verb {
	case "DEFINE":
		o, _ := x.await(objdef.ClassOf(c.Kind), c.Name) // if the context has ended, the command fails in any case
		return o == nil
	case "START":
		return c.Object == "FLOW"
	case "SET":
		return c.Object == "AUTHREC" && c.Peek("AUTHADD") != "" && c.Peek("AUTHRMV") == "" && c.Peek("AUTHADD") != "NONE"
	}
	return false
}
