package diff

import (
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// leftovers returns those of a command. None is refused in a literal script.
func (t *trial) leftovers(c *attr.Command) []load.Leftover {
	found := load.Leftovers(c, executor.For(t.service.manager).WithInserts)
	for i := range found {
		found[i].Refused = found[i].Refused && !t.literal
	}
	return found
}

// refuseLeftovers returns the failure of a command that has a forgotten variable, and otherwise nil.
func (t *trial) refuseLeftovers(c *attr.Command) *attr.Reply {
	for _, l := range t.leftovers(c) {
		if l.Refused {
			return command.Failed(mqi.MQRCCF_OBJECT_NAME_ERROR, command.MsgNoInsert, "+"+l.Name+"+", l.Keyword, l.Remedy())
		}
	}
	return nil
}

// warnOfLeftovers returns a warning for each +NAME+ of a command that may be meant as text.
func (t *trial) warnOfLeftovers(c *attr.Command) (warnings []string) {
	for _, l := range t.leftovers(c) {
		if !l.Refused {
			warnings = append(warnings, l.String())
		}
	}
	return warnings
}
