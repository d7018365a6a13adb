package flow

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// editor runs one DEFINE, ALTER or DELETE.
type editor struct {
	*Engine
	request *executor.Request
	cmd     *attr.Command
	key     qmgr.Key
	owner   string                   // the flow that is changed, if any
	title   string                   // the object, for messages
	changes map[qmgr.Key]*objdef.Def // nil deletes
	wires   wireCount                // of the flow after the command, if known
}

// wireCount saves each DEFINE FWIRE of a script from reading all earlier ones. It holds for one definition of a flow, because every
// change of a part replaces that.
type wireCount struct {
	flow      *objdef.Def
	count     int
	lastOrder int64
}

func (e *Engine) edit(r *executor.Request) *attr.Reply {
	e.admin.Lock()
	defer e.admin.Unlock()
	ed := e.newEditor(r)
	if refusal := ed.plan(); refusal != nil {
		return ignoreMissing(r, refusal, ed.title)
	}
	if ed.key.Class == graph.ClassFlow && ed.cmd.Verb != "ALTER" {
		e.rejectedWires.forget(ed.owner)
	}
	e.forget(ed.owner)
	e.lastWires = ed.wires
	return ed.submit()
}

func (e *Engine) newEditor(r *executor.Request) *editor {
	c := r.Command()
	ed := &editor{Engine: e, request: r, cmd: c, key: qmgr.Key{Class: objdef.Class(c.Object), Name: c.Name},
		title: c.Object + "(" + c.Name + ")", changes: map[qmgr.Key]*objdef.Def{}}
	param := func(key string) string { return command.ParamOf(c, key) }
	switch ed.key.Class {
	case graph.ClassFlow:
		ed.owner = c.Name
	case graph.ClassNode:
		ed.owner, ed.key.Name = param("FLOW"), graph.Key(param("FLOW"), c.Name)
	case graph.ClassWire:
		ed.owner = c.Name
		ed.key.Name = graph.Key(c.Name, param("FROM"), cmp.Or(param("FTERM"), "OUT"), param("TO"), cmp.Or(param("TTERM"), "IN"))
		ed.title += " FROM(" + param("FROM") + ") TO(" + param("TO") + ")"
	}
	return ed
}

func (ed *editor) isPart() bool {
	return ed.key.Class == graph.ClassNode || ed.key.Class == graph.ClassWire
}

// plan checks the command and fills ed.changes.
func (ed *editor) plan() *attr.Reply {
	if ed.isPart() {
		// Every change of a node or wire also stores its flow. Waiting for the flow therefore waits for all its parts.
		flow, refusal := ed.request.Find(graph.ClassFlow, ed.owner)
		if refusal != nil {
			return refusal
		}
		next := flow.Def().Clone()
		ed.put(next)
		if ed.lastWires.flow == flow.Def() && ed.cmd.Verb == "DEFINE" {
			ed.wires = ed.lastWires
			ed.wires.flow = next
		}
	}
	old, refusal := ed.request.Find(ed.key.Class, ed.key.Name)
	switch define := ed.cmd.Verb == "DEFINE"; {
	case old == nil && refusal.RC != mqi.MQRC_UNKNOWN_OBJECT_NAME:
		return refusal
	case old == nil && !define:
		return command.NotFoundOf(ed.key.Class, ed.title)
	case old != nil && define && !command.Yes(ed.cmd, "REPLACE"):
		return command.Failed(mqi.MQRCCF_OBJECT_ALREADY_EXISTS, command.MsgExists, ed.title)
	case ed.runs(ed.owner):
		return command.Failed(mqi.MQRCCF_OBJECT_IN_USE, msgRejected, fmt.Sprintf("flow %s is running; use STOP FLOW first", ed.owner))
	case define:
		return ed.define()
	case ed.cmd.Verb == "ALTER":
		if ntype, ok := ed.cmd.Get("NTYPE"); ok && ntype != old.Def().Get("NTYPE") {
			return rejectf("NTYPE cannot be altered; use DEFINE FNODE with REPLACE")
		}
		return ed.apply(old.Def().Clone())
	}
	ed.changes[ed.key] = nil
	ed.dropParts()
	if ed.key.Class == graph.ClassESQL {
		return ed.checkUnused()
	}
	return nil
}

func (ed *editor) runs(flow string) bool {
	return !ed.deploying && ed.request.Runs(qmgr.Key{Class: graph.ClassFlow, Name: flow}, ed.flow(flow).active())
}

// checkUnused refuses to delete ESQL without which a running flow could not start again.
func (ed *editor) checkUnused() *attr.Reply {
	for _, d := range ed.qm.Definitions("*", graph.ClassFlow) {
		f := ed.flow(d.Name)
		if f == nil || !ed.runs(d.Name) || !f.runsESQL() || !linksESQL(d, ed.key.Name) {
			continue
		}
		before, _ := ed.link(d, "")
		after, _ := ed.link(d, ed.key.Name)
		for _, n := range f.graph.Nodes {
			_, errBefore := before.Find(n.Get("MODULE"))
			if _, errAfter := after.Find(n.Get("MODULE")); errBefore == nil && errAfter != nil {
				return command.Failed(mqi.MQRCCF_OBJECT_IN_USE, msgRejected, fmt.Sprintf("node %s of running flow %s needs %s", n.Name, d.Name, ed.title))
			}
		}
	}
	return nil
}

func (ed *editor) put(d *objdef.Def) {
	d.StampAltered(ed.qm.Clock().Now())
	ed.changes[qmgr.Key{Class: objdef.Class(d.Kind), Name: d.Name}] = d
}

func (ed *editor) allParts(flow string) []*objdef.Def {
	return slices.Concat(ed.parts(flow, graph.ClassNode), ed.parts(flow, graph.ClassWire))
}

// dropParts deletes the nodes and wires of a flow, or the wires of a node.
func (ed *editor) dropParts() {
	for _, d := range ed.allParts(ed.owner) {
		attached := d.Get("FROM") == ed.cmd.Name || d.Get("TO") == ed.cmd.Name
		if ed.key.Class == graph.ClassFlow || ed.key.Class == graph.ClassNode && attached {
			ed.changes[qmgr.Key{Class: objdef.Class(d.Kind), Name: d.Name}] = nil
		}
	}
}

func (ed *editor) define() *attr.Reply {
	d, err := objdef.New(ed.cmd.Kind, ed.key.Name)
	if err != nil {
		return rejectf("%v", err)
	}
	switch ed.key.Class {
	case graph.ClassFlow:
		ed.dropParts()
	case graph.ClassNode:
		for _, key := range []string{"TRANMODE", "TIMEOUT"} { // their defaults depend on the type
			d.Set(key, graph.Node{Type: command.ParamOf(ed.cmd, "NTYPE")}.Get(key))
		}
	}
	if like := command.ParamOf(ed.cmd, "LIKE"); like != "" {
		template, refusal := ed.request.Find(graph.ClassFlow, like)
		if refusal != nil {
			return refusal
		}
		d = ed.copyFrom(like, template.Def())
		for _, part := range ed.allParts(like) {
			ed.put(ed.copyFrom(like, part))
		}
	}
	return ed.apply(d)
}

// copyFrom returns a definition of another flow, renamed for this one.
func (ed *editor) copyFrom(flow string, d *objdef.Def) *objdef.Def {
	d = d.Clone()
	d.Name = ed.owner + strings.TrimPrefix(d.Name, flow)
	d.Set("FLOW", ed.owner)
	d.Fix()
	return d
}

// apply sets the command's attributes in a definition, and checks the result.
func (ed *editor) apply(d *objdef.Def) *attr.Reply {
	given := map[string]string{}
	for _, p := range ed.cmd.Params {
		if p.Attr != nil && p.Attr.Define == attr.Yes {
			d.Set(p.Key, p.Val)
			ed.cmd.MarkRead(p.Key)
			if !p.Attr.Required {
				given[p.Key] = p.Val
			}
		}
	}
	ed.put(d)
	switch ed.key.Class {
	case graph.ClassNode:
		if found := (graph.Node{Name: ed.cmd.Name, Type: d.Get("NTYPE"), Attrs: given}).Check(); found.Failed() {
			return findingsReply(found)
		}
	case graph.ClassWire:
		return ed.placeWire(d)
	case graph.ClassESQL:
		return ed.compile(d)
	case graph.ClassPolicy:
		if prefix := d.Get("QPREFIX"); strings.Trim(prefix, ".") != prefix {
			return rejectf("QPREFIX(%s) must not begin or end with a period", prefix)
		}
	}
	return nil
}

// placeWire checks that both nodes exist, and puts the wire after those defined so far. Terminals are checked at START.
func (ed *editor) placeWire(d *objdef.Def) *attr.Reply {
	for _, name := range []string{d.Get("FROM"), d.Get("TO")} {
		if ed.definition(graph.ClassNode, graph.Key(ed.owner, name)) == nil {
			ed.rejectedWires.add(ed.owner, graph.WireOf(d))
			return rejectf("wire from %s to %s: node %s is not in flow %s", d.Get("FROM"), d.Get("TO"), name, ed.owner)
		}
	}
	if ed.wires.flow == nil {
		ed.wires = ed.countWires()
	}
	if ed.wires.count >= graph.MaxWires {
		return rejectf("a flow can have at most %d wires", graph.MaxWires)
	}
	if ed.definition(graph.ClassWire, d.Name) == nil {
		ed.wires.count++
	}
	ed.rejectedWires.correct(ed.owner, graph.WireOf(d))
	ed.wires.lastOrder++
	d.Set("DEFORDER", itoa(ed.wires.lastOrder))
	return nil
}

func (ed *editor) countWires() wireCount {
	wires := ed.parts(ed.owner, graph.ClassWire)
	c := wireCount{flow: ed.changes[qmgr.Key{Class: graph.ClassFlow, Name: ed.owner}], count: len(wires)}
	for _, wire := range wires {
		c.lastOrder = max(c.lastOrder, wire.Int("DEFORDER"))
	}
	return c
}

// sourceOf returns the decoded source of an ESQL object, and the file as it was sent. Up to 0.9.0, that could have a legacy encoding.
func sourceOf(d *objdef.Def) (esql.Source, []byte, error) {
	file, err := mqsc.UnescapeSource(d.Get("SOURCE"))
	return esql.Source{File: fileNameOf(d), Text: []byte(textfile.DecodeLegacy(file))}, file, err
}

// compile checks the syntax of an ESQL object and fills its read-only attributes.
func (ed *editor) compile(d *objdef.Def) *attr.Reply {
	if !ed.cmd.Has("SOURCE") {
		return rejectf("file %s was not sent; runmqsc must be able to read it, and other tools must use SOURCE", d.Get("SRCFILE"))
	}
	source, file, err := sourceOf(d)
	if err != nil {
		return rejectf("%v", err)
	}
	if err := esql.CheckForm(file); err != nil {
		return rejectf("%s, %v. If the command comes from an export of 0.9.0, export again with this release", source.File, err)
	}
	program := esql.Link([]esql.Source{source}, esql.Options{})
	if err := program.SyntaxError(); err != nil {
		return rejectf("%v", err)
	}
	var names []string
	for _, module := range program.Modules() {
		names = append(names, module.FullName())
	}
	d.Set("MODULES", strings.Join(names, attr.ListSep))
	d.Set("LINES", itoa(len(slices.Collect(strings.Lines(string(source.Text))))))
	d.Set("SHA256", fmt.Sprintf("%x", sha256.Sum256(file)))
	return nil
}

func (ed *editor) submit() *attr.Reply {
	keys := slices.SortedFunc(maps.Keys(ed.changes), func(a, b qmgr.Key) int { // qmgrd diff lists the changes in this order
		return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Name, b.Name))
	})
	objects, refusal := ed.request.Latch(keys...)
	if refusal != nil {
		return refusal
	}
	putAll(ed.request.Change(), objects, ed.changes)
	ed.markUnfinished()
	ed.endStop()
	return ed.request.Submit(command.WithWarnings(ed.request.Success(ed.title), slices.Concat(ed.warnOfLostFanIns(), ed.warnOfLostRequests())))
}

// putAll gives latched objects their definitions, and deletes those that have none.
func putAll(change *qmgr.Change, objects []*qmgr.Object, definitions map[qmgr.Key]*objdef.Def) {
	for _, o := range objects {
		if d := definitions[o.Key()]; d != nil {
			change.Put(o, d)
		} else {
			change.Drop(o)
		}
	}
}
