package apply

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// operate adds the restarts, and decides about the commands of the scripts that define nothing. None runs on every apply.
func (p *planner) operate() {
	p.putIntoEffect() // first, because a listener may leave the port that a new one needs
	changedFlows, created, seen := p.changedFlows(), map[qmgr.Key]bool{}, map[string]bool{}
	for _, c := range p.changes {
		created[c.Key] = c.live == nil && c.target != nil
	}
	for _, o := range p.operations {
		c := o.Parsed
		text, k := mqsc.CommandText(c), qmgr.Key{Class: objdef.Class(c.Object), Name: c.Name}
		switch {
		case seen[text], c.Object == "FLOW" && c.Verb == "START" && (changedFlows[c.Name] != nil || p.FlowRuns(c.Name)):
		case c.Verb == "START" && p.isRunning(k), p.refreshes(loadedBy(c)):
		case c.Verb == "START" && (created[k] || p.staysRunning(k)):
			p.try(&step{text: text, command: c, place: o.Place, repeated: p.staysRunning(k)})
		default:
			p.notRun = append(p.notRun, o.Note)
		}
		seen[text] = true
	}
	p.startNew()
}

// isRunning is for listeners and services.
func (s *Service) isRunning(k qmgr.Key) (running bool) {
	if o := s.manager.Lookup(k.Class, k.Name); o != nil && (k.Class == objdef.ClassListener || k.Class == objdef.ClassService) {
		_, running = o.RunStatus()
	}
	return running
}

// isStopped reports whether a listener or service should run, and does not.
func (s *Service) isStopped(k qmgr.Key) bool {
	return startsWithQueueManager((&unapplied.Catalog{Live: s.manager}).Definition(k)) && !s.isRunning(k)
}

// staysRunning reports whether an object runs until it is stopped, so that its state tells whether it needs a START.
func (p *planner) staysRunning(k qmgr.Key) bool {
	d := p.scratch.Definition(k)
	return d != nil && (d.Kind == "LISTENER" || d.Kind == "SERVICE" && d.Get("SERVTYPE") == "SERVER")
}

// loadedBy returns what a REFRESH SECURITY loads: unapplied.Keys or unapplied.ConnAuth. It returns the zero key for other commands.
func loadedBy(c *attr.Command) qmgr.Key {
	switch {
	case c.Verb != "REFRESH" || c.Object != "SECURITY":
		return qmgr.Key{}
	case c.Peek("TYPE") == "SSL":
		return unapplied.Keys
	}
	return unapplied.ConnAuth
}

// refreshes reports whether a step so far loads the keys or CONNAUTH.
func (p *planner) refreshes(k qmgr.Key) bool {
	return k.Class == unapplied.ClassSecurity && slices.ContainsFunc(p.steps, func(s *step) bool { return loadedBy(s.command) == k })
}

// asksToRefresh returns the first command of the scripts that loads the keys or CONNAUTH.
func (p *planner) asksToRefresh(k qmgr.Key) (_ diff.Operation, found bool) {
	if k.Class != unapplied.ClassSecurity {
		return diff.Operation{}, false
	}
	i := slices.IndexFunc(p.operations, func(o diff.Operation) bool { return loadedBy(o.Parsed) == k })
	if i < 0 {
		return diff.Operation{}, false
	}
	return p.operations[i], true
}
