package changelog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// OfDefinition returns the entry for a change of a definition. old is nil for a new object, and next for a deleted one.
// It reports false if the object is temporary or nothing has changed.
func OfDefinition(old, next *objdef.Def) (Entry, bool) {
	d := cmp.Or(next, old)
	if d.Kind == "QLOCAL" && d.Get("DEFTYPE") == "TEMPDYN" || d.Kind == "SUB" && !objdef.SystemDefault(d) && (d.Get("DURABLE") == "NO" || d.Get("SUBTYPE") == "PROXY") {
		return Entry{}, false
	}
	if old != nil && old.Kind != d.Kind {
		old = nil
	}
	e := Entry{Action: actionOf(old != nil, next != nil), Type: string(d.Kind), Name: NameOf(d), Attributes: Differences(old, next)}
	e.Group = d.Get("QSGDISP") == "GROUP"
	switch first, _, isRecord := strings.Cut(d.Name, objdef.KeySep); {
	case d.Kind == "AUTHREC":
		e.Object = d.Get("PROFILE")
	case isRecord && d.Kind != "SUB":
		e.Object = first
	}
	return e, e.Action != Alter || len(e.Attributes) > 0
}

func actionOf(existed, exists bool) Action {
	switch {
	case !existed:
		return Create
	case !exists:
		return Delete
	}
	return Alter
}

// NameOf names an object. The key of a record, node or wire has several parts.
func NameOf(d *objdef.Def) string {
	return strings.Join(slices.DeleteFunc(strings.Split(d.Name, objdef.KeySep), objdef.Blank), " ")
}

// IsTimestamp reports whether an attribute only records when something was defined.
func IsTimestamp(keyword string) bool {
	return keyword == "ALTDATE" || keyword == "ALTTIME" || keyword == "CRDATE" || keyword == "CRTIME"
}

// Differences compares two definitions of one kind, and masks passwords. A missing one stands for the product's defaults.
func Differences(before, after *objdef.Def) []Attribute {
	list := []Attribute{}
	schema := cmp.Or(before, after).Schema
	places := after.AppendSet(before.AppendSet(make([]int, 0, 64)))
	slices.Sort(places)
	for _, i := range slices.Compact(places) {
		a := &schema.Attrs[i]
		value := func(d *objdef.Def) string {
			if d == nil {
				return a.Default
			}
			return d.Val(i)
		}
		was, is := value(before), value(after)
		alters := before != nil && after != nil
		if was == is || objdef.Blank(was) && objdef.Blank(is) || IsTimestamp(a.Name) || a.Positional || !alters && a.Define != attr.Yes && a.Name != "AUTHLIST" {
			continue
		}
		entry := Attribute{Name: a.Name}
		if before != nil {
			entry.Old = shown(a, was)
			if a.IsList() && strings.Contains(was, ",") {
				entry.OldList = was
			}
		}
		if after != nil {
			entry.New = shown(a, is)
		}
		list = append(list, entry)
	}
	return list
}

func shown(a *attr.Attr, value string) string {
	switch {
	case objdef.Blank(value):
		return ""
	case mqsc.HoldsPassword(a):
		return mqsc.HiddenMask
	case a.Name == "SOURCE":
		return "<ESQL source>"
	}
	return strings.ReplaceAll(value, attr.ListSep, ",")
}
