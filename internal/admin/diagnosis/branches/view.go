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

// Holders lists the values of Request.KeptBy.
const Holders = "retained, durable, nondurable or publishers"

// Request asks for one level of the tree, or for one selection within it.
type Request struct {
	pubsub.BranchID
	Sort     string
	Limit    int
	Unfolded bool
	Commands bool // include those of the remedies

	// These describe a pubsub.Selection. Without WSchema, which is TOPIC or CHAR, the wildcards in Match decide.
	Match, WSchema, Application string
	KeptBy                      pubsub.Keeper
	Skip                        int // so many of the selected topics are not listed
}

// View is the reply.
type View struct {
	pubsub.Survey
	Selected *pubsub.Selection `json:"selected,omitempty"` // what the request has selected; Total and the only row count that
	Summary  string            `json:"summary"`            // Total in words
	Remedies []Remedy          `json:"remedies"`           // the first is for the first row
	// Only the root has these.
	Memory   *pubsub.Pressure `json:"memory,omitempty"`
	Warnings []string         `json:"warnings,omitempty"`
	Advice   []string         `json:"advice,omitempty"` // for the rows that no branch holds
	// Remembered counts the removed publications of which this queue manager keeps a record. They are not topics.
	Remembered int64 `json:"remembered,omitempty"`
}

// Of counts a branch. The caller has checked the user's authority.
func Of(ctx context.Context, m *qmgr.Manager, r Request) (*View, error) {
	q := pubsub.SurveyQuery{BranchID: r.BranchID, Measure: measures[cmp.Or(r.Sort, "size")], Limit: r.Limit, Unfolded: r.Unfolded,
		Select: true}
	if q.Measure == nil {
		return nil, fmt.Errorf("cannot sort by %.40q: use %s", r.Sort, Orders)
	}
	p := planner{m: m, query: q}
	count := p.branchView
	if r.Selects() {
		count = p.selectionView
	}
	v, err := count(ctx, r)
	if err != nil {
		return nil, err
	}
	v.Summary = summary(&v.Total)
	for i := range v.Remedies {
		remedy := &v.Remedies[i]
		remedy.CommandCount = len(remedy.Commands)
		if !r.Commands && remedy.CommandCount > 1 {
			remedy.Commands, remedy.Applications = nil, nil
		}
	}
	if r.Root {
		v.Memory, v.Remembered = new(m.Topics().Pressure()), int64(m.Subscriptions().Retained().RemovedCount())
		for _, warning := range []string{RemovedEarly(m, v.Memory), Refused(m, v.Memory)} {
			if warning != "" {
				v.Warnings = append(v.Warnings, warning)
			}
		}
	}
	return v, ctx.Err()
}

// branchView lists the children of a branch.
func (p *planner) branchView(ctx context.Context, r Request) (*View, error) {
	survey := p.m.Topics().Survey(ctx, p.query)
	if survey == nil {
		return nil, cmp.Or(ctx.Err(), missing(r.Topic))
	}
	v := &View{Survey: *survey}
	dropInexpressible(v.Rows)
	if !r.Root {
		v.Remedies = p.branchRemedies(ctx, survey)
		return v, nil
	}
	for i := range v.Rows {
		if row := &v.Rows[i]; row.Branches > 1 && row.KeptBy.Removable() && i < r.Limit {
			v.Advice = append(v.Advice, rowAdvice(row))
		}
	}
	v.Remedies = []Remedy{{Effect: "Choose a branch to see its remedy."}}
	if v.Total.KeptBy == pubsub.KeptByTreeLife {
		v.Remedies = []Remedy{p.shortenTreeLife(&v.Total), {Effect: "Choose a branch to see the remedies for topics that are in use."}}
	}
	return v, nil
}

// selectionView counts what a request selects.
func (p *planner) selectionView(ctx context.Context, r Request) (*View, error) {
	if err := r.checkIsPattern(p.m.Topics()); err != nil {
		return nil, err
	}
	selection, err := r.selection()
	if err != nil {
		return nil, err
	}
	survey, err := p.m.Topics().SurveySelection(ctx, selection, p.query, r.Skip)
	if err != nil {
		return nil, err
	}
	v := &View{Survey: *survey, Selected: &selection, Remedies: p.selectionRemedies(ctx, selection, survey)}
	dropInexpressible(v.Rows)
	return v, nil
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
