package flowdraw

import (
	"encoding/xml"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

func TestSVGShowsCountsAndEscapesText(t *testing.T) {
	f := Flow{Name: "<F>", Nodes: []Node{{Name: `"A"`, Folder: "<b>&", Description: "\x00", Messages: 7, Exceptions: 1}, {Name: "B"},
		{Name: "C", Type: "HTTPREQ", URL: "https://a.example/{id}?key=x", Messages: 3, CallErrors: 2}, {Name: "D", Type: "TIMER", Interval: 60}},
		Wires: []Wire{{From: `"A"`, FromTerminal: "OUT", To: "B", Messages: 6}}}
	var image struct {
		Texts []string `xml:"g>text"`
	}
	if err := xml.Unmarshal(f.SVG(Light), &image); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"A"`, "<b>&", "7 messages, 1 error", "OUT 6", "a.example/{id}", "3 messages, 2 failed", "every 60 seconds"} {
		if !slices.Contains(image.Texts, want) {
			t.Errorf("no %q in %q", want, image.Texts)
		}
	}
}

func TestNodesFitAndDoNotOverlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var f Flow
		for i := range rapid.IntRange(0, 10).Draw(t, "nodes") {
			f.Nodes = append(f.Nodes, Node{Name: strconv.Itoa(i)})
			for _, to := range rapid.SliceOf(rapid.IntRange(0, 10)).Draw(t, "targets") {
				f.Wires = append(f.Wires, Wire{From: strconv.Itoa(i), To: strconv.Itoa(to)})
			}
		}
		l := arrange(&f)
		for i, a := range l.nodes {
			overlaps := func(b *box) bool { return a.column == b.column && a.y < b.y+b.height && b.y < a.y+a.height }
			if a.x()+nodeWidth > l.width || a.y+a.height > l.height || slices.ContainsFunc(l.nodes[:i], overlaps) {
				t.Fatalf("node %d is misplaced", i)
			}
		}
	})
}
