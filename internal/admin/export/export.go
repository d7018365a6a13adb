// Package export writes the configuration of a queue manager as MQSC or setmqaut commands.
package export

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/statement"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
)

// Options of Write.
type Options struct {
	All    bool // every attribute, and the SYSTEM objects
	MQOnly bool // leave out what only qmgrd has (flows)
	// Export chooses records: object, sub, chlauth, authrec, policy; "" and all are everything.
	Export string
	// Type chooses objects as dmpmqcfg -t names their types; "" and all are every type.
	Type string
	// Name is the objects', topics' and profiles' name, which may end in an asterisk; "" is all.
	Name string
	// Format is mqsc (also ""), 1line or setmqaut (authority records alone).
	Format string
	// Sees is set for a user who is not an administrator. It selects the objects, and the source of ESQL is left out.
	Sees func(kind attr.Kind, name string) bool
}

// exportTypes are the object types of Type.
var exportTypes = map[string][]objdef.Class{"": exportOrder, "all": exportOrder, "authinfo": {objdef.ClassAuthinfo}, "channel": {objdef.ClassChannel},
	"clntconn": {objdef.ClassClntconn}, "comminfo": {objdef.ClassComminfo}, "lstr": {objdef.ClassListener}, "listener": {objdef.ClassListener},
	"namelist": {objdef.ClassNamelist}, "process": {objdef.ClassProcess}, "queue": {objdef.ClassQueue}, "qmgr": {objdef.ClassQmgr}, "srvc": {objdef.ClassService},
	"service": {objdef.ClassService}, "topic": {objdef.ClassTopic}, "sub": {objdef.ClassSub}, "cfstruct": {objdef.ClassCFStruct}}

// Check reports what is wrong with options that somebody typed.
func (o *Options) Check() error {
	if !objdef.HasWord(strings.Fields("object sub chlauth authrec policy all"), o.Export) && o.Export != "" {
		return fmt.Errorf("export %q is not known: use object, sub, chlauth, authrec, policy or all", o.Export)
	}
	if exportTypes[o.Type] == nil {
		return fmt.Errorf("type %q is not known: use all, authinfo, channel, clntconn, comminfo, lstr, namelist, process, "+
			"queue, qmgr, srvc or topic", o.Type)
	}
	if !objdef.HasWord(strings.Fields("mqsc 1line setmqaut"), o.Format) && o.Format != "" {
		return fmt.Errorf("format %q is not known: use mqsc, 1line or setmqaut", o.Format)
	}
	if i := strings.IndexByte(o.Name, '*'); i >= 0 && i < len(o.Name)-1 && o.Export != "chlauth" {
		return fmt.Errorf("name %q: an asterisk may be the last character only, unless just chlauth records are exported", o.Name)
	}
	return nil
}

// exports reports whether records of a word of Export are wanted.
func (o *Options) exports(word string) bool {
	return o.Export == "" || o.Export == "all" || o.Export == word
}

// named applies Name.
func (o *Options) named(name string) bool { return o.Name == "" || auth.MatchStars(o.Name, name) }

// sees applies Sees.
func (o *Options) sees(d *objdef.Def) bool { return o.Sees == nil || o.Sees(d.Kind, d.Name) }

// wants reports whether objects of a class are wanted.
func (o *Options) wants(c objdef.Class) bool {
	word := "object"
	if c == objdef.ClassSub {
		word = "sub"
	}
	if !o.exports(word) || c == objdef.ClassQmgr && o.Name != "" && o.Type != "qmgr" {
		return false
	}
	if o.Type == "" || o.Type == "all" {
		return true
	}
	for _, t := range exportTypes[o.Type] {
		if t == c {
			return true
		}
	}
	return false
}

// exportOrder has what is named before what names it.
var exportOrder = []objdef.Class{objdef.ClassProcess, objdef.ClassNamelist, objdef.ClassAuthinfo, objdef.ClassComminfo, objdef.ClassCFStruct, objdef.ClassQueue, objdef.ClassTopic,
	objdef.ClassChannel, objdef.ClassClntconn, objdef.ClassListener, objdef.ClassService, objdef.ClassSub}

// Write writes MQSC that makes the objects of this queue manager again: what differs from a new one, or with All
// everything. Secrets are never written. It may be run at any time; an object that changes meanwhile is written as it
// was or as it is, never between.
func Write(ctx context.Context, m *qmgr.Manager, w io.Writer, o Options) error {
	e := exporter{ctx: ctx, m: m, w: bufio.NewWriter(w), o: o, system: map[qmgr.Key]*objdef.Def{}}
	if err := e.collectDefaults(); err != nil {
		return err
	}
	if o.Format == "setmqaut" {
		e.authrecs()
		return e.flush()
	}
	e.hasSubs = e.makesSubs()
	e.comment(headerComment + m.Name() + formatSuffix)
	if o.All { // topology tools look for this line in a full export
		e.comment("Queue manager name: " + m.Name())
	}
	e.describeScope()
	e.readGroup()
	if o.wants(objdef.ClassQmgr) {
		e.qmgr()
	}
	for _, templates := range []bool{true, false} { // what a DEFINE starts from stands before it
		for _, c := range exportOrder {
			if !o.wants(c) || e.err != nil {
				continue
			}
			e.groupObjects(c, templates)
			objects := slices.DeleteFunc(m.Catalog().AppendMatching(nil, c, ""), func(ob *qmgr.Object) bool {
				return !o.named(ob.Name) || isTemplate(ob.Def()) != templates
			})
			catalog.SortByName(objects)
			for ob := range e.each(objects) {
				if d := ob.Def(); o.sees(d) {
					e.object(ob, d)
				}
			}
		}
	}
	e.turnLate()
	if o.exports("chlauth") && (o.Type == "" || o.Type == "all") {
		e.chlauth()
	}
	if o.exports("authrec") {
		e.authrecs()
	}
	e.flows()
	return e.flush()
}

// isTemplate reports whether new objects of its kind start from a definition.
func isTemplate(d *objdef.Def) bool { return objdef.TemplateOf(d.Kind) == d.Name }

func (e *exporter) flush() error {
	if e.err != nil {
		return e.err
	}
	return e.w.Flush()
}

// exporter keeps the first error, so that callers need not look after each line.
type exporter struct {
	ctx     context.Context
	m       *qmgr.Manager
	w       *bufio.Writer
	o       Options
	system  map[qmgr.Key]*objdef.Def                // SYSTEM objects as a new queue manager has them
	hasSubs bool                                    // the export defines subscriptions
	group   map[objdef.Class]map[string]*objdef.Def // QSGDISP(GROUP) definitions
	late    []lateAlter
	err     error
}

// each yields the objects until a write fails or the context ends.
func (e *exporter) each(objects []*qmgr.Object) iter.Seq[*qmgr.Object] {
	return func(yield func(*qmgr.Object) bool) {
		for _, o := range objects {
			e.err = cmp.Or(e.err, e.ctx.Err())
			if e.err != nil || !yield(o) {
				return
			}
		}
	}
}

func (e *exporter) comment(s string) {
	if e.err == nil {
		_, e.err = fmt.Fprintf(e.w, "* %s\n", s)
	}
}

// collectDefaults makes the definitions a new queue manager starts with, to compare with.
func (e *exporter) collectDefaults() error {
	for _, s := range attr.SystemObjects() {
		if s.QSG || s.Kind == "CHLAUTH" {
			continue
		}
		d, err := objdef.SystemDef(s)
		if err != nil {
			return err
		}
		e.system[qmgr.Key{Class: objdef.ClassOf(s.Kind), Name: s.Name}] = d
	}
	return nil
}

// items lists the attributes to write: those that differ from base, or all when there is no base.
func (e *exporter) items(d, base *objdef.Def) []attr.Item {
	all := statement.Attributes(d, base)
	out := all[:0]
	for _, it := range all {
		switch {
		case !it.Attr.Hidden && (e.o.Sees == nil || !mqsc.HoldsPassword(it.Attr) || it.Val == ""):
			out = append(out, it)
		case it.Val != "":
			e.secret(d, it.Key)
		}
	}
	return out
}

// secret says which password has to be set again by hand.
func (e *exporter) secret(d *objdef.Def, key string) {
	object, command := string(d.Kind), "ALTER "+string(d.Kind)
	if d.Kind != "QMGR" {
		verb, sub, _ := strings.Cut(strings.TrimSuffix(string(d.Kind), ")"), "(")
		object = verb + "(" + d.Name + ")"
		command = "ALTER " + object
		switch verb {
		case "CHANNEL":
			command += " CHLTYPE(" + sub + ")"
		case "AUTHINFO":
			command += " AUTHTYPE(" + sub + ")"
		}
	}
	e.comment(key + " of " + object + " is set and is not exported: set it with " + command + " " + key + "('...')")
}

func (e *exporter) write(s statement.Statement) {
	if e.err == nil {
		e.err = s.Write(e.w, e.o.Format == "1line")
	}
}

func define(d *objdef.Def, items []attr.Item) statement.Statement {
	return statement.Statement{Verb: "DEFINE", Kind: d.Kind, Name: d.Name, Items: items, Replace: true}
}

// qmgr writes one ALTER QMGR with what differs from a new queue manager, if anything does.
func (e *exporter) qmgr() {
	d := e.m.QmgrDef()
	base, err := objdef.New("QMGR", e.m.Name())
	if err != nil {
		e.err = err
		return
	}
	// Names of the place the manager was created at are made anew by the next one.
	for _, k := range []string{"CERTLABL", "SSLKEYR"} {
		if d.Get(k) == e.m.QmgrDefault(k) {
			base.Set(k, d.Get(k))
		}
	}
	if e.o.All {
		base = nil
	}
	var items []attr.Item
	for _, it := range e.items(d, base) {
		if it.Attr.Alter == attr.Yes {
			items = append(items, it)
		}
	}
	items = e.holdBack(d, "", items)
	if len(items) > 0 {
		e.write(statement.Statement{Verb: "ALTER", Kind: "QMGR", Items: items})
	}
}

// object writes one DEFINE. A SYSTEM object is written only when it was changed, or with All.
func (e *exporter) object(o *qmgr.Object, d *objdef.Def) {
	if !Includes(d) {
		return
	}
	base := e.base(d)
	if source := e.group[o.Class][o.Name]; source != nil && source.Kind == d.Kind && d.Get("QSGDISP") == "COPY" {
		base = source
	}
	if sys, ok := e.system[qmgr.Key{Class: o.Class, Name: o.Name}]; ok {
		if !e.o.All && objdef.SameDefinition(d, sys) {
			return
		}
	}
	if e.o.All {
		base = nil
	}
	items := e.items(d, base)
	if d.Kind == "SUB" {
		items = subItems(d, wholeTopic(e.m, d, items))
		if _, err := selector.Parse(d.Get("SELECTOR")); err != nil {
			e.refusedSubscription(d, items)
			return
		}
	}
	e.write(define(d, e.holdBack(d, o.Name, items)))
}

// refusedSubscription comments out a subscription whose selector only an earlier version accepted, so that the export loads.
func (e *exporter) refusedSubscription(d *objdef.Def, items []attr.Item) {
	var command strings.Builder
	e.err = cmp.Or(e.err, define(d, items).Write(&command, true))
	e.comment("this subscription is not exported, because its selector orders strings or booleans:")
	e.comment(strings.NewReplacer("\r", " ", "\n", " ").Replace(command.String()))
}

// base is what DEFINE starts from for the kind in a queue manager that has replayed this export up to here: the
// template of the kind as it is now, since it is exported before, but for the template itself, the table.
func (e *exporter) base(d *objdef.Def) *objdef.Def {
	if o := e.m.Lookup(objdef.ClassOf(d.Kind), objdef.TemplateOf(d.Kind)); o != nil && e.o.sees(o.Def()) {
		return statement.Base(d, o.Def())
	}
	return statement.Base(d, nil)
}

// wholeTopic gives a subscription its whole topic string when its topic object is no longer what it was made by.
func wholeTopic(m *qmgr.Manager, d *objdef.Def, items []attr.Item) []attr.Item {
	topic := d.SubExtra().Topic
	o := m.Lookup(objdef.ClassTopic, d.Get("TOPICOBJ"))
	if topic == "" || objdef.Blank(d.Get("TOPICOBJ")) {
		return items
	}
	if o != nil {
		if now, err := pubsub.Combine(o.Def().Get("TOPICSTR"), true, d.Get("TOPICSTR")); err == nil && now == topic {
			return items
		}
	}
	i, ok := d.Schema.Index("TOPICSTR")
	if !ok {
		return items
	}
	items = slices.DeleteFunc(items, func(it attr.Item) bool { return it.Key == "TOPICOBJ" })
	return setItem(items, attr.Item{Key: "TOPICSTR", Val: topic, Attr: &d.Schema.Attrs[i]})
}

// subItems leaves out the destination that a managed subscription makes for itself.
func subItems(d *objdef.Def, items []attr.Item) []attr.Item {
	if objdef.ManagedQueue(d) == "" {
		return items
	}
	out := items[:0]
	for _, it := range items {
		if it.Key != "DEST" && it.Key != "DESTQMGR" {
			out = append(out, it)
		}
	}
	return out
}
