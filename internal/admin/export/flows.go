package export

import (
	"cmp"

	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// flows writes the message flow objects. They come last, after everything that IBM MQ also understands.
func (e *exporter) flows() {
	if e.o.MQOnly || !e.o.wants(graph.ClassFlow) {
		return
	}
	pattern := cmp.Or(e.o.Name, "*")
	for _, d := range e.m.Definitions(pattern, graph.ClassESQL) {
		e.esql(d)
	}
	for _, d := range e.m.Definitions(pattern, graph.ClassPolicy) {
		e.flowObject(d)
	}
	for _, d := range e.m.Definitions(pattern, graph.ClassFlow) {
		e.flowObject(d)
		for _, node := range e.m.Definitions(graph.Key(d.Name, "*"), graph.ClassNode) {
			e.flowObject(node)
		}
		for _, wire := range graph.SortWires(e.m.Definitions(graph.Key(d.Name, "*"), graph.ClassWire)) {
			e.flowObject(wire)
		}
	}
}

func (e *exporter) flowObject(d *objdef.Def) { e.write(statement.FlowObject(d, e.o.All)) }

func (e *exporter) esql(d *objdef.Def) {
	if e.o.Sees != nil {
		e.comment("ESQL(" + d.Name + ") is exported only for an administrator")
		return
	}
	e.flowObject(d)
}
