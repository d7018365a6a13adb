package qmgr

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
)

// Catalog returns the owner of the queue manager's definitions.
func (m *Manager) Catalog() *catalog.Catalog[*Object] { return m.catalog }

// Lookup returns an object whose definition is in effect, or nil.
func (m *Manager) Lookup(c Class, name string) *Object { return m.catalog.Lookup(c, name) }

// Defined reports whether there is an object, its definition in force.
func (m *Manager) Defined(c Class, name string) bool { return m.Lookup(c, name) != nil }

// limits are the attributes of the queue manager that every put asks for, parsed once per definition.
type limits struct {
	def      *Def
	maxMsgL  int
	maxUMsgs int
	ccsid    int32
}

func (m *Manager) limits() *limits {
	d := m.QmgrDef()
	if l := m.limit.Load(); l != nil && l.def == d {
		return l
	}
	l := &limits{def: d, maxMsgL: objdef.NumAttr(d, "MAXMSGL", 4194304), maxUMsgs: objdef.NumAttr(d, "MAXUMSGS", 10000),
		ccsid: int32(objdef.NumAttr(d, "CCSID", 1208))}
	m.limit.Store(l)
	return l
}

// QmgrDef returns the queue manager's own definition.
func (m *Manager) QmgrDef() *Def {
	o := m.self.Load()
	if o == nil {
		if o = m.Lookup(ClassQmgr, objdef.QmgrName); o == nil {
			return m.noQmgr
		}
		m.self.Store(o) // it stays as long as the manager
	}
	return o.Def()
}

// List returns the objects that match a name, which may end in an asterisk. Each class is in name order.
func (m *Manager) List(pattern string, classes ...Class) []*Object {
	return m.catalog.List(pattern, classes...)
}

// Definitions returns the definitions in effect for the objects that List finds.
func (m *Manager) Definitions(pattern string, class Class) []*Def {
	var defs []*Def
	for _, o := range m.List(pattern, class) {
		if d := o.Def(); d != nil {
			defs = append(defs, d)
		}
	}
	return defs
}

// localQueues returns the wanted local queues in name order. If wanted is nil, all are.
func (m *Manager) localQueues(wanted func(*Queue) bool) []*Object {
	queues := slices.DeleteFunc(m.catalog.AppendMatching(nil, ClassQueue, ""), func(o *Object) bool {
		return o.Queue == nil || wanted != nil && !wanted(o.Queue)
	})
	slices.SortFunc(queues, compareNames)
	return queues
}

func compareNames(a, b *Object) int { return strings.Compare(a.Name, b.Name) }

// IsModel reports whether a model queue has that name.
func (m *Manager) IsModel(name string) bool {
	o := m.Lookup(ClassQueue, name)
	if o == nil {
		return false
	}
	d := o.Def()
	return d != nil && d.Kind == "QMODEL"
}
