package flow

import (
	"cmp"
	"slices"
)

// roster finds flows by what only one running flow can serve: an aggregate name or a URL path.
type roster map[claim][]*flow

type claim struct{ aggregate, path string }

func (f *flow) claims() (list []claim) {
	for _, fan := range f.fanIns {
		list = append(list, claim{aggregate: fan.name})
	}
	for _, in := range f.httpInputs {
		list = append(list, claim{path: in.path})
	}
	return list
}

func rosterOf(flows ...*flow) roster {
	r := roster{}
	for _, f := range flows {
		r.add(f)
	}
	return r
}

func (r roster) add(f *flow) {
	for _, c := range f.claims() {
		r[c] = append(r[c], f)
	}
}

func (r roster) remove(f *flow) {
	for _, c := range f.claims() {
		if r[c] = slices.DeleteFunc(r[c], func(other *flow) bool { return other == f }); len(r[c]) == 0 {
			delete(r, c)
		}
	}
}

// fanIn returns the AGGREPLY node for an aggregate name, or nil.
func (r roster) fanIn(name string) *fanIn { return fanInAmong(r[claim{aggregate: name}], name) }

// related returns, in name order, the other flows that serve an aggregate name or a URL path of f.
func (r roster) related(f *flow) (flows []*flow) {
	for _, b := range f.bindings {
		flows = append(flows, r[claim{aggregate: b.name}]...)
	}
	for _, in := range f.httpInputs {
		flows = append(flows, r[claim{path: in.path}]...)
	}
	slices.SortFunc(flows, func(a, b *flow) int { return cmp.Compare(a.graph.Name, b.graph.Name) })
	return slices.DeleteFunc(slices.Compact(flows), func(other *flow) bool { return other == f })
}

func fanInAmong(flows []*flow, name string) *fanIn {
	for _, f := range flows {
		for _, fan := range f.fanIns {
			if fan.name == name {
				return fan
			}
		}
	}
	return nil
}

// relatedFlows is roster.related for the latest run of each flow.
func (e *Engine) relatedFlows(f *flow) []*flow {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.roster.related(f)
}

// fanInOf returns the running AGGREPLY node for an aggregate name, or nil.
func (e *Engine) fanInOf(name string) *fanIn {
	e.mu.Lock()
	flows := slices.Clone(e.roster[claim{aggregate: name}])
	e.mu.Unlock()
	return fanInAmong(onlyActive(flows), name)
}

func onlyActive(flows []*flow) []*flow {
	return slices.DeleteFunc(flows, func(f *flow) bool { return !f.active() })
}
