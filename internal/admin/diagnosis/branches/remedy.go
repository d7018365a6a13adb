package branches

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// shortTreeLife is the TREELIFE that the remedy for unused topics sets.
const shortTreeLife = 10

// namedApplications is how many applications the Effect of a remedy names.
const namedApplications = 5

// Remedy is a way to shrink a branch. Without a Label and commands, it is only advice.
type Remedy struct {
	ID           string   `json:"id,omitempty"` // tells a remedy that still applies from another one in its place
	Label        string   `json:"label,omitempty"`
	Effect       string   `json:"effect"` // how much it removes, and from where
	CommandCount int      `json:"commandCount"`
	Commands     []string `json:"commands,omitempty"` // more than one only on request
	Discards     *int64   `json:"discards,omitempty"` // the messages or retained publications that the commands remove

	Selection    *pubsub.Selection `json:"selection,omitempty"`    // the topics that the commands act on
	Applications []string          `json:"applications,omitempty"` // all whose subscriptions or connections the commands end
}

type planner struct {
	m     *qmgr.Manager
	query pubsub.SurveyQuery
}

// where describes the topics of a row.
func (p *planner) where(row *pubsub.BranchRow) string {
	text := fmt.Sprintf("'%s'", shorten(row.Pattern, 200))
	if row.Selection != nil && row.Selection.Application != "" {
		text += " of " + row.Selection.Application
	}
	return text + " on " + p.m.Name()
}

// branchRemedies returns the remedy for the first row of a branch, and advice for what that leaves.
func (p *planner) branchRemedies(ctx context.Context, survey *pubsub.Survey) []Remedy {
	total := &survey.Total
	if len(survey.Rows) == 0 {
		return p.leafRemedies(ctx, total.Topic)
	}
	first := &survey.Rows[0]
	if first.KeptBy == pubsub.KeptByTreeLife {
		first = total // TREELIFE cannot select
	}
	list := []Remedy{p.remedy(ctx, first, survey.Rows[0].KeptBy)}
	left := total.Retained
	if first.Selection != nil && first.KeptBy == pubsub.KeptByRetained {
		left -= first.Retained
	}
	if left > 0 && list[0].Label != "" {
		pattern := "a pattern, such as --match " + shellWord(survey.Form)
		if survey.Form == first.Pattern { // it would select what the remedy removes
			pattern = "the pattern of their row"
		}
		list = append(list, Remedy{Effect: fmt.Sprintf("This leaves %s in the branch. To select others, give --match %s.",
			counted(left, "retained publication"), pattern)})
	}
	return list
}

// leafRemedies returns the remedies for a topic that has no children.
func (p *planner) leafRemedies(ctx context.Context, topic string) []Remedy {
	selection := pubsub.Selection{Pattern: topic}
	if topic == "" || hasLevelWildcard(topic) {
		return []Remedy{{Effect: "No command can name only this topic, because of the characters in its topic string."}}
	}
	survey, err := p.m.Topics().SurveySelection(ctx, selection, p.query, 0)
	if err != nil {
		return []Remedy{{Effect: err.Error()}}
	}
	return p.selectionRemedies(ctx, selection, survey)
}

// selectionRemedies returns the remedy for what mainly keeps a selection, and then one for its retained publications.
func (p *planner) selectionRemedies(ctx context.Context, selection pubsub.Selection, survey *pubsub.Survey) []Remedy {
	if len(survey.Rows) == 0 {
		text := fmt.Sprintf("No topic matches '%s'. Topic strings are case-sensitive.", shorten(selection.Pattern, 200))
		if selection.Application != "" {
			text += " An application's name must be as ADDED BY shows it."
		}
		return []Remedy{{Effect: text}}
	}
	row := survey.Rows[0]
	list := []Remedy{p.remedy(ctx, &row, row.KeptBy)}
	if row.Retained > 0 && row.KeptBy != pubsub.KeptByRetained && selection.KeptBy == "" {
		selection.KeptBy = pubsub.KeptByRetained
		row.Selection = &selection
		list = append(list, p.clear(ctx, &row))
	}
	return list
}

// remedy returns the way to remove one kind of holder from a row.
func (p *planner) remedy(ctx context.Context, row *pubsub.BranchRow, holder pubsub.Keeper) Remedy {
	switch {
	case holder == pubsub.KeptByTreeLife:
		return p.shortenTreeLife(row)
	case holder == pubsub.KeptByObject:
		return Remedy{Effect: "Remove the topic objects that you no longer need with DELETE TOPIC."}
	case holder == pubsub.KeptByProxy:
		return Remedy{Effect: "The subscribers are on other queue managers. Run qmgrd topics there."}
	case holder == pubsub.KeptByChildren:
		return Remedy{Effect: fmt.Sprintf("The topics of '%s' are kept by the topics below them.", shorten(row.Pattern, 200))}
	case row.Selection == nil:
		return Remedy{Effect: fmt.Sprintf("No command selects just the row '%s'. %s", shorten(row.Pattern, 200), patternAdvice(row))}
	case holder == pubsub.KeptByRetained:
		return p.clear(ctx, row)
	}
	filter, err := row.Selection.Filter()
	if err != nil {
		return Remedy{Effect: err.Error()}
	}
	subs, publishers := p.m.Topics().LeafHolders(ctx, filter)
	subs = slices.DeleteFunc(subs, func(s *pubsub.Sub) bool {
		return s.Type == pubsub.SubProxy || s.Durable != (holder == pubsub.KeptByDurable)
	})
	switch holder {
	case pubsub.KeptByDurable:
		return p.deleteAbandoned(row, subs)
	case pubsub.KeptByPublisher:
		return p.disconnect(row, publishers, "publisher", row.Publishers)
	}
	var conns []string
	for _, s := range subs {
		conns = append(conns, s.Conn())
	}
	return p.disconnect(row, conns, "nondurable subscription", row.Nondurable)
}

// naming returns a command with a quoted name, and whether it is printable and MQSC reads exactly that name from it.
func naming(s statement.Statement, name string) (string, bool) {
	s.Name = name
	return s.String(), s.Exact()
}

func (p *planner) whenUnusedGo() string { return pubsub.WhenUnusedGo(p.m.QmgrDef().Int("TREELIFE")) }

func (p *planner) shortenTreeLife(row *pubsub.BranchRow) Remedy {
	life := p.m.QmgrDef().Int("TREELIFE")
	if life > 0 && life <= shortTreeLife {
		return Remedy{Effect: pubsub.WhenUnusedGo(life)}
	}
	elsewhere := ""
	if row.Pattern != "#" || int64(p.m.Topics().UnusedCount()) > row.Unused {
		elsewhere = fmt.Sprintf(" and %s from the rest of the tree", number(max(int64(p.m.Topics().UnusedCount())-row.Unused, 0)))
	}
	alter := statement.Statement{Verb: "ALTER", Kind: "QMGR", Items: []attr.Item{statement.Option("TREELIFE", fmt.Sprint(shortTreeLife))}}
	return Remedy{ID: "treelife", Label: "Shorten TREELIFE", Commands: []string{alter.String()},
		Effect: fmt.Sprintf("Removes %s from %s%s within %d seconds, and then their unused parents. No message is lost. "+
			"The setting stays until you restore TREELIFE(%d).", counted(row.Unused, "unused topic"),
			p.where(row), elsewhere, shortTreeLife, life)}
}

func (p *planner) deleteAbandoned(row *pubsub.BranchRow, subs []*pubsub.Sub) (r Remedy) {
	var messages int64
	for _, s := range subs {
		depth, abandoned := p.m.Subscriptions().ManagedBacklog(s)
		if !abandoned {
			continue
		}
		remove := statement.Statement{Verb: "DELETE", Kind: "SUB"}
		command, ok := naming(remove, s.Name)
		if !ok {
			remove.Items = []attr.Item{statement.Option("SUBID", qmgr.HexID(s.ID))}
			command = remove.String()
		}
		r.Commands, messages = append(r.Commands, command), messages+int64(depth)
		r.Applications = append(r.Applications, s.By)
	}
	if len(r.Commands) == 0 {
		return Remedy{Effect: "The subscriptions are open, deliver to named queues or have topics below them. " +
			"Remove those that you no longer need with DELETE SUB, or with PURGE CHANNEL if they belong to the sessions of MQTT clients."}
	}
	slices.Sort(r.Commands)
	what := counted(int64(len(r.Commands)), "durable subscription")
	r.ID, r.Label, r.Discards = "subscriptions", "Delete "+what, &messages
	r.Selection, r.Applications = row.Selection, distinct(r.Applications)
	r.Effect = fmt.Sprintf("Removes %s that no application has open from %s, and discards %s. They are those%s. %s%s", what, p.where(row),
		counted(messages, "waiting message"), ofApplications(r.Applications),
		spares(row.Durable-int64(len(r.Commands)), "are open, deliver to named queues or have topics below them"), p.whenUnusedGo())
	return r
}

// spares says why a remedy leaves some of the holders that its row counts.
func spares(holders int64, reason string) string {
	if holders <= 0 {
		return ""
	}
	return fmt.Sprintf("It spares %s of the row: those that %s. ", number(holders), reason)
}

// disconnect takes the connection of each holder, and the number of such holders in the row.
func (p *planner) disconnect(row *pubsub.BranchRow, conns []string, holder string, inRow int64) (r Remedy) {
	conns = slices.DeleteFunc(conns, func(id string) bool { return id == "" })
	if len(conns) == 0 {
		return Remedy{Effect: "The applications must close their handles."}
	}
	holders := int64(len(conns))
	for i, id := range conns {
		conns[i] = pubsub.ShortConn(id)
	}
	conns = distinct(conns)
	for _, id := range conns {
		r.Commands = append(r.Commands, "STOP CONN("+id+")")
	}
	what := counted(int64(len(r.Commands)), "connection")
	r.ID, r.Label, r.Selection, r.Applications = holder, "Close "+what, row.Selection, p.applicationsOf(conns)
	r.Effect = fmt.Sprintf("Removes %s from %s by ending %s%s, with all other handles. Uncommitted work is backed out. %s%s",
		counted(holders, holder), p.where(row), what, ofApplications(r.Applications),
		spares(inRow-holders, "have topics below them, unless they share a connection with the others"), p.whenUnusedGo())
	return r
}

// applicationsOf names the applications of a sorted list of connections. They need not be those that added the topics.
func (p *planner) applicationsOf(conns []string) (names []string) {
	for row := range p.m.ConnRows(qmgr.ConnFilter{}) {
		if _, found := slices.BinarySearch(conns, row["CONN"]); found {
			names = append(names, cmp.Or(row["APPLTAG"], pubsub.ApplicationName("")))
		}
	}
	return distinct(names)
}

func distinct(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

// ofApplications names the first applications of a list.
func ofApplications(names []string) string {
	switch more := len(names) - namedApplications; {
	case len(names) == 0:
		return ""
	case more > 0:
		return fmt.Sprintf(" of %s and %d more", strings.Join(names[:namedApplications], ", "), more)
	}
	return " of " + strings.Join(names, ", ")
}

// Script returns the remedy as MQSC. Comments state its effect, and name every application that it hits.
func (r *Remedy) Script() string {
	lines := []string{"* " + textfile.Escape(r.Effect)}
	if len(r.Applications) > namedApplications {
		for _, name := range r.Applications {
			lines = append(lines, "* It affects "+textfile.Escape(name)+".")
		}
	}
	return strings.Join(append(lines, r.Commands...), "\n") + "\n"
}
