package unapplied

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Classes are those of the definitions that a Source may read.
var Classes = []objdef.Class{objdef.ClassQmgr, objdef.ClassAuthinfo, objdef.ClassChannel, objdef.ClassListener, objdef.ClassService,
	graph.ClassESQL, graph.ClassPolicy}

// QmgrKey is the key of the queue manager's own definition.
var QmgrKey = qmgr.Key{Class: objdef.ClassQmgr, Name: objdef.QmgrName}

// KeyOf returns the key of a definition.
func KeyOf(d *objdef.Def) qmgr.Key {
	if d.Kind == "QMGR" {
		return QmgrKey
	}
	return qmgr.Key{Class: objdef.ClassOf(d.Kind), Name: d.Name}
}

// Catalog is the definitions of a queue manager, as they are or as a plan would leave them.
type Catalog struct {
	Live *qmgr.Manager
	// Planned replaces live definitions. A nil value stands for a deletion.
	Planned map[qmgr.Key]*objdef.Def
	// Redacted says that Planned has no secrets, and that its author may learn nothing about the files that it names.
	Redacted bool
}

// Definition returns an object, or nil.
func (c *Catalog) Definition(k qmgr.Key) *objdef.Def {
	if d, planned := c.Planned[k]; planned {
		return d
	}
	if o := c.Live.Lookup(k.Class, k.Name); o != nil {
		return o.Def()
	}
	return nil
}

// Definitions returns the objects of a class, in no order.
func (c *Catalog) Definitions(class objdef.Class) []*objdef.Def {
	defs := slices.DeleteFunc(c.Live.Definitions("*", class), func(d *objdef.Def) bool {
		_, planned := c.Planned[KeyOf(d)]
		return planned
	})
	for k, d := range c.Planned {
		if k.Class == class && d != nil {
			defs = append(defs, d)
		}
	}
	return defs
}

// Reading pairs a definition from a start with that of the same object in the catalog.
func (c *Catalog) Reading(then *objdef.Def, keywords []string) Reading {
	return Reading{Then: then, Now: c.Definition(KeyOf(then)), Keywords: keywords}
}

// InstancesOf returns the Run of the open instances that started with one definition of a channel.
func (c *Catalog) InstancesOf(then *objdef.Def, keywords []string, instances int) Run {
	return Run{Key: KeyOf(then), Read: []Reading{c.Reading(then, keywords)}, Instances: instances}
}
