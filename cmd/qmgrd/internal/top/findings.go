package top

import (
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// endedHeading is above the findings whose events have stopped.
const endedHeading = "NOT SEEN IN THE LAST MINUTE"

// splitEnded nests the findings, and separates those that have ended with all their effects.
func splitEnded(list []diagnosis.Finding) (current, ended []diagnosis.Finding) {
	for _, f := range diagnosis.Nested(list) {
		if f.Ended && !slices.ContainsFunc(f.Effects, func(effect diagnosis.Finding) bool { return !effect.Ended }) {
			f.Severe = false
			ended = append(ended, f)
		} else {
			current = append(current, f)
		}
	}
	return current, ended
}

// findingLines draws the findings that need attention. Those that have ended get the lines that are left.
func findingLines(list []diagnosis.Finding, w, usual, limit int) []topLine {
	current, ended := splitEnded(list)
	lines := findingSection("ATTENTION", current, w, usual, limit)
	return append(lines, findingSection(endedHeading, ended, w, usual-len(lines), limit-len(lines))...)
}

// findingSection draws a heading, findings and a blank line, or nothing if there are none. A finding ends with its advice, so one that
// begins within the usual number of lines is completed, or else left out. Only the first is ever cut, at limit.
func findingSection(title string, list []diagnosis.Finding, w, usual, limit int) []topLine {
	var lines []topLine
	shown := 0
	for ; shown < len(list) && len(lines) < usual; shown++ {
		next := drawFinding(list[shown], w)
		if shown > 0 && len(lines)+len(next) > limit {
			break
		}
		lines = append(lines, next...)
	}
	if shown == 0 {
		return nil
	}
	heading := fmt.Sprintf("%s (%d of %d)", title, shown, len(list))
	if shown < len(list) || len(lines) > limit {
		heading += "  f shows all"
	}
	return slices.Concat([]topLine{{fitWidth(heading, w), styleHead}}, lines[:min(limit, len(lines))], []topLine{{}})
}

// allFindings fills h lines with the findings that scrolling has reached, each with its section of the manual.
func (v *View) allFindings(list []diagnosis.Finding, w, h int) []topLine {
	current, ended := splitEnded(list)
	table := []topLine{{}}
	if len(current) == 0 {
		table = append(table, topLine{"Nothing needs attention.", stylePlain})
	}
	for i, f := range slices.Concat(current, ended) {
		if i > 0 || len(current) == 0 {
			table = append(table, topLine{})
		}
		if i == len(current) {
			table = append(table, topLine{fitWidth(fmt.Sprintf("%s (%d)", endedHeading, len(ended)), w), styleHead})
		}
		table = append(table, drawFinding(f, w)...)
		if f.Manual != "" {
			table = append(table, topLine{"  See qmgrd help " + f.Manual, styleNote})
		}
	}
	shown := v.window(table, h)
	if len(shown) == 0 {
		return nil
	}
	heading := fmt.Sprintf("ATTENTION (%d)", len(current))
	if below := v.rows - v.page - v.scroll; below > 0 {
		heading += fmt.Sprintf("  lines below: %d", below)
	}
	shown[0] = topLine{fitWidth(heading, w), styleHead}
	return shown
}

// drawFinding draws a finding with its effects below it.
func drawFinding(f diagnosis.Finding, w int) []topLine {
	lines := wrapFinding(f, "", "  ", w)
	for _, effect := range f.Effects {
		lines = append(lines, wrapFinding(effect, "  ↳ ", "    ", w)...)
	}
	return lines
}

func wrapFinding(f diagnosis.Finding, first, rest string, w int) (lines []topLine) {
	style := stylePlain
	if f.Severe {
		style = styleHot
	}
	text := f.Problem
	if f.Name != "" {
		text += ": " + f.Kind + " " + f.Name
	}
	if f.Cause != "" {
		text += ": " + f.Cause
	}
	for _, line := range textwrap.Lines(first, rest, text, w) {
		lines = append(lines, topLine{line, style})
	}
	return lines
}

// concerns reports whether the filter admits a finding or one of its effects.
func (v *View) concerns(f diagnosis.Finding) bool {
	return v.shows(f.Name) || slices.ContainsFunc(f.Effects, v.concerns)
}
