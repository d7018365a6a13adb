// Package netview assembles the reports of many queue managers into one view, and draws it as text. It does no I/O of its own;
// package inquiry fetches the reports.
package netview

import (
	"fmt"
	"slices"
	"strings"
)

// View is the network as one queue manager sees it.
type View struct {
	Managers []Manager `json:"managers"` // depth first, from the one that was asked
	// Truncated says that there are more than MaxManagers.
	Truncated bool `json:"truncated,omitempty"`
}

// State sums up a queue manager.
type State string

// The states. Only OK means that nothing is wrong.
const (
	OK      State = "ok"
	Warning State = "warning"
	Problem State = "problem" // messages are being refused or cannot move
	Partial State = "partial" // nothing is wrong with what the caller may display
	Unknown State = "unknown"
)

// Manager is one queue manager of a view. The report of an unknown one has only its name.
type Manager struct {
	Report
	State  State    `json:"state"`
	Reason string   `json:"reason,omitempty"` // why it is unknown
	Via    string   `json:"via,omitempty"`    // the queue manager before it
	Hops   int      `json:"hops"`
	Roles  []string `json:"roles,omitempty"` // its relations to Via, and its parent, clusters and group, in words
}

// Report is what a queue manager says about itself. Its text must be escaped for display.
type Report struct {
	Name      string     `json:"name"`
	Partial   bool       `json:"partial,omitempty"` // the caller is not an administrator there
	Relations []Relation `json:"relations,omitempty"`
	Links     []Link     `json:"links,omitempty"`
	Findings  []Finding  `json:"findings,omitempty"`
	Recent    []Finding  `json:"recent,omitempty"` // what has happened lately, and may be over
}

// The kinds of Relation.
const (
	Parent  = "parent"
	Child   = "child"
	Cluster = "cluster"
	Group   = "group"
	Sender  = "sender" // it has sent to a receiver or requester here
)

// Relation names a partner. In a cluster or group, a queue manager also lists itself.
type Relation struct {
	Kind   string `json:"kind"`
	QMgr   string `json:"qmgr"`
	In     string `json:"in,omitempty"` // the cluster or group
	Status string `json:"status,omitempty"`
}

// Link is a way on which messages leave a queue manager.
type Link struct {
	To      string `json:"to"`
	Channel string `json:"channel"` // or "intra-group queuing"
	Status  string `json:"status"`
	Queue   string `json:"queue"`
	Backlog int    `json:"backlog"` // -1 if the queue is missing, or the caller may not display it
	Oldest  int64  `json:"oldestSeconds"`
	// Shared says that the queue serves other links too, so that Oldest is an upper limit.
	Shared bool `json:"sharedQueue,omitempty"`
	Down   bool `json:"down,omitempty"`
	// Obstacle says why no inquiry is sent this way.
	Obstacle string `json:"obstacle,omitempty"`
}

// Finding is a diagnosis.Finding, for programs that do not link the server.
type Finding struct {
	Severe  bool   `json:"severe"`
	Kind    string `json:"kind"`
	Name    string `json:"name"`
	Problem string `json:"problem"`
	Cause   string `json:"cause"`

	Effects []Finding `json:"effects,omitempty"`
	Manual  string    `json:"manual,omitempty"`
}

// Count returns the number of queue managers in a state.
func (v *View) Count(state State) (n int) {
	for i := range v.Managers {
		if v.Managers[i].State == state {
			n++
		}
	}
	return n
}

func (r *Report) state() State {
	switch {
	case slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severe }),
		slices.ContainsFunc(r.Links, func(l Link) bool { return l.Down }):
		return Problem
	case len(r.Findings) > 0:
		return Warning
	case r.Partial:
		return Partial
	}
	return OK
}

// partners returns the queue managers that the report names, in order.
func (r *Report) partners() (names []string) {
	for _, relation := range r.Relations {
		names = append(names, relation.QMgr)
	}
	for _, link := range r.Links {
		names = append(names, link.To)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// obstacle says why none of the links to a partner can carry an inquiry. It is blank if one can, or if there is no link.
func (r *Report) obstacle(partner string) (why string) {
	for _, link := range r.Links {
		if link.To != partner {
			continue
		}
		if link.Obstacle == "" {
			return ""
		}
		why = fmt.Sprintf("on %s, %s", r.Name, link.Obstacle)
	}
	return why
}

func (r *Report) rolesOf(partner string) (roles []string) {
	for _, relation := range r.Relations {
		if relation.QMgr == partner && relation.Kind != Sender {
			roles = append(roles, relation.role(r.Name))
		}
	}
	return slices.Compact(roles)
}

// withOwnRoles adds the parent, clusters and group that roles lacks. The route of an inquiry need not follow them.
func (r *Report) withOwnRoles(roles []string) []string {
	var own []string
	for _, relation := range r.Relations {
		if relation.Kind == Parent {
			own = append(own, Relation{Kind: Child, Status: relation.Status}.role(relation.QMgr))
		}
	}
	known := map[string]bool{}
	return slices.DeleteFunc(slices.Concat(roles, own, r.rolesOf(r.Name)), func(role string) bool {
		withoutStatus, _, _ := strings.Cut(role, ":")
		repeated := known[withoutStatus]
		known[withoutStatus] = true
		return repeated
	})
}

// role words what the partner is to the queue manager that has the relation.
func (r Relation) role(owner string) string {
	role := r.Kind + " of " + owner
	if r.In != "" {
		role = r.Kind + " " + r.In
	}
	if r.Status != "" && r.Status != "ACTIVE" {
		role += ": " + r.Status
	}
	return role
}
