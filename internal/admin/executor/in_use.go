package executor

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
)

// listHandles tells how to find the applications that have a queue open. Only a local queue has a status.
func listHandles(name string, local bool) string {
	if local {
		return "DISPLAY QSTATUS('" + name + "') TYPE(HANDLE) ALL lists the applications that have it open."
	}
	return "DISPLAY CONN(*) TYPE(ALL) WHERE(OBJNAME EQ '" + name + "') APPLTAG lists the applications that have it open."
}

// queueInUse refuses CLEAR and DELETE, which have no FORCE.
func queueInUse(rc mqi.RC, name string, local bool) *attr.Reply {
	advice := listHandles(name, local)
	if local {
		advice += " If there are none, it has uncommitted messages."
	}
	return command.Failed(rc, command.MsgInUse, name, advice)
}

// needsForce refuses a change that ALTER with FORCE would make.
func needsForce(name string, local bool) *attr.Reply {
	return command.Failed(mqi.MQRCCF_OBJECT_OPEN, command.MsgInUse, name, listHandles(name, local)+" ALTER with FORCE changes it regardless.")
}
