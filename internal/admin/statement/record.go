package statement

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// SetRule returns the command that gives a channel authentication record exactly its values.
func SetRule(d *objdef.Def) Statement {
	s := Statement{Verb: "SET", Kind: d.Kind, Name: d.Get("CHLAUTH")}
	for i := range d.Schema.Attrs {
		a := &d.Schema.Attrs[i]
		if !a.Positional && a.Define == attr.Yes && objdef.ChlauthApplies(d, a.Name) && (a.Name == "TYPE" || d.Val(i) != "") {
			s.Items = append(s.Items, attr.Item{Key: a.Name, Val: d.Val(i), Attr: a})
		}
	}
	s.Items = append(s.Items, Option("ACTION", "REPLACE"))
	return s
}

// RemoveRule returns the command that removes a channel authentication record.
func RemoveRule(d *objdef.Def) Statement {
	s := Statement{Verb: "SET", Kind: d.Kind, Name: d.Get("CHLAUTH")}
	t := objdef.ChlauthTypes[d.Get("TYPE")]
	for _, keyword := range slices.Concat([]string{"TYPE", t.List}, t.Keys) {
		if value := d.Get(keyword); value != "" {
			s.Items = append(s.Items, item(d, keyword, value))
		}
	}
	s.Items = append(s.Items, Option("ACTION", "REMOVE"))
	return s
}

// Grant returns the command that adds the authorities of a record.
func Grant(d *objdef.Def) Statement {
	return Statement{Verb: "SET", Kind: d.Kind, Items: append(recordKey(d), item(d, "AUTHADD", d.Get("AUTHLIST")))}
}

// changeAuthority adds and removes in one command.
func changeAuthority(current, d *objdef.Def) (Statement, bool) {
	if current == nil {
		return Grant(d), true
	}
	key := recordKey(d)
	s := Statement{Verb: "SET", Kind: d.Kind, Items: key}
	add := func(keyword string, has, lacks *objdef.Def) {
		words := slices.DeleteFunc(objdef.Items(has.Get("AUTHLIST")), func(word string) bool {
			return word == "NONE" || objdef.HasItem(lacks.Get("AUTHLIST"), word)
		})
		if len(words) > 0 {
			s.Items = append(s.Items, item(d, keyword, strings.Join(words, attr.ListSep)))
		}
	}
	add("AUTHRMV", current, d)
	add("AUTHADD", d, current)
	return s, len(s.Items) > len(key)
}

func recordKey(d *objdef.Def) (items []attr.Item) {
	if profile := d.Get("PROFILE"); profile != objdef.SelfProfile || d.Get("OBJTYPE") != "QMGR" {
		items = append(items, item(d, "PROFILE", profile))
	}
	return append(items, item(d, "OBJTYPE", d.Get("OBJTYPE")), item(d, d.Get("ENTTYPE"), d.Get("ENTITY")))
}

// item returns a keyword of a record's command with a value of that keyword's type.
func item(d *objdef.Def, keyword, value string) attr.Item {
	it := Option(keyword, value)
	if i, ok := d.Schema.Index(keyword); ok {
		*it.Attr = d.Schema.Attrs[i]
		it.Attr.Define, it.Attr.Positional = attr.Yes, false
	}
	return it
}
