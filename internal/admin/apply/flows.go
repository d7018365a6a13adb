package apply

import (
	"cmp"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// changedFlows returns, by name, one change for each flow that differs in any part, or must be deployed again.
func (p *planner) changedFlows() map[string]*change {
	flows := map[string]*change{}
	for _, c := range slices.Concat(p.byClass[graph.ClassFlow], p.byClass[graph.ClassNode], p.byClass[graph.ClassWire], p.staleFlows()) {
		flows[flowOf(c.Key)] = cmp.Or(flows[flowOf(c.Key)], c)
	}
	return flows
}

func (p *planner) flow(name string) *objdef.Def {
	return p.flows[qmgr.Key{Class: graph.ClassFlow, Name: name}]
}

// flowsHaveUsers reports whether a changed flow has a USERID, whose authority it needs in order to start.
func (p *planner) flowsHaveUsers() bool {
	for name := range p.changedFlows() {
		if d := p.flow(name); d != nil && !objdef.Blank(d.Get("USERID")) {
			return true
		}
	}
	return false
}

// asksToStart reports whether the scripts start a flow.
func (p *planner) asksToStart(flow string) bool {
	return slices.ContainsFunc(p.operations, func(o diff.Operation) bool {
		return o.Parsed.Verb == "START" && o.Parsed.Object == "FLOW" && o.Parsed.Name == flow
	})
}

// replaceFlows defines each changed flow again as a whole, which also orders its wires. Those that run, before or after, change in one
// deployment with the ESQL and the policies. The others need not be complete, which a deployment would demand.
func (p *planner) replaceFlows() {
	changed := p.changedFlows()
	var names, stopped []string
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		switch {
		case p.FlowRuns(name) && p.restart == RestartNone:
			p.refuse(changed[name], "flow "+name+" is running, and cannot change without a restart; stop it, or omit --no-restart")
		case p.FlowRuns(name) || p.asksToStart(name):
			names = append(names, name)
		default:
			stopped = append(stopped, name)
		}
	}
	p.defineFlows(stopped, changed)
	if p.restart == RestartNone { // outside a deployment, the running flows keep the ESQL and the policies that they have
		p.defineLibraries()
		p.inOneDeployment(func() {
			p.defineFlows(names, changed)
			p.startFlows(names, changed)
		})
		p.deleteLibraries()
		return
	}
	p.inOneDeployment(func() {
		for _, name := range names {
			if p.FlowRuns(name) {
				p.controlFlow("STOP", name, changed[name])
			}
		}
		p.defineLibraries()
		p.defineFlows(names, changed)
		p.deleteLibraries()
		p.startFlows(names, changed)
	})
}

// inOneDeployment makes one deployment of the steps that add adds.
func (p *planner) inOneDeployment(add func()) {
	first := len(p.steps)
	add()
	for _, s := range p.steps[first:] {
		s.way = deployed
	}
}

// controlFlow adds a START or STOP. For a running flow it is only printed: the deployment restarts that flow by itself, unless
// an operator has stopped it meanwhile.
func (p *planner) controlFlow(verb, name string, c *change) {
	s := statement.Statement{Verb: verb, Kind: "FLOW", Name: name, Items: []attr.Item{statement.Option("IGNSTATE", "YES")}}
	if added := p.add(s, c); added != nil {
		added.onlyForRunmqsc = verb == "STOP" || p.FlowRuns(name) || !p.asksToStart(name)
	}
}

func (p *planner) startFlows(names []string, changed map[string]*change) {
	for _, name := range names {
		if p.flow(name) != nil {
			p.controlFlow("START", name, changed[name])
		}
	}
}

func (p *planner) libraries() []*change {
	return slices.Concat(p.byClass[graph.ClassESQL], p.byClass[graph.ClassPolicy])
}

func (p *planner) defineLibraries() {
	for _, c := range p.libraries() {
		if c.target != nil {
			p.add(statement.FlowObject(c.target, false), c)
		}
	}
}

func (p *planner) deleteLibraries() {
	for _, c := range p.libraries() {
		if c.target == nil {
			p.add(statement.Delete(c.live), c)
		}
	}
}

func (p *planner) defineFlows(names []string, changed map[string]*change) {
	parts := map[qmgr.Key][]*objdef.Def{} // by class and flow
	for k, d := range p.flows {
		owner := qmgr.Key{Class: k.Class, Name: flowOf(k)}
		parts[owner] = append(parts[owner], d)
	}
	sorted := func(class objdef.Class, flow string) []*objdef.Def {
		return slices.SortedFunc(slices.Values(parts[qmgr.Key{Class: class, Name: flow}]), byName)
	}
	for _, name := range names {
		if p.flow(name) == nil {
			p.add(statement.Statement{Verb: "DELETE", Kind: "FLOW", Name: name}, changed[name])
			continue
		}
		wires := sorted(graph.ClassWire, name)
		slices.SortStableFunc(wires, func(a, b *objdef.Def) int { return cmp.Compare(a.Int("DEFORDER"), b.Int("DEFORDER")) })
		for _, d := range slices.Concat(sorted(graph.ClassFlow, name), sorted(graph.ClassNode, name), wires) {
			p.add(statement.FlowObject(d, false), changed[name])
		}
	}
}

func byName(a, b *objdef.Def) int { return cmp.Compare(a.Name, b.Name) }
