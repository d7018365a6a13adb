package diff

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
)

var (
	// accessKeywords say whom a rule or record concerns, so no part of their values may be a forgotten variable.
	accessKeywords = []string{"USERLIST", "MCAUSER", "CLNTUSER", "GROUP", "PRINCIPAL", "SUBUSER", "USERID", "SSLPEER", "SSLCERTI",
		"ADDRESS", "ADDRLIST", "QMNAME", "PROFILE"}
	// serviceKeywords get their inserts when the service's program starts.
	serviceKeywords = []string{"STARTCMD", "STARTARG", "STOPCMD", "STOPARG", "STDOUT", "STDERR"}
)

// leftover is a +NAME+ that the queue manager would store as it is.
type leftover struct {
	name, keyword string
	refused       bool // where it stands, it can hardly be anything but a forgotten variable
}

// leftovers returns those of a command.
func (t *trial) leftovers(c *attr.Command) (found []leftover) {
	defines := c.Verb == "DEFINE" || c.Verb == "ALTER" || c.Verb == "SET"
	params := c.Params
	if c.Object == "SUB" {
		params = append([]attr.Param{{Key: "SUB", Val: c.Name}}, params...)
	}
	for _, p := range params {
		value := p.Val
		switch {
		case !strings.Contains(value, "+"), p.Key == "SOURCE", p.Attr != nil && p.Attr.TakesInserts():
			continue
		case c.Object == "SERVICE" && slices.Contains(serviceKeywords, p.Key):
			continue
		case c.Object == "SUB" && (p.Key == "SUB" || p.Key == "TOPICSTR" || p.Key == "LIKE"):
			value = executor.For(t.service.manager).WithInserts(value)
		}
		for _, name := range slices.Compact(slices.Sorted(slices.Values(attr.Inserts(value)))) {
			refused := slices.Contains(accessKeywords, p.Key) || defines && standsAlone("+"+name+"+", p.Key, value)
			if refused || !mqsc.HoldsPassword(p.Attr) { // a warning would show a part of the password
				found = append(found, leftover{name, p.Key, refused && !t.literal})
			}
		}
	}
	return found
}

// standsAlone reports whether an insert is a whole value, or a whole part of one.
func standsAlone(insert, keyword, value string) bool {
	return slices.ContainsFunc(mqsc.ValueParts(keyword, value), func(part string) bool { return strings.TrimSpace(part) == insert })
}

// refuseLeftovers returns the failure of a command that has a forgotten variable, and otherwise nil.
func (t *trial) refuseLeftovers(c *attr.Command) *attr.Reply {
	for _, l := range t.leftovers(c) {
		if l.refused {
			return command.Failed(mqi.MQRCCF_OBJECT_NAME_ERROR, command.MsgNoInsert, "+"+l.name+"+", l.keyword,
				"correct the name, or give its value with --var "+l.name+"=value")
		}
	}
	return nil
}

// warnOfLeftovers returns a warning for each +NAME+ of a command that may be meant as text.
func (t *trial) warnOfLeftovers(c *attr.Command) (warnings []string) {
	for _, l := range t.leftovers(c) {
		if !l.refused {
			warnings = append(warnings, fmt.Sprintf("+%s+ stays in %s; if it is a variable, give its value with --var", l.name, l.keyword))
		}
	}
	return warnings
}
