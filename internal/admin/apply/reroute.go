package apply

import (
	"cmp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Between two commands, a message could take a route that neither the old nor the new definitions have. So if a plan changes any route,
// all those commands run while puts pause, and those for topic objects and subscriptions are one transaction, the switch. Queues accept
// more before the pause, and less only after it.

// routeAttributes decide where a message goes.
var routeAttributes = map[objdef.Class][]string{
	objdef.ClassQueue: {"TARGET", "TARGTYPE", "RNAME", "RQMNAME", "XMITQ", "USAGE", "STREAMQ", "STRMQOS"},
	objdef.ClassQmgr:  {"DEFXMITQ"},
	objdef.ClassSub:   {"DEST", "DESTQMGR", "DESTCORL", "REQONLY"},
	objdef.ClassTopic: append(topicKeywords(), "CUSTOM"), // that can hold a CAPEXPRY
}

func topicKeywords() (keywords []string) {
	for a := range pubsub.NumAttrs {
		keywords = append(keywords, a.String())
	}
	return keywords
}

func isTemplate(k qmgr.Key) bool {
	return k == qmgr.Key{Class: objdef.ClassSub, Name: qmgr.TemplateSub} || k == qmgr.Key{Class: objdef.ClassTopic, Name: qmgr.TemplateTopic}
}

// isOfTree reports whether a change is of a topic object or subscription in the topic tree.
func (c *change) isOfTree() bool {
	return (c.Class == objdef.ClassTopic || c.Class == objdef.ClassSub) && !isTemplate(c.Key)
}

// deletesFirst reports whether a change needs a DELETE.
func (c *change) deletesFirst() bool {
	return c.live != nil && (c.target == nil || c.moves || statement.Replaces(c.live, c.target))
}

// reroutes reports whether a change can take messages from a route that exists.
func (c *change) reroutes() bool {
	keywords, routes := routeAttributes[c.Class]
	switch {
	case !routes, isTemplate(c.Key):
		return false
	case c.live == nil:
		return c.target != nil && c.Class == objdef.ClassTopic && c.target.Get("WILDCARD") == "BLOCK"
	case c.target == nil: // a queue is deleted after the routes that lead to it
		return c.isOfTree()
	}
	return c.deletesFirst() || slices.ContainsFunc(keywords, func(keyword string) bool {
		if keyword == "DESTCORL" && c.target.Get(keyword) == "" { // see statement.Goal
			return c.live.Get(keyword) != c.live.Get("SUBID")
		}
		return c.live.Get(keyword) != c.target.Get(keyword)
	})
}

// findRerouted returns the objects that change during the pause. It is empty if the plan needs none.
func (p *planner) findRerouted() map[qmgr.Key]bool {
	rerouted := map[qmgr.Key]bool{}
	for _, c := range p.changes {
		if c.reroutes() {
			rerouted[c.Key] = true
		}
	}
	if len(rerouted) == 0 && !p.addsAmongLevels() {
		return nil
	}
	for _, c := range p.changes {
		if c.isOfTree() { // a new one can take over from any other
			rerouted[c.Key] = true
		}
	}
	return rerouted
}

// addsAmongLevels reports whether the plan adds several subscriptions, of which the first could take publications from another SUBLEVEL.
func (p *planner) addsAmongLevels() bool {
	var added []*objdef.Def
	for _, c := range p.byClass[objdef.ClassSub] {
		if c.live == nil && c.target != nil {
			added = append(added, c.target)
		}
	}
	hasOtherLevel := func(d *objdef.Def) bool { return d.Int("SUBLEVEL") != 1 }
	return len(added) > 1 &&
		(slices.ContainsFunc(added, hasOtherLevel) || slices.ContainsFunc(p.manager.Definitions("*", objdef.ClassSub), hasOtherLevel))
}

// refuseDoomedTopics is called if callers must be admitted before the switch. It refuses the plan if they could use a topic object that
// only the old definitions have.
func (p *planner) refuseDoomedTopics() {
	records := p.scratch.Definitions(objdef.ClassAuthrec)
	for _, c := range p.byClass[objdef.ClassTopic] {
		grants := func(d *objdef.Def) bool {
			r := access.RecordOf(d)
			return r.Type == "TOPIC" && r.Auths != 0 && auth.MatchProfile(r.Profile, c.Name)
		}
		if c.isOfTree() && c.deletesFirst() && slices.ContainsFunc(records, grants) {
			p.refuse(c, noSafeOrder)
		}
	}
}

// deepestFirst sorts the changes of topic objects so that a new one takes effect only on the topics that will inherit from it.
func deepestFirst(changes []*change) {
	depth := func(c *change) int { return strings.Count(cmp.Or(c.target, c.live).Get("TOPICSTR"), "/") }
	slices.SortStableFunc(changes, func(a, b *change) int { return depth(b) - depth(a) })
}

// acceptingBoth returns the next definition of a queue or the queue manager, with those present values that accept more.
func acceptingBoth(next, present *objdef.Def) *objdef.Def {
	if present == nil || statement.Replaces(present, next) {
		return next
	}
	var kept []string
	for _, limit := range []string{"MAXDEPTH", "MAXMSGL"} {
		if present.Int(limit) > next.Int(limit) {
			kept = append(kept, limit)
		}
	}
	for _, setting := range []string{"PUT", "PSCLUS"} {
		if next.Get(setting) == "DISABLED" {
			kept = append(kept, setting)
		}
	}
	return withValuesOf(next, present, kept...)
}

// reroute adds the steps that run during the pause.
func (p *planner) reroute(adapt func(*objdef.Def) *objdef.Def) {
	p.refuseSharedGaps()
	first := len(p.steps)
	for _, class := range []objdef.Class{objdef.ClassQueue, objdef.ClassQmgr} {
		for _, c := range p.byClass[class] {
			if p.rerouted[c.Key] && c.target != nil {
				p.reachExceptAdmission(c, acceptingBoth(adapt(c.target), c.live))
			}
		}
	}
	for _, s := range p.steps[first:] {
		if s.command.Verb == "ALTER" {
			s.way = overlapping
		}
	}
	// A group stores its definitions one by one, so its topic objects cannot be part of a transaction.
	ofGroup := slices.ContainsFunc(p.byClass[objdef.ClassTopic], (*change).isOfGroup)
	if ofGroup {
		p.replaceAll(adapt, objdef.ClassTopic)
	}
	firstSwitched := len(p.steps)
	p.replaceAll(adapt, objdef.ClassTopic, objdef.ClassSub)
	for i, s := range p.steps[first:] {
		s.paused = true
		if first+i >= firstSwitched {
			s.way = switched
		}
	}
}

// replaceAll changes the objects of the topic tree. The deletions come first, because they free names and topic strings.
func (p *planner) replaceAll(adapt func(*objdef.Def) *objdef.Def, classes ...objdef.Class) {
	for _, class := range slices.Backward(classes) {
		for _, c := range p.byClass[class] {
			if c.isOfTree() && c.deletesFirst() && !p.replaced[c] {
				p.reach(c, nil)
			}
			p.replaced[c] = true
		}
	}
	for _, class := range classes {
		for _, c := range p.byClass[class] {
			if c.isOfTree() && c.target != nil {
				p.reach(c, adapt(c.target))
			}
		}
	}
}
