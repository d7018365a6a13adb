package qmgr

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/objdef"
)

// changeAuthrec adds one record's change to a unit.
func (x *exec) changeAuthrec(u *unit, o *Object, add, rmv map[string]bool) *attr.Reply {
	part := strings.Split(o.Name, objdef.KeySep)
	isClass := part[1] == objdef.ClassProfile
	d, err := objdef.AuthrecDef(part[0], part[1], part[2], part[3])
	if err != nil {
		return command.Failed(mqi.MQRC_UNEXPECTED_ERROR, command.MsgUnexpected, err.Error())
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
	x.m.putObject(u, o, d)
	return nil
}

// authrecsOf finds the records that go with an object when it is deleted: those of exactly its name.
func (x *exec) authrecsOf(o *Object) []key {
	t := objdef.AuthTypeOf(o.Class)
	if v, ok := x.c.Get("AUTHREC"); t == "" || ok && v == "NO" {
		return nil
	}
	return x.m.keysOf(ClassAuthrec, t+objdef.KeySep+o.Name+objdef.KeySep)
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
