// Package unapplied finds what is defined, but not in effect.
//
// Definitions are immutable, so whatever runs keeps those that it read at its start. Each feature has a Source that lists them.
// Compare reports where they differ from a Catalog: the live one for qmgrd status, top and diff --drift, and the one that a plan
// would leave for qmgrd apply. Nothing is stored.
package unapplied

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// ConnAuth and Keys identify the two things that are not objects. Each name is the TYPE of the REFRESH SECURITY that loads it.
var (
	ConnAuth = qmgr.Key{Class: ClassSecurity, Name: "CONNAUTH"}
	Keys     = qmgr.Key{Class: ClassSecurity, Name: "SSL"}
)

// ClassSecurity is the class of ConnAuth and Keys.
const ClassSecurity objdef.Class = "SECURITY"

// maxDifferences limits the differences that the text of one Item describes.
const maxDifferences = 3

// Source lists what a feature runs, in the order in which to restart it. It may leave out what is up to date.
// The status calls it often, so it must not wait, or visit each connection.
type Source func(*Catalog) []Run

// Run is something that runs with what it read at its start.
type Run struct {
	Key  qmgr.Key
	Read []Reading
	// Found has the differences that the feature finds itself, because they are not in the text of a definition. Settings
	// names the attributes that they depend on.
	Found    []string
	Settings []Setting

	// Instances counts connections that a client or a partner has opened. Those are never restarted.
	Instances int
	// Interrupts says what a restart would do to applications. It is blank if they would not notice.
	Interrupts string
	// Obstacle says why a restart is impossible now.
	Obstacle string
}

// Reading is a definition as it was read at a start, and as it would be read now. Either is nil if the object is absent.
type Reading struct {
	Then, Now *objdef.Def
	Keywords  []string // those that are read only at a start
	// Private keeps the values out of the text, because a user who may see the status need not be allowed to display them.
	Private bool
	// Normal, unless it is nil, gives one spelling to the values that have the same effect.
	Normal func(keyword, value string) string
}

// Setting is an attribute of an object. A blank Keyword stands for the whole object.
type Setting struct {
	Key     qmgr.Key
	Keyword string
}

// Item is one thing that is not in effect. Its JSON form is part of the reports of qmgrd diff and qmgrd apply.
type Item struct {
	Type      string `json:"type"`
	Name      string `json:"name"`
	Text      string `json:"text"`
	Remedy    string `json:"remedy"`
	Instances int    `json:"instances,omitempty"`

	Causes     []Setting `json:"-"` // what differs
	Interrupts string    `json:"-"`
	Obstacle   string    `json:"-"`
}

// Key identifies what runs.
func (i Item) Key() qmgr.Key { return qmgr.Key{Class: objdef.Class(i.Type), Name: i.Name} }

// OnlyCounted reports whether the item is about open instances, which affect no exit code.
func (i Item) OnlyCounted() bool { return i.Instances > 0 }

// String returns the line that all commands print. It is not yet safe for a terminal.
func (i Item) String() string { return i.Text + "; " + i.Remedy }

// Restart returns the MQSC commands that put the item into effect.
func (i Item) Restart() []string {
	if i.Key().Class == ClassSecurity {
		return []string{"REFRESH SECURITY TYPE(" + i.Name + ")"}
	}
	object := i.Type + "(" + mqsc.QuoteString(i.Name) + ")"
	return []string{"STOP " + object, "START " + object}
}

// Compare returns what runs with other definitions than those of a catalog, in the order of the sources.
func Compare(c *Catalog, sources []Source) (items []Item) {
	counted := map[qmgr.Key]int{} // the place in items
	for _, source := range sources {
		for _, run := range source(c) {
			item, differs := run.compare()
			at, isCounted := counted[run.Key]
			switch {
			case !differs:
			case !item.OnlyCounted():
				items = append(items, item)
			case isCounted:
				items[at].addInstances(item)
			default:
				counted[run.Key] = len(items)
				items = append(items, item)
			}
		}
	}
	for _, at := range counted {
		items[at].describeInstances()
	}
	return items
}

func (r *Run) compare() (_ Item, differs bool) {
	var clauses []string
	var causes []Setting
	for _, reading := range r.Read {
		settings := reading.differences()
		if len(settings) > 0 {
			causes, clauses = append(causes, settings...), append(clauses, reading.describe(r.Key, settings))
		}
	}
	if len(clauses)+len(r.Found) == 0 {
		return Item{}, false
	}
	item := Item{Type: string(r.Key.Class), Name: r.Key.Name, Instances: r.Instances, Causes: append(causes, r.Settings...),
		Interrupts: r.Interrupts, Obstacle: r.Obstacle}
	if more := len(clauses) - maxDifferences; more > 0 {
		clauses = append(clauses[:maxDifferences], fmt.Sprintf("with earlier versions of other objects (%d)", more))
	}
	texts := slices.Clone(r.Found)
	if len(clauses) > 0 {
		texts = append(texts, title(r.Key)+" runs "+strings.Join(clauses, ", and "))
	}
	item.Text, item.Remedy = strings.Join(texts, ", and "), cmp.Or(r.Obstacle, "run "+strings.Join(item.Restart(), " and "))
	return item, true
}

// differences returns the attributes that differ, or the whole object if only one definition exists.
func (r *Reading) differences() (settings []Setting) {
	if r.Then == r.Now {
		return nil
	}
	if r.Then == nil || r.Now == nil {
		return []Setting{{Key: KeyOf(cmp.Or(r.Then, r.Now))}}
	}
	for _, keyword := range r.Keywords {
		then, now := value(r.Then, keyword), value(r.Now, keyword)
		if r.Normal != nil {
			then, now = r.Normal(keyword, then), r.Normal(keyword, now)
		}
		if then != now {
			settings = append(settings, Setting{KeyOf(r.Now), keyword})
		}
	}
	return settings
}

// value is blank for an attribute that the definition's type lacks.
func value(d *objdef.Def, keyword string) string {
	if _, has := d.Schema.Lookup(keyword); !has {
		return ""
	}
	return strings.Join(objdef.Items(strings.TrimSpace(d.Get(keyword))), ",")
}

// describe continues the words "LISTENER(L) runs". owner is what runs.
func (r *Reading) describe(owner qmgr.Key, settings []Setting) string {
	k := settings[0].Key
	switch {
	case r.Now == nil:
		return "with the deleted " + title(k)
	case r.Then == nil:
		return "without " + title(k)
	case r.Private && k != owner:
		return "with an earlier version of " + title(k)
	case r.Private:
		return "with an earlier " + keywordsOf(settings)
	}
	var then, now []string
	for _, s := range settings {
		then = append(then, s.Keyword+"("+value(r.Then, s.Keyword)+")")
		now = append(now, s.Keyword+"("+value(r.Now, s.Keyword)+")")
	}
	subject := ""
	if k != owner {
		subject = title(k) + " "
	}
	return fmt.Sprintf("with %s, but %sis defined with %s", strings.Join(then, " "), subject, strings.Join(now, " "))
}

// addInstances merges the instances that started with another version of the same channel.
func (i *Item) addInstances(other Item) {
	i.Instances += other.Instances
	i.Causes = append(i.Causes, other.Causes...)
}

func (i *Item) describeInstances() {
	instances := fmt.Sprintf("%d open instances", i.Instances)
	if i.Instances == 1 {
		instances = "1 open instance"
	}
	i.Text = fmt.Sprintf("%s has %s with an earlier %s", title(i.Key()), instances, keywordsOf(i.Causes))
	i.Remedy = "the change applies from the next connection"
}

// keywordsOf lists the distinct keywords in alphabetical order.
func keywordsOf(settings []Setting) string {
	var keywords []string
	for _, s := range settings {
		keywords = append(keywords, cmp.Or(s.Keyword, "definition"))
	}
	slices.Sort(keywords)
	return strings.Join(slices.Compact(keywords), ", ")
}

func title(k qmgr.Key) string { return string(k.Class) + "(" + k.Name + ")" }

// Section returns the items as lines of a report, or none if there are no items. They are not yet safe for a terminal.
func Section(items []Item) (lines []string) {
	if len(items) > 0 {
		lines = append(lines, "Not in effect:")
	}
	for _, item := range items {
		lines = append(lines, "  "+item.String())
	}
	return lines
}

// Count returns the number of items that are not OnlyCounted.
func Count(items []Item) (n int) {
	for _, item := range items {
		if !item.OnlyCounted() {
			n++
		}
	}
	return n
}
