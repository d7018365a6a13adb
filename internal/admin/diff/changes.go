package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// generated replaces the identifiers that the queue manager will choose.
const generated = "<generated>"

type objectKey struct {
	qmgr.Key
	group bool
}

// history is the net effect of the commands on one object.
type history struct {
	key           objectKey
	before, after *objdef.Def
	place         Place           // of the last command that changed it
	reset         map[string]bool // attributes that a REPLACE changed without naming them
	deleted       bool            // the original object, at some point
	messages      int
	namedUser     bool // a command gave SUBUSER, or inherited it
	Mention            // only on a new queue manager

	definedAt Place           // the last command other than ALTER
	alters    []placedCommand // since then
	spared    bool            // see Object.Spared
}

type placedCommand struct {
	command *attr.Command
	place   Place
}

// historyOf returns an object's history, which begins with the given definition if it is new.
func (t *trial) historyOf(key objectKey, initial *objdef.Def) *history {
	h := t.objects[key]
	if h == nil {
		h = &history{key: key, before: initial, after: initial}
		t.objects[key], t.order = h, append(t.order, h)
	}
	return h
}

func (t *trial) follow(change executor.Transition, c *attr.Command, place Place) {
	h := t.historyOf(objectKey{change.Key, change.Group}, change.Old)
	h.place = cmp.Or(h.place, place)
	inherited := t.inheritedUser(change, c)
	h.namedUser = h.namedUser || c.Has("SUBUSER") || inherited != ""
	if c.Verb == "ALTER" {
		h.alters = append(h.alters, placedCommand{c, place})
	} else {
		h.definedAt, h.alters = place, nil
	}
	if t.declarations != nil && !t.builtIn {
		h.Mention.add(c, change)
		h.subUser = cmp.Or(inherited, h.subUser)
	}
	h.after = change.New
	h.messages += change.Messages
	if change.Old == nil || change.New == nil {
		h.place, h.deleted = place, h.deleted || change.New == nil
		clear(h.reset)
		return
	}
	replaces := command.Yes(c, "REPLACE") || command.ParamOf(c, "ACTION") == "REPLACE"
	for i := range change.New.Schema.Attrs {
		if a := &change.New.Schema.Attrs[i]; !changelog.IsTimestamp(a.Name) && change.Old.Val(i) != change.New.Val(i) {
			if h.reset == nil {
				h.reset = map[string]bool{}
			}
			h.place, h.reset[a.Name] = place, replaces && a.Define == attr.Yes && !c.Has(a.Name)
		}
	}
}

// inheritedUser returns the SUBUSER that a DEFINE has taken from LIKE or from SYSTEM.DEFAULT.SUB. It returns "" for the command's own
// user, who depends on the caller and not on the scripts.
func (t *trial) inheritedUser(change executor.Transition, c *attr.Command) string {
	if c.Verb != "DEFINE" || change.New == nil || change.New.Kind != "SUB" || c.Has("SUBUSER") {
		return ""
	}
	if user := change.New.Get("SUBUSER"); user != t.id.User {
		return user
	}
	return ""
}

// changes lists the objects that end up different.
func (t *trial) changes() (list []Change) {
	hide := t.generatedIDs()
	for _, h := range t.order {
		for _, c := range t.describe(h) {
			c.Name, c.Place, c.Group = hide(c.Name), h.place, h.key.group
			for i := range c.Attributes {
				c.Attributes[i].New = hide(c.Attributes[i].New)
			}
			list = append(list, c)
		}
	}
	return list
}

// generatedIDs returns a function that hides the SUBID of a new subscription and the name of its managed queue.
func (t *trial) generatedIDs() func(string) string {
	shown := map[string]string{}
	for _, h := range t.order {
		if h.key.Class != objdef.ClassSub || h.after == nil || h.before != nil && !h.deleted {
			continue
		}
		shown[h.after.Get("SUBID")] = generated
		if q := objdef.ManagedQueue(h.after); q != "" {
			shown[q] = q[:strings.LastIndex(q, ".")+1] + generated
		}
	}
	return func(value string) string { return cmp.Or(shown[value], value) }
}

func (t *trial) describe(h *history) []Change {
	// Deleting a queue or a subscription loses messages or an identity, even if it is then defined as before.
	recreated := h.before != nil && h.after != nil &&
		(h.before.Kind != h.after.Kind || h.deleted && (h.before.Kind == "SUB" || h.messages > 0))
	if h.before != nil && h.after != nil && !recreated {
		c := newChange(Alter, h.after)
		for _, a := range t.differences(h.before, h.after) {
			if a.Reset = h.reset[a.Name]; a.Name != "DEFORDER" || t.wiresReordered(h.after) {
				c.Attributes = append(c.Attributes, withSourceDiff(a, h.before, h.after))
			}
		}
		if MovesSubscription(h.before, h.after) && h.before.Get("TOPICOBJ") == h.after.Get("TOPICOBJ") &&
			h.before.Get("TOPICSTR") == h.after.Get("TOPICSTR") { // the topic object has another string now
			c.Attributes = append(c.Attributes, Attribute{Name: "TOPICSTR", Old: h.before.SubExtra().Topic, New: h.after.SubExtra().Topic})
		}
		if len(c.Attributes) == 0 {
			return nil
		}
		return []Change{c}
	}
	var list []Change
	if h.before != nil {
		c := newChange(Delete, h.before)
		c.Messages, c.Attributes = h.messages, t.differences(h.before, nil)
		list = append(list, c)
	}
	if h.after != nil {
		c := newChange(Create, h.after)
		c.Attributes = t.differences(nil, h.after)
		list = append(list, c)
	}
	return list
}

// MovesSubscription reports whether two definitions of a subscription have different full topic strings. Either may be nil.
func MovesSubscription(before, after *objdef.Def) bool {
	return before != nil && after != nil && before.Kind == "SUB" && before.SubExtra().Topic != after.SubExtra().Topic
}

// wiresReordered reports whether a wire has changed places with another of its flow. The numbers themselves do not matter.
func (t *trial) wiresReordered(wire *objdef.Def) bool {
	before := func(d *objdef.Def) *objdef.Def {
		if h := t.objects[objectKey{Key: qmgr.Key{Class: graph.ClassWire, Name: d.Name}}]; h != nil {
			return h.before
		}
		return d
	}
	flow, _, _ := strings.Cut(wire.Name, objdef.KeySep)
	prefix := graph.Key(flow, "")
	return slices.ContainsFunc(t.wires, func(other *objdef.Def) bool {
		if !strings.HasPrefix(other.Name, prefix) {
			return false
		}
		was := before(other)
		return was != nil && (was.Int("DEFORDER") < before(wire).Int("DEFORDER")) != (other.Int("DEFORDER") < wire.Int("DEFORDER"))
	})
}

func newChange(action Action, d *objdef.Def) Change {
	return Change{Action: action, Type: string(d.Kind), Name: changelog.NameOf(d), Attributes: []Attribute{}}
}

func differences(before, after *objdef.Def) []Attribute {
	list := []Attribute{}
	for _, a := range changelog.Differences(before, after) {
		list = append(list, Attribute{Name: a.Name, Old: a.Old, New: a.New})
	}
	return list
}
