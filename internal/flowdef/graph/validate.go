package graph

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// Severity says what a finding means for START FLOW.
type Severity int

// Only an Error keeps a flow from starting.
const (
	Error Severity = iota
	Warning
	Info
)

// Finding is one result of validation.
type Finding struct {
	Severity Severity
	Code     string // of a warning, as shown in WARN
	Node     string // empty if the finding is about the whole flow
	Text     string
}

func (f Finding) String() string {
	if f.Node == "" {
		return f.Text
	}
	return "node " + f.Node + ": " + f.Text
}

// Findings collects the results of validation.
type Findings []Finding

// Errorf adds an error for each line of the text.
func (f *Findings) Errorf(node, format string, args ...any) {
	for line := range strings.Lines(fmt.Sprintf(format, args...)) {
		*f = append(*f, Finding{Severity: Error, Node: node, Text: strings.TrimSpace(line)})
	}
}

// Warnf adds a warning.
func (f *Findings) Warnf(code, node, format string, args ...any) {
	*f = append(*f, Finding{Severity: Warning, Code: code, Node: node, Text: fmt.Sprintf(format, args...)})
}

// WarnESQL adds a warning for each statement that will fail if it runs, and for each piece of advice.
func (f *Findings) WarnESQL(node string, faults esql.Faults) {
	for _, fault := range faults {
		if fault.Kind == esql.Advice {
			f.Warnf("ESQL", node, "%v", fault)
		} else {
			f.Warnf("ESQL", node, "a message that reaches this code will fail: %v", fault)
		}
	}
}

// Infof adds a note.
func (f *Findings) Infof(node, format string, args ...any) {
	*f = append(*f, Finding{Severity: Info, Node: node, Text: fmt.Sprintf(format, args...)})
}

// Failed reports whether there is an error.
func (f Findings) Failed() bool {
	return slices.ContainsFunc(f, func(x Finding) bool { return x.Severity == Error })
}

// Options describe the environment that a flow is validated for.
type Options struct {
	FindModule func(name string) (*esql.Module, error) // nil skips the module checks
	Compat     bool                                    // MQSI_AGGR_COMPAT_MODE is set
}

// Validate reports everything that is wrong with a flow or deserves a warning.
func (g *Graph) Validate(o Options) Findings {
	var found Findings
	if len(g.Nodes) > MaxNodes || len(g.Wires) > MaxWires {
		found.Errorf("", "a flow can have at most %d nodes and %d wires", MaxNodes, MaxWires)
		return found
	}
	if !slices.ContainsFunc(g.Nodes, func(n Node) bool { return n.IsInput() || n.Type == "AGGREPLY" }) {
		found.Errorf("", "flow %s has no MQINPUT, HTTPINPUT, TIMER or AGGREPLY node", g.Name)
	}
	for _, n := range g.Nodes {
		found = append(found, n.Check()...)
		n.checkComplete(&found)
		n.checkModule(&found, o)
	}
	g.checkUnique(&found, "LABEL", "LABEL")
	g.checkUnique(&found, "AGGREPLY", "AGGRNAME")
	g.checkUnique(&found, "HTTPINPUT", "URLPATH")
	t := g.topology()
	for _, w := range g.Wires {
		t.checkWire(&found, w, o)
	}
	t.checkLegWires(&found)
	t.checkCycles(&found)
	t.checkAggregation(&found)
	return found
}

// Check reports attributes that are malformed or do not belong to the node's type.
func (n Node) Check() Findings {
	var found Findings
	t, ok := TypeOf(n.Type)
	if !ok {
		found.Errorf(n.Name, "unknown node type %s", n.Type)
		return found
	}
	for _, key := range slices.Sorted(maps.Keys(n.Attrs)) {
		if !slices.Contains(t.Attrs, key) {
			found.Errorf(n.Name, "%s is not an attribute of NTYPE(%s), which has %s", key, n.Type, strings.Join(t.Attrs, ", "))
		} else if err := n.checkValue(key); err != nil {
			found.Errorf(n.Name, "%s: %v", key, err)
		}
	}
	if _, err := n.HeaderEdits(); err != nil && !found.Failed() {
		found.Errorf(n.Name, "%v", err)
	}
	return found
}

func (n Node) checkValue(key string) error {
	switch value := n.Attrs[key]; {
	case key == "TMOLOC" && value != "", key == "MQMDLOC", key == "OUTLOC", key == "RESLOC":
		_, err := ParseLocation(value)
		return err
	case key == "URLPATH" && value != "":
		if value[0] != '/' || strings.ContainsAny(strings.TrimSuffix(value, "*"), "*?#") || strings.Contains(value, "//") {
			return fmt.Errorf("%q is not a path such as /orders or /orders/*", value)
		}
	case key == "EXTERNAL" && value != "":
		for item := range strings.SplitSeq(value, attr.ListSep) {
			if strings.Index(item, "=") < 1 {
				return fmt.Errorf("%q is not of the form name=value", item)
			}
		}
	case n.Type == "HTTPREQ":
		return checkCallValue(n, key)
	}
	return nil
}

func (n Node) checkComplete(found *Findings) {
	required := types[n.Type].Required
	if n.Type == "MQOUTPUT" && n.Get("DESTMODE") == "QUEUE" {
		required = []string{"QNAME"}
	}
	for _, key := range required {
		if n.Get(key) == "" {
			found.Errorf(n.Name, "%s is required", key)
		}
	}
	if n.Yes("COMITGRP") && !n.Yes("LOGORDER") {
		found.Errorf(n.Name, "COMITGRP(YES) needs LOGORDER(YES)")
	}
	if n.Type == "HTTPREQ" {
		n.checkCall(found)
	} else if n.Get("REPLYQ") != "" && !n.Yes("REQUEST") {
		found.Infof(n.Name, "REPLYQ is used only with REQUEST(YES)")
	}
}

func (n Node) checkModule(found *Findings, o Options) {
	name := n.Get("MODULE")
	if name == "" || o.FindModule == nil {
		return
	}
	module, err := o.FindModule(name)
	if err != nil {
		found.Errorf(n.Name, "%v", err)
	} else if (module.Kind == esql.Filter) != (n.Type == "FILTER") {
		found.Errorf(n.Name, "%s is not a %s module", name, n.Type)
	} else {
		found.WarnESQL(n.Name, module.Warnings())
	}
}

func (g *Graph) checkUnique(found *Findings, ntype, key string) {
	owners := map[string]string{}
	for _, n := range g.Nodes {
		if n.Type != ntype {
			continue
		}
		if other, taken := owners[n.Get(key)]; taken {
			found.Errorf(n.Name, "%s(%s) is also used by node %s", key, n.Get(key), other)
		}
		owners[n.Get(key)] = n.Name
	}
}

// CheckDeadEnds has an error for cut-off nodes, unless they are known to be spare, and for each input whose messages cannot be sent.
// Such a flow can be defined, but not started. A path to a TRACE or THROW node, or one that sends only errors, counts as deliberate
// unless nodes are cut off. Any path beside an input that sends does, because it may serve that one, as by filling a cache.
func (g *Graph) CheckDeadEnds(spare bool) (found Findings) {
	reaches, cutOff, wired := g.Reaches(), g.CutOffNodes(), map[string]bool{}
	for _, w := range g.Wires {
		wired[w.From] = wired[w.From] || w.FromTerm == "OUT"
	}
	reachOf := func(n Node) Reach { return reaches[Terminal{n.Name, "OUT"}] }
	someInputSends := slices.ContainsFunc(g.Nodes, func(n Node) bool { return n.IsInput() && reachOf(n) == Sender })
	const advice = "add the missing wire, or end the path at a TRACE node to discard them"
	switch names := strings.Join(cutOff, ", "); {
	case len(cutOff) == 0:
	case spare:
		found.Warnf("UNWIRED", "", "no wire leads from an input to %.500s; wire or delete these nodes, or the next START FLOW fails", names)
	default:
		found.Errorf("", "no wire leads from an input to %.500s; add the missing wire, or delete these nodes", names)
	}
	for _, n := range g.Nodes {
		deliberate := len(cutOff) == 0 && reachOf(n) == SidePath || wired[n.Name] && someInputSends
		if n.Type == "MQINPUT" && !n.Yes("BROWSE") && reachOf(n) != Sender && !deliberate {
			found.Errorf(n.Name, "messages from %s would reach no node that sends them; %s", n.Get("QNAME"), advice)
		}
	}
	return found
}

func (t *topology) checkWire(found *Findings, w Wire, o Options) {
	checkEnd := func(name, terminal, direction string, terminals []string) {
		if _, ok := t.nodes[name]; !ok {
			found.Errorf("", "wire from %s to %s: node %s is not in flow %s", w.From, w.To, name, t.Name)
		} else if !slices.Contains(terminals, terminal) {
			found.Errorf(name, "no %s terminal %s; it has %s", direction, terminal, cmp.Or(strings.Join(terminals, ", "), "none"))
		}
	}
	from := t.nodes[w.From]
	checkEnd(w.From, w.FromTerm, "output", types[from.Type].Outputs)
	checkEnd(w.To, w.ToTerm, "input", types[t.nodes[w.To].Type].Inputs)
	if from.Type == "AGGRCTL" && w.FromTerm == "CONTROL" && !o.Compat {
		found.Infof(w.From, "the CONTROL wire is ignored because MQSI_AGGR_COMPAT_MODE is not set")
	}
}
