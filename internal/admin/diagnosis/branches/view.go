// Package branches says what the branches of the topic tree cost, what keeps them and how to remove them. It serves qmgrd topics,
// \tree, top and the console, and has no state. It changes nothing: a remedy is MQSC, which the user runs with their own authority.
package branches

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Orders lists the values of Request.Sort.
const Orders = "size, topics, growth, retained, bytes, subscriptions or unused"

var measures = map[string]pubsub.Measure{
	"size":          pubsub.BySize,
	"topics":        func(c *pubsub.Counts) int64 { return c.Topics },
	"growth":        func(c *pubsub.Counts) int64 { return c.LastMinute },
	"retained":      func(c *pubsub.Counts) int64 { return c.Retained },
	"bytes":         func(c *pubsub.Counts) int64 { return c.Bytes },
	"subscriptions": (*pubsub.Counts).Subscriptions,
	"unused":        func(c *pubsub.Counts) int64 { return c.Unused },
}

// ErrNoBranch is the cause of an error about a topic that does not exist.
var ErrNoBranch = errors.New("is not in the topic tree")

// Request asks for one level of the tree.
type Request struct {
	pubsub.BranchID
	Sort, Match string
	Limit       int
	Unfolded    bool
	Commands    bool // include those of the remedies
}

// View is the reply.
type View struct {
	pubsub.Survey
	Summary  string   `json:"summary"`  // Total in words
	Remedies []Remedy `json:"remedies"` // the first is for what mainly keeps the branch
	// MatchRemedy is only for the branches that Request.Match selects. It needs Request.Commands.
	MatchRemedy *Remedy `json:"matchRemedy,omitempty"`
	// Only the root has these.
	Memory   *pubsub.Pressure `json:"memory,omitempty"`
	Warnings []string         `json:"warnings,omitempty"`
	Advice   []string         `json:"advice,omitempty"` // for the rows that no branch holds
	Leaks    []Leak           `json:"leaks,omitempty"`  // those rows
}

// Of counts a branch. The caller has checked the user's authority.
func Of(ctx context.Context, m *qmgr.Manager, r Request) (*View, error) {
	measure := measures[cmp.Or(r.Sort, "size")]
	if measure == nil {
		return nil, fmt.Errorf("cannot sort by %.40q: use %s", r.Sort, Orders)
	}
	survey := m.Topics().Survey(ctx, pubsub.SurveyQuery{BranchID: r.BranchID, Measure: measure, Limit: r.Limit, Match: r.Match,
		Unfolded: r.Unfolded || r.Match != "", Names: r.Commands && r.Match != ""})
	if survey == nil {
		return nil, cmp.Or(ctx.Err(), missing(r.Topic))
	}
	v := &View{Survey: *survey, Summary: summary(&survey.Total), Remedies: remedies(ctx, m, r.BranchID, survey)}
	for i := range v.Remedies {
		remedy := &v.Remedies[i]
		remedy.CommandCount = len(remedy.Commands)
		if !r.Commands && remedy.CommandCount > 1 {
			remedy.Commands = nil
		}
	}
	if r.Commands && r.Match != "" {
		v.MatchRemedy = new(matchRemedy(ctx, m, r, survey))
		v.MatchRemedy.CommandCount = len(v.MatchRemedy.Commands)
	}
	if r.Root {
		for i := range v.Rows {
			if row := &v.Rows[i]; row.Example != "" {
				v.Advice = append(v.Advice, fmt.Sprintf("For the %s branches such as '%s', %s.", number(int64(row.Branches)),
					shorten(row.Example, 200), MatchCommand(m.Name(), row.Pattern)))
				if leak, found := leakOf(row); found {
					v.Leaks = append(v.Leaks, leak)
				}
			}
		}
		v.Memory = new(m.Topics().Pressure())
		for _, warning := range []string{RemovedEarly(m, v.Memory), Refused(m, v.Memory)} {
			if warning != "" {
				v.Warnings = append(v.Warnings, warning)
			}
		}
	}
	return v, ctx.Err()
}

func missing(topic string) error {
	hint := "topic strings are case-sensitive"
	if above := pubsub.AboveWildcard(topic, pubsub.SchemeTopic); above != topic {
		hint = fmt.Sprintf("a branch has no wildcards, so use %.200q", cmp.Or(above, "#"))
	} else if strings.HasSuffix(topic, "/") {
		hint = "leave out the last /"
	}
	return fmt.Errorf("topic %.200q %w; %s", topic, ErrNoBranch, hint)
}
