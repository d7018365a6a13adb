package flowrun

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// Coverage counts how often runs have reached the ESQL lines and the wires of the flows that they started.
type Coverage struct {
	Lines map[string]map[int]int64 // by the path of the file
	Wires map[string]int64
}

func (c *Coverage) addLine(file string, number int, count int64) {
	if c.Lines == nil {
		c.Lines = map[string]map[int]int64{}
	}
	if c.Lines[file] == nil {
		c.Lines[file] = map[int]int64{}
	}
	c.Lines[file][number] += count
}

func (c *Coverage) addWire(name string, count int64) {
	if c.Wires == nil {
		c.Wires = map[string]int64{}
	}
	c.Wires[name] += count
}

func (r *runner) coverageOf(reaches []flow.Reach) (c Coverage) {
	add := func(line esql.Line, count int64) {
		c.addLine(cmp.Or(r.sources[line.File], line.File), line.Number, count)
	}
	for _, reach := range reaches {
		for _, line := range reach.Lines {
			add(line, 0)
		}
		for w, count := range reach.Wires {
			c.addWire(fmt.Sprintf("flow %s: the wire from %s of %s to %s", reach.Flow, w.FromTerm, w.From, w.To), count)
		}
	}
	for _, t := range r.threads {
		for line, count := range t.lines {
			add(line, count)
		}
	}
	return c
}

// Add adds the counts of another run.
func (c *Coverage) Add(other Coverage) {
	for file, lines := range other.Lines {
		for number, count := range lines {
			c.addLine(file, number, count)
		}
	}
	for name, count := range other.Wires {
		c.addWire(name, count)
	}
}

// Report lists what no run has reached, and ends with the totals.
func (c *Coverage) Report() (report []string) {
	lines := 0
	for _, file := range slices.Sorted(maps.Keys(c.Lines)) {
		lines += len(c.Lines[file])
		for _, number := range slices.Sorted(maps.Keys(c.Lines[file])) {
			if c.Lines[file][number] == 0 {
				report = append(report, fmt.Sprintf("Not reached: %s:%d", file, number))
			}
		}
	}
	missedLines := len(report)
	for _, name := range slices.Sorted(maps.Keys(c.Wires)) {
		if c.Wires[name] == 0 {
			report = append(report, "Not reached: "+name)
		}
	}
	missedWires := len(report) - missedLines
	return append(report, fmt.Sprintf("Reached %d of %d ESQL lines, and %d of %d wires.",
		lines-missedLines, lines, len(c.Wires)-missedWires, len(c.Wires)))
}

// WriteLCOV writes the lines as a trace file of LCOV. The caller checks w for errors.
func (c *Coverage) WriteLCOV(w io.Writer) {
	for _, file := range slices.Sorted(maps.Keys(c.Lines)) {
		fmt.Fprintf(w, "SF:%s\n", file)
		reached := 0
		for _, number := range slices.Sorted(maps.Keys(c.Lines[file])) {
			fmt.Fprintf(w, "DA:%d,%d\n", number, c.Lines[file][number])
			reached += int(min(c.Lines[file][number], 1))
		}
		fmt.Fprintf(w, "LF:%d\nLH:%d\nend_of_record\n", len(c.Lines[file]), reached)
	}
}
