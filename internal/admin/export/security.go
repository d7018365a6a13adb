package export

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// chlauth writes the channel authentication records, and the removal of default records that are gone.
func (e *exporter) chlauth() {
	have := map[string]bool{}
	for o := range e.each(e.m.List("*", objdef.ClassChlauth)) {
		d := o.Def()
		have[o.Name] = true
		if !e.o.named(d.Get("CHLAUTH")) {
			continue
		}
		if sys := e.defaultChlauth(o.Name); sys != nil && !e.o.All && objdef.SameDefinition(d, sys) {
			continue
		}
		e.write(statement.SetRule(d))
	}
	for _, s := range attr.SystemObjects() {
		if s.Kind != "CHLAUTH" {
			continue
		}
		d, err := objdef.SystemChlauth(s)
		if err != nil || have[d.Name] || !e.o.named(s.Name) {
			continue
		}
		e.write(statement.RemoveRule(d))
	}
}

func (e *exporter) defaultChlauth(name string) *objdef.Def {
	for _, s := range attr.SystemObjects() {
		if s.Kind == "CHLAUTH" {
			if d, err := objdef.SystemChlauth(s); err == nil && d.Name == name {
				return d
			}
		}
	}
	return nil
}

// authrecs writes the authority records that a new queue manager with these objects would not have.
func (e *exporter) authrecs() {
	for o := range e.each(e.m.List("*", objdef.ClassAuthrec)) {
		d := o.Def()
		if !e.o.All && e.isDefaultAuthrec(d) || !e.o.named(d.Get("PROFILE")) || !e.ofType(d.Get("OBJTYPE")) {
			continue
		}
		if e.o.Format == "setmqaut" {
			e.setmqaut(d)
			continue
		}
		e.write(statement.Grant(d))
	}
}

// ofType applies Type to an authority record.
func (e *exporter) ofType(objType string) bool {
	if e.o.Type == "" || e.o.Type == "all" {
		return true
	}
	for _, c := range exportTypes[e.o.Type] {
		if string(c) == objType {
			return true
		}
	}
	return false
}

// setmqaut writes a record as the command that makes it.
func (e *exporter) setmqaut(d *objdef.Def) {
	line := "setmqaut -m '" + e.m.Name() + "'"
	if p := d.Get("PROFILE"); p != objdef.SelfProfile || d.Get("OBJTYPE") != "QMGR" {
		line += " -n '" + p + "'"
	}
	flag := " -g '"
	if d.Get("ENTTYPE") == "PRINCIPAL" {
		flag = " -p '"
	}
	line += " -t " + strings.ToLower(d.Get("OBJTYPE")) + flag + strings.ReplaceAll(d.Get("ENTITY"), "'", `'\''`) + "'"
	for _, a := range objdef.Items(d.Get("AUTHLIST")) {
		line += " +" + strings.ToLower(a)
	}
	if e.err == nil {
		_, e.err = fmt.Fprintln(e.w, line)
	}
}

// isDefaultAuthrec reports whether a record is one of those that Create makes, unchanged.
func (e *exporter) isDefaultAuthrec(d *objdef.Def) bool {
	group := d.Get("ENTITY")
	if d.Get("ENTTYPE") != "GROUP" || group != objdef.OwnerGroup && (group != e.m.OwnerGroup() || !e.m.Access().IsCreatorGroup(group)) {
		return false
	}
	t, p := d.Get("OBJTYPE"), d.Get("PROFILE")
	auths := objdef.AuthsOf[t]
	switch {
	case p == objdef.ClassProfile:
		auths = []string{objdef.CrtAuth}
	case p == objdef.SelfProfile && t == "QMGR":
	case e.system[qmgr.Key{Class: objdef.Class(t), Name: p}] == nil:
		return false
	}
	set := map[string]bool{}
	for _, a := range auths {
		set[a] = true
	}
	return d.Get("AUTHLIST") == qmgr.AuthList(set)
}
