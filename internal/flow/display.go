package flow

import (
	"cmp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// row is one object of a DISPLAY, by keyword.
type row = map[string]string

func show(c *attr.Command, rows []row, always ...string) *attr.Reply {
	if refusal := command.CheckFilter(c); refusal != nil {
		return refusal
	}
	return command.OrElse(command.ShowRows(c, c.Kind, command.Select(c, always, nil), rows),
		command.NotFoundOf(objdef.Class(c.Object), c.Name))
}

func definitionRow(d *objdef.Def) row {
	values := row{}
	for i, a := range d.Schema.Attrs {
		if a.Display == attr.Yes {
			values[a.Name] = d.Val(i)
		}
	}
	return values
}

func (e *Engine) displayObjects(r *executor.Request) *attr.Reply {
	c := r.Command()
	if c.Has("SOURCE") && !r.Identity().Admin {
		return command.Failed(mqi.MQRC_NOT_AUTHORIZED, msgRejected, "only an administrator can display the SOURCE of ESQL")
	}
	var rows []row
	for _, d := range e.qm.Definitions(c.Name, objdef.Class(c.Object)) {
		values := definitionRow(d)
		if !c.Has("SOURCE") {
			delete(values, "SOURCE")
		}
		rows = append(rows, values)
	}
	return show(c, rows)
}

// selected reports whether a definition matches selectors such as FLOW(name).
func selected(c *attr.Command, d *objdef.Def, keys ...string) bool {
	return !slices.ContainsFunc(keys, func(key string) bool { return !objdef.Generic(cmp.Or(command.ParamOf(c, key), "*"), d.Get(key)) })
}

func (e *Engine) displayNodes(r *executor.Request) *attr.Reply {
	c := r.Command()
	var rows []row
	for _, d := range e.qm.Definitions("*", graph.ClassNode) {
		if n := graph.NodeOf(d); objdef.Generic(c.Name, n.Name) && selected(c, d, "FLOW") {
			n.Attrs["FNODE"] = n.Name
			for _, key := range []string{"FLOW", "NTYPE", "ALTDATE", "ALTTIME"} {
				n.Attrs[key] = d.Get(key)
			}
			rows = append(rows, n.Attrs)
		}
	}
	return show(c, rows, "FLOW", "NTYPE")
}

func (e *Engine) displayWires(r *executor.Request) *attr.Reply {
	c := r.Command()
	var rows []row
	for _, flow := range e.qm.Definitions(c.Name, graph.ClassFlow) {
		for _, d := range graph.SortWires(e.parts(flow.Name, graph.ClassWire)) {
			if selected(c, d, "FROM", "TO") {
				rows = append(rows, definitionRow(d))
			}
		}
	}
	return show(c, rows, "FROM", "FTERM", "TO", "TTERM")
}
