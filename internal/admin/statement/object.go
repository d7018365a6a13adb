package statement

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Goal is the definition that commands are to produce. The queue manager chooses a subscription's blank DESTCORL or SUBUSER.
type Goal struct {
	Def       *objdef.Def       // nil deletes
	Template  *objdef.Def       // the SYSTEM.DEFAULT object of its kind, or nil
	Passwords map[string]string // in plaintext, by keyword; any other password stays as it is
	Forced    []string          // the attributes that may change while the queue is in use, with FORCE
}

// Next returns the next command on the way from a definition, which may be nil, to the goal, or false if there is none. An object
// is deleted first if ALTER cannot change it. Flows and their parts are defined as a whole, with FlowObject.
func Next(current *objdef.Def, goal Goal) (Statement, bool) {
	d := goal.Def
	switch {
	case current == nil && d == nil:
		return Statement{}, false
	case d == nil, Replaces(current, d):
		return Delete(current), true
	case d.Kind == "AUTHREC":
		return changeAuthority(current, d)
	case d.Kind == "CHLAUTH":
		return SetRule(d), current == nil || len(changed(current, goal)) > 0
	case current == nil:
		return define(goal), true
	}
	items := changed(current, goal)
	s := Statement{Verb: "ALTER", Kind: d.Kind, Name: d.Name, Items: slices.Concat(disposition(d), items)}
	isForced := func(it attr.Item) bool { return slices.Contains(goal.Forced, it.Key) }
	switch d.Kind {
	case "QLOCAL", "QALIAS", "QREMOTE":
		if slices.ContainsFunc(items, isForced) {
			s.Items = append(s.Items, flag("FORCE"))
		}
	case "QMGR":
		s.Name = ""
	case "LISTENER":
		s.Items = slices.Insert(s.Items, 0, Option("TRPTYPE", d.Get("TRPTYPE")))
	}
	return s, len(items) > 0
}

// Replaces reports whether an object must be deleted before it can have another definition. Either may be nil.
func Replaces(current, next *objdef.Def) bool {
	if current == nil || next == nil || next.Kind == "AUTHREC" || next.Kind == "CHLAUTH" {
		return false
	}
	return current.Kind != next.Kind || slices.ContainsFunc(changed(current, Goal{Def: next}), func(it attr.Item) bool {
		return it.Attr.Alter != attr.Yes || it.Key == "QSGDISP" || it.Key == "TOPICSTR" || it.Key == "TRPTYPE" && next.Kind == "LISTENER"
	})
}

// changed lists the attributes that a command can set, and that differ.
func changed(current *objdef.Def, goal Goal) (items []attr.Item) {
	d := goal.Def
	places := d.AppendSet(current.AppendSet(nil))
	slices.Sort(places)
	for _, i := range slices.Compact(places) {
		a, value := &d.Schema.Attrs[i], d.Val(i)
		if d.Kind == "SUB" && value == "" && a.Name == "DESTCORL" {
			value = current.Get("SUBID")
		}
		password, given := goal.Passwords[a.Name]
		switch {
		case a.Positional, a.Define != attr.Yes && a.Alter != attr.Yes, isGenerated(d, a.Name) && a.Name != "DESTCORL":
		case value == current.Val(i), objdef.Blank(value) && objdef.Blank(current.Val(i)):
		case !a.Hidden:
			items = append(items, attr.Item{Key: a.Name, Val: value, Attr: a})
		case given:
			items = append(items, passwordItem(a, password))
		}
	}
	return items
}

// passwordItem lets a command show that it removes a password.
func passwordItem(a *attr.Attr, password string) attr.Item {
	row := *a
	row.Hidden = !objdef.Blank(password)
	return attr.Item{Key: a.Name, Val: password, Attr: &row}
}

// isGenerated reports whether the queue manager chooses an attribute of a subscription.
func isGenerated(d *objdef.Def, keyword string) bool {
	if d.Kind != "SUB" || d.Name == objdef.TemplateOf(d.Kind) {
		return false
	}
	switch keyword {
	case "DEST", "DESTQMGR":
		return d.Get("DESTCLAS") == "MANAGED"
	case "DESTCORL", "SUBUSER":
		return d.Get(keyword) == ""
	}
	return false
}

// disposition names an object that is not private to its queue manager.
func disposition(d *objdef.Def) []attr.Item {
	if word := d.Get("QSGDISP"); word != "" && word != "QMGR" {
		return []attr.Item{Option("QSGDISP", word)}
	}
	return nil
}

func define(goal Goal) Statement {
	d := goal.Def
	s := Statement{Verb: "DEFINE", Kind: d.Kind, Name: d.Name}
	if d.Get("QSGDISP") == "COPY" { // it starts as the group's definition
		s.Items = disposition(d)
		return s
	}
	for _, it := range Attributes(d, Base(d, goal.Template)) {
		if !it.Attr.Hidden && (!isGenerated(d, it.Key) || it.Key == "SUBUSER") { // left out, it would be the template's user
			s.Items = append(s.Items, it)
		}
	}
	for i := range d.Schema.Attrs {
		if a := &d.Schema.Attrs[i]; a.Hidden && !objdef.Blank(goal.Passwords[a.Name]) {
			s.Items = append(s.Items, passwordItem(a, goal.Passwords[a.Name]))
		}
	}
	return s
}

// Base returns the values that a DEFINE of d starts from. template is the SYSTEM.DEFAULT object of its kind, or nil.
func Base(d, template *objdef.Def) *objdef.Def {
	base, _ := objdef.New(d.Kind, d.Name) // d proves that the kind exists
	if template != nil && template.Kind == d.Kind && template.Name != d.Name {
		for _, i := range template.AppendSet(nil) {
			if a := &base.Schema.Attrs[i]; a.Define == attr.Yes && !a.Positional && a.Name != "QSGDISP" {
				base.SetVal(i, template.Val(i))
			}
		}
	}
	if d.Kind == "TOPIC" || d.Kind == "SUB" {
		base.Set("TOPICSTR", "")
	}
	if d.Kind == "SUB" && d.Name != objdef.TemplateOf(d.Kind) {
		base.Set("DESTCORL", "") // left out it becomes the new SUBID, whatever the template says
	}
	return base
}

// Attributes lists the attributes that differ from base or that DEFINE requires. Without a base it lists all.
func Attributes(d, base *objdef.Def) (items []attr.Item) {
	need, items := requiredOf(d.Kind), make([]attr.Item, 0, 12)
	for i := range d.Schema.Attrs {
		a := &d.Schema.Attrs[i]
		same := base != nil && base.Val(i) == d.Val(i) || base == nil && (a.ZOS || objdef.NotInAll[a.Name]) && d.Val(i) == a.Default
		if !a.Positional && (!same || need[a.Name] && d.Val(i) != "") {
			items = append(items, attr.Item{Key: a.Name, Val: d.Val(i), Attr: a})
		}
	}
	return items
}

// requiredOf returns the keywords that DEFINE of a kind may insist on.
func requiredOf(k attr.Kind) map[string]bool {
	need := map[string]bool{}
	if v, ok := attr.LookupVerb("DEFINE", string(objectOf(k))); ok {
		for _, rule := range v.Required {
			words, _, _ := strings.Cut(rule, "?")
			for w := range strings.SplitSeq(words, "|") {
				need[w] = true
			}
		}
	}
	return need
}

// objectOf returns CHANNEL for CHANNEL(SDR).
func objectOf(k attr.Kind) attr.Kind {
	object, _, _ := strings.Cut(string(k), "(")
	return attr.Kind(object)
}

// Delete returns the command that deletes an object or record. It has no PURGE, and keeps the authority records where MQSC can.
func Delete(d *objdef.Def) Statement {
	s := Statement{Verb: "DELETE", Kind: objectOf(d.Kind), Name: d.Name, Items: disposition(d)}
	switch class := objdef.ClassOf(d.Kind); {
	case class == objdef.ClassChlauth:
		return RemoveRule(d)
	case class == objdef.ClassAuthrec:
		return Statement{Verb: "DELETE", Kind: d.Kind, Items: recordKey(d)}
	case class == objdef.ClassClntconn:
		s.Items = append(s.Items, Option("CHLTABLE", "CLNTTBL"))
	case objdef.HasOwnPort(objdef.ChlType(d.Kind)):
		s.Kind = d.Kind
	case class == objdef.ClassQueue, class == objdef.ClassTopic:
		s.Items = append(s.Items, Option("AUTHREC", "NO"))
	}
	return s
}

// FlowObject returns the DEFINE of a flow, node, wire, ESQL object or aggregation policy. With all, it has the default values too.
func FlowObject(d *objdef.Def, all bool) Statement {
	s := Statement{Verb: "DEFINE", Kind: d.Kind, Replace: true}
	s.Name, _, _ = strings.Cut(d.Name, objdef.KeySep)
	choose := func(a *attr.Attr) bool { return all || d.Get(a.Name) != a.Default }
	if objdef.Class(d.Kind) == graph.ClassNode {
		n := graph.NodeOf(d)
		s.Name, choose = n.Name, func(a *attr.Attr) bool {
			value, applies := n.Attrs[a.Name]
			return a.Required || applies && (all || value != graph.Node{Type: n.Type}.Get(a.Name))
		}
	}
	for i := range d.Schema.Attrs {
		if a := &d.Schema.Attrs[i]; choose(a) {
			s.Items = append(s.Items, attr.Item{Key: a.Name, Val: d.Val(i), Attr: a})
		}
	}
	return s
}
