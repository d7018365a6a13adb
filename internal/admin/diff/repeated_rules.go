package diff

import (
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// rule is a SET CHLAUTH that has succeeded, with the key of its record.
type rule struct {
	definition
	key qmgr.Key
}

// ruleIdentity are the keywords that tell the records of one profile apart.
var ruleIdentity = []string{"TYPE", "ADDRESS", "CLNTUSER", "QMNAME", "SSLPEER", "SSLCERTI"}

// setRule tries a SET CHLAUTH. One that adds an earlier one's record again changes nothing, and fails unless the two agree.
func (d *declarations) setRule(ctx context.Context, c *attr.Command) executor.Outcome {
	outcome := d.retryOnLive(ctx, c, d.scratch.Try(ctx, c, d.id))
	if !outcome.Reply.Failed() || outcome.Reply.RC != mqi.MQRCCF_CHLAUTH_ALREADY_EXISTS {
		return outcome
	}
	for _, first := range d.rules[c.Name] {
		if d.scratch.Definition(first.key) != first.result || !sameRecord(first.command, c) {
			continue
		}
		what := first.disagreement(c)
		if what == "" {
			return executor.Outcome{Reply: command.Done("")}
		}
		outcome.Reply.Msgs = append(outcome.Reply.Msgs, attr.Message{ID: "AMQ8985E",
			Inserts: []string{fmt.Sprintf("%s sets it too, and the two differ in %s", first.place, what)}})
	}
	return outcome
}

func sameRecord(a, b *attr.Command) bool {
	for _, keyword := range ruleIdentity {
		if a.Peek(keyword) != b.Peek(keyword) {
			return false
		}
	}
	return true
}

func setsRule(c *attr.Command) bool { return c.Verb == "SET" && c.Object == "CHLAUTH" }
