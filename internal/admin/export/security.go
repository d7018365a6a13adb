package export

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// chlauth writes the channel authentication records, and the removal of default records that are gone.
func (e *exporter) chlauth() {
	have := map[string]bool{}
	for _, o := range e.m.List("*", objdef.ClassChlauth) {
		d := o.Def()
		have[o.Name] = true
		if !e.o.named(d.Get("CHLAUTH")) {
			continue
		}
		if sys := e.defaultChlauth(o.Name); sys != nil && !e.o.All && objdef.SameDefinition(d, sys) {
			continue
		}
		var items []attr.Item
		for i := range d.Schema.Attrs {
			a := &d.Schema.Attrs[i]
			if a.Positional || a.Define != attr.Yes || !objdef.ChlauthApplies(d, a.Name) || a.Name != "TYPE" && d.Val(i) == "" {
				continue
			}
			items = append(items, attr.Item{Key: a.Name, Val: d.Val(i), Attr: a})
		}
		items = append(items, e.word(d, "ACTION", "REPLACE"))
		e.write("CHLAUTH", d.Get("CHLAUTH"), items, mqsc.FormatOptions{Verb: "SET"})
	}
	for _, s := range attr.SystemObjects() {
		if s.Kind != "CHLAUTH" {
			continue
		}
		d, err := objdef.SystemChlauth(s)
		if err != nil || have[d.Name] || !e.o.named(s.Name) {
			continue
		}
		items := []attr.Item{e.word(d, "TYPE", d.Get("TYPE"))}
		for _, k := range objdef.ChlauthTypes[d.Get("TYPE")].Need {
			items = append(items, e.word(d, k, d.Get(k)))
		}
		items = append(items, e.word(d, "ACTION", "REMOVE"))
		e.write("CHLAUTH", s.Name, items, mqsc.FormatOptions{Verb: "SET"})
	}
}

// word is an item of the command that FormatDefine writes whatever the table says about storing it.
func (e *exporter) word(d *objdef.Def, k, v string) attr.Item {
	row := attr.Attr{Name: k, Type: attr.TEnum}
	if i, ok := d.Schema.Index(k); ok {
		row = d.Schema.Attrs[i]
	}
	row.Define, row.Positional = attr.Yes, false
	return attr.Item{Key: k, Val: v, Attr: &row}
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
	for _, o := range e.m.List("*", objdef.ClassAuthrec) {
		d := o.Def()
		if !e.o.All && e.isDefaultAuthrec(d) || !e.o.named(d.Get("PROFILE")) || !e.ofType(d.Get("OBJTYPE")) {
			continue
		}
		if e.o.Format == "setmqaut" {
			e.setmqaut(d)
			continue
		}
		var items []attr.Item
		if p := d.Get("PROFILE"); p != objdef.SelfProfile || d.Get("OBJTYPE") != "QMGR" {
			items = append(items, e.word(d, "PROFILE", p))
		}
		items = append(items, e.word(d, "OBJTYPE", d.Get("OBJTYPE")), e.word(d, d.Get("ENTTYPE"), d.Get("ENTITY")),
			e.word(d, "AUTHADD", d.Get("AUTHLIST")))
		e.write("AUTHREC", "", items, mqsc.FormatOptions{Verb: "SET"})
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
