package executor

import (
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const msgClassIgnored = "AMQ7497W"

// ruleNPMClass warns if a command sets NPMCLASS(HIGH) where it cannot keep any message.
func ruleNPMClass(x *Request, d, _ *objdef.Def, _ *qmgr.Object) *attr.Reply {
	var why string
	switch {
	case x.c.Peek("NPMCLASS") != "HIGH":
		return nil
	case d.Name == qmgr.DurableStore:
		why = "publications wait on the queues of their subscriptions"
	case d.Get("DEFTYPE") == "TEMPDYN":
		why = "a temporary dynamic queue does not survive a restart"
	default:
		return nil
	}
	x.WarnHighHasNoEffect(d.Name, why)
	return nil
}

// WarnHighHasNoEffect adds to a successful reply that NPMCLASS(HIGH) will not keep the messages of a queue or a channel.
func (x *Request) WarnHighHasNoEffect(on, because string) {
	x.nameWarnings = append(x.nameWarnings, attr.Message{ID: msgClassIgnored, Inserts: []string{on, because}})
}
