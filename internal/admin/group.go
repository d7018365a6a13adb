package admin

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// DisplayWith answers a DISPLAY of objects from the queue manager's definitions and those of its queue-sharing group.
// It returns nil for any other DISPLAY.
func DisplayWith(r *executor.Request, definitions []*objdef.Def) *attr.Reply {
	x := &exec{Request: r, m: r.Manager(), c: r.Command()}
	spec, ok := displaySpecs[x.c.Object]
	if !ok {
		return nil
	}
	for _, d := range definitions {
		if o := r.Unregistered(d); o != nil && slices.Contains(spec.classes, o.Class) && objdef.Generic(x.c.Name, d.Name) {
			x.groupObjects = append(x.groupObjects, o)
		}
	}
	return x.displayDefs()
}

// inGroup reports whether the queue manager is in a queue-sharing group.
func (x *exec) inGroup() bool { return !objdef.Blank(x.m.QmgrDef().Get("QSGNAME")) }

// groupAttributes are the z/OS attributes that ALL includes in a queue-sharing group.
var groupAttributes = []string{"QSGDISP", "CFSTRUCT", "QSGNAME", "IGQ", "IGQAUT", "IGQUSER", "SQQMNAME"}

func (x *exec) showsGroupAttribute(d *objdef.Def, a *attr.Attr) bool {
	return d.Kind == "CFSTRUCT" || slices.Contains(groupAttributes, a.Name) && x.inGroup()
}
