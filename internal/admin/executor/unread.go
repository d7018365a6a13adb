package executor

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
)

// Strict returns an executor for tests. It fails a successful command whose handler neither stored nor read one of its
// parameters, so that no parameter can be accepted and then ignored.
func (e Executor) Strict() Executor {
	e.strict = true
	return e
}

// refuseUnread returns nil unless the executor is Strict and the command has such a parameter.
func (x *Request) refuseUnread() *attr.Reply {
	unread := slices.DeleteFunc(x.c.Unread(), func(key string) bool {
		return key == "IGNSTATE" || key == "REPLACE" // they matter only if the command would otherwise fail
	})
	if len(unread) == 0 {
		return nil
	}
	return command.Failed(mqi.MQRC_UNEXPECTED_ERROR, command.MsgUnexpected, x.commandText()+" ignored "+strings.Join(unread, ", "))
}
