package flowdraw

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"strings"
)

// Theme has the colors of a drawing.
type Theme struct{ background, text, wire, failure, queueNode, aggregationNode, otherNode string }

// Themes for light and dark pages.
var (
	Light = Theme{"#fff", "#1f2933", "#52606d", "#b42318", "#e3effd", "#fdf1d6", "#f1f3f5"}
	Dark  = Theme{"#1a212d", "#e4e9f1", "#9ba8bb", "#ff8f8a", "#1d3353", "#43361a", "#283141"}
)

// SVG draws the flow. The image has no scripts, style sheets or external references, and all names are escaped.
func (f *Flow) SVG(t Theme) []byte {
	l := arrange(f)
	var b bytes.Buffer
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img" `+
		`font-family="sans-serif" font-size="11" fill="%s">`+"\n", l.width, l.height, t.text)
	fmt.Fprintf(&b, "<title>Message flow %s</title>\n", escape(f.Name))
	fmt.Fprintf(&b, `<rect width="%d" height="%d" fill="%s"/>`+"\n", l.width, l.height, t.background)
	writeText(&b, margin, margin+14, `font-size="15" font-weight="bold"`, f.Name+" ("+f.Status+")")
	for _, from := range l.nodes {
		for i, r := range from.out {
			t.writeWire(&b, r, from.x()+nodeWidth, from.middle()+i*portGap-(len(from.out)-1)*portGap/2)
		}
	}
	for _, n := range l.nodes {
		t.writeNode(&b, n)
	}
	b.WriteString("</svg>\n")
	return b.Bytes()
}

func (t Theme) writeWire(b *bytes.Buffer, r *route, x, y int) {
	color := t.wire
	if r.FromTerminal == "FAILURE" || r.FromTerminal == "CATCH" || r.FromTerminal == "ERROR" {
		color = t.failure
	}
	fmt.Fprintf(b, `<g class="wire" fill="%s"><title>%s</title>`+"\n", color,
		escape(fmt.Sprintf("%s %s to %s %s: %s", r.From, r.FromTerminal, r.To, r.ToTerminal, count(r.Messages, "message"))))
	writeText(b, x+5, y-4, `font-size="10"`, fmt.Sprintf("%s %d", r.FromTerminal, r.Messages))
	fmt.Fprintf(b, `<path fill="none" stroke="%s" d="M%d %d`, color, x, y)
	for _, next := range r.via {
		bend, toY := x+columnGap/2, next.middle()
		if next.node != nil && r.ToTerminal == "CONTROL" {
			toY += portGap
		}
		if next.x() < x { // a loop: return below the target
			fmt.Fprintf(b, " H%d V%d H%d V%d", bend, next.y+next.height+rowGap/2, next.x()-16, toY)
		} else {
			fmt.Fprintf(b, " H%d C%d %d %d %d %d %[5]d", bend, bend+30, y, next.x()-38, toY, next.x()-8)
		}
		x, y = next.x()+nodeWidth, toY
	}
	tip := r.target().x()
	fmt.Fprintf(b, ` H%d"/><path d="M%[1]d %d l-8 -4 v8 z"/></g>`+"\n", tip, y)
}

func (t Theme) writeNode(b *bytes.Buffer, at *box) {
	n, x := at.node, at.x()
	detail, stroke, counts := n.detail(), t.wire, count(n.Messages, "message")
	if n.Exceptions > 0 {
		stroke, counts = t.failure, counts+", "+count(n.Exceptions, "error")
	} else if n.CallErrors > 0 {
		stroke, counts = t.failure, counts+fmt.Sprintf(", %d failed", n.CallErrors)
	}
	fmt.Fprintf(b, `<g class="node" data-node="%s"><title>%s</title>`+"\n", escape(n.Name),
		escape(strings.TrimSpace(n.Name+"\n"+detail+"\n"+n.Description)))
	fmt.Fprintf(b, `<rect x="%d" y="%d" width="%d" height="%d" rx="6" fill="%s" stroke="%s"/>`+"\n", x, at.y, nodeWidth, at.height,
		t.fill(n.Type), stroke)
	writeText(b, x+8, at.y+18, `font-weight="bold"`, shorten(n.Name, 21))
	writeText(b, x+8, at.y+34, `font-size="10"`, n.Type)
	writeText(b, x+8, at.y+49, `font-size="10"`, shorten(detail, 25))
	writeText(b, x+8, at.y+67, `fill="`+stroke+`"`, counts)
	if a := n.Aggregations; a != nil {
		lines := []string{fmt.Sprint("Open: ", a.Open), fmt.Sprint("Replies awaited: ", a.Awaited), fmt.Sprint("Timed out: ", a.TimedOut)}
		for i, line := range lines {
			writeText(b, x+8, at.y+67+(i+1)*lineHeight, `class="aggregations"`, line)
		}
	}
	b.WriteString("</g>\n")
}

// detail is the attribute that says most about a node. A URL loses its scheme, and its query, which may hold a key.
func (n *Node) detail() string {
	switch n.Type {
	case "TIMER":
		return "every " + count(n.Interval, "second")
	case "HTTPREQ":
		_, address, _ := strings.Cut(n.URL, "://")
		address, _, _ = strings.Cut(address, "?")
		return address
	}
	return cmp.Or(n.Queue, n.Module, n.Aggregate, n.Folder, n.Label)
}

func (t Theme) fill(nodeType string) string {
	switch {
	case strings.HasPrefix(nodeType, "MQ"):
		return t.queueNode
	case strings.HasPrefix(nodeType, "AGG"):
		return t.aggregationNode
	}
	return t.otherNode
}

func writeText(b *bytes.Buffer, x, y int, attributes, text string) {
	fmt.Fprintf(b, `<text x="%d" y="%d" %s>%s</text>`+"\n", x, y, attributes, escape(text))
}

func count(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// shorten drops the middle of a long name, because related names tend to differ at either end.
func shorten(text string, limit int) string {
	r := []rune(text)
	if len(r) <= limit {
		return text
	}
	return string(r[:limit/2]) + "…" + string(r[len(r)-limit/2:])
}

func escape(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder does not fail
	return b.String()
}
