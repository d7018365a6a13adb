package qmgr

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/objdef"
)

// registryIndex finds objects by something other than their name without scanning their class. Manager.mu guards it.
type registryIndex struct {
	objects map[key]map[*Object]struct{}
	keys    map[*Object]key
}

// profilePrefix returns the object type and profile that begin an authority record's name, or "".
func profilePrefix(name string) string {
	if parts := strings.SplitN(name, objdef.KeySep, 3); len(parts) == 3 {
		return strings.TrimSuffix(name, parts[2])
	}
	return ""
}

// update indexes an authority record by its profile, and a subscription by its SUBID.
func (x *registryIndex) update(o *Object) {
	k := key{class: o.Class}
	switch d := o.Def(); {
	case o.Class == ClassAuthrec:
		k.name = profilePrefix(o.Name)
	case o.Class == ClassSub && d != nil:
		k.name = strings.ToUpper(d.Get("SUBID"))
	default:
		return
	}
	if x.remove(o); x.keys == nil {
		x.objects, x.keys = map[key]map[*Object]struct{}{}, map[*Object]key{}
	}
	if x.objects[k] == nil {
		x.objects[k] = map[*Object]struct{}{}
	}
	x.objects[k][o], x.keys[o] = struct{}{}, k
}

func (x *registryIndex) remove(o *Object) {
	k := x.keys[o]
	delete(x.keys, o)
	if delete(x.objects[k], o); len(x.objects[k]) == 0 {
		delete(x.objects, k)
	}
}

// SubNameByID returns the name of the subscription with a SUBID, or "". It checks no authority.
func (m *Manager) SubNameByID(id string) string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for o := range m.index.objects[key{ClassSub, strings.ToUpper(id)}] {
		return o.Name
	}
	return ""
}
