package manual

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// maxColumns keeps lines readable on a wide terminal.
const maxColumns = 100

// readable returns the width of the text for a terminal. 0 stands for a pipe.
func readable(columns int) int {
	if columns <= 0 {
		return maxColumns
	}
	return min(columns, maxColumns)
}

// Text lays out the page for a terminal with so many columns. Only code may be wider.
func (p *Page) Text(columns int) string {
	l := &layout{columns: readable(columns)}
	if p.Title != "" {
		l.heading(p.Title, "=")
	}
	l.blocks(p.Blocks, "", "")
	if l.hasLinks {
		l.gap()
		l.wrap("", "", "For a name in [brackets], run qmgrd help NAME.")
	}
	return l.out.String()
}

type layout struct {
	out      strings.Builder
	columns  int
	hasLinks bool
}

func (l *layout) wrap(first, rest, text string) {
	l.out.WriteString(textwrap.Text(first, rest, text, l.columns))
}

// gap ends a block with one blank line.
func (l *layout) gap() {
	if l.out.Len() > 0 && !strings.HasSuffix(l.out.String(), "\n\n") {
		l.out.WriteByte('\n')
	}
}

func (l *layout) heading(text, underline string) {
	l.wrap("", "", text)
	l.out.WriteString(strings.Repeat(underline, min(textwrap.Width(text), l.columns)) + "\n")
}

// blocks begins the first line with first, and all others with rest.
func (l *layout) blocks(nodes []Node, first, rest string) {
	for _, n := range nodes {
		if rest == "" || n.Tag == "pre" {
			l.gap()
		}
		l.block(n, first, rest)
		first = rest
	}
}

func (l *layout) block(n Node, first, rest string) {
	switch n.Tag {
	case "p":
		l.wrap(first, rest, l.inline(n))
	case "pre":
		for line := range strings.SplitSeq(n.Text, "\n") {
			l.out.WriteString(strings.TrimRight(rest+"    "+line, " ") + "\n")
		}
		if rest != "" {
			l.gap()
		}
	case "ul", "ol":
		for i, item := range n.Children {
			marker := "- "
			if n.Tag == "ol" {
				marker = fmt.Sprint(max(n.Start, 1)+i, ". ")
			}
			l.blocks(item.Children, rest+marker, rest+strings.Repeat(" ", len(marker)))
		}
	case "blockquote":
		l.blocks(n.Children, first+"  ", rest+"  ")
	case "table":
		l.table(n, rest)
	default:
		l.heading(n.plain(), "-")
	}
}

// inline returns the text of a paragraph or a cell. A link is followed by the name of its target.
func (l *layout) inline(n Node) string {
	text := n.Text
	for _, child := range n.Children {
		text += l.inline(child)
	}
	switch n.Tag {
	case "a":
		l.hasLinks = true
		return text + " [" + n.Link + "]"
	case "img":
		return "(A drawing in the console: " + text + ")"
	}
	return text
}

// table aligns the columns if they fit. Otherwise it shows one row after another.
func (l *layout) table(n Node, margin string) {
	rows, widths := make([][]string, len(n.Children)), map[int]int{}
	for i, row := range n.Children {
		for j, cell := range row.Children {
			rows[i] = append(rows[i], l.inline(cell))
			widths[j] = max(widths[j], textwrap.Width(rows[i][j]))
		}
	}
	total := len(margin) - 2
	for _, width := range widths {
		total += width + 2
	}
	if total > l.columns {
		for _, row := range rows[1:] {
			l.record(rows[0], row, margin)
		}
		return
	}
	for _, row := range rows {
		line := margin
		for j, cell := range row {
			line += cell + strings.Repeat(" ", widths[j]+2-textwrap.Width(cell))
		}
		l.out.WriteString(strings.TrimRight(line, " ") + "\n")
	}
}

// record shows the first cell of a row, and the others below it with their headings.
func (l *layout) record(headings, cells []string, margin string) {
	for j := range min(len(cells), len(headings)) {
		switch {
		case j == 0:
			l.wrap(margin, margin+"  ", cells[j])
		case cells[j] == "":
		case len(cells) == 2 && headings[0] != "", headings[j] == "":
			l.wrap(margin+"    ", margin+"    ", cells[j])
		default:
			l.wrap(margin+"    ", margin+"      ", headings[j]+": "+cells[j])
		}
	}
}

// Text lists at most limit sections for a terminal with so many columns, after what a code means.
func (r *Results) Text(columns, limit int) string {
	l := &layout{columns: readable(columns)}
	if r.Code != nil {
		l.out.WriteString(r.Code.Text(columns))
	}
	for _, hit := range r.Hits[:min(limit, len(r.Hits))] {
		l.gap()
		l.wrap("", "  ", hit.Title+" ["+hit.Name+"]")
		if hit.Excerpt != "" {
			l.wrap("    ", "    ", hit.Excerpt)
		}
	}
	if shown := min(limit, len(r.Hits)); shown > 0 {
		l.gap()
		text := "To read a section, run qmgrd help with its name in [brackets]."
		if r.Total > shown {
			text = fmt.Sprintf("These are %d of %d sections; more words find fewer. %s", shown, r.Total, text)
		}
		l.wrap("", "", text)
	}
	return l.out.String()
}

// Text lays out what a code means for a terminal with so many columns.
func (c *Code) Text(columns int) string {
	l := &layout{columns: readable(columns)}
	l.wrap("", "  ", c.Title)
	for _, fact := range c.Facts {
		l.wrap("  ", "    ", fact.Label+": "+fact.Text)
	}
	return l.out.String()
}
