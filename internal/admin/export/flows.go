package export

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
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
		e.flowObject(d, d.Name)
	}
	for _, d := range e.m.Definitions(pattern, graph.ClassFlow) {
		e.flowObject(d, d.Name)
		for _, node := range e.m.Definitions(graph.Key(d.Name, "*"), graph.ClassNode) {
			e.flowNode(node)
		}
		for _, wire := range graph.SortWires(e.m.Definitions(graph.Key(d.Name, "*"), graph.ClassWire)) {
			e.flowObject(wire, d.Name)
		}
	}
}

func (e *exporter) flowObject(d *objdef.Def, name string) {
	e.writeChosen(d, name, func(a *attr.Attr) bool { return e.o.All || d.Get(a.Name) != a.Default })
}

func (e *exporter) flowNode(d *objdef.Def) {
	n := graph.NodeOf(d)
	e.writeChosen(d, n.Name, func(a *attr.Attr) bool {
		value, applies := n.Attrs[a.Name]
		return a.Required || applies && (e.o.All || value != graph.Node{Type: n.Type}.Get(a.Name))
	})
}

func (e *exporter) writeChosen(d *objdef.Def, name string, choose func(*attr.Attr) bool) {
	var items []attr.Item
	for i := range d.Schema.Attrs {
		if a := &d.Schema.Attrs[i]; choose(a) {
			items = append(items, attr.Item{Key: a.Name, Val: d.Val(i), Attr: a})
		}
	}
	e.write(d.Kind, name, items, mqsc.FormatOptions{Replace: true})
}

// esql writes the source inline, line by line in every format, so that the export needs no other file.
func (e *exporter) esql(d *objdef.Def) {
	if e.o.Sees != nil {
		e.comment("ESQL(" + d.Name + ") is exported only for an administrator")
		return
	}
	text, err := mqsc.UnescapeSource(d.Get("SOURCE"))
	if esql.CheckForm(text) != nil { // it was stored up to 0.9.0, and DEFINE ESQL would refuse it
		text = []byte(textfile.DecodeLegacy(text))
	}
	if e.err = cmp.Or(e.err, err); e.err == nil {
		_, e.err = fmt.Fprintf(e.w, "DEFINE ESQL(%s) SRCFILE(%s) DESCR(%s) REPLACE SOURCE('-\n%s')\n", mqsc.Quote(d.Name, nil),
			mqsc.Quote(d.Get("SRCFILE"), nil), mqsc.Quote(d.Get("DESCR"), nil), cmp.Or(strings.Join(mqsc.SourceLines(text), "-\n"), " "))
	}
}
