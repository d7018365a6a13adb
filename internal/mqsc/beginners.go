package mqsc

import (
	"slices"
	"strings"
)

// queueDefinitionHint suggests the MQSC for a guess such as CREATE QUEUE X or DEFINE QUEUE(X). It returns "" for any other command.
func (r *rawCommand) queueDefinitionHint() string {
	if !slices.Contains([]string{"CREATE", "DEFINE", "DEF", "ADD"}, upper(r.verb.key)) ||
		!slices.Contains([]string{"QUEUE", "Q"}, upper(r.object.key)) {
		return ""
	}
	name := "name"
	if r.object.brackets {
		_, name, _ = strings.Cut(strings.TrimSuffix(r.text[r.object.pos:r.object.end], ")"), "(")
	} else if len(r.params) > 0 && !r.params[0].brackets {
		name = r.params[0].key
	}
	return "did you mean DEFINE QLOCAL(" + quoteWord(name) + ")?"
}
