package branches

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

var clearCommand = statement.Statement{Verb: "CLEAR", Kind: "TOPICSTR", Items: []attr.Item{statement.Option("CLRTYPE", "RETAINED")}}

// clearing is what CLEAR TOPICSTR would remove.
type clearing struct {
	pattern       string
	count, bytes  int64
	byApplication map[string]int64 // nil if the branch has only one
}

// clear proposes to clear the branch, or the part of it that spares other applications.
func (p *planner) clear(ctx context.Context) Remedy {
	if _, ok := clearBranch(p.branch.Topic); !ok {
		return Remedy{Effect: "CLEAR TOPICSTR cannot name only this branch, because of the characters in its topic string."}
	}
	c := clearing{pattern: p.total.Pattern, count: p.total.Retained, bytes: p.total.Bytes}
	note := ""
	if p.total.Applications > 1 {
		c, note = p.narrow(ctx, p.measure(ctx, c.pattern))
	}
	command, _ := naming(clearCommand, c.pattern)
	return p.clearRemedy(c, []string{command}, note+p.whenUnusedGo())
}

// clearBranch returns the command for a whole branch, and whether it names only that.
func clearBranch(topic string) (command string, ok bool) {
	command, ok = naming(clearCommand, topic+"/#")
	return command, ok && pubsub.AboveWildcard(topic, pubsub.SchemeTopic) == topic
}

func (p *planner) clearMatches() Remedy {
	var c clearing
	var commands []string
	for _, b := range p.matches {
		if command, ok := clearBranch(b.Topic); ok {
			commands, c.count, c.bytes = append(commands, command), c.count+b.Retained, c.bytes+b.Bytes
		}
	}
	if len(commands) == 0 {
		return Remedy{Effect: "CLEAR TOPICSTR cannot name only these branches, because of the characters in their topic strings."}
	}
	slices.Sort(commands)
	note := ""
	if left := p.total.Retained - c.count; left > 0 {
		note = fmt.Sprintf("They keep %s, which this remedy does not cover. ", counted(left, "retained publication"))
	}
	return p.clearRemedy(c, commands, note+p.then())
}

func (p *planner) clearRemedy(c clearing, commands []string, note string) Remedy {
	what, afterwards := counted(c.count, "retained publication"), "New subscribers will not receive them."
	if p.m.Subscriptions().NeighborsMayReplay() {
		afterwards = "A neighbor can send its copies back; to remove those too, add SCOPE(GLOBAL) on the publisher's queue manager."
	}
	return Remedy{ID: "clear " + c.pattern, Label: "Clear " + what, Commands: commands, Discards: &c.count,
		Effect: fmt.Sprintf("Removes %s (%s) from %s. %s %s", what, size(c.bytes), p.where(c.pattern), afterwards, note)}
}

// narrow prefers a form of topic strings that matches most publications of the main application and the fewest of others.
// The note says what happens to those of others.
func (p *planner) narrow(ctx context.Context, whole clearing) (chosen clearing, note string) {
	applications := whole.applications()
	if len(applications) < 2 {
		return whole, ""
	}
	chosen, main := whole, applications[0]
	crowd := isCrowd(len(applications), whole.byApplication[main], whole.count)
	owner := main
	if crowd {
		owner = ""
	}
	for _, form := range p.forms(ctx, whole.pattern, owner) {
		part := p.measure(ctx, form)
		spares := 2*part.byApplication[main] > whole.byApplication[main] && part.notOf(main) < chosen.notOf(main)
		if crowd {
			spares = 2*part.count > whole.count && part.count < chosen.count
		}
		if spares {
			chosen, note = part, fmt.Sprintf("The branch keeps its other %s. ", counted(whole.count-part.count, "retained publication"))
		}
	}
	if crowd {
		return chosen, fromMany(len(chosen.byApplication), chosen.applications()[0]) + note
	}
	others := slices.DeleteFunc(chosen.applications(), func(name string) bool { return name == main })
	if len(others) == 0 {
		return chosen, note
	}
	names := others[0]
	if len(others) > 1 {
		names += fmt.Sprintf(" and %d more", len(others)-1)
	}
	return chosen, fmt.Sprintf("That includes %s of %s: choose a lower branch to spare them. %s", number(chosen.notOf(main)), names, note)
}

// forms returns the patterns to which a clear of the branch could be narrowed, the widest first.
func (p *planner) forms(ctx context.Context, branch, application string) []string {
	forms := []string{p.form}
	if filter, err := pubsub.ParseFilter(branch, pubsub.SchemeTopic); err == nil {
		forms = append(forms, p.m.Topics().RetainedForms(ctx, filter, application)...)
	}
	return slices.DeleteFunc(slices.Compact(forms), func(form string) bool {
		_, ok := naming(clearCommand, form)
		return !ok || form != p.form && !strings.Contains(form, "+") // one topic is no form
	})
}

func (p *planner) measure(ctx context.Context, pattern string) clearing {
	c := clearing{pattern: pattern}
	filter, err := pubsub.ParseFilter(pattern, pubsub.SchemeTopic)
	if err != nil { // the command would remove nothing
		return c
	}
	c.byApplication, c.bytes = p.m.Topics().RetainedShares(ctx, filter)
	for _, n := range c.byApplication {
		c.count += n
	}
	return c
}

func (c clearing) notOf(application string) int64 { return c.count - c.byApplication[application] }

// applications lists the one with the most publications first.
func (c clearing) applications() []string {
	return slices.SortedFunc(maps.Keys(c.byApplication), func(a, b string) int {
		return cmp.Or(cmp.Compare(c.byApplication[b], c.byApplication[a]), cmp.Compare(a, b))
	})
}
