package export

import (
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// readGroup collects the definitions of the queue manager's queue-sharing group, if it has one.
func (e *exporter) readGroup() {
	if e.m.Group() == nil {
		return
	}
	definitions, err := e.m.Group().Definitions()
	if err != nil {
		e.comment("the queue-sharing group is not available: its definitions may be missing or out of date")
	}
	e.group = map[objdef.Class]map[string]*objdef.Def{}
	for _, d := range definitions {
		class := objdef.ClassOf(d.Kind)
		if e.group[class] == nil {
			e.group[class] = map[string]*objdef.Def{}
		}
		e.group[class][d.Name] = d
	}
}

// groupObjects writes the QSGDISP(GROUP) definitions of a class, which must precede their copies.
func (e *exporter) groupObjects(class objdef.Class, templates bool) {
	for _, name := range slices.Sorted(maps.Keys(e.group[class])) {
		d := e.group[class][name]
		if !e.o.named(name) || isTemplate(d) != templates || !e.o.sees(d) {
			continue
		}
		var base *objdef.Def
		if !e.o.All {
			base = e.base(d)
		}
		e.write(define(d, e.items(d, base)))
	}
}
