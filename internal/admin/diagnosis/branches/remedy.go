package branches

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// shortTreeLife is the TREELIFE that the remedy for unused topics sets.
const shortTreeLife = 10

// namedApplications is how many applications a remedy names.
const namedApplications = 5

// Remedy is a way to shrink a branch. Without a Label and commands, it is only advice.
type Remedy struct {
	ID           string   `json:"id,omitempty"` // tells a remedy that still applies from another one in its place
	Label        string   `json:"label,omitempty"`
	Effect       string   `json:"effect"` // how much it removes, and from where
	CommandCount int      `json:"commandCount"`
	Commands     []string `json:"commands,omitempty"` // more than one only on request
	Discards     *int64   `json:"discards,omitempty"` // the messages or retained publications that the commands remove
}

type planner struct {
	m      *qmgr.Manager
	branch pubsub.BranchID
	total  *pubsub.BranchRow
	form   string // see pubsub.Survey

	// If match is set, the remedy is only for the children in matches.
	match   string
	matches []pubsub.MatchedBranch
}

func (p *planner) where(pattern string) string {
	if p.match != "" {
		return fmt.Sprintf("the branches of '%s#' on %s that match '%s'",
			shorten(p.branch.Prefix(), 200), p.m.Name(), shorten(p.match, 200))
	}
	return fmt.Sprintf("'%s' on %s", shorten(pattern, 200), p.m.Name())
}

func remedies(ctx context.Context, m *qmgr.Manager, branch pubsub.BranchID, survey *pubsub.Survey) []Remedy {
	total := &survey.Total
	p := planner{m: m, branch: branch, total: total, form: survey.Form}
	if branch.Root {
		if total.KeptBy == pubsub.KeptByTreeLife {
			return []Remedy{p.shortenTreeLife(), {Effect: "Choose a branch to see the remedies for topics that are in use."}}
		}
		return []Remedy{{Effect: "Choose a branch to see its remedy."}}
	}
	list := []Remedy{p.main(ctx)}
	if total.Retained > 0 && total.KeptBy != pubsub.KeptByRetained {
		list = append(list, p.clear(ctx))
	}
	return list
}

// matchRemedy is the remedy for what mainly keeps the matching children. It spares those that something else keeps, and odd names.
func matchRemedy(ctx context.Context, m *qmgr.Manager, r Request, survey *pubsub.Survey) Remedy {
	if len(survey.Matches) == 0 {
		return Remedy{Effect: fmt.Sprintf("No branch matches '%s'.", shorten(r.Match, 200))}
	}
	p := planner{m: m, branch: r.BranchID, total: &survey.Matched, match: r.Match}
	p.matches = slices.DeleteFunc(survey.Matches, func(b pubsub.MatchedBranch) bool { return b.KeptBy != p.total.KeptBy })
	spared := ""
	if p.total.KeptBy != pubsub.KeptByTreeLife { // whose remedy is for the whole tree
		p.matches, spared = spareOddNames(p.matches)
	}
	remedy := p.main(ctx)
	if len(remedy.Commands) > 0 {
		remedy.Effect += spared
	}
	return remedy
}

func (p *planner) leafHolders(ctx context.Context) (subs []*pubsub.Sub, publishers []string) {
	if p.match == "" {
		return p.m.Topics().LeafHolders(ctx, p.branch)
	}
	for _, b := range p.matches {
		itsSubs, itsPublishers := p.m.Topics().LeafHolders(ctx, pubsub.BranchID{Topic: b.Topic})
		subs, publishers = append(subs, itsSubs...), append(publishers, itsPublishers...)
	}
	return subs, publishers
}

func (p *planner) main(ctx context.Context) Remedy {
	switch p.total.KeptBy {
	case pubsub.KeptByRetained:
		if p.match != "" {
			return p.clearMatches()
		}
		return p.clear(ctx)
	case pubsub.KeptByTreeLife:
		return p.shortenTreeLife()
	case pubsub.KeptByObject:
		return Remedy{Effect: "Remove the topic objects that you no longer need with DELETE TOPIC."}
	case pubsub.KeptByProxy:
		return Remedy{Effect: "The subscribers are on other queue managers. Run qmgrd topics there."}
	}
	subs, publishers := p.leafHolders(ctx)
	subs = slices.DeleteFunc(subs, func(s *pubsub.Sub) bool {
		return s.Type == pubsub.SubProxy || s.Durable != (p.total.KeptBy == pubsub.KeptByDurable)
	})
	switch p.total.KeptBy {
	case pubsub.KeptByDurable:
		return p.deleteAbandoned(subs)
	case pubsub.KeptByPublisher:
		return p.disconnect(publishers, "publisher")
	}
	var conns []string
	for _, s := range subs {
		conns = append(conns, s.Conn())
	}
	return p.disconnect(conns, "nondurable subscription")
}

// naming returns a command with a quoted name, and whether it is printable and MQSC reads exactly that name from it.
func naming(s statement.Statement, name string) (string, bool) {
	s.Name = name
	return s.String(), s.Exact()
}

// then says when the topics go that a remedy leaves unused, and warns if it may hit a second application.
func (p *planner) then() string {
	text := p.whenUnusedGo()
	shares := p.total.AddedBy
	switch {
	case len(shares) < 2:
	case p.match != "", isCrowd(p.total.Applications, shares[0].Topics, p.total.Topics):
		return fromMany(p.total.Applications, shares[0].Application) + text
	case shares[1].Topics > 1:
		return fmt.Sprintf("The branch also has %s of %s: choose a lower branch to spare them. %s", counted(shares[1].Topics, "topic"),
			shares[1].Application, text)
	}
	return text
}

// isCrowd reports whether there is no main application, from which the others could be spared.
func isCrowd(applications int, largest, all int64) bool { return applications > 10 && 10*largest < all }

func fromMany(applications int, example string) string {
	return fmt.Sprintf("The topics are from %s, such as %s. ", counted(int64(applications), "client"), example)
}

func (p *planner) whenUnusedGo() string { return pubsub.WhenUnusedGo(p.m.QmgrDef().Int("TREELIFE")) }

func (p *planner) shortenTreeLife() Remedy {
	life := p.m.QmgrDef().Int("TREELIFE")
	if life > 0 && life <= shortTreeLife {
		return Remedy{Effect: pubsub.WhenUnusedGo(life)}
	}
	elsewhere := ""
	if !p.branch.Root || p.match != "" {
		elsewhere = fmt.Sprintf(" and %s from the rest of the tree", number(max(int64(p.m.Topics().UnusedCount())-p.total.Unused, 0)))
	}
	alter := statement.Statement{Verb: "ALTER", Kind: "QMGR", Items: []attr.Item{statement.Option("TREELIFE", fmt.Sprint(shortTreeLife))}}
	return Remedy{ID: "treelife", Label: "Shorten TREELIFE", Commands: []string{alter.String()},
		Effect: fmt.Sprintf("Removes %s from %s%s within %d seconds, and then their unused parents. No message is lost. "+
			"The setting stays until you restore TREELIFE(%d).", counted(p.total.Unused, "unused topic"),
			p.where(p.total.Pattern), elsewhere, shortTreeLife, life)}
}

func (p *planner) deleteAbandoned(subs []*pubsub.Sub) (r Remedy) {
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
	}
	if len(r.Commands) == 0 {
		return Remedy{Effect: "The subscriptions are open or deliver to named queues. Remove those that you no longer need with DELETE SUB."}
	}
	slices.Sort(r.Commands)
	what := counted(int64(len(r.Commands)), "durable subscription")
	r.ID, r.Label, r.Discards = "subscriptions", "Delete "+what, &messages
	r.Effect = fmt.Sprintf("Removes %s that no application has open from %s, and discards %s. %s", what, p.where(p.total.Pattern),
		counted(messages, "waiting message"), p.then())
	return r
}

// disconnect takes the connection of each holder.
func (p *planner) disconnect(conns []string, holder string) (r Remedy) {
	conns = slices.DeleteFunc(conns, func(id string) bool { return id == "" })
	if len(conns) == 0 {
		return Remedy{Effect: "The applications must close their handles."}
	}
	holders := counted(int64(len(conns)), holder)
	for i, id := range conns {
		conns[i] = pubsub.ShortConn(id)
	}
	slices.Sort(conns)
	conns = slices.Compact(conns)
	for _, id := range conns {
		r.Commands = append(r.Commands, "STOP CONN("+id+")")
	}
	what := counted(int64(len(r.Commands)), "connection")
	r.ID, r.Label = holder, "Close "+what
	r.Effect = fmt.Sprintf("Removes %s from %s by ending %s%s, with all other handles. Uncommitted work is backed out. %s", holders,
		p.where(p.total.Pattern), what, p.ofApplications(conns), p.whenUnusedGo())
	return r
}

// ofApplications names the applications of a sorted list of connections. They need not be those that added the topics.
func (p *planner) ofApplications(conns []string) string {
	var names []string
	for row := range p.m.ConnRows(qmgr.ConnFilter{}) {
		if _, found := slices.BinarySearch(conns, row["CONN"]); found && row["APPLTAG"] != "" {
			names = append(names, row["APPLTAG"])
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	switch more := len(names) - namedApplications; {
	case len(names) == 0:
		return ""
	case more > 0:
		return fmt.Sprintf(" of %s and %d more", strings.Join(names[:namedApplications], ", "), more)
	}
	return " of " + strings.Join(names, ", ")
}
