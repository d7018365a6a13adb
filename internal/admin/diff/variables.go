package diff

import (
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
)

// accessKeywords say whom a rule or record concerns. The queue manager would store a mistyped variable in them as it is.
var accessKeywords = []string{"USERLIST", "MCAUSER", "CLNTUSER", "GROUP", "PRINCIPAL", "SUBUSER", "USERID", "SSLPEER", "SSLCERTI",
	"ADDRESS", "ADDRLIST", "QMNAME", "PROFILE"}

// refuseUnreplaced returns a failure if a +NAME+ is left where it decides about access, and otherwise nil.
func refuseUnreplaced(c *attr.Command) *attr.Reply {
	for _, p := range c.Params {
		if !slices.Contains(accessKeywords, p.Key) || p.Attr != nil && p.Attr.TakesInserts() {
			continue
		}
		if words := attr.Inserts(p.Val); len(words) > 0 {
			return command.Failed(mqi.MQRCCF_OBJECT_NAME_ERROR, command.MsgNoInsert, "+"+words[0]+"+", p.Key,
				"correct the name, or give its value with --var "+words[0]+"=value")
		}
	}
	return nil
}

// unreplacedInTopics returns a warning for each +NAME+ that a command leaves in a topic string, where it may be meant.
func unreplacedInTopics(c *attr.Command, changes []executor.Transition) (warnings []string) {
	for _, change := range changes {
		if change.New == nil || change.Group || !c.Has("TOPICSTR") {
			continue
		}
		for _, word := range attr.Inserts(change.New.Get("TOPICSTR")) {
			warnings = append(warnings, fmt.Sprintf("+%s+ stays in TOPICSTR; if it is a variable, give its value with --var", word))
		}
	}
	return warnings
}
