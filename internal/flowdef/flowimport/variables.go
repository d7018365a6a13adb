package flowimport

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// A user variable of an integration server, [iib.user-NAME], becomes the variable +NAME+ of the script.

var userVariable = lazy.Regexp(`\[iib\.user-([^\[\]]+)\]`)

// standIns are valid values for the attributes that cannot be checked until their variables have been replaced.
// Names and free text need none.
var standIns = map[string]string{
	"URL": "https://localhost/", "URLPATH": "/", "MATCHMID": "00", "MATCHCID": "00",
	"TMOLOC": "Environment.x", "MQMDLOC": "Environment.x", "OUTLOC": "Environment.x", "RESLOC": "Environment.x",
	"TIMEOUT": "1", "INTERVAL": "1", "WAITINT": "1", "UNKTMO": "1", "CLNTWAIT": "1", "TRNUM": "1", "EXCNUM": "1",
}

// variableNames gives each user variable a name that no other has, and that the queue manager does not replace itself.
type variableNames struct {
	used   namer
	byUser map[string]string
}

func newVariableNames() variableNames { return variableNames{namer{"QMNAME": 1}, map[string]string{}} }

func (v variableNames) of(user string) string {
	if v.byUser[user] == "" {
		word := objectName(strings.ReplaceAll(user, ".", "_"))
		if unicode.IsDigit(rune(word[0])) {
			word = "V" + word
		}
		v.byUser[user] = v.used.name(word)
	}
	return v.byUser[user]
}

// replaceVariables changes the user variables in the attributes of a node to those of the script.
func (f *Flow) replaceVariables(n *flatNode, attrs map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(attrs)) {
		if key == "DESCR" {
			continue
		}
		attrs[key] = userVariable().ReplaceAllStringFunc(attrs[key], func(match string) string {
			name := f.workspace.variables.of(userVariable().FindStringSubmatch(match)[1])
			f.variables[n.name] = append(f.variables[n.name], name)
			f.Problems.warnf(n.Position, "node %q: give the value of %.200s with --var %s=VALUE", n.label, match, name)
			return "+" + name + "+"
		})
	}
}

// withStandIns returns a copy of a node that can be validated.
func (f *Flow) withStandIns(n graph.Node) graph.Node {
	n.Attrs = maps.Clone(n.Attrs)
	isVariable := func(word string) bool { return slices.Contains(f.variables[n.Name], word) }
	for key, value := range n.Attrs {
		switch {
		case standIns[key] == "" || !slices.ContainsFunc(attr.Inserts(value), isVariable):
		case key == "URLPATH": // two nodes must not have the same
			n.Attrs[key] = "/" + strings.TrimPrefix(value, "/")
		default:
			n.Attrs[key] = standIns[key]
		}
	}
	return n
}

func (f *Flow) graphWithStandIns() *graph.Graph {
	g := f.Graph
	g.Nodes = nil
	for _, n := range f.Nodes {
		g.Nodes = append(g.Nodes, f.withStandIns(n))
	}
	return &g
}

// Variables returns the sorted names of the variables for which the script needs values.
func (r *Result) Variables() (names []string) {
	for _, f := range r.Imported {
		for _, n := range f.Nodes {
			names = append(names, f.variables[n.Name]...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
