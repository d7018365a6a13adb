package netview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// Limits of one view.
const (
	MaxHops     = 64
	MaxManagers = 1000
	maxRoutes   = 3  // that are tried to one queue manager
	maxParallel = 32 // inquiries
)

// Answer is the outcome of an inquiry: a report, or why there is none.
type Answer struct {
	Report *Report `json:"report,omitempty"`
	Reason string  `json:"reason,omitempty"`
	Silent bool    `json:"silent,omitempty"` // a message was sent, and nothing came back
}

// Ask sends an inquiry to the last queue manager of a path, by way of the others. It is called concurrently.
type Ask func(path []string) Answer

// node is a queue manager that has been named.
type node struct {
	name     string
	report   *Report
	path     []string // on which it has answered
	via      *node    // through which it has answered, or else the first that named it
	untried  []*node  // that name it
	attempts int
	reason   string
	silent   []Finding // for each route on which nothing came back
}

type exploration struct {
	nodes     []*node // in the order of discovery
	byName    map[string]*node
	truncated bool
}

// Explore asks each queue manager that a report names, the nearest first.
func Explore(local *Report, ask Ask) *View {
	root := &node{name: local.Name, report: local}
	x := &exploration{nodes: []*node{root}, byName: map[string]*node{root.name: root}}
	x.addPartners(root)
	for due := x.due(); len(due) > 0; due = x.due() {
		var wg sync.WaitGroup
		slots := make(chan struct{}, maxParallel)
		for _, n := range due {
			slots <- struct{}{}
			wg.Go(func() {
				n.tryNextRoute(ask)
				<-slots
			})
		}
		wg.Wait()
		for _, n := range due {
			if n.report != nil {
				x.addPartners(n)
			}
		}
	}
	view := &View{Truncated: x.truncated}
	x.appendBranch(view, root, 0)
	return view
}

func (x *exploration) addPartners(from *node) {
	for _, name := range from.report.partners() {
		n := x.byName[name]
		if n == nil && len(x.nodes) == MaxManagers {
			x.truncated = true
			continue
		}
		if n == nil {
			n = &node{name: name, via: from}
			x.nodes, x.byName[name] = append(x.nodes, n), n
		}
		if n.report != nil {
			continue
		}
		switch obstacle := from.report.obstacle(name); {
		case obstacle != "":
			n.reason = cmp.Or(n.reason, obstacle)
		case len(from.path) == MaxHops:
			n.reason = cmp.Or(n.reason, fmt.Sprintf("it is more than %d hops away", MaxHops))
		default:
			n.untried = append(n.untried, from)
		}
	}
}

func (x *exploration) due() (list []*node) {
	for _, n := range x.nodes {
		if n.report == nil && len(n.untried) > 0 && n.attempts < maxRoutes {
			list = append(list, n)
		}
	}
	return list
}

func (n *node) tryNextRoute(ask Ask) {
	via := n.untried[0]
	n.untried, n.attempts = n.untried[1:], n.attempts+1
	path := append(slices.Clip(via.path), n.name)
	switch answer := ask(path); {
	case answer.Report == nil:
		n.reason = cmp.Or(n.reason, answer.Reason, "its answer is empty")
		if answer.Silent {
			cause := strings.TrimPrefix(answer.Reason, "from "+via.name+": ")
			n.silent = append(n.silent, Finding{Kind: "route from", Name: via.name, Problem: "No answer", Cause: cause})
		}
	case answer.Report.Name != n.name:
		n.reason = cmp.Or(n.reason, fmt.Sprintf("on %s, that name leads to queue manager %s", via.name, answer.Report.Name))
	default:
		n.report, n.path, n.via = answer.Report, path, via
	}
}

func (x *exploration) appendBranch(view *View, n *node, hops int) {
	m := Manager{Report: Report{Name: n.name}, State: Unknown, Reason: n.reason, Hops: hops, Roles: cmp.Or(n.via, n).report.rolesOf(n.name)}
	if n.via != nil {
		m.Via = n.via.name
	}
	if n.report != nil {
		m.Report, m.Roles = *n.report, n.report.withOwnRoles(m.Roles)
		m.Findings = slices.Concat(m.Findings, n.silent)
		m.State, m.Reason = m.state(), ""
	}
	view.Managers = append(view.Managers, m)
	for _, next := range x.nodes {
		if next.via == n {
			x.appendBranch(view, next, hops+1)
		}
	}
}
