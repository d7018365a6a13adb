package graph

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// randomFlow returns a valid flow: a random tree below an input node N0.
func randomFlow(random *rand.Rand) *Graph {
	g := &Graph{Name: "F", Instances: 1, Nodes: []Node{{"N0", "MQINPUT", map[string]string{"QNAME": "Q"}}}}
	for i := range 2 + random.IntN(20) {
		g.add(fmt.Sprint("N", random.IntN(i+1)), Node{Name: fmt.Sprint("N", i+1), Type: "PASSTHRU"})
	}
	return g
}

func (g *Graph) add(parent string, n Node) {
	g.Nodes, g.Wires = append(g.Nodes, n), append(g.Wires, Wire{parent, "OUT", n.Name, "IN"})
}

func TestEveryInjectedErrorIsReported(t *testing.T) {
	type attrs = map[string]string
	faults := []struct {
		text   string
		fatal  bool
		inject func(g *Graph, at string)
	}{
		{"not in flow F", true, func(g *Graph, at string) { g.Wires = append(g.Wires, Wire{at, "OUT", "GONE", "IN"}) }},
		{"no output terminal", true, func(g *Graph, at string) { g.Wires = append(g.Wires, Wire{"N0", "TRUE", at, "IN"}) }},
		{"no input terminal", true, func(g *Graph, at string) { g.Wires = append(g.Wires, Wire{"N0", "OUT", at, "CONTROL"}) }},
		{"cycle", true, func(g *Graph, at string) { g.Wires = append(g.Wires, Wire{at, "OUT", at, "IN"}) }},
		{"MODULE is required", true, func(g *Graph, at string) { g.add(at, Node{Name: "A", Type: "COMPUTE"}) }},
		{"not an attribute", true, func(g *Graph, at string) { g.add(at, Node{"B", "THROW", attrs{"QNAME": "Q"}}) }},
		{"differs from", false, func(g *Graph, at string) { g.add(at, Node{"C", "AGGREPLY", attrs{"AGGRNAME": "T", "TRANMODE": "NO"}}) }},
		{"without passing", false, func(g *Graph, at string) {
			g.add(at, Node{"D", "AGGRCTL", attrs{"AGGRNAME": "T"}})
			g.add("D", Node{"E", "AGGRREQ", attrs{"FOLDER": "X"}})
		}},
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		g := randomFlow(random)
		size, chosen, fatal := len(g.Nodes), random.Perm(len(faults))[:random.IntN(4)], false
		for _, i := range chosen {
			faults[i].inject(g, fmt.Sprint("N", 1+random.IntN(size-1)))
			fatal = fatal || faults[i].fatal
		}
		found := g.Validate(Options{})
		ok := len(found) == len(chosen) && found.Failed() == fatal
		for _, i := range chosen {
			ok = ok && strings.Contains(fmt.Sprint(found), faults[i].text)
		}
		if !ok {
			t.Fatalf("faults %v in %v gave %v", chosen, g, found)
		}
	}
	if !new(Graph).Validate(Options{}).Failed() {
		t.Error("a flow without an input node is valid")
	}
}

func FuzzParseLocation(f *testing.F) {
	f.Add("$InputLocalEnvironment/A/B")
	f.Add("OutputRoot.XMLNSC.a")
	f.Fuzz(func(t *testing.T, text string) {
		if at, err := ParseLocation(text); err == nil && (at.Tree == "" || !strings.Contains(text, at.Tree)) {
			t.Fatalf("%q gave %v", text, at)
		}
	})
}

func FuzzHeaderEdit(f *testing.F) {
	for _, item := range []string{"MQMD.Priority=7", "MQDLH.PutDate=2026-01-02", "MQMD.MsgId=0a", "HTTPReplyHeader.A=$Body/a", "MQDLH"} {
		f.Add(item)
	}
	f.Fuzz(func(t *testing.T, item string) {
		for kind, headers := range editableHeaders {
			for _, key := range []string{"DELHDR", "ADDHDR", "SETHDR"} {
				if e, err := (Node{Type: kind}).parseEdit(key, item); err == nil && !slices.Contains(headers, e.Header) {
					t.Fatalf("%s %s(%q) gave %v", kind, key, item, e)
				}
			}
		}
	})
}
