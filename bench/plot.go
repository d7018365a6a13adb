package main

import (
	"bytes"
	"fmt"
	"io"
	"math"
)

// panel is one chart of rates, on a logarithmic scale.
type panel struct {
	title, axis string
	cells       []cell
	labels      []string
}

const (
	panelWidth, panelHeight = 330, 260
	plotLeft, plotRight     = 68, 300
	plotTop, plotBottom     = 30, 210
	legendHeight            = 30
)

var plotted = []struct{ peer, colour, dashes string }{
	{"qmgrd", "#0072b2", "none"}, {"nats", "#009e73", "7 3"}, {"rabbit-classic", "#d55e00", "2 3"}}

func sizePanels() (panels []panel) {
	for _, suffix := range []string{"", ", TLS"} {
		for _, c := range bySize {
			p := panel{title: fmt.Sprintf("%s, %d+%d%s", c.work, c.pairs, c.pairs, suffix), axis: "message size"}
			for _, size := range matrixSizes {
				p.cells, p.labels = append(p.cells, cell{c.work, c.pairs, size, suffix != ""}), append(p.labels, sizeName(size))
			}
			panels = append(panels, p)
		}
	}
	return panels
}

func clientsPanel() panel {
	p := panel{title: workPersistent + ", " + sizeName(matrixSizes[0]), axis: "producers + consumers"}
	for _, n := range matrixPairs {
		p.cells, p.labels = append(p.cells, cell{workPersistent, n, matrixSizes[0], false}), append(p.labels, fmt.Sprintf("%d+%d", n, n))
	}
	return p
}

// plot draws the panels as SVG, three to a row.
func (m *matrix) plot(panels []panel) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="12" text-anchor="middle">`+
		`<rect width="100%%" height="100%%" fill="white"/>`+"\n", min(len(panels), 3)*panelWidth, (len(panels)+2)/3*panelHeight+legendHeight)
	for i, s := range plotted {
		fmt.Fprintf(&b, `<path d="M%d 16h26" stroke="%s" stroke-width="2" stroke-dasharray="%s"/><text x="%d" y="20" text-anchor="start">%s</text>`+"\n",
			30+95*i, s.colour, s.dashes, 60+95*i, seriesName(s.peer))
	}
	for i, p := range panels {
		fmt.Fprintf(&b, `<g transform="translate(%d %d)">`+"\n", i%3*panelWidth, i/3*panelHeight+legendHeight)
		scale := m.scaleOf(p)
		p.drawAxes(&b, scale)
		m.drawLines(&b, p, scale)
		b.WriteString("</g>\n")
	}
	b.WriteString("</svg>\n")
	return b.Bytes()
}

// decades is a vertical axis between two powers of ten.
type decades struct{ low, high float64 }

func (d decades) y(v float64) float64 {
	return plotBottom - (math.Log10(v)-d.low)/(d.high-d.low)*(plotBottom-plotTop)
}

func (p panel) x(i int) int { return plotLeft + i*(plotRight-plotLeft)/(len(p.cells)-1) }

func (m *matrix) scaleOf(p panel) decades {
	d := decades{math.Inf(1), math.Inf(-1)}
	for _, c := range p.cells {
		for _, s := range plotted {
			if v := m.rate(s.peer, c); v > 0 {
				power := math.Floor(math.Log10(v))
				d = decades{min(d.low, power), max(d.high, power+1)}
			}
		}
	}
	return d
}

func (p panel) drawAxes(w io.Writer, d decades) {
	const centre = (plotLeft + plotRight) / 2
	fmt.Fprintf(w, `<text x="%d" y="16" font-weight="bold">%s</text><text x="%d" y="%d">%s</text>`+
		`<text transform="translate(14 %d) rotate(-90)">per second</text>`+"\n", centre, p.title, centre, plotBottom+36, p.axis, (plotTop+plotBottom)/2)
	for power := d.low; power <= d.high; power++ {
		v := math.Pow(10, power)
		fmt.Fprintf(w, `<path d="M%d %.1fH%d" stroke="#ddd"/><text x="%d" y="%.1f" text-anchor="end">%g</text>`+"\n",
			plotLeft, d.y(v), plotRight, plotLeft-6, d.y(v)+4, v)
	}
	for i, label := range p.labels {
		fmt.Fprintf(w, `<text x="%d" y="%d">%s</text>`+"\n", p.x(i), plotBottom+18, label)
	}
}

func (m *matrix) drawLines(w io.Writer, p panel, d decades) {
	for _, s := range plotted {
		points := ""
		for i, c := range p.cells {
			if v := m.rate(s.peer, c); v > 0 {
				points += fmt.Sprintf("%d,%.1f ", p.x(i), d.y(v))
				fmt.Fprintf(w, `<circle cx="%d" cy="%.1f" r="3" fill="%s"/>`, p.x(i), d.y(v), s.colour)
			}
		}
		fmt.Fprintf(w, `<polyline points="%s" fill="none" stroke="%s" stroke-width="2" stroke-dasharray="%s"/>`+"\n", points, s.colour, s.dashes)
	}
}
