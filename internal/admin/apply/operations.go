package apply

import (
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// operate decides about the commands of the scripts that define nothing. None runs on every apply.
func (p *planner) operate() {
	changedFlows, created, seen := p.changedFlows(), map[qmgr.Key]bool{}, map[string]bool{}
	for _, c := range p.changes {
		created[c.Key] = c.live == nil && c.target != nil
	}
	for _, o := range p.operations {
		c := o.Parsed
		text, k := mqsc.CommandText(c), qmgr.Key{Class: objdef.Class(c.Object), Name: c.Name}
		switch {
		case seen[text], c.Object == "FLOW" && c.Verb == "START" && (changedFlows[c.Name] != nil || p.FlowRuns(c.Name)):
		case c.Verb == "START" && p.isRunning(k):
		case c.Verb == "START" && (created[k] || p.staysRunning(k)), p.refreshes(c):
			p.try(&step{text: text, command: c, place: o.Place})
		default:
			p.notRun = append(p.notRun, o.Note)
		}
		seen[text] = true
	}
}

// isRunning is for listeners and services.
func (p *planner) isRunning(k qmgr.Key) (running bool) {
	if o := p.manager.Lookup(k.Class, k.Name); o != nil && (k.Class == objdef.ClassListener || k.Class == objdef.ClassService) {
		_, running = o.RunStatus()
	}
	return running
}

// staysRunning reports whether an object runs until it is stopped, so that its state tells whether it needs a START.
func (p *planner) staysRunning(k qmgr.Key) bool {
	d := p.scratch.Definition(k)
	return d != nil && (d.Kind == "LISTENER" || d.Kind == "SERVICE" && d.Get("SERVTYPE") == "SERVER")
}

// refreshes reports whether a command is a REFRESH SECURITY that the plan's changes call for, or those of a plan that has failed.
func (p *planner) refreshes(c *attr.Command) bool {
	if c.Verb != "REFRESH" || c.Object != "SECURITY" {
		return false
	}
	changes := len(p.steps) > 0 && len(p.byClass[objdef.ClassQmgr])+len(p.byClass[objdef.ClassAuthinfo]) > 0
	return changes || c.Peek("TYPE") == "SSL" && p.AwaitsRefresh("SSL")
}
