package flow

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// ScratchCommands returns the handlers that edit flows, and check their starts, on one executor.Scratch. They know which flows run now.
func (e *Engine) ScratchCommands() []executor.Command {
	scratch := e.newScratch()
	for _, f := range e.allFlows() {
		scratch.remember(f)
	}
	definesFanIn := e.fanInCheck()
	scratch.owned = slices.DeleteFunc(e.stalledWith(noFanIn), func(s stalled) bool { return !definesFanIn(s.aggregate) })
	return scratch.commandsOnCopy()
}

// newScratch returns an engine for a copy of the definitions. It starts no flow.
func (e *Engine) newScratch() *Engine {
	scratch := New(e.opt)
	scratch.compat, scratch.compiler = e.compat, e.compiler
	return scratch
}

func (e *Engine) commandsOnCopy() (list []executor.Command) {
	handlers := map[string]func(*executor.Request) *attr.Reply{"DEFINE": e.edit, "ALTER": e.edit, "DELETE": e.edit, "START": e.tryStart}
	for _, c := range e.Commands() {
		if run := handlers[c.Verb]; run != nil {
			c.Run = func(r *executor.Request) *attr.Reply {
				e.qm = r.Manager()
				return run(r)
			}
			list = append(list, c)
		}
	}
	return list
}

// tryStart returns the errors of START FLOW for a flow that is defined. It cannot tell whether the storage queues can be loaded.
func (e *Engine) tryStart(r *executor.Request) *attr.Reply {
	name := r.Command().Name
	stopped := func(f *flow) bool { return !r.Runs(qmgr.Key{Class: graph.ClassFlow, Name: f.graph.Name}, f.active()) }
	if f := e.flow(name); f != nil && !stopped(f) {
		return findingsReply(nil)
	}
	p := e.prepare(e.definition(graph.ClassFlow, name))
	p.checkAgainst(slices.DeleteFunc(e.relatedFlows(p.flow), stopped))
	e.remember(p.flow)
	definesFanIn := e.fanInCheck()
	for _, s := range e.owned {
		if !definesFanIn(s.aggregate) {
			r.Scratch().Doubt(s.String() + " would have no fan-in")
		}
	}
	return findingsReply(slices.DeleteFunc(p.found, func(f graph.Finding) bool { return f.Severity != graph.Error }))
}
