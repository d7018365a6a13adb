package qmgr

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// SetAuthority adds authorities to a latched authority record, and removes others.
func SetAuthority(change *Change, o *Object, add, rmv map[string]bool) error {
	part := strings.Split(o.Name, objdef.KeySep)
	isClass := part[1] == objdef.ClassProfile
	d, err := objdef.AuthrecDef(part[0], part[1], part[2], part[3])
	if err != nil {
		return err
	}
	set := map[string]bool{}
	if old := o.Def(); old != nil {
		for _, a := range objdef.Items(old.Get("AUTHLIST")) {
			set[a] = true
		}
	}
	delete(set, "NONE")
	for a := range add {
		if (a == objdef.CrtAuth) == isClass || isClass {
			set[a] = true
		}
	}
	for a := range rmv {
		delete(set, a)
	}
	if !isClass {
		delete(set, objdef.CrtAuth)
	}
	d.Set("AUTHLIST", AuthList(set))
	change.Put(o, d)
	return nil
}

// AuthList is a set in printing order; NONE when it is empty.
func AuthList(set map[string]bool) string {
	var out []string
	for _, a := range auth.AuthWords() {
		if set[a] {
			out = append(out, a)
		}
	}
	if len(out) == 0 {
		return "NONE"
	}
	return strings.Join(out, attr.ListSep)
}
