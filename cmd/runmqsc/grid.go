package main

import (
	"fmt"
	"iter"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"github.com/chzyer/readline"
)

// grid holds the cells of a table, by the keys of their columns. A column's width is known only after its last row, so all rows are
// in memory. Most cells equal the one above, and those take none.
type grid map[string]*column

// column is a list of runs of equal cells. A nil column has no cells.
type column struct {
	runs []cellRun
	end  int // the row after its last cell
}

type cellRun struct {
	text    string
	first   int32 // row
	present bool  // the rows have the attribute
}

// add returns a column, which it creates if necessary.
func (g grid) add(key string) *column {
	if g[key] == nil {
		g[key] = &column{}
	}
	return g[key]
}

// set fills the cell of a row that is below all others of the column.
func (c *column) set(row int, text string) {
	if row > c.end {
		c.runs = append(c.runs, cellRun{first: int32(c.end)})
	}
	if last := len(c.runs) - 1; last < 0 || !c.runs[last].present || c.runs[last].text != text {
		c.runs = append(c.runs, cellRun{text, int32(row), true})
	}
	c.end = row + 1
}

func (c *column) cell(row int) (text string, present bool) {
	if c == nil || row >= c.end {
		return "", false
	}
	r := &c.runs[sort.Search(len(c.runs), func(i int) bool { return int(c.runs[i].first) > row })-1]
	return r.text, r.present
}

func (c *column) text(row int) string {
	text, _ := c.cell(row)
	return text
}

func (c *column) isBlank() bool {
	return c == nil || !slices.ContainsFunc(c.runs, func(r cellRun) bool { return r.text != "" })
}

// rowNumbers returns 0 to n-1.
func rowNumbers(n int) []int {
	rows := make([]int, n)
	for i := range rows {
		rows[i] = i
	}
	return rows
}

func cellWidth(text string) int {
	for i := range len(text) {
		if text[i] >= utf8.RuneSelf {
			return readline.Runes{}.WidthAll([]rune(text))
		}
	}
	return len(text)
}

// layOut aligns the columns of some rows. It omits those that exceed the width, except the first, and never shortens a value.
// A single row that does not fit gets a line for each attribute.
func (g grid) layOut(keys []string, rows []int, width int) (lines iter.Seq[string], omitted int) {
	const gap = 2
	var shown []*column
	var headings []string
	var widths []int
	used := 0
	for _, key := range keys {
		c, widest := g[key], len(key)
		for _, row := range rows {
			widest = max(widest, cellWidth(c.text(row)))
		}
		if width > 0 && used > 0 && used+widest > width {
			omitted++
			continue
		}
		used += widest + gap
		shown, headings, widths = append(shown, c), append(headings, strings.ToUpper(key)), append(widths, widest+gap)
	}
	if omitted > 0 && len(rows) == 1 {
		return slices.Values(g.layOutOne(keys, rows[0])), 0
	}
	blanks := strings.Repeat(" ", used)
	var buffer []byte
	line := func(cell func(column int) string) string {
		buffer = buffer[:0]
		for i := range shown {
			text := cell(i)
			buffer = append(append(buffer, text...), blanks[:widths[i]-cellWidth(text)]...)
		}
		return strings.TrimRight(string(buffer), " ")
	}
	return func(yield func(string) bool) {
		if !yield(line(func(i int) string { return headings[i] })) {
			return
		}
		for _, row := range rows {
			if !yield(line(func(i int) string { return shown[i].text(row) })) {
				return
			}
		}
	}, omitted
}

func (g grid) layOutOne(keys []string, row int) (lines []string) {
	widest := len(slices.MaxFunc(keys, func(a, b string) int { return len(a) - len(b) }))
	for _, key := range keys {
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%-*s  %s", widest, strings.ToUpper(key), g[key].text(row))))
	}
	return lines
}
