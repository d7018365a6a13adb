package executor

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// CountRemoved adds to the number of messages that the command reports at a terminal.
func (x *Request) CountRemoved(messages int) { x.removed += messages }

// DepthOf returns the depth of a local queue, or 0 if there is none of that name.
func (x *Request) DepthOf(queue string) int {
	if o := x.m.Lookup(objdef.ClassQueue, queue); o != nil && o.Queue != nil {
		return o.Queue.Use().Depth
	}
	return 0
}

// withRemoved notes how many messages a successful command has removed. Zero is noted only if removing them is its purpose.
func (x *Request) withRemoved(reply *attr.Reply) *attr.Reply {
	purpose := x.c.Verb == "CLEAR" || x.c.Verb == "PURGE" || x.c.Object == "QLOCAL" && x.change.Purge
	if reply.Note != "" || x.removed == 0 && !purpose || x.reachesOtherMembers() {
		return reply
	}
	noted := *reply
	noted.Note = fmt.Sprintf("Removed %d messages.", x.removed)
	if x.removed == 1 {
		noted.Note = "Removed 1 message."
	}
	return &noted
}

// reachesOtherMembers reports whether other members of a group may run the command too. They do not return their counts.
func (x *Request) reachesOtherMembers() bool {
	return !objdef.Blank(x.c.Peek("CMDSCOPE")) || x.c.Peek("QSGDISP") == "GROUP"
}
