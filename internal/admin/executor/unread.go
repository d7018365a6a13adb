package executor

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// refuseUnread fails a successful command whose handler neither stored nor read one of its parameters. It does nothing unless
// Registry.RefuseUnread is set.
func (x *Request) refuseUnread() *attr.Reply {
	unread := x.c.Unread()
	if len(unread) == 0 {
		return nil
	}
	return command.Failed(mqi.MQRC_UNEXPECTED_ERROR, command.MsgUnexpected, x.commandText()+" ignored "+strings.Join(unread, ", "))
}
